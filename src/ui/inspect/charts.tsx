import { ChartLine } from 'lucide-react';
import { type ReactNode, useRef } from 'react';
import UPlot from 'uplot';
import { listUsageSamples, type UsageSample } from '../../api/usage-samples.ts';
import { client } from '../data/client.ts';
import { useRead } from '../data/query.ts';
import { type Rates, ratesOf } from '../data/rates.ts';
import type { Replica } from '../data/status.ts';
import { Empty, Loaded } from '../parts/page.tsx';
import { Chart, colours, type Scale } from './chart.tsx';
import { sizeText } from '../data/format.ts';

type Line = { readonly name: string; readonly rates: readonly Rates[] };
type Measure = Scale & { readonly key: Exclude<keyof Rates, 'seconds'> };

const perSecond = (value: number): string => `${sizeText(Math.round(value))}/s`;
const measures: readonly Measure[] = [
  { title: 'CPU', key: 'cpu', format: (value) => `${Number(value.toFixed(1))}%`, top: 4 },
  { title: 'Memory', key: 'memory', format: sizeText, top: 1e6 },
  { title: 'Network in', key: 'received', format: perSecond, top: 1000 },
  { title: 'Network out', key: 'sent', format: perSecond, top: 1000 },
];
const hourMs = 60 * 60_000;

/** The last hour of these containers, a line for each. */
export function Charts({ tasks }: { readonly tasks: readonly Replica[] }): ReactNode {
  const started = tasks.filter((one) => ['running', 'restarting', 'exited'].includes(one.state));
  const shown = started.slice(0, colours.length);
  const kept = useRef(new Map<string, readonly UsageSample[]>()).current;
  const read = async (signal: AbortSignal): Promise<Line[]> => {
    const answers = await Promise.allSettled(
      shown.map(async ({ containerId: name, containerName }) => {
        const samples = await client.call(listUsageSamples, { name }, signal);
        // While the page is open, it adds a finer end to what the node keeps.
        const known = kept.get(name) ?? [];
        const all = [
          ...known,
          ...samples.filter((one) => one.timeMs > (known.at(-1)?.timeMs ?? 0) + 1000),
        ];
        kept.set(
          name,
          all.filter((one) => one.timeMs > (all.at(-1)?.timeMs ?? 0) - hourMs),
        );
        return { name: containerName, rates: ratesOf(kept.get(name) ?? []) };
      }),
    );
    const [first] = answers;
    if (first?.status === 'rejected' && answers.every((one) => one.status === 'rejected'))
      throw first.reason;
    return answers.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []));
  };
  const result = useRead(`usage ${shown.map((one) => one.containerId).join()}`, read, {
    everyMs: 3_000,
  });
  return (
    <Loaded result={result}>
      {(lines) =>
        lines.every((one) => one.rates.length === 0) ? (
          <Empty icon={ChartLine} title="Nothing was measured">
            No container has run in the last hour.
          </Empty>
        ) : (
          <>
            <p className="muted">
              Up to the last hour
              {started.length > shown.length && ` of the first ${shown.length} containers`}. 100% CPU is
              one core.
            </p>
            <div className="charts">
              {measures.map((measure) => (
                <UsageChart key={measure.key} measure={measure} lines={lines} />
              ))}
            </div>
          </>
        )
      }
    </Loaded>
  );
}

function UsageChart({
  measure,
  lines,
}: {
  readonly measure: Measure;
  readonly lines: readonly Line[];
}): ReactNode {
  const tables = lines.map(({ rates }): UPlot.AlignedData => [
    rates.map((one) => one.seconds),
    rates.map((one) => one[measure.key]),
  ]);
  const latest = lines.flatMap(({ rates }) => rates.at(-1)?.[measure.key] ?? []);
  const summary = latest.length === 0 ? '–' : measure.format(latest.reduce((sum, one) => sum + one));
  return (
    <Chart scale={measure} lines={lines} data={UPlot.join(tables)} summary={summary} height={180} />
  );
}

import type { ReactNode } from 'react';
import type { History } from '../../api/history.ts';
import {
  type Measure,
  minuteMs,
  peakOf,
  ratesPer,
  timesOf,
  totalOf,
  type Values,
} from '../../model/history/series.ts';
import { type Episode, responseTimeText } from '../../model/history/story.ts';
import { Chart, colours, red, type Scale } from './chart.tsx';
import type { Period } from './period.ts';
import { sizeText } from '../data/format.ts';

type Line = { readonly name: string; readonly values: Values; readonly colour?: string };
type Graph = Scale & { readonly linesOf: (history: History) => readonly Line[] };

const rounded = (value: number): string => String(Number(value.toFixed(value < 10 ? 1 : 0)));

const graphs: readonly Graph[] = [
  {
    title: 'Requests per minute',
    format: rounded,
    top: 4,
    linesOf: (history) => [
      { name: 'all', values: ratesPer(minuteMs, totalOf(history.series, 'requests'), history) },
      {
        name: 'failed',
        values: ratesPer(minuteMs, totalOf(history.series, 'failed'), history),
        colour: red,
      },
    ],
  },
  {
    title: 'Response time',
    format: responseTimeText,
    top: 20,
    linesOf: ({ series }) => {
      const requests = totalOf(series, 'requests');
      return [
        {
          name: 'mean',
          values: totalOf(series, 'durationMs').map((ms, index) => ms && ms / (requests[index] ?? 1)),
        },
        { name: 'slowest', values: totalOf(series, 'slowestMs') },
      ];
    },
  },
  { title: 'CPU', format: (value) => `${rounded(value)}%`, top: 4, linesOf: largest('cpuMs', 100) },
  { title: 'Memory', format: sizeText, top: 1e6, linesOf: largest('memoryBytes') },
  {
    title: 'Disk I/O',
    format: (value) => `${sizeText(Math.round(value))}/s`,
    top: 1e4,
    linesOf: largest('ioBytes', 1000),
  },
  { title: 'Used disk space', format: sizeText, top: 1e9, linesOf: largest('diskBytes') },
];

/** A line for each of the services or nodes that have the highest peaks. */
function largest(measure: Measure, unitMs?: number): Graph['linesOf'] {
  return (history) => {
    const all = history.series.filter((one) => one.measure === measure);
    const top = all.toSorted((a, b) => peakOf(b.values) - peakOf(a.values)).slice(0, colours.length);
    return all
      .filter((one) => top.includes(one))
      .map(({ name, values }) => ({
        name,
        values: unitMs === undefined ? values : ratesPer(unitMs, values, history),
      }));
  };
}

/** Figures are kept by the minute, and the events and logs must cover the same time. */
function wholeMinutes({ since, until }: Period): Period {
  return {
    since: Math.floor(since / minuteMs) * minuteMs,
    until: Math.ceil(until / minuteMs) * minuteMs,
  };
}

type Props = {
  readonly history: History;
  readonly marks: readonly Episode[];
  readonly onSelect: (period: Period) => void;
};

/** The graphs for which something was measured. */
export function HistoryCharts({ history, marks, onSelect }: Props): ReactNode {
  const { startMs, untilMs, stepMs } = history;
  const seconds = timesOf(history).map((ms) => (ms + Math.min(untilMs, ms + stepMs)) / 2000);
  if (history.series.length === 0) return <p className="muted">Nothing was measured in this period.</p>;
  return (
    <div className="charts small">
      {graphs.map((graph) => {
        const lines = graph.linesOf(history).filter((one) => one.values.length > 0);
        return (
          lines.length > 0 && (
            <Chart
              key={graph.title}
              scale={graph}
              lines={lines}
              data={[seconds, ...lines.map((one) => [...one.values])]}
              summary={`peak ${graph.format(peakOf(lines.flatMap((one) => one.values)))}`}
              height={124}
              period={{ since: startMs, until: untilMs }}
              marks={marks}
              onSelect={(period) => onSelect(wholeMinutes(period))}
            />
          )
        );
      })}
    </div>
  );
}

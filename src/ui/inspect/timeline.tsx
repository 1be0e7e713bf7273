import { lazy, type ReactNode, Suspense, useState } from 'react';
import { type History, readHistory } from '../../api/history.ts';
import type { NodeSummary } from '../../api/nodes.ts';
import { type BadRequest, differentFirst, isRequest } from '../../model/history/incident.ts';
import {
  type Episode,
  periodAround,
  responseTimeText,
  storyOf,
  missingText,
} from '../../model/history/story.ts';
import { client } from '../data/client.ts';
import { useRead } from '../data/query.ts';
import { Badge } from '../parts/marks.tsx';
import { Note } from '../parts/notes.tsx';
import { Loaded, Loading, Section, useParameter } from '../parts/page.tsx';
import { type Column, Table } from '../parts/table.tsx';
import { HistoryCharts } from './history-charts.tsx';
import { type Choice, type Period, usePeriod } from './period.ts';
import { dateText, withLocalDates } from '../data/format.ts';
import { useNodes } from '../data/cluster.ts';

const Logs = lazy(async () => ({ default: (await import('./logs.tsx')).Logs }));

const spans = {
  1: 'Last hour',
  12: 'Last 12 hours',
  24: 'Last day',
  168: 'Last week',
  336: 'Last two weeks',
};
const rowsMax = 8;
const badges = {
  deployment: { tone: 'idle', label: 'Deployment' },
  crash: { tone: 'bad', label: 'Crash' },
  problem: { tone: 'bad', label: 'Problem' },
  requests: { tone: 'warn', label: 'Requests' },
} as const;

/** The graphs and events of an application; without one, those of the nodes. */
export function Timeline({ project }: { readonly project?: string }): ReactNode {
  const [choice, choose] = usePeriod();
  const [only, setOnly] = useParameter('only');
  const period = typeof choice === 'number' ? null : choice;
  const read = (signal: AbortSignal): Promise<History> => {
    const range = typeof choice === 'number' ? { since: Date.now() - choice * 3_600_000 } : choice;
    return client.call(readHistory, { project, ...range }, signal);
  };
  const result = useRead(`history ${JSON.stringify([project, choice])}`, read, {
    kinds: ['revision'],
    everyMs: 15_000,
  });
  const nodes = useNodes().data ?? [];
  const names = new Set([
    ...(result.data?.series.map((one) => one.name) ?? []),
    ...(only === '' ? [] : [only]),
  ]);
  return (
    <>
      <div className="toolbar">
        <PeriodSelect choice={choice} choose={choose} />
        <select aria-label="Graphs of" value={only} onChange={(event) => setOnly(event.target.value)}>
          <option value="">{project === undefined ? 'All nodes' : 'All services'}</option>
          {Array.from(names, (name) => (
            <option key={name}>{name}</option>
          ))}
        </select>
        <small className="grow">
          {project === undefined
            ? 'Red marks problems.'
            : 'Grey marks deployments, red marks problems. For logs, drag over a graph or press a time.'}
        </small>
      </div>
      <Loaded result={result}>
        {(history) => (
          <Recorded
            history={project === undefined ? withCpuShares(history, nodes) : history}
            only={only}
            hasRequests={period !== null}
            choose={choose}
          />
        )}
      </Loaded>
      {project !== undefined && period !== null && (
        <Section title="Logs of this period">
          <Suspense fallback={<Loading />}>
            <Logs
              key={JSON.stringify([period, only])}
              source={{ project, period, ...(only !== '' && { service: only }) }}
            />
          </Suspense>
        </Section>
      )}
    </>
  );
}

/** As on the node's card, 100% is all its cores. */
function withCpuShares(history: History, nodes: readonly NodeSummary[]): History {
  const series = history.series.map((one) => {
    const cores = nodes.find(({ hostname }) => hostname === one.name)?.cpuCount || 1;
    return one.measure === 'cpuMs' ? { ...one, values: one.values.map((ms) => ms && ms / cores) } : one;
  });
  return { ...history, series };
}

function PeriodSelect({
  choice,
  choose,
}: {
  readonly choice: Choice;
  readonly choose: (choice: Choice) => void;
}): ReactNode {
  const isFixed = choice !== null && typeof choice !== 'number';
  return (
    <select
      aria-label="Period"
      value={isFixed ? 'fixed' : (choice ?? '')}
      onChange={(event) => choose(Number(event.target.value) || null)}
    >
      {isFixed && <option value="fixed">{dateText(choice.since, choice.until)}</option>}
      <option value="">Recent, up to a day</option>
      {Object.entries(spans).map(([hours, title]) => (
        <option key={hours} value={hours}>
          {title}
        </option>
      ))}
    </select>
  );
}

type RecordedProps = {
  readonly history: History;
  readonly only: string;
  readonly hasRequests: boolean;
  readonly choose: (period: Period) => void;
};

function Recorded({ history, only, hasRequests, choose }: RecordedProps): ReactNode {
  const story = storyOf(history);
  const isShown = (name: string): boolean => only === '' || name === only;
  const requests = history.incidents.filter(isRequest).filter((one) => isShown(one.serviceName));
  const columns: Column<Episode>[] = [
    {
      title: 'When',
      cell: (one) => (
        <button className="time" onClick={() => choose(periodAround(one))}>
          {dateText(one.timeMs, one.endMs)}
        </button>
      ),
    },
    { title: 'Kind', kind: 'wide', cell: (one) => <Badge status={badges[one.kind]} /> },
    { title: 'What happened', cell: (one) => withLocalDates(one.text) },
  ];
  return (
    <>
      {history.missing.map((one) => (
        <Note key={one.node} tone="info">
          {missingText(one)}
        </Note>
      ))}
      <HistoryCharts
        history={{ ...history, series: history.series.filter((one) => isShown(one.name)) }}
        marks={story.filter((one) => one.kind !== 'requests')}
        onSelect={choose}
      />
      <ShortTable label="Events" rows={story.toReversed()} columns={columns} />
      {history.isPartial && <small>Some events are left out. Choose a shorter period to see all.</small>}
      {hasRequests && requests.length > 0 && (
        <Section title="Examples of failed and slow requests">
          <ShortTable label="Requests" rows={differentFirst(requests)} columns={requestColumns} />
        </Section>
      )}
    </>
  );
}

const requestColumns: readonly Column<BadRequest>[] = [
  { title: 'When', cell: (one) => dateText(one.timeMs) },
  { title: 'Request', cell: ({ method, host, path }) => `${method} ${host}${path}` },
  { title: 'Status', cell: (one) => one.status || null },
  { title: 'Took', cell: (one) => responseTimeText(one.durationMs) },
  { title: 'Service', kind: 'wide', cell: (one) => one.serviceName },
  { title: 'Through', kind: 'wide', cell: (one) => one.node },
];

type TableProps<T> = {
  readonly label: string;
  readonly rows: readonly T[];
  readonly columns: readonly Column<T>[];
};

function ShortTable<T>({ label, rows, columns }: TableProps<T>): ReactNode {
  const [count, setCount] = useState(rowsMax);
  if (rows.length === 0) return null;
  return (
    <div className="incidents">
      <Table
        label={label}
        rows={rows.slice(0, count)}
        keyOf={(one) => String(rows.indexOf(one))}
        columns={columns}
      />
      {rows.length > count && (
        <button onClick={() => setCount(Infinity)}>
          Show all {rows.length} {label.toLowerCase()}
        </button>
      )}
    </div>
  );
}

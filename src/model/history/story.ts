import { counted } from '../../base/units.ts';
import { subjectText } from '../problems/problem.ts';
import { originTexts } from '../revisions/deployment-record.ts';
import { type BadRequest, endOf, type Incident, isRequest } from './incident.ts';
import {
  type Axis,
  minuteMs,
  peakOf,
  type Series,
  sumOf,
  timesOf,
  totalOf,
  type Values,
} from './series.ts';

/** One line of what has happened. */
export type Episode = {
  readonly kind: 'deployment' | 'crash' | 'problem' | 'requests';
  readonly timeMs: number;
  readonly endMs: number;
  readonly text: string;
};

type Recorded = Axis & { readonly series: readonly Series[]; readonly incidents: readonly Incident[] };

/** A step is bad if this share of its requests has failed, or was slow. */
const badShare = { failed: 0.01, slow: 0.1 };
/** Equal crashes within this time are one episode. */
const repeatMs = 10 * minuteMs;

/** What the command and the page tell about a period, oldest first. */
export function storyOf(history: Recorded): Episode[] {
  const episodes = history.incidents.flatMap((one): Episode | [] =>
    isRequest(one) ? [] : { kind: one.kind, timeMs: one.timeMs, endMs: endOf(one), text: textOf(one) },
  );
  const told = [...Map.groupBy(episodes, (one) => one.text).values()]
    .flatMap((same) => runsOf(same, (a, b) => a.kind === 'crash' && b.timeMs - a.timeMs < repeatMs))
    .map(({ first, last, count }) =>
      count === 1 ? first : { ...first, endMs: last.endMs, text: `${first.text} (${count} times)` },
    );
  const requests = [...Map.groupBy(history.series, (one) => one.name)].flatMap(([name, series]) =>
    badTimes(name, { ...history, series }),
  );
  return [...told, ...requests].sort((a, b) => a.timeMs - b.timeMs);
}

/** The period in which to look for the cause. */
export function periodAround({ timeMs, endMs }: Pick<Episode, 'timeMs' | 'endMs'>): {
  readonly since: number;
  readonly until: number;
} {
  return {
    since: (Math.floor(timeMs / minuteMs) - 1) * minuteMs,
    until: (Math.ceil(endMs / minuteMs) + 1) * minuteMs,
  };
}

export function responseTimeText(ms: number): string {
  return ms < 1_000 ? `${Math.round(ms)} ms` : `${Number((ms / 1_000).toFixed(1))} s`;
}

function textOf(incident: Exclude<Incident, BadRequest>): string {
  if (incident.kind === 'problem') return `${subjectText(incident.problem)}: ${incident.problem.cause}`;
  if (incident.kind === 'deployment') {
    const { revision, restores, restoredFrom, result } = incident;
    const [subject = incident.subject] = originTexts({ restores, restoredFrom });
    return `deployment of revision ${revision}${subject ? ` (${subject})` : ''}${result ? `: ${result}` : ''}`;
  }
  const { containerName, node, exitCode, isOfMemory } = incident;
  const end = isOfMemory ? 'was killed because it ran out of memory' : `exited with code ${exitCode}`;
  return `${exitCode === null ? 'a process of ' : ''}${containerName} on ${node} ${end}`;
}

function badTimes(name: string, history: Recorded): Episode[] {
  const { series, stepMs, untilMs } = history;
  const [requests, failed, slow] = [
    totalOf(series, 'requests'),
    totalOf(series, 'failed'),
    totalOf(series, 'slow'),
  ];
  const bad = timesOf(history).flatMap((timeMs, index) => {
    const shareOf = (values: Values): number => (values[index] ?? 0) / (requests[index] ?? 1);
    return shareOf(failed) >= badShare.failed || shareOf(slow) >= badShare.slow ? { timeMs, index } : [];
  });
  return runsOf(bad, (a, b) => b.index === a.index + 1).map(({ first, last }) => {
    const part = (values: Values): Values => values.slice(first.index, last.index + 1);
    const slowest = responseTimeText(peakOf(part(totalOf(series, 'slowestMs'))));
    return {
      kind: 'requests',
      timeMs: first.timeMs,
      endMs: Math.min(untilMs, last.timeMs + stepMs),
      text:
        `${name}: ${counted(sumOf(part(requests)), 'request')}, ${sumOf(part(failed))} failed, ` +
        `${sumOf(part(slow))} slow; the slowest took ${slowest}`,
    };
  });
}

type Run<T> = { readonly first: T; last: T; count: number };

function runsOf<T>(list: readonly T[], isNext: (before: T, one: T) => boolean): Run<T>[] {
  const runs: Run<T>[] = [];
  for (const one of list) {
    const run = runs.at(-1);
    if (run !== undefined && isNext(run.last, one)) [run.last, run.count] = [one, run.count + 1];
    else runs.push({ first: one, last: one, count: 1 });
  }
  return runs;
}

type Missing = {
  readonly node: string;
  readonly reason: string;
  readonly isPartial?: boolean | undefined;
};

export function missingText({ node, reason, isPartial }: Missing): string {
  return `The history of node ${node} is ${isPartial === true ? 'incomplete' : 'missing'}: ${reason}`;
}

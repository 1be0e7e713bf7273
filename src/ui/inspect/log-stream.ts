import { useEffect, useState } from 'react';
import { containerLogs } from '../../api/containers.ts';
import { previousProjectLogs } from '../../api/previous-logs.ts';
import { type ProjectLogEvent, projectLogs } from '../../api/projects.ts';
import { mergeByTime } from '../../model/history/merge-by-time.ts';
import { client } from '../data/client.ts';
import { LogBuffer, type LogEntry, logLinesMax } from '../data/log-buffer.ts';
import { type Problem, problemOf } from '../data/problem.ts';
import { sleep } from '../data/store.ts';
import type { Period } from './period.ts';

export type LogSource =
  | {
      readonly project: string;
      readonly service?: string;
      readonly isPrevious?: boolean;
      readonly period?: Period;
    }
  | { readonly container: string };

type Log = {
  readonly entries: readonly LogEntry[];
  readonly problem: Problem | null;
  readonly isLoading: boolean;
};
type Range = { readonly follow: true; readonly tail: number; readonly since?: number };

const showMs = 100;

/** The last `tail` lines of each container, and all new ones. It continues after lost connections and restarts. */
export function useLog(source: LogSource, tail: number): Log {
  const [log, setLog] = useState<Log>({ entries: [], problem: null, isLoading: true });
  useEffect(() => {
    const ended = new AbortController();
    const buffer = new LogBuffer();
    let problem: Problem | null = null;
    let isChanged = true;
    const isOfPeriod = 'project' in source && source.period !== undefined;
    // A live log has no end to wait for.
    let isLoading = isOfPeriod || ('project' in source && source.isPrevious === true);
    const timer = setInterval(() => {
      if (isChanged) setLog({ entries: buffer.entries(), problem, isLoading });
      isChanged = false;
    }, showMs);
    const run = async (): Promise<void> => {
      let lastMs: number | null = null;
      while (!ended.signal.aborted) {
        const range: Range = { follow: true, tail, ...(lastMs === null ? {} : { since: lastMs + 1 }) };
        problem = null;
        try {
          for await (const entry of entriesOf(source, range, ended.signal)) {
            if (entry.stream !== 'event') lastMs = Math.max(lastMs ?? 0, entry.timeMs);
            buffer.add(entry);
            isChanged = true;
          }
        } catch (error) {
          problem = problemOf(error);
        }
        isChanged = true;
        isLoading = false;
        if (isOfPeriod) return;
        if (problem === null && 'project' in source && source.isPrevious === true) return;
        await sleep(2_000);
        isChanged = problem !== null;
      }
    };
    void run();
    return () => {
      ended.abort();
      clearInterval(timer);
    };
  }, [JSON.stringify(source), tail]);
  return log;
}

async function* entriesOf(
  source: LogSource,
  range: Range,
  signal: AbortSignal,
): AsyncGenerator<LogEntry> {
  if ('container' in source) {
    const { container } = source;
    for await (const { timeMs, text, stream } of client.events(
      containerLogs,
      { name: container, ...range },
      signal,
    ))
      yield { timeMs: Math.floor(timeMs), container, text, stream };
    return;
  }
  const { project, service, period } = source;
  const input = { project, service: service === undefined ? [] : [service] };
  const events =
    period !== undefined
      ? eventsOfPeriod({ ...input, ...period }, signal)
      : source.isPrevious === true
        ? client.events(previousProjectLogs, { ...input, tail: range.tail, since: range.since }, signal)
        : client.events(projectLogs, { ...input, attach: true, ...range }, signal);
  const note = (container: string, text: string): LogEntry => ({
    timeMs: Date.now(),
    container,
    text,
    stream: 'event',
  });
  let count = 0;
  for await (const event of events)
    if (period !== undefined && ++count >= logLinesMax)
      return yield note(project, 'further lines are left out: choose a shorter period, or one service');
    else if (event.kind === 'line')
      yield {
        timeMs: Date.parse(event.time),
        container: event.container,
        text: event.text,
        stream: event.stream,
      };
    else if (event.kind === 'exited') yield note(event.container, `exited with code ${event.exitCode}`);
    else if (event.kind === 'recreated') yield note(event.container, 'was replaced');
    else if (event.kind === 'unreachable')
      yield note(event.node, "this node's output is missing: it does not respond");
}

function eventsOfPeriod(
  input: Period & { readonly project: string; readonly service: readonly string[] },
  signal: AbortSignal,
): AsyncGenerator<ProjectLogEvent> {
  return mergeByTime(
    [client.events(previousProjectLogs, input, signal), client.events(projectLogs, input, signal)],
    (one) => (one.kind === 'line' ? one : null),
  );
}

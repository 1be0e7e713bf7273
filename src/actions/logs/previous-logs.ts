import { previousLogsOnNode, previousProjectLogs } from '../../api/previous-logs.ts';
import type { ProjectLogEvent } from '../../api/projects.ts';
import { isAppError } from '../../base/app-error.ts';
import { timeout } from '../../base/clock.ts';
import type { ValueOf } from '../../base/shape.ts';
import { goneBeforeMs } from '../../engine/logs/log-rotation.ts';
import { goneNote } from '../../engine/logs/previous-logs.ts';
import type { LogLine } from '../../model/container.ts';
import { mergeByTime } from '../../model/history/merge-by-time.ts';
import { type Action, action, managerAction } from '../action.ts';
import type { Context } from '../context.ts';

type KeptLine = ValueOf<typeof previousLogsOnNode.response.shape>;
type Log = Omit<KeptLine, 'line'> & { readonly lines: AsyncIterable<LogLine> | Iterable<LogLine> };
type Question = {
  readonly node: string;
  readonly project: string;
  readonly service: readonly string[];
  readonly tail: number | undefined;
  readonly since: number;
  readonly until: number | undefined;
};

const firstLineMsMax = 20_000;
/** A leader of version 0.3.0 names no time, and holds all lines in its memory. */
const linesForOlderLeader = 2_000;

/** `logs --previous`, and the replaced containers of `logs --since`. */
export const previousLogActions: readonly Action[] = [
  action(
    previousLogsOnNode,
    async function* ({ engine, queries, clock }, { project, service = [], tail, since, until }) {
      const tailLines = since === undefined ? linesForOlderLeader : (tail ?? null);
      const range = { tailLines, sinceMs: since ?? null, untilMs: until ?? null };
      const logs: AsyncIterable<KeptLine>[] = [];
      for await (const log of engine.containers.previousLogs(project, range)) {
        if (service.length > 0 && !service.includes(log.serviceName)) continue;
        if (!isPeriod({ since, until })) yield* keptLines(log);
        else
          for await (const first of keptLines(log)) {
            logs.push(reopened(log, first));
            break;
          }
      }
      if (!isPeriod({ since, until })) return;
      // The stream of a present container is also Docker's, and has no place for such a note.
      for (const { containerId: id, projectName, serviceName, slot } of queries.tasks(null))
        if (projectName === project && engine.containers.get(id) !== null)
          logs.push(
            keptLines({
              serviceName,
              slot,
              removedMs: clock.nowMs(),
              lines: goneNote(goneBeforeMs(engine.containers.paths(id).log), range),
            }),
          );
      yield* mergeByTime(logs, (one) => one.line);
    },
  ),
  managerAction(
    previousProjectLogs,
    async function* (context, input, { signal }): AsyncGenerator<ProjectLogEvent> {
      const { project, service: services = [], index, tail, since = 0, until } = input;
      // Anything older is of an earlier application with this name.
      const createdMs = context.queries.get('project', project)?.createdMs ?? Infinity;
      // NOTE: the nodes and the files of version 0.3.0 give all their lines.
      const isWanted = ({ serviceName, slot, removedMs, line }: KeptLine): boolean =>
        removedMs >= createdMs &&
        (services.length === 0 || services.includes(serviceName)) &&
        slot === (index ?? slot) &&
        line.timeMs >= since &&
        line.timeMs <= (until ?? Infinity);
      const logs = context.queries.all('node').map(async function* ({
        id,
        hostname,
      }): AsyncGenerator<ProjectLogEvent> {
        const question = { node: id, project, service: services, tail, since, until };
        const held: KeptLine[] = [];
        try {
          for await (const one of linesOnNode(context, question, signal)) {
            if (!isWanted(one)) continue;
            if (tail === undefined) yield eventOf(project, one);
            else held.push(one);
          }
        } catch (error) {
          if (signal.aborted || !isAppError(error)) throw error;
          yield { kind: 'unreachable', node: hostname };
        }
        for (const one of lastOfEach(held, tail ?? 0)) yield eventOf(project, one);
      });
      yield* mergeByTime(logs, (one) => {
        if (one.kind !== 'line') return null;
        // Without a period, each container's lines stay together, and the newest container comes last.
        return isPeriod(input) ? one : { ...one, time: `${one.replaced} ${one.container}` };
      });
    },
  ),
];

function isPeriod({
  since = 0,
  until,
}: Partial<Record<'since' | 'until', number | undefined>>): boolean {
  return since > 0 || until !== undefined;
}

async function* keptLines({ serviceName, slot, removedMs, lines }: Log): AsyncGenerator<KeptLine> {
  for await (const line of lines) yield { serviceName, slot, removedMs, line };
}

/** A node has up to 1,000 logs. Each stays closed until a merge has reached its first line. */
async function* reopened(log: Log, first: KeptLine): AsyncGenerator<KeptLine> {
  yield first;
  const lines = keptLines(log);
  await lines.next();
  yield* lines;
}

/** The last lines of each container, in their order. */
function lastOfEach(lines: readonly KeptLine[], count: number): KeptLine[] {
  const logs = Map.groupBy(lines, (one) => `${one.serviceName} ${one.slot} ${one.removedMs}`);
  const last = new Set(logs.values().flatMap((all) => all.slice(Math.max(0, all.length - count))));
  return lines.filter((one) => last.has(one));
}

async function* linesOnNode(
  { node, clock }: Context,
  question: Question,
  given: AbortSignal,
): AsyncGenerator<KeptLine> {
  using late = timeout(clock, firstLineMsMax);
  const [{ events }, signal] = [node(question.node), AbortSignal.any([given, late])];
  try {
    for await (const one of events(previousLogsOnNode, question, signal)) {
      late[Symbol.dispose]();
      yield one;
    }
  } catch (error) {
    if (!isAppError(error, 'DAEMON_NODE_OUTDATED')) throw error;
    yield* events(previousLogsOnNode, { node: question.node, project: question.project }, signal);
  }
}

function eventOf(
  project: string,
  { serviceName: service, slot, removedMs, line }: KeptLine,
): ProjectLogEvent {
  const { timeMs: _, ...rest } = line;
  const replaced = new Date(removedMs).toISOString();
  return { kind: 'line', container: `${project}-${service}-${slot}`, service, replaced, ...rest };
}

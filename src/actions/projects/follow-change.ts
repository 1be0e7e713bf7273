import { AppError } from '../../base/app-error.ts';
import { timeout } from '../../base/clock.ts';
import { updatingOf } from '../../model/services/updating.ts';
import type { ControlResponse } from '../../manager/control.ts';
import type { AwaitedChange, ChangeEvent, Goal } from '../../model/progress.ts';
import type { Caller } from '../caller.ts';
import type { ManagerContext } from '../context.ts';
import { misplacedListeners } from './closed-ports.ts';
import { explainingSilence } from './explain-silence.ts';

/**
 * Makes the change, then reports its progress until the goal is reached. If the client disconnects, the
 * change remains.
 */
export async function* follow(
  context: ManagerContext,
  caller: Caller,
  projectName: string,
  goal: Goal,
  timeoutMs: number | null,
  change: (context: ManagerContext) => Promise<ControlResponse>,
): AsyncGenerator<ChangeEvent, void, undefined> {
  const result = await change(context);
  for (const warning of result.warnings)
    yield { kind: 'warning', code: warning.code, message: warning.message };
  const { services, slot, releaseId, revisionId, revision: fromRevision } = result;
  const updating = updatingOf(context.queries.services(projectName));
  const awaited = { projectName, services, slot, releaseId, fromRevision, updating, goal, timeoutMs };
  let isUntold = caller.via === 'peer';
  for await (const event of awaitChange(context, caller.signal, { ...awaited, revisionId })) {
    yield isUntold && event.kind === 'progress' ? { ...event, awaited } : event;
    isUntold &&= event.kind !== 'progress';
  }
  yield { kind: 'done', ...(result.spared && { spared: result.spared }) };
}

/** Reports the progress of a stored change, until its goal is reached. */
export async function* awaitChange(
  context: ManagerContext,
  signal: AbortSignal,
  {
    timeoutMs,
    ...scope
  }: AwaitedChange & { readonly judgedFrom?: number; readonly revisionId?: string | undefined },
  elapsedMs: number = 0,
): AsyncGenerator<ChangeEvent, void, undefined> {
  const { projectName, services, slot, goal } = scope;
  const obstacles = (): string =>
    listed(context.control.obstacles({ projectName, services, slot, goal }));
  using late =
    // The leader ends a release that takes too long.
    timeoutMs === null || scope.releaseId !== undefined
      ? null
      : timeout(context.clock, Math.max(0, timeoutMs - elapsedMs), () =>
          timeoutError({ projectName, goal, timeoutMs, obstacles: obstacles() }),
        );
  const progress = context.control.progress({
    ...scope,
    signal: late === null ? signal : AbortSignal.any([signal, late]),
  });
  const mistakes = (): ChangeEvent[] => misplacedListeners(context, { projectName, services });
  yield* explainingSilence(progress, context.clock, obstacles, mistakes);
  if (late?.aborted === true) throw late.reason;
}

/** A route can get another port while its containers stay. Nodes only check that port once they have the route. */
export async function* awaitRoutedPorts(
  context: ManagerContext,
  caller: Caller,
  {
    name,
    services,
    timeoutMs,
  }: {
    readonly name: string;
    readonly services: ReadonlySet<string>;
    readonly timeoutMs: number | null;
  },
): AsyncGenerator<ChangeEvent, void, undefined> {
  const closed = context.queries
    .tasks(name)
    .filter((one) => services.has(one.serviceName) && one.status.closedPort !== undefined);
  if (closed.length === 0) return;
  yield* awaitChange(context, caller.signal, {
    projectName: name,
    services: [...new Set(closed.map((one) => one.serviceName))],
    fromRevision: Math.max(...closed.map((one) => one.version)),
    updating: updatingOf(context.queries.services(name)),
    goal: 'healthy',
    timeoutMs,
  });
}

function timeoutError({
  projectName,
  goal,
  timeoutMs,
  obstacles,
}: {
  readonly projectName: string;
  readonly goal: Goal;
  readonly timeoutMs: number;
  readonly obstacles: string;
}): AppError {
  const why = obstacles === '' ? '' : `: ${obstacles}`;
  return new AppError({
    code: 'DAEMON_TIMEOUT',
    message: `application not ${goal} after ${timeoutMs / 1000}s${why}`,
    hint: `see flotilla logs -p ${projectName}; startup continues in the background`,
  });
}

const obstaclesMax = 5;

function listed(obstacles: readonly string[]): string {
  const more = obstacles.length - obstaclesMax;
  return [...obstacles.slice(0, obstaclesMax), ...(more > 0 ? [`and ${more} more`] : [])].join('; ');
}

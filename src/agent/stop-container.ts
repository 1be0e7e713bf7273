import type { AssignedTask } from '../model/assignment.ts';
import { type ContainerInfo, isUp } from '../model/container.ts';
import type { TaskObject } from '../model/task-object.ts';
import type { DriverParts } from './driver-parts.ts';
import type { TaskMemory } from './step.ts';

type StopOptions = {
  /** Missing: the container's own. */
  readonly signal?: string | undefined;
  /** Aborts when the agent closes. */
  readonly closing: AbortSignal;
};

/** The stop that the container's present run has been signalled for; null if there is none. */
export function begunStopOf(
  container: ContainerInfo | null,
  { stop }: Pick<TaskMemory, 'stop'>,
): NonNullable<TaskMemory['stop']> | null {
  return container !== null && isUp(container) && stop?.runStartedMs === container.startedMs
    ? stop
    : null;
}

/**
 * Stops a container, or continues the stop that a former agent has begun. That keeps its deadline, and sends no second
 * signal, which many programs take as a request to drop their work. Errors: the reason of `closing`, at once.
 */
export async function stopContainer(
  { engine: { containers }, memory, clock }: Pick<DriverParts, 'engine' | 'memory' | 'clock'>,
  { task }: AssignedTask,
  { signal, closing }: StopOptions,
): Promise<void> {
  closing.throwIfAborted();
  const remember = (stop: TaskMemory['stop']): void =>
    memory.setTask(task.id, { ...memory.task(task.id), stop });
  const container = containers.get(task.containerId);
  const begun = begunStopOf(container, memory.task(task.id));
  const wholeMs = task.stopGraceMs ?? containers.spec(task.containerId)?.stopGraceMs ?? 0;
  const graceMs =
    begun === null ? wholeMs : Math.max(0, Math.min(wholeMs, begun.killMs - clock.nowMs()));
  if (container?.startedMs != null && isUp(container))
    remember({ runStartedMs: container.startedMs, killMs: clock.nowMs() + graceMs });
  const closed = Promise.withResolvers<never>();
  const giveUp = (): void => closed.reject(closing.reason);
  closing.addEventListener('abort', giveUp);
  try {
    const stopped = containers.stop(task.containerId, { graceMs, signal, isSignalled: begun !== null });
    await Promise.race([stopped, closed.promise]);
  } finally {
    closing.removeEventListener('abort', giveUp);
    if (!closing.aborted) remember(undefined);
  }
}

/** Kills the container earlier if the new request has a shorter grace period than the stop in progress. */
export function shortenStop(
  { engine, clock }: Pick<DriverParts, 'engine' | 'clock'>,
  { before, task }: { readonly before: TaskObject; readonly task: TaskObject },
  isStopping: () => boolean,
): void {
  const graceMs = task.stopGraceMs;
  if (graceMs === null || (before.stopGraceMs !== null && graceMs >= before.stopGraceMs)) return;
  const kill = (): void => {
    try {
      if (isStopping()) engine.containers.kill(task.containerId, 'SIGKILL').catch(() => undefined);
    } catch {
      // The process has already exited.
    }
  };
  if (graceMs <= 0) kill();
  else clock.after(graceMs, kill, true);
}

import { crashesOf, exitText } from '../../model/problems/crashing.ts';
import type { TaskObject } from '../../model/task-object.ts';
import { failuresMany } from '../decide/failures.ts';
import { hasEnded } from '../state/node-use.ts';

/** Why a version is bad. `text` has only names and figures. `task`: the container whose output says more. */
export type Evidence = { readonly text: string; readonly task: TaskObject | undefined };

/** The time that is judged. `recoveredMs`: when the application was over its last disturbance, if it had one. */
export type Period = { readonly recoveredMs: number | undefined; readonly nowMs: number };

/** A failure has to last this long, because its real cause, such as a lost node, takes time to show. */
export const lastingMs = 20_000;
const crashesMin = 3;
/** The exit code after SIGKILL. */
const killedCode = 137;

/** Finds that at least half of a service's containers keep crashing, or stay unhealthy. `sinceMs`: of their problem. */
export function evidenceOfContainers(
  tasks: readonly TaskObject[],
  period: Period & { readonly sinceMs: number },
): Evidence | null {
  const isSound = (task: TaskObject): boolean =>
    task.status.health !== 'unhealthy' && exitCount(task, period) < 2;
  if (2 * tasks.filter(isSound).length > tasks.length) return null;
  for (const task of tasks) {
    const text = crashText(task, period) ?? healthText(task, period);
    if (text !== null) return { text: `${task.containerName} ${text}`, task };
  }
  return null;
}

function crashText(
  task: TaskObject,
  { recoveredMs, sinceMs, nowMs }: Period & { readonly sinceMs: number },
): string | null {
  const { status, lastFailure = status } = task;
  const crashes = crashesOf(task).filter((ms) => ms > (recoveredMs ?? 0));
  const count = exitCount(task, { recoveredMs });
  // The first crash may be an accident of its own. Of many crashes, only the last ones are known.
  const beganMs =
    (crashes.length < failuresMany ? crashes[1] : undefined) ?? Math.max(sinceMs, recoveredMs ?? 0);
  if (count < crashesMin || nowMs - beganMs < lastingMs || hasOutlasted(task, nowMs)) return null;
  return `has exited ${Math.max(count, status.restarts)} times ${exitText(lastFailure)}`;
}

/** Whether a container has by now run for twice the time between its last two crashes, so that they seem over. */
function hasOutlasted(task: TaskObject, nowMs: number): boolean {
  const { state, startedMs } = task.status;
  const [beforeMs = 0, lastMs = Infinity] = crashesOf(task).slice(-2);
  return state === 'running' && nowMs - (startedMs ?? nowMs) > 2 * (lastMs - beforeMs);
}

/** How often a container has exited since the last disturbance. */
function exitCount(task: TaskObject, { recoveredMs }: Pick<Period, 'recoveredMs'>): number {
  const count = crashesOf(task).filter((ms) => ms > (recoveredMs ?? 0)).length;
  // A server that exits with 0 only shows in the number of restarts, which has no times.
  return count === 0 && recoveredMs === undefined ? task.status.restarts : count;
}

/**
 * Says that a container has stayed unhealthy; null if it has not. One that became unhealthy in a disturbance doesn't
 * count, because it may only have failed to connect again.
 */
function healthText(
  { status, updatedMs }: TaskObject,
  { recoveredMs = 0, nowMs }: Period,
): string | null {
  const isUnhealthy = status.state === 'running' && status.health === 'unhealthy';
  return isUnhealthy && updatedMs > recoveredMs && nowMs - updatedMs >= lastingMs
    ? 'has become unhealthy'
    : null;
}

/** Finds that all containers of a service have exited by themselves, and that no restart policy starts them again. */
export function evidenceOfExit(
  tasks: readonly TaskObject[],
  { recoveredMs = 0, nowMs }: Period,
): Evidence | null {
  const hasExited = (task: TaskObject): boolean => {
    const { exitCode, oomKilled, finishedMs } = task.status;
    if (!hasEnded(task) || finishedMs === null || (exitCode === killedCode && !oomKilled)) return false;
    return finishedMs > recoveredMs && nowMs - finishedMs >= lastingMs;
  };
  const [task] = tasks;
  if (task === undefined || !tasks.every(hasExited)) return null;
  return {
    text: `${task.containerName} has exited ${exitText(task.status)}, and no container is left`,
    task,
  };
}

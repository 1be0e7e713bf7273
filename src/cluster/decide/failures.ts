import type { TaskObject, TaskStatus } from '../../model/task-object.ts';
import { moveOf } from '../../model/task-move.ts';
import { crashesOf } from '../../model/problems/crashing.ts';

/** A node with this many recent failures of a service is avoided. Source: Swarm. */
export const failuresMany = 5;
const recentMinutes = 5;
const recentMs = recentMinutes * 60_000;

/** Why a container leaves its node, for people. */
export const failuresText: string = `it failed ${failuresMany} times within ${recentMinutes} minutes`;

/** What a task keeps of its recent failed runs after a report; null if that tells of no new one. */
export function failuresAfter(
  { failuresMs = [] }: TaskObject,
  status: TaskStatus,
): Required<Pick<TaskObject, 'failuresMs' | 'lastFailure'>> | null {
  // Nodes of version 0.3 only report a failure while its container waits for the restart.
  const isWaiting = status.state === 'restarting' && status.exitCode !== 0;
  const run = isWaiting ? status : status.lastFailure;
  if (run?.finishedMs == null || failuresMs.includes(run.finishedMs)) return null;
  const { exitCode, oomKilled, finishedMs } = run;
  if (!isWaiting && finishedMs < (failuresMs.at(-1) ?? 0)) return null;
  const recent = failuresMs.filter((ms) => ms > finishedMs - recentMs);
  return {
    failuresMs: [...recent, finishedMs].slice(-failuresMany),
    lastFailure: {
      exitCode,
      oomKilled,
      ...(status.lastFailure?.wasUnhealthy === true && { wasUnhealthy: true }),
    },
  };
}

/** How often containers of a service have failed on a node recently. In: all tasks of the service. */
export function failuresOn(tasks: readonly TaskObject[], nodeId: string, timeMs: number): number {
  return tasks.reduce((sum, { nodeId: own, failuresMs = [], avoidedNodes = [] }) => {
    const isRecent = (failuresMs.at(-1) ?? 0) > timeMs - recentMs;
    const isAvoided = avoidedNodes.some((one) => one.nodeId === nodeId && one.untilMs > timeMs);
    return sum + (own === nodeId && isRecent ? failuresMs.length : 0) + (isAvoided ? failuresMany : 0);
  }, 0);
}

/** The nodes that the replacement of these tasks should avoid. */
export function avoidedAfter(
  tasks: readonly TaskObject[],
  timeMs: number,
): NonNullable<TaskObject['avoidedNodes']> {
  const known = tasks.flatMap((one) => one.avoidedNodes ?? []).filter((one) => one.untilMs > timeMs);
  const left = tasks.flatMap((task) => {
    const move = moveOf(task);
    if (move.kind !== 'failing' || task.nodeId === null) return [];
    return [{ nodeId: task.nodeId, untilMs: timeMs + recentMs, reason: move.reason }];
  });
  const ids = new Set(left.map((one) => one.nodeId));
  return [...known.filter((one) => !ids.has(one.nodeId)), ...left];
}

/** Whether it leaves a node on which it keeps crashing, or replaces such a task. */
export function isMovedForCrashes(task: TaskObject): boolean {
  return (
    task.earlierFailuresMs !== undefined ||
    (moveOf(task).kind === 'failing' && crashesOf(task).length > 0)
  );
}

/** The crashes that a replacement takes over from the tasks of its version. They only count while they are recent. */
export function inheritedFailures(
  tasks: readonly TaskObject[],
  timeMs: number,
): Pick<TaskObject, 'earlierFailuresMs'> {
  const recent = [...new Set(tasks.flatMap(crashesOf))].filter((ms) => ms > timeMs - recentMs);
  return recent.length === 0
    ? {}
    : { earlierFailuresMs: recent.sort((a, b) => a - b).slice(-failuresMany) };
}

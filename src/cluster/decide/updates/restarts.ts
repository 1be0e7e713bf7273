import { isSameVersion } from '../../../model/service-update.ts';
import type { ServiceObject } from '../../../model/objects.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import { isCurrent, isLeaving, isWantedSlot, type ProjectGraph } from '../facts.ts';
import { heirOf } from '../locations/handover.ts';
import { versionOf } from '../versions.ts';

/*
 * The version that serves is the one that restarts: after a reboot, after a backup, or on another node. A deployment
 * that has failed holds back its own new containers, and no others.
 */

/** `former`: a newer version waits or has failed. `same`: the service still has the version of the task. */
type Restart = 'former' | 'same';

/** Says whether a waiting task only brings back what has served. null: it is new, or a command has asked for it. */
export function restartOf(service: ServiceObject, task: TaskObject): Restart | null {
  const { status, rollout, wokenRunMs } = task;
  if (!isCurrent(task, service)) return 'former';
  if (wokenRunMs === (status.startedMs ?? 0)) return null;
  if (!isSameVersion(task, service)) return 'former';
  const isMoved = rollout !== undefined && isSameVersion(rollout.from, task);
  return status.startedMs !== null || isMoved ? 'same' : null;
}

/** Whether a container of a former version has served, and has not been replaced yet. */
export function isServedFormer(service: ServiceObject, task: TaskObject): boolean {
  const hasServed = task.status.startedMs !== null && task.rollout?.readyMs !== null && !task.isDone;
  return hasServed && !isCurrent(task, service) && !isLeaving(task) && isWantedSlot(service, task.slot);
}

/** Whether such a container may start again. It may not once a new version or another service has its data. */
export function mayRestartFormer(
  project: ProjectGraph,
  service: ServiceObject,
  task: TaskObject,
): boolean {
  const former = isServedFormer(service, task) ? versionOf(service, task) : null;
  if (former === null || former.isSuperseded === true) return false;
  return heirOf(project, service, { former, sinceMs: service.update?.startedMs ?? 0 }) === undefined;
}

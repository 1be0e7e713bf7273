import { isSameVersion } from '../../../model/service-update.ts';
import type { ServiceObject } from '../../../model/objects.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import { isLeaving } from '../facts.ts';

/**
 * Steps of `pre_start` without `per_replica` run once for a version of a service. The first container that may start
 * runs them, and the others wait until it has started. Returns a function for one pass over the tasks: the task as it
 * may start; null if it has to wait.
 */
export function preStartTurns(
  service: ServiceObject,
  tasks: readonly TaskObject[],
): (task: TaskObject) => TaskObject | null {
  if ((service.spec.pre_start ?? []).every((one) => one.per_replica === true)) return (task) => task;
  const current = tasks.filter((one) => isSameVersion(one, service));
  if (current.some((one) => one.status.startedMs !== null)) return (task) => task;
  let firstId = current.find((one) => one.isFirstOfVersion === true && !isLeaving(one))?.id;
  return (task) => {
    firstId ??= task.id;
    return task.id === firstId ? { ...task, isFirstOfVersion: true } : null;
  };
}

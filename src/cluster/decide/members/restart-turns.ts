import { isCrashing } from '../../../model/problems/crashing.ts';
import { updatePolicyOf } from '../../../model/services/update-policy.ts';
import type { ObjectError, TaskObject } from '../../../model/task-object.ts';
import { hasEnded } from '../../state/node-use.ts';
import { isOutOfReach } from '../relocate.ts';
import { hasMembers, membersOf } from './own-data.ts';
import { hasLeft, isOut, isSound, type Moment, nextSoundMs } from './soundness.ts';

/**
 * The members that `compose restart` restarts next, by the rules of an update. null: it gives up, because too many
 * members stay out. In: those that it has yet to restart.
 */
export function nextRestarts(
  moment: Moment,
  due: readonly TaskObject[],
): { readonly next: readonly TaskObject[] | null; readonly wakeAtMs: number } {
  const members = membersOf(moment.view, moment.service);
  const wakeAtMs = nextSoundMs(moment, members);
  const broken = due.filter((task) => isOut(moment, task));
  if (broken.length > 0) return { next: broken, wakeAtMs };
  const { parallelism } = updatePolicyOf(moment.service.spec, false);
  if (members.filter((task) => staysOut(moment, task)).length >= parallelism)
    return { next: null, wakeAtMs: Infinity };
  const unsound = members.filter((task) => !isSound(moment, task));
  return { next: due.slice(0, Math.max(0, parallelism - unsound.length)), wakeAtMs };
}

/** The error of a restart that has given up; null if it has not. */
export function restartFailure(
  moment: Moment,
): { readonly task: TaskObject; readonly error: ObjectError } | null {
  const { view, service } = moment;
  const members = hasMembers(view, service) ? membersOf(view, service) : [];
  const task = members.find((one) => one.restartCount > service.restartCount && staysOut(moment, one));
  const names = members.flatMap((one) =>
    one.restartCount < (task?.restartCount ?? 0) ? one.containerName : [],
  );
  if (task === undefined || names.length === 0) return null;
  const reason = isOutOfReach(view, task)
    ? 'is on a node that is down'
    : 'does not work after its restart';
  const error = {
    code: 'CLUSTER_TASK_FAILED',
    message:
      `the restart has left out ${names.join(', ')}: ` +
      `each replica has its own data, and ${task.containerName} ${reason}`,
    hint: `to restart them anyway: flotilla restart ${names.join(' ')}`,
  };
  return { task, error };
}

/** Whether waiting for a member is of no use: it has no node that is up, or it has failed again after its restart. */
function staysOut({ view, nowMs }: Moment, task: TaskObject): boolean {
  const { status, restartCount, isDone } = task;
  if (
    isOutOfReach(view, task) ||
    status.state === 'rejected' ||
    status.error?.code === 'CLUSTER_NO_NODE'
  )
    return true;
  const hasFailed =
    status.health === 'unhealthy' ||
    isCrashing(task, nowMs) ||
    (hasEnded(task) && !isDone) ||
    hasLeft(view, task);
  return status.restartCountDone >= restartCount && hasFailed;
}

import { shorten } from '../../base/shorten.ts';
import type { FormerTask, TaskEnd, TaskObject } from '../../model/task-object.ts';
import type { Change } from '../../model/transaction.ts';
import { get, type View } from '../state/view.ts';
import { patch } from './draft.ts';
import { isLeaving } from './facts.ts';
import { versionOf } from './versions.ts';

/**
 * The earlier tasks of a slot that `service ps` shows, as with Swarm. Services with many containers keep only the
 * last one for each, because every report about a container writes its whole task.
 */
const formerMax = { usual: 4, many: 1 };
const replicasMany = 100;
const errorLengthMax = 200;

/**
 * How a task ended before it is removed. The report of its removal replaces its status.
 * `isRolledBack`: it is removed because its update has failed.
 */
export function endOf(task: TaskObject, isRolledBack = false): Pick<TaskObject, 'end'> {
  const { state, exitCode, error, health, finishedMs, restarts } = task.status;
  const endedMs = finishedMs ?? task.updatedMs;
  if (state === 'rejected')
    return { end: { state: 'rejected', endedMs, error: shorten(error?.message ?? '', errorLengthMax) } };
  if (task.isDone) return { end: { state: 'complete', endedMs, exitCode: 0 } };
  const hasExited = state === 'restarting' || (state === 'exited' && task.desired === 'running');
  if (hasExited && exitCode !== null && exitCode !== 0)
    return { end: { state: 'failed', endedMs, exitCode } };
  if (state !== 'running' && state !== 'starting') return {};
  if (health === 'unhealthy') return { end: { state: 'failed', endedMs, error: 'unhealthy container' } };
  const keepsExiting = restarts > 0 && (isRolledBack || task.rollout?.readyMs === null);
  return keepsExiting ? { end: { state: 'failed', endedMs, error: 'keeps exiting' } } : {};
}

/**
 * Passes on the history of removed tasks to the task that stays in their slot. It is lost with the slot, when the
 * service is scaled down or removed.
 */
export function keepHistory(
  view: View,
  gone: readonly TaskObject[],
  left: readonly TaskObject[],
): Change[] {
  const bySlot = Map.groupBy(gone, slotKey);
  if (bySlot.size === 0) return [];
  const heirs = new Map<string, TaskObject>();
  for (const task of left) {
    const key = slotKey(task);
    if (isLeaving(task) || !bySlot.has(key)) continue;
    if ((heirs.get(key)?.createdMs ?? -1) < task.createdMs) heirs.set(key, task);
  }
  return [...heirs].flatMap(([key, heir]) => {
    const ended = (bySlot.get(key) ?? []).flatMap((task) => [
      ...formerTask(view, task),
      ...(task.former ?? []),
    ]);
    if (ended.length === 0) return [];
    const former = [...ended, ...(heir.former ?? [])].sort((a, b) => b.endedMs - a.endedMs);
    return [patch<'task'>(heir, { former: former.slice(0, formerMaxOf(view, heir)) })];
  });
}

function slotKey({ serviceId, slot }: TaskObject): string {
  return `${serviceId} ${slot}`;
}

function formerMaxOf(view: View, { serviceId }: TaskObject): number {
  const replicas = get(view, 'service', serviceId)?.replicas ?? 0;
  return replicas > replicasMany ? formerMax.many : formerMax.usual;
}

/** None for a task that never had a node, or never got a container, as when an update pauses. */
function formerTask(view: View, task: TaskObject): FormerTask[] {
  const { id, nodeId, status, updatedMs } = task;
  if (nodeId === null || (task.end === undefined && task.isWithdrawn === true)) return [];
  const service = get(view, 'service', task.serviceId);
  const image = service === undefined ? '' : (versionOf(service, task)?.spec.image ?? '');
  const end: TaskEnd = task.end ?? { state: 'shutdown', endedMs: status.finishedMs ?? updatedMs };
  return [{ id, image, nodeId, ...end }];
}

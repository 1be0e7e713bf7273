import { supports } from '../../../model/node-version.ts';
import type { NodeObject, ServiceObject } from '../../../model/objects.ts';
import { isLeaseConfirmed, writesForMs } from '../../../model/standby/lease.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import type { Change } from '../../../model/transaction.ts';
import { allOf, get, tasksOfService, type View } from '../../state/view.ts';
import { patch } from '../draft.ts';
import { isLeaving, isQuiet } from '../facts.ts';
import { downAfterMs } from '../node-health.ts';
import { type Fencing, fencingsOf } from '../standby/fencing.ts';
import { asVersionOf } from '../versions.ts';
import { isDeclaredShared, isSharedVolume } from './mounts.ts';
import { activeServices, activeTasks, noneResting, type Resting } from '../updates/resting.ts';

/**
 * The only container of a service that writes to storage that is declared shared. A node that has lost contact stops
 * it (agent/fence.ts), and its replacement waits until that must have happened.
 */
export function isSoleWriter(view: View, service: ServiceObject, task: TaskObject): boolean {
  if (service.replicas > 1 || service.places !== undefined || service.run !== undefined) return false;
  const { spec, refs } = asVersionOf(service, task);
  return (spec.volumes ?? []).some((mount) => {
    if (mount.read_only === true) return false;
    const volume =
      mount.type === 'volume' ? get(view, 'volume', refs.volumes[mount.source ?? ''] ?? '') : undefined;
    return volume === undefined ? isDeclaredShared(mount) : isSharedVolume(volume);
  });
}

/**
 * Marks the sole writers of a project, and takes the mark from lost ones that must have stopped. The containers of a
 * standby copy with `failover: auto` are fenced in the same way.
 */
export function markSoleWriters(
  view: View,
  projectName: string,
  nowMs: number,
  resting: Resting = noneResting,
): { readonly changes: Change[]; readonly wakeAtMs: number | null } {
  const changes: Change[] = [];
  let wakeAtMs = Infinity;
  const fencings = fencingsOf(view, projectName);
  for (const service of activeServices(view, projectName, resting))
    for (const task of activeTasks(view, service, resting)) {
      const isMarked = task.isSoleWriter === true;
      const node = get(view, 'node', task.nodeId ?? '');
      if (node?.status === 'down') {
        if (!isMarked || !isLeaving(task)) continue;
        const dueMs = stoppedMs(view, node, task);
        if (dueMs > nowMs) wakeAtMs = Math.min(wakeAtMs, dueMs);
        else changes.push(patch<'task'>(task, { isSoleWriter: false }));
      } else if (!isLeaving(task))
        changes.push(...mark(view, { service, task }, fencings.get(service.id)));
    }
  return { changes, wakeAtMs: wakeAtMs === Infinity ? null : wakeAtMs };
}

/**
 * Gives a task the marks for its data. A lease only changes once the node has confirmed the last one, so the node
 * always follows either the task's lease or the one in its status.
 */
function mark(
  view: View,
  { service, task }: { readonly service: ServiceObject; readonly task: TaskObject },
  fencing: Fencing | undefined,
): Change[] {
  const marks = {
    isSoleWriter:
      fencing?.isFenced === true || (view.tables.node.size > 1 && isSoleWriter(view, service, task)),
    awaitsLeader: fencing !== undefined,
  };
  const leaseMs = fencing?.leaseMs ?? null;
  const isSameLease = leaseMs === (task.leaseMs ?? null);
  if (
    isSameLease &&
    marks.isSoleWriter === (task.isSoleWriter === true) &&
    marks.awaitsLeader === (task.awaitsLeader === true)
  )
    return [];
  const canConfirm = task.nodeId !== null && supports(get(view, 'node', task.nodeId), 'failoverTimes');
  // A starting task keeps its lease, because `isKnownAsFenced` assumes that it has started with that one.
  const isStarting = task.desired === 'running' && task.status.desired !== 'running';
  if (canConfirm && (!isLeaseConfirmed(task) || (isStarting && !isSameLease))) return [];
  return [patch<'task'>(task, isSameLease ? marks : { ...marks, leaseMs })];
}

/**
 * When a sole writer on a node that is down must have stopped.
 * NOTE: a node may hear the leader until that finds it down, and another leader until a restore.
 */
export function stoppedMs(view: View, node: NodeObject, task: TaskObject): number {
  const restoredMs = allOf(view, 'cluster')[0]?.restore?.timeMs ?? 0;
  return (
    Math.max(node.lastContactMs ?? node.updatedMs, restoredMs) + downAfterMs(view) + writesForMs(task)
  );
}

/** The container of a service that may still be writing: its node is down, or has not confirmed its stop. */
export function formerWriter(view: View, serviceId: string): TaskObject | undefined {
  return tasksOfService(view, serviceId).find(
    (task) =>
      task.isSoleWriter === true &&
      (get(view, 'node', task.nodeId ?? '')?.status === 'down' ||
        (isLeaving(task) && !isQuiet(view, task))),
  );
}

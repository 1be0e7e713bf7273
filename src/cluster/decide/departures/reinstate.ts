import type { ServiceObject } from '../../../model/objects.ts';
import { moveMsMax, type TaskObject } from '../../../model/task-object.ts';
import type { Change } from '../../../model/transaction.ts';
import { displacementOf } from '../../../model/task-move.ts';
import { get, tasksOfNode, tasksOfService, type View } from '../../state/view.ts';
import { put } from '../draft.ts';
import { isCurrent, isLeaving, isWantedSlot, projectGraph } from '../facts.ts';
import { sideBySide } from '../fill-slot.ts';
import { neighboursOf } from '../neighbours.ts';
import { ownNodeBindingOf } from '../node-bindings.ts';
import { isToMove, rebalanceOrderOf } from '../relocate.ts';
import { unmetConstraint } from '../schedule/filters.ts';
import { nameOf } from '../slots.ts';
import { removal } from '../stops.ts';
import { steadyMs } from './respread.ts';
import { isReady } from '../updates/readiness.ts';

/**
 * A node that was down is back. Its healthy containers serve again, unless their replacements are ready.
 * NOTE: only this and resume-work.ts lead back from `removed`. The node has not seen the
 * removal of a task that it lists as healthy.
 */
export function reinstate(
  view: View,
  nodeId: string,
  { healthy, nowMs }: { readonly healthy: readonly string[]; readonly nowMs: number },
): Change[] {
  const ids = new Set(healthy);
  const plans = tasksOfNode(view, nodeId)
    .filter((task) => isLeaving(task) && displacementOf(task).kind === 'reinstatable')
    .map((task) => ({ task, changes: ids.has(task.id) ? undoRemoval(view, task, nowMs) : [] }));
  const goneIds = new Set(
    plans.flatMap(({ task, changes }) => (changes.length === 0 ? task.serviceId : [])),
  );
  // Services that have to share a node return together, or not at all.
  return plans.flatMap(({ task, changes }) => {
    const service = get(view, 'service', task.serviceId);
    return service === undefined || neighboursOf(view, service).some(({ id }) => goneIds.has(id))
      ? []
      : changes;
  });
}

function undoRemoval(view: View, task: TaskObject, nowMs: number): Change[] {
  const service = get(view, 'service', task.serviceId);
  if (service?.desired !== 'running' || !isWantedSlot(service, task.slot)) return [];
  const inSlot = tasksOfService(view, service.id).filter((one) => one.slot === task.slot);
  const [successor, ...others] = inSlot.filter((one) => !isLeaving(one));
  if (successor?.rollout?.readyMs !== null || others.length > 0) return [];
  if (successor.desired === 'stopped' || isReady(successor, service)) return [];
  if (
    [task, successor].some(
      (one) => one.isSoleWriter === true || ownNodeBindingOf(view, service, one) !== null,
    )
  )
    return [];
  if (task.attachments.some((one) => get(view, 'network', one.networkId)?.desired !== 'present'))
    return [];
  const { isReinstatable: _, isDraining: _draining, end: _end, ...rest } = task;
  const back: TaskObject = { ...rest, desired: 'running', removeVolumes: false, reinstatedMs: nowMs };
  const { state, health } = successor.status;
  const hasFailed = ['rejected', 'restarting', 'exited'].includes(state) || health === 'unhealthy';
  // On a node that keeps failing, a replacement that began anew each time would never become ready.
  const isFlapping = !hasFailed && nowMs - (task.reinstatedMs ?? -Infinity) < steadyMs;
  const mustMove = isFlapping || !isAllowedThere(view, service, task);
  const restored = put(mustMove ? { ...back, rebalanceUntilMs: nowMs + moveMsMax } : back);
  // If the container can't stay, a failed replacement is made again, as in any other move.
  if (isCurrent(task, service) && (hasFailed || (!mustMove && !isToMove(view, service, back))))
    return [restored, removal(successor, service)];
  // A replacement without a container waits for its turn.
  if (successor.desired === 'fetched') return [restored];
  const { order } = rebalanceOrderOf(
    projectGraph(view, service.projectName),
    service,
    task.status.image,
  );
  const beside = sideBySide(successor, nameOf(service, task.slot), inSlot);
  if (order === 'stop-first' || beside === successor) return [];
  return [restored, put(beside)];
}

/** The node's labels may have changed while it was down. */
function isAllowedThere(view: View, { spec }: ServiceObject, { nodeId }: TaskObject): boolean {
  const node = get(view, 'node', nodeId ?? '');
  return (
    node !== undefined && unmetConstraint(spec.deploy?.placement?.constraints ?? [], node) === undefined
  );
}

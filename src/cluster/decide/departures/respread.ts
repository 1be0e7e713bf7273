import { isRouted } from '../../../model/ingress/routes.ts';
import { isAvailable } from '../../../model/node-availability.ts';
import type { ServiceObject } from '../../../model/objects.ts';
import { moveMsMax, type TaskObject } from '../../../model/task-object.ts';
import type { Change } from '../../../model/transaction.ts';
import { displacedFromOf, moveOf } from '../../../model/task-move.ts';
import { get, tasksOfService, type View } from '../../state/view.ts';
import { patch, put } from '../draft.ts';
import { isLeaving, projectGraph } from '../facts.ts';
import { decideRebalance, isSteady, moveStateOf } from '../rebalance.ts';
import { hasHealthcheck, updateOrderOf } from '../update-config.ts';

/** A node that has been back for this long is trusted again. */
export const steadyMs: number = 5 * 60_000;

/** Whether the task has replaced one of a node that is available again. */
export function canGoBack(view: View, task: TaskObject): boolean {
  const node = get(view, 'node', displacedFromOf(task) ?? '');
  return node !== undefined && isAvailable(node) && !isLeaving(task);
}

/**
 * The next step in spreading a service that had to leave a node. Each displaced task allows one move, and a move that
 * fails is the last. The result is whether a move is under way.
 */
export function decideRespread(
  view: View,
  { serviceId, nodeId }: { readonly serviceId: string; readonly nodeId: string },
  nowMs: number,
): { readonly changes: Change[]; readonly result: boolean } {
  const service = get(view, 'service', serviceId);
  const displaced = tasksOfService(view, serviceId).filter(
    (one) => displacedFromOf(one) === nodeId && !isLeaving(one),
  );
  const [first] = displaced;
  const end = { changes: displaced.map(settled), result: false };
  if (service === undefined || first === undefined) return end;
  for (const moving of displaced) {
    const move = moveOf(moving);
    if (move.kind !== 'rebalanced') continue;
    const { kind } = moveStateOf(view, serviceId, { taskId: moving.id, slot: moving.slot });
    return kind === 'failed' || nowMs >= move.untilMs ? end : { changes: [], result: true };
  }
  if (!isSteady(view, service)) return { changes: [], result: false };
  if (!movesUnnoticed(view, service, first)) return end;
  const untilMs = nowMs + moveMsMax;
  const { result: step } = decideRebalance(view, { serviceId, doneSlots: [], untilMs });
  const task = step.kind === 'move' ? get(view, 'task', step.taskId) : undefined;
  if (task === undefined) return end;
  // The mark passes to the task that moves, and ends with it.
  const move = patch<'task'>(task, { displacedFrom: nodeId, rebalanceUntilMs: untilMs });
  return { changes: displaced.includes(task) ? [move] : [move, settled(first)], result: true };
}

function settled(task: TaskObject): Change {
  const { displacedFrom: _, rebalanceUntilMs: _until, ...rest } = task;
  return put(rest);
}

/** A single container without a route may be a cache or a queue, whose clients would lose what it has in memory. */
function movesUnnoticed(view: View, service: ServiceObject, { status: { image } }: TaskObject): boolean {
  const { order } = updateOrderOf(projectGraph(view, service.projectName), service, image, false);
  return (
    order === 'start-first' &&
    ((service.replicas > 1 && hasHealthcheck(service.spec, image)) || isRouted(service))
  );
}

import type { ServiceObject } from '../../../model/objects.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import { isAlive } from '../../state/node-use.ts';
import { get, tasksOfNode, tasksOfService, type View } from '../../state/view.ts';
import { isLeaving } from '../facts.ts';
import { nodeBindingOf } from '../node-bindings.ts';
import { moveStateOf } from '../rebalance.ts';
import { isOutOfReach, isToMove } from '../relocate.ts';

/** `stays`: it is not meant to move. `stuck`: it should move, but its replacement has no node, or fails. */
export type Remaining = {
  readonly containerName: string;
  readonly state: 'moving' | 'stays' | 'stuck';
  readonly reason: string;
};

/** The containers that still run on a node that is drained or shuts down. */
export function remainingOn(view: View, nodeId: string): Remaining[] {
  return tasksOfNode(view, nodeId).flatMap((task) => {
    const service = get(view, 'service', task.serviceId);
    if (service === undefined || !isAlive(task) || (isLeaving(task) && isOutOfReach(view, task)))
      return [];
    return { containerName: task.containerName, ...progressOf(view, service, task) };
  });
}

function progressOf(
  view: View,
  service: ServiceObject,
  task: TaskObject,
): Omit<Remaining, 'containerName'> {
  if (isLeaving(task) || task.desired === 'stopped')
    return { state: 'moving', reason: 'it is stopping' };
  if (!isToMove(view, service, task))
    return {
      state: 'stays',
      reason: nodeBindingOf(view, service, task) ?? 'it runs there until it ends',
    };
  const hasSuccessor = tasksOfService(view, service.id).some(
    (one) => one.slot === task.slot && one !== task && !isLeaving(one),
  );
  const move = moveStateOf(view, service.id, { taskId: task.id, slot: task.slot });
  return hasSuccessor && move.kind === 'failed'
    ? { state: 'stuck', reason: move.reason }
    : { state: 'moving', reason: 'its replacement is not ready yet' };
}

import type { TaskObject } from '../../../model/task-object.ts';
import type { Change } from '../../../model/transaction.ts';
import { givenUpMsOf } from '../../../model/task-move.ts';
import { get, tasksOfNode, tasksOfService, type View } from '../../state/view.ts';
import { patch, put } from '../draft.ts';
import { isCurrent, isLeaving, isWantedSlot, mayHaveRun } from '../facts.ts';
import { nodeBindingOf } from '../node-bindings.ts';
import { isOneOff, isUnrepeatable, isWorking, startsOf } from '../run-once.ts';
import { removal } from '../stops.ts';

/**
 * A node is back, and still runs a one-off that was given up. That copy is further along, so it stays and the second
 * one goes. NOTE: the node has not seen the removal of a task that it lists as running.
 */
export function resumeWork(view: View, nodeId: string, running: readonly string[]): Change[] {
  return tasksOfNode(view, nodeId).flatMap((task) => {
    if (givenUpMsOf(task) === null) return [];
    const { givenUpMs: _givenUp, ...awaited } = task;
    // No other node could take it.
    if (!isLeaving(task)) return [put(awaited)];
    if (!running.includes(task.id)) return [];
    const service = get(view, 'service', task.serviceId);
    if (service?.desired !== 'running' || !isOneOff(view, service)) return [];
    if (!isWantedSlot(service, task.slot) || !isCurrent(task, service)) return [];
    if (task.attachments.some((one) => get(view, 'network', one.networkId)?.desired !== 'present'))
      return [];
    const later = tasksOfService(view, service.id).filter(
      (one) => one.slot === task.slot && !isLeaving(one),
    );
    const otherStarts = later
      .flatMap((one) => (mayHaveRun(one) ? startsOf(one) : (one.otherStarts ?? [])))
      .filter((one) => one.nodeId !== nodeId);
    const { end: _, ...rest } = awaited;
    return [
      put({ ...rest, desired: 'running', removeVolumes: false, otherStarts }),
      ...later.map((one) => removal(one, service)),
    ];
  });
}

/** A node that was down is back with a new boot, so its work has ended unfinished. Out: lets that begin again. */
export function repeatWork(view: View, task: TaskObject): Change[] {
  const service = get(view, 'service', task.serviceId);
  if (service === undefined || !isWorking(view, task) || !isOneOff(view, service)) return [];
  if (isUnrepeatable(service, task) || service.places !== undefined) return [];
  // Its data may be half converted, and only its restart policy says whether it can cope with that.
  if (nodeBindingOf(view, service, task) !== null) return [];
  const end = { state: 'failed', endedMs: view.timeMs, error: 'its node has rebooted' } as const;
  return [
    patch<'task'>(task, { desired: 'removed', removeVolumes: false, givenUpMs: view.timeMs, end }),
  ];
}

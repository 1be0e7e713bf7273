import type { TaskObject } from '../../model/task-object.ts';
import type { Change } from '../../model/transaction.ts';
import { hasEnded } from '../state/node-use.ts';
import { get, type View } from '../state/view.ts';
import { type IdGenerator, put, remove, unstored } from './draft.ts';
import { isLeaving } from './facts.ts';
import { keepHostnames } from './locations/hostnames.ts';
import { defaultHostname } from '../../model/data/hostnames.ts';

/**
 * What becomes of tasks whose containers are gone with their node. One that had ended keeps its slot, without a node:
 * a replacement would run the job again, and its dependents need its result. Only a command replaces it (wake.ts).
 */
export function afterLoss(view: View, tasks: readonly TaskObject[]): Change[] {
  const { ended = [], gone = [] } = Object.groupBy(tasks, (one) =>
    staysEnded(view, one) ? 'ended' : 'gone',
  );
  return [
    ...ended.map((one) => put(withoutNode(one))),
    ...gone.map(remove),
    ...keepHostnames(view, gone),
  ];
}

export function staysEnded(view: View, task: TaskObject): boolean {
  const service = get(view, 'service', task.serviceId);
  // After a reboot, a container that had failed is a stopped one.
  const staysDown = task.desired === 'stopped' && service?.desired === 'running';
  return !isLeaving(task) && service?.run === undefined && (hasEnded(task) || staysDown);
}

/** The task that keeps the slot of a completed one whose container is removed; none for other tasks. */
export function resultOf(
  view: View,
  task: TaskObject,
  idGenerator: IdGenerator,
  isKept: boolean = task.isDone,
): Change[] {
  if (!isKept || get(view, 'service', task.serviceId)?.run !== undefined) return [];
  const { rollout: _rollout, former: _former, ...rest } = withoutNode(task);
  const ids = { id: idGenerator.id(), containerId: idGenerator.containerId() };
  return [put({ ...rest, ...unstored, ...ids, hostname: defaultHostname(task) })];
}

function withoutNode(task: TaskObject): TaskObject {
  return { ...task, nodeId: null, attachments: [], inheritedIps: {}, ports: [], joins: [] };
}

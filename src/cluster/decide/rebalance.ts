import { compareText } from '../../base/compare-text.ts';
import type { ServiceObject } from '../../model/objects.ts';
import type { TaskObject } from '../../model/task-object.ts';
import type { Change } from '../../model/transaction.ts';
import { noUse, useOf } from '../state/node-use.ts';
import { get, type View } from '../state/view.ts';
import { patch } from './draft.ts';
import { isCurrent, isLeaving, projectGraph, tasksInReach } from './facts.ts';
import { nodeBindingOf } from './node-bindings.ts';
import { rebalanceOrderOf } from './relocate.ts';
import { homeBindingOf } from './schedule/home-tie.ts';
import { spreadLabelOf } from './schedule/pick.ts';
import { otherNodeFor } from './schedule/schedule.ts';
import { isAvailable } from '../../model/node-availability.ts';
import { isReady } from './updates/readiness.ts';

/** The next step in spreading a service over the nodes. `reason`: why a container stays on a node that is too full. */
export type RebalanceStep =
  | {
      readonly kind: 'move';
      readonly taskId: string;
      readonly containerName: string;
      readonly slot: number;
      readonly nodeId: string;
    }
  | { readonly kind: 'stay'; readonly reason: string | null };

export type RebalanceOptions = {
  readonly serviceId: string;
  /** Slots that have had their turn. */
  readonly doneSlots: readonly number[];
  readonly untilMs: number;
};

/**
 * Asks for one container to be replaced on another node, if that is emptier than its own: by the service's spread
 * preferences, then its replicas, then all containers. So each move evens out the nodes, and moves come to an end.
 * Bound: O(nodes × (nodes + tasks of the service)).
 */
export function decideRebalance(
  view: View,
  { serviceId, doneSlots, untilMs }: RebalanceOptions,
): { readonly changes: Change[]; readonly result: RebalanceStep } {
  const stay = (reason: string | null) => ({ changes: [], result: { kind: 'stay', reason } as const });
  const service = get(view, 'service', serviceId);
  if (service === undefined || !isReplicated(service)) return stay(null);
  const tasks = tasksInReach(view, serviceId).filter((task) => !isLeaving(task));
  if (!isSteady(view, service)) return stay('not all of its containers are up to date and ready');
  const loadOf = loadsOf(view, service, tasks);
  const open = tasks.filter((task) => !doneSlots.includes(task.slot)).sort((a, b) => a.slot - b.slot);
  // The last slot of each node, the fullest node first.
  const candidates = [...new Map(open.map((task) => [task.nodeId ?? '', task]))].sort(
    ([a], [b]) => compareLoads(loadOf(b), loadOf(a)) || compareText(a, b),
  );
  let reason: string | null = null;
  for (const [nodeId, task] of candidates) {
    const isBetter = (other: string): boolean =>
      compareLoads(loadOf(other, task), loadOf(nodeId, task)) < 0;
    const obstacle = obstacleOf(view, service, task);
    if (obstacle !== null) {
      if (activeNodes(view).some(isBetter)) reason ??= obstacle;
      continue;
    }
    const target = otherNodeFor(view, service, task);
    if (target === null || !isBetter(target)) continue;
    const { id: taskId, containerName, slot } = task;
    return {
      changes: [patch<'task'>(task, { rebalanceUntilMs: untilMs })],
      result: { kind: 'move', taskId, containerName, slot, nodeId },
    };
  }
  return stay(reason);
}

export function isSteady(view: View, service: ServiceObject): boolean {
  const tasks = tasksInReach(view, service.id).filter((task) => !isLeaving(task));
  return (
    tasks.length === service.replicas &&
    tasks.every((task) => isCurrent(task, service) && isReady(task, service))
  );
}

/** The container stays after all, and its replacement is removed. Too late once it is being removed itself. */
export function cancelRebalance(view: View, taskId: string): Change[] {
  const task = get(view, 'task', taskId);
  return task === undefined || isLeaving(task) ? [] : [patch<'task'>(task, { rebalanceUntilMs: 0 })];
}

export type MoveState =
  | { readonly kind: 'moving' }
  | { readonly kind: 'moved'; readonly nodeId: string }
  | { readonly kind: 'failed'; readonly reason: string };

/** How far the replacement of a task is. */
export function moveStateOf(
  view: View,
  serviceId: string,
  move: { readonly taskId: string; readonly slot: number },
): MoveState {
  const service = get(view, 'service', serviceId);
  const inSlot = tasksInReach(view, serviceId).filter((task) => task.slot === move.slot);
  const next = inSlot.find((task) => task.id !== move.taskId && !isLeaving(task));
  if (service?.desired !== 'running' || next === undefined)
    return { kind: 'failed', reason: 'its service has changed' };
  const { error, health, state, restarts } = next.status;
  if (error !== null) return { kind: 'failed', reason: error.message };
  if (health === 'unhealthy') return { kind: 'failed', reason: 'its replacement is unhealthy' };
  if (state === 'exited' || restarts > 0)
    return { kind: 'failed', reason: 'its replacement has exited' };
  const isDone = inSlot.length === 1 && isReady(next, service);
  return isDone ? { kind: 'moved', nodeId: next.nodeId ?? '' } : { kind: 'moving' };
}

function isReplicated(service: ServiceObject): boolean {
  const hasMode = (service.spec.deploy?.mode ?? 'replicated') === 'replicated';
  return hasMode && service.desired === 'running' && service.run === undefined;
}

function obstacleOf(view: View, service: ServiceObject, task: TaskObject): string | null {
  if (task.isDone) return 'it has completed';
  const binding = nodeBindingOf(view, service, task) ?? homeBindingOf(view, service, task);
  if (binding !== null) return `${task.containerName} stays on its node: ${binding}`;
  const { order, reason } = rebalanceOrderOf(
    projectGraph(view, service.projectName),
    service,
    task.status.image,
  );
  return order === 'stop-first' && service.replicas === 1
    ? `its only container would have to stop first: ${reason}`
    : null;
}

function activeNodes(view: View): string[] {
  return [...view.tables.node.values()].flatMap((one) => (isAvailable(one) ? one.id : []));
}

/** What the scheduler compares for a node, most important first, without one task. */
function loadsOf(
  view: View,
  service: ServiceObject,
  tasks: readonly TaskObject[],
): (nodeId: string, without?: TaskObject) => number[] {
  const keys = (service.spec.deploy?.placement?.preferences ?? []).flatMap((one) => one.spread ?? []);
  const branchesOf = (nodeId: string): string[] => {
    const node = get(view, 'node', nodeId);
    const values = keys.map((key) => (node === undefined ? '' : spreadLabelOf(node, key)));
    return [...values.map((_, level) => JSON.stringify(values.slice(0, level + 1))), nodeId];
  };
  const counts = Map.groupBy(
    tasks.flatMap((task) => branchesOf(task.nodeId ?? '')),
    (branch) => branch,
  );
  return (nodeId, without) => {
    const less = without === undefined ? [] : branchesOf(without.nodeId ?? '');
    return [
      ...branchesOf(nodeId).map((one) => (counts.get(one)?.length ?? 0) - Number(less.includes(one))),
      (view.nodeUse.get(nodeId) ?? noUse).tasks -
        (without?.nodeId === nodeId ? useOf(without).tasks : 0),
    ];
  };
}

function compareLoads(a: readonly number[], b: readonly number[]): number {
  return a.map((count, index) => count - (b[index] ?? 0)).find((difference) => difference !== 0) ?? 0;
}

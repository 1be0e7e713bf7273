import type { Change } from '../../model/transaction.ts';
import type { NodeObject, ServiceObject } from '../../model/objects.ts';
import type { ObjectError, TaskImage, TaskObject } from '../../model/task-object.ts';
import { moveOf } from '../../model/task-move.ts';
import { get, type View } from '../state/view.ts';
import { nodeBindingOf } from './node-bindings.ts';
import { patch } from './draft.ts';
import { removalHint, returnedNode } from './nodes.ts';
import { isAtRest, isLeaving, isPinnedRun, type ProjectGraph } from './facts.ts';
import { isUnrepeatable, isWaitedFor, isWorking } from './run-once.ts';
import { isMisplaced } from './schedule/misplaced.ts';
import { updateOrderOf } from './update-config.ts';
import { activeServices, activeTasks, noneResting, type Resting } from './updates/resting.ts';
import { isAway, isVacated } from '../../model/node-availability.ts';

/**
 * Whether the task has to move to another node because its own is down, drained or shutting down, or has lost a label
 * that it needs. It also moves because it keeps failing there (failing-nodes.ts), or to even out the nodes
 * (rebalance.ts).
 * Tasks with data on their node stay, and so does work that must run once (run-once.ts).
 * Stopped tasks have no reason to move.
 * orchestrate.ts creates the replacement, in the order of an update.
 */
export function isToMove(view: View, service: ServiceObject, task: TaskObject): boolean {
  const node = nodeOf(view, task);
  // global.ts decides on which nodes a global service runs.
  if (service.places !== undefined) return false;
  if (isUnrepeatable(service, task) || isWaitedFor(view, task)) return false;
  if (moveOf(task).kind === 'failing') return true;
  if (!isRebalanced(view, task) && !isVacated(node) && !isMisplaced(service, task, node)) return false;
  // Only the end of its machine is a reason to interrupt it.
  if (!isAway(node) && isWorking(view, task)) return false;
  if (node === undefined || isRebalanced(view, task)) return true;
  if (node.status !== 'down' && isPinnedRun(service)) return false;
  return !isAtRest(view, task) && nodeBindingOf(view, service, task) === null;
}

export function isRebalanced(view: View, task: TaskObject): boolean {
  const move = moveOf(task);
  return move.kind === 'rebalanced' && view.timeMs < move.untilMs;
}

/**
 * The order of an update, but the ports of another node are free, and a service with several replicas shows that two
 * copies can run at once.
 */
export function rebalanceOrderOf(
  project: Pick<ProjectGraph, 'services'>,
  service: ServiceObject,
  image: TaskImage | undefined,
): ReturnType<typeof updateOrderOf> {
  const healthcheck = service.replicas > 1 ? { healthcheck: { test: ['CMD'] } } : {};
  return updateOrderOf(
    project,
    { ...service, spec: { ...service.spec, ...healthcheck, ports: [] } },
    image,
    false,
  );
}

/** "Down" doesn't mean dead: its containers may still be running without contact. */
export function isOutOfReach(view: View, task: TaskObject): boolean {
  return nodeOf(view, task)?.status === 'down';
}

function nodeOf(view: View, { nodeId }: TaskObject): NodeObject | undefined {
  return nodeId === null ? undefined : get(view, 'node', nodeId);
}

/** Tasks that wait for their node because of their data report that until it is back. */
export function noteWaiting(view: View, projectName: string, resting: Resting = noneResting): Change[] {
  return activeServices(view, projectName, resting).flatMap((service) =>
    activeTasks(view, service, resting).flatMap((task) => {
      if (isLeaving(task)) return [];
      const error = waitingError(view, service, task);
      const { status } = task;
      if (error === null && status.error?.code !== 'CLUSTER_NODE_DOWN') return [];
      return status.error?.message === error?.message && status.error?.hint === error?.hint
        ? []
        : [patch<'task'>(task, { status: { ...status, error } })];
    }),
  );
}

function waitingError(view: View, service: ServiceObject, task: TaskObject): ObjectError | null {
  const node = nodeOf(view, task);
  if (node?.status !== 'down' || isAtRest(view, task) || isWaitedFor(view, task)) return null;
  const binding = nodeBindingOf(view, service, task);
  if (binding === null) return null;
  const returned = returnedNode(view, node);
  const removal = removalHint(view, node, task.projectName);
  const waits = `${task.containerName} waits for node ${node.hostname}`;
  if (node.isAwaited === true && node.address !== null)
    return {
      code: 'CLUSTER_NODE_DOWN',
      message: `${waits} (${node.id}), which has not connected since the restore: ${binding}`,
      hint: `if it still exists, run \`flotilla swarm join\` on it; or, ${removal}`,
    };
  if (returned === null || node.isAwaited === true)
    return {
      code: 'CLUSTER_NODE_DOWN',
      message: `${waits}, which is down: ${binding}`,
      hint: `start the node again; or, ${removal}`,
    };
  return {
    code: 'CLUSTER_NODE_DOWN',
    message: `${waits} (${node.id}), which has left the cluster and joined again as ${returned.id}: ${binding}`,
    hint: removal,
  };
}

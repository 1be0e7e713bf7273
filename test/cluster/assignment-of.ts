import { chunksOf } from '../../src/base/chunked-list.ts';
import {
  allOf,
  get,
  servicesOnNetwork,
  tasksOfNode,
  tasksOnNetwork,
  type View,
  tasksOfService,
} from '../../src/cluster/state/view.ts';
import {
  assignedTask,
  leavingVolumes,
  networksOf,
  sentNetwork,
  volumesOf,
} from '../../src/cluster/view/assignment.ts';
import { allRouted, hasProxy } from '../../src/cluster/view/ingress.ts';
import { reachableService } from '../../src/cluster/view/reachable.ts';
import { clusterNodeOf, describeTask } from '../../src/cluster/view/remote-tasks.ts';
import type {
  NodeObjects,
  ReachableService,
  RemoteTask,
  SharedObjects,
} from '../../src/model/assignment.ts';
import type { ServiceObject } from '../../src/model/objects.ts';
import type { TaskObject } from '../../src/model/task-object.ts';
import { knownVersions } from '../../src/cluster/decide/versions.ts';
import { proxiedPorts } from '../../src/model/ingress/routes.ts';

/**
 * The desired state of one node at this revision. It only includes the networks and volumes that its tasks
 * use. Secrets are only sent to nodes that run a task with them.
 * It is computed from scratch, so the assignments that the manager keeps up to date can be compared with it.
 */
export function assignmentOf(view: View, nodeId: string): NodeObjects {
  const tasks = tasksOfNode(view, nodeId).map((task) => assignedTask(view, task));
  const networkIds = [...new Set(tasks.flatMap(networksOf))].sort();
  const leaving = leavingVolumes(view, nodeId);
  const volumeIds = [...new Set([...tasks.flatMap(volumesOf), ...leaving.map((one) => one.id)])].sort();
  const { nodes, remoteTasks } = overlayObjects(view, nodeId, new Set(networkIds));
  const routed = hasProxy(view, nodeId) ? allRouted(view) : [];
  return {
    tasks,
    networks: networkIds.flatMap((id) => get(view, 'network', id) ?? []).map(sentNetwork),
    volumes: volumeIds.flatMap(
      (id) => get(view, 'volume', id) ?? leaving.find((one) => one.id === id) ?? [],
    ),
    services: reachableServices(view, networkIds),
    nodes,
    remoteTasks: chunksOf(remoteTasks),
    ...(routed.length === 0 ? {} : { routed }),
  };
}

type OverlayObjects = Required<Pick<SharedObjects, 'nodes' | 'remoteTasks'>>;

/** What a node has to know about others. In: the networks of its own containers. */
function overlayObjects(view: View, nodeId: string, networkIds: ReadonlySet<string>): OverlayObjects {
  const nodes = allOf(view, 'node').flatMap((one) => clusterNodeOf(one) ?? []);
  if (!nodes.some((one) => one.id === nodeId)) return { nodes: [], remoteTasks: [] };
  const tasks = new Map(
    [
      ...[...networkIds].flatMap((id) => tasksOnNetwork(view, id)),
      ...publishingTasks(view),
      ...routedTasks(view),
    ].map((task) => [task.id, task]),
  );
  return {
    nodes,
    remoteTasks: [...tasks.values()]
      .flatMap((task) => remoteTaskOf(view, task, { nodeId, networkIds }) ?? [])
      .sort((a, b) => (a.id < b.id ? -1 : 1)),
  };
}

/**
 * What a node has to know about a container on another one; null if nothing: they share no network, and it
 * has no route, and publishes no port there. In: the networks of the node's own containers.
 */
function remoteTaskOf(
  view: View,
  task: TaskObject,
  forNode: { readonly nodeId: string; readonly networkIds: ReadonlySet<string> },
): RemoteTask | null {
  const described = task.nodeId === forNode.nodeId ? null : describeTask(view, task);
  if (described === null) return null;
  const attachments = described.attachments.filter((one) => forNode.networkIds.has(one.networkId));
  return attachments.length === 0 && described.entrance === null ? null : { ...described, attachments };
}

/** Tasks with published ports. */
function publishingTasks(view: View): TaskObject[] {
  const ids = new Set([...view.indexes.tasksByPort.values()].flatMap((tasks) => [...tasks.keys()]));
  return [...ids].map((id) => get(view, 'task', id)).filter((one) => one !== undefined);
}

/**
 * The services with a virtual address on one of these networks, regardless of the nodes of their tasks.
 * Sorted by ID.
 */
function reachableServices(view: View, networkIds: Iterable<string>): ReachableService[] {
  const found = new Map<string, ServiceObject>();
  for (const networkId of networkIds)
    for (const service of servicesOnNetwork(view, networkId))
      if (hasAddressOn(service, networkId)) found.set(service.id, service);
  return [...found.values()]
    .sort((a, b) => (a.id < b.id ? -1 : 1))
    .flatMap((one) => reachableService(view, one.id) ?? []);
}

function hasAddressOn({ desired, addresses }: ServiceObject, networkId: string): boolean {
  return desired !== 'removed' && (addresses ?? []).some((one) => one.networkId === networkId);
}

/** Those that proxies may have requests for. */
function routedTasks(view: View): TaskObject[] {
  return allOf(view, 'service').flatMap((one) =>
    knownVersions(one).some(({ spec }) => proxiedPorts(one, spec).length > 0)
      ? tasksOfService(view, one.id)
      : [],
  );
}

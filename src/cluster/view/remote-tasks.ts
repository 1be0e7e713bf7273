import { cidrOverlaps, parseCidr } from '../../base/cidr.ts';
import { derived } from '../../base/derived.ts';
import type {
  ClusterNode,
  RemoteEntrance,
  RemoteTask,
  RemoteTaskState,
} from '../../model/assignment.ts';
import { byNetwork } from '../../model/directory/sections.ts';
import type { NetworkObject, NodeObject, ServiceObject } from '../../model/objects.ts';
import { proxiedPorts } from '../../model/ingress/routes.ts';
import type { TaskAttachment, TaskObject } from '../../model/task-object.ts';
import { subnetsReachedBy } from '../decide/allocate.ts';
import { isLost } from '../decide/facts.ts';
import { versionOf } from '../decide/versions.ts';
import { gatewayNetwork } from '../lower/gateway-network.ts';
import { aliasTaskNames, stackNamesOf } from '../lower/names.ts';
import { isEncrypted } from '../lower/network-options.ts';
import { ownBlockPrefix } from '../lower/overlay.ts';
import { isSuccessor } from '../lower/rotation.ts';
import { hasEnded } from '../state/node-use.ts';
import { perNodes } from '../state/per-nodes.ts';
import { get, type View } from '../state/view.ts';
import { shutdownOf } from '../../model/node-availability.ts';
import { otherAddressesOf } from '../../model/node-addresses.ts';

/** null if networks don't span it. */
export function clusterNodeOf(node: NodeObject): ClusterNode | null {
  const { id, hostname, number, address, overlay, bootId } = node;
  const otherAddresses = otherAddressesOf(node);
  return number === undefined || address === null || overlay === undefined
    ? null
    : {
        id,
        hostname,
        number,
        address,
        ...overlay,
        ...(otherAddresses.length > 0 && { otherAddresses }),
        bootId,
      };
}

/** All that other nodes may have to know about a container; null if there is nothing. */
export function describeTask(view: View, task: TaskObject): RemoteTask | null {
  const { id, nodeId, serviceId, serviceName, containerId, containerName } = task;
  if (nodeId === null || !task.isAllocated) return null;
  const spec = get(view, 'service', serviceId)?.spec;
  const stackNames = stackNamesOf(task, spec);
  // Every container has these names (lower/names.ts).
  const implied = [serviceName, containerName, containerId.slice(0, 12)];
  const attachments = task.attachments
    .filter((one) => get(view, 'network', one.networkId)?.blocks !== undefined)
    .map(({ networkId, ip, ip6, aliases }) => ({
      networkId,
      ip,
      ip6,
      aliases: aliases
        .filter((name) => !implied.includes(name))
        .concat(stackNames, aliasTaskNames(spec, aliases)),
    }))
    .sort(byNetwork);
  const entrance = entranceOf(view, task);
  if (attachments.length === 0 && entrance === null) return null;
  return {
    id,
    nodeId,
    serviceId,
    serviceName,
    containerId,
    containerName,
    attachments,
    entrance,
    state: stateOf(view, task),
    isSuccessor: isSuccessor(task),
    ...(isLost(view, task) ? { isLost: true } : {}),
  };
}

function entranceOf(view: View, task: TaskObject): RemoteEntrance | null {
  const ports = task.ports.filter((one) => one.isOnEveryNode);
  const service = get(view, 'service', task.serviceId);
  if (service === undefined) return null;
  if (ports.length === 0 && proxiedPorts(service, versionOf(service, task)?.spec).length === 0)
    return null;
  const { gateway, network } = gatewayOf(view, service, task);
  if (gateway === undefined || network?.blocks === undefined) return null;
  const blockPrefix = overlapsHosts(view)(network)
    ? undefined
    : ownBlockPrefix(network, task.nodeId ?? '', gateway);
  return {
    networkId: network.id,
    isEncrypted: isEncrypted(network),
    ip: gateway.ip,
    ip6: gateway.ip6,
    ...(blockPrefix !== undefined && { blockPrefix }),
    hasIp6: task.attachments.some((one) => one.ip6 !== null),
    ports,
  };
}

/** Whether a node reaches some addresses of a network in another way. A route to a whole block would cut that off. */
const overlapsHosts = perNodes((nodes) => {
  const ofHosts = subnetsReachedBy(nodes);
  return derived(({ subnet, subnet6 }: NetworkObject) =>
    [subnet, subnet6]
      .flatMap((one) => parseCidr(one ?? '') ?? [])
      .some((own) => ofHosts.some((other) => cidrOverlaps(own, other))),
  );
});

/** The address at which nodes reach a container, and its network. */
export function gatewayOf(
  view: View,
  service: ServiceObject,
  task: TaskObject,
): { readonly gateway: TaskAttachment | undefined; readonly network: NetworkObject | undefined } {
  const networks = new Map(
    task.attachments
      .map((one): NetworkObject | undefined => get(view, 'network', one.networkId))
      .filter((one) => one !== undefined)
      .map((one) => [one.id, one]),
  );
  const { spec = null, refs = null } = versionOf(service, task) ?? {};
  const gateway = gatewayNetwork({ task, spec, refs }, networks);
  return { gateway, network: networks.get(gateway?.networkId ?? '') };
}

export function stateOf(view: View, task: TaskObject): RemoteTaskState {
  const { desired, status, restartCount } = task;
  if (desired === 'removed') return 'leaving';
  const isRunning =
    desired === 'running' &&
    status.desired === 'running' &&
    status.state === 'running' &&
    status.isWarmingUp !== true &&
    status.restartCountDone >= restartCount;
  if (!isRunning) {
    const isOver = desired === 'stopped' || hasEnded(task) || status.state === 'restarting';
    return isOver || status.error !== null ? 'idle' : 'coming';
  }
  const node = get(view, 'node', task.nodeId ?? '');
  return isReliable(node) && (status.health === 'none' || status.health === 'healthy')
    ? 'serving'
    : 'running';
}

export function isReliable(node: NodeObject | undefined): boolean {
  return node?.status === 'ready' && shutdownOf(node)?.isStopping !== true;
}

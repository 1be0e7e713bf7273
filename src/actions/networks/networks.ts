import {
  connectNetwork,
  createDefaultNetwork,
  createNetwork,
  disconnectNetwork,
  inspectNetwork,
  listNetworkOverlaps,
  listNetworks,
  pruneNetworks,
  removeNetwork,
} from '../../api/networks.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import { hasLabel } from '../../model/has-label.ts';
import type { Queries } from '../../manager/queries.ts';
import { isUp } from '../../model/container.ts';
import { macOf } from '../../model/node-network.ts';
import type { NetworkObject } from '../../model/objects.ts';
import { defaultNetwork } from '../../model/standalone.ts';
import type { TaskObject } from '../../model/task-object.ts';
import { type Action, action, managerAction } from '../action.ts';
import type { Context } from '../context.ts';
import { pruneEvent } from '../events/prune-event.ts';
import { notFound } from '../not-found.ts';
import { networkOverlaps } from './network-overlaps.ts';
import { findAnywhere } from '../containers/summaries.ts';
import { exitReported } from '../containers/watch-container.ts';
import { ownershipOfNew } from '../access/owners.ts';
import { hasUsers } from '../../cluster/decide/users.ts';

type ShownNetwork = Omit<
  NetworkObject,
  | 'kind'
  | 'version'
  | 'updatedMs'
  | 'desired'
  | 'key'
  | 'enableIpv6'
  | 'addressCursor'
  | 'blockCursors'
  | 'error'
  | 'specHash'
>;

/** What `--network host` and `--network none` stand for. They are not in the store. */
const predefined: readonly ShownNetwork[] = [
  { name: 'host', driver: 'host' },
  { name: 'none', driver: 'null' },
].map((one) => ({
  ...one,
  id: one.name,
  projectName: null,
  subnet: null,
  gateway: null,
  subnet6: null,
  gateway6: null,
  isInternal: false,
  isAttachable: false,
  labels: {},
  options: {},
  ipam: [],
  createdMs: 0,
}));

export const networkActions: readonly Action[] = [
  action(listNetworks, async ({ queries }) =>
    [...presentNetworks(queries), ...predefined].map((one) => ({
      id: one.id,
      name: one.name,
      projectName: one.projectName,
      driver: driverOf(one),
      isInternal: one.isInternal,
      hasIpv6: one.subnet6 !== null,
      subnet: one.subnet,
      gateway: one.gateway,
      labels: one.labels,
      createdMs: one.createdMs,
      spansNodes: driverOf(one) === 'overlay',
      isInUse: predefined.includes(one) || isInUse(queries, one),
    })),
  ),
  action(inspectNetwork, async ({ queries, engine }, { name, running }) =>
    inspect(
      predefined.find((one) => one.name === name) ?? findNetwork(queries, name),
      queries,
      (id) => running !== true || isUp(engine.containers.get(id) ?? { state: '' }),
    ),
  ),
  action(listNetworkOverlaps, async ({ queries, net }) =>
    networkOverlaps(queries.all('network'), await net.hostSubnets()),
  ),
  managerAction(connectNetwork, async (context, { name, body: { container, ...wanted } }) => {
    if (predefined.some((one) => one.name === name))
      throw new AppError({
        code: 'CLUSTER_CANNOT_CONNECT',
        message: `an existing container can't be connected to the network ${name}`,
        hint: `create it with --network ${name}`,
      });
    if (name === defaultNetwork) await context.resources.ensureDefaultNetwork();
    await changeContainer(context, container, (containerId) =>
      context.resources.connectNetwork({
        ...wanted,
        containerId,
        networkId: findNetwork(context.queries, name).id,
      }),
    );
    return {};
  }),
  managerAction(disconnectNetwork, async (context, { name, body: { container } }) => {
    await changeContainer(context, container, (containerId) =>
      context.resources.disconnectNetwork({
        containerId,
        networkId: findNetwork(context.queries, name).id,
      }),
    );
    return {};
  }),
  managerAction(createNetwork, async (context, { body }, caller) => ({
    id: (
      await context.resources.createNetwork({ ...body, ...ownershipOfNew(context, body.name, caller) })
    ).id,
  })),
  managerAction(createDefaultNetwork, async ({ resources }) => {
    await resources.ensureDefaultNetwork();
    return {};
  }),
  managerAction(removeNetwork, async (context, { name }, { warn }) => {
    const { queries } = context;
    if (predefined.some((one) => one.name === name))
      throw new AppError({
        code: 'DAEMON_BAD_REQUEST',
        message: `${name} is a pre-defined network and can't be removed`,
      });
    const network = findNetwork(queries, name);
    const tasks = attachedTasks(queries, network.id);
    for (const { containerId } of tasks) await exitReported(context, containerId);
    await context.resources.removeNetwork(network.id);
    const names = tasks.map((one) => one.containerName).join(', ');
    if (names !== '')
      warn(`CLUSTER_DISCONNECTED: stopped containers have lost network ${network.name}: ${names}`);
    return { name: network.name };
  }),
  managerAction(pruneNetworks, async ({ queries, resources, eventLog, clock }, { body }) => {
    const { untilMs = null, labels = [], withoutLabels = [] } = body;
    const removed: string[] = [];
    for (const one of presentNetworks(queries)) {
      // As in Docker, the network of containers without `--network` stays.
      if (one.projectName === null && one.name === defaultNetwork) continue;
      if (isInUse(queries, one) || (untilMs !== null && one.createdMs >= untilMs)) continue;
      const has = (label: string): boolean => hasLabel(one.labels, label);
      if (!labels.every(has) || withoutLabels.some(has)) continue;
      try {
        await resources.removeNetwork(one.id);
        removed.push(one.name);
      } catch (error) {
        // A container or a service has started to use it.
        if (!isAppError(error, 'CLUSTER_NETWORK_IN_USE')) throw error;
      }
    }
    eventLog.add(pruneEvent('network', clock.nowMs(), 0));
    return { removed };
  }),
];

/** For a container on this node, it returns when the interface has changed. */
async function changeContainer(
  context: Context,
  reference: string,
  change: (containerId: string) => Promise<number>,
): Promise<void> {
  const { id, nodeId } = findAnywhere(context, reference);
  const revision = await change(id);
  if (nodeId !== null) return;
  await context.networkApplied(revision);
  const error = context.net.linkErrorOf(id);
  if (error !== null) throw error;
}

function presentNetworks(queries: Queries): readonly NetworkObject[] {
  return queries.all('network').filter((one) => one.desired === 'present');
}

/** As under Docker, a network whose containers can be on several nodes is an overlay, whatever its file says. */
function driverOf({ blocks, driver }: Pick<NetworkObject, 'blocks' | 'driver'>): string {
  return blocks === undefined ? driver : 'overlay';
}

function isInUse(queries: Queries, { id }: Pick<NetworkObject, 'id'>): boolean {
  return hasUsers(queries.view(), 'networks', id) || attachedTasks(queries, id).length > 0;
}

/** Without removed containers, which the store knows for a moment after `rm` has returned. */
function attachedTasks(queries: Queries, networkId: string): readonly TaskObject[] {
  return queries
    .tasks(null)
    .filter(
      (task) =>
        task.desired !== 'removed' && task.attachments.some((one) => one.networkId === networkId),
    );
}

/** By name, id, or the beginning of one id. */
export function networkOf(queries: Queries, reference: string): NetworkObject | undefined {
  const networks = presentNetworks(queries);
  const exact =
    networks.find((one) => one.id === reference) ?? networks.find((one) => one.name === reference);
  const [first, second] = networks.filter((one) => reference !== '' && one.id.startsWith(reference));
  return exact ?? (second === undefined ? first : undefined);
}

/** Errors: DAEMON_NETWORK_NOT_FOUND. */
function findNetwork(queries: Queries, reference: string): NetworkObject {
  const found = networkOf(queries, reference);
  if (found !== undefined) return found;
  throw notFound('network', reference);
}

function inspect(network: ShownNetwork, queries: Queries, isShown: (containerId: string) => boolean) {
  const poolOf = (Subnet: string | null, Gateway: string | null) => {
    const given = network.ipam.find((one) => one.subnet?.includes(':') === Subnet?.includes(':'));
    const { ipRange = null, auxAddresses = {} } = given ?? {};
    return {
      Subnet,
      Gateway,
      ...(given?.subnet != null && given.gateway === null ? { IsGatewayImplied: true } : {}),
      ...(ipRange === null ? {} : { IPRange: ipRange }),
      ...(Object.keys(auxAddresses).length === 0 ? {} : { AuxiliaryAddresses: auxAddresses }),
    };
  };
  const pools = [poolOf(network.subnet, network.gateway), poolOf(network.subnet6, network.gateway6)];
  const prefixOf = (subnet: string | null): string => subnet?.split('/')[1] ?? '';
  const nodes = new Map(queries.all('node').map((one) => [one.id, one]));
  const tasks = queries
    .tasks(null)
    .filter((task) => task.attachments.some((one) => one.networkId === network.id));
  const containers = tasks.flatMap((task) =>
    task.attachments
      .filter((one) => one.networkId === network.id && isShown(task.containerId))
      .map((one) => [
        task.containerId,
        {
          Name: task.containerName,
          MacAddress: macOf(one),
          IPv4Address: `${one.ip}/${prefixOf(network.subnet)}`,
          IPv6Address: one.ip6 === null ? '' : `${one.ip6}/${prefixOf(network.subnet6)}`,
          Node: nodes.get(task.nodeId ?? '')?.hostname ?? '',
        },
      ]),
  );
  const { blocks } = network;
  const peers = [...nodes.values()]
    .filter((node) => tasks.some((task) => task.nodeId === node.id))
    .map(({ id, hostname, address, status }) => ({
      Name: hostname,
      IP: address ?? '',
      State: status,
      Subnets: (blocks ?? []).filter((one) => one.nodeId === id).map((one) => one.subnet),
    }));
  return {
    Name: network.name,
    Id: network.id,
    Created: new Date(network.createdMs).toISOString(),
    Scope: driverOf(network) === 'overlay' ? 'swarm' : 'local',
    Driver: driverOf(network),
    EnableIPv4: true,
    EnableIPv6: network.subnet6 !== null,
    Internal: network.isInternal,
    Attachable: network.isAttachable,
    Labels: network.labels,
    IPAM: { Driver: 'default', Config: pools.filter((one) => one.Subnet !== null) },
    Containers: Object.fromEntries(containers),
    ...(blocks === undefined ? {} : { Peers: peers }),
    Options: network.options,
  };
}

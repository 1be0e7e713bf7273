import { compareText } from '../../base/compare-text.ts';
import { derivedFromLists, joinedLists, keepEqual, mappedList } from '../../base/kept-lists.ts';
import type { AssignedTask, NodeObjects } from '../../model/assignment.ts';
import { copyLabels } from '../../model/data/data-hold.ts';
import {
  type NodeNetwork,
  type NodeNetworkState,
  overlayPortsDefault,
} from '../../model/node-network.ts';
import type { NetworkObject } from '../../model/objects.ts';
import { isMacvlan, parseDriverMtu } from './network-options.ts';
import { lowerPeers, uniqueEntrances } from './overlay.ts';
import { lowerPorts } from './ports.ts';
import type { LocalTask } from './rotation.ts';
import { lowerService, type ServiceNetwork, type ServiceObjects } from './service-network.ts';
import { createServiceGroups } from './service-objects.ts';
import type { TaskFacts } from './task-facts.ts';

export type NetworkInput = {
  readonly assignment: NodeObjects;
  readonly facts: (taskId: string) => TaskFacts | null;
  /** Whether a task's container can be connected now. */
  readonly isConnected: (assigned: AssignedTask) => boolean;
};

/**
 * Translates the assignment of a node into its complete network state. Everything is sorted by ID, so equal
 * states give equal strings. In: the node's ID, '' if it doesn't matter.
 */
export function lowerNetwork(
  assignment: NodeObjects,
  facts: NetworkInput['facts'],
  nodeId = '',
): NodeNetworkState {
  return createNetworkLowering(nodeId)({ assignment, facts, isConnected: () => true });
}

/**
 * Returns a function that does the same again and again: it only derives what depends on objects that have changed
 * since the call before, and the rest of the state keeps its objects.
 * Bound: O(changed services × their tasks), and some comparisons for each object.
 */
export function createNetworkLowering(nodeId: string): (input: NetworkInput) => NodeNetworkState {
  const localTasks = createLocalTasks();
  const groupsOf = createServiceGroups();
  const servicesOf = createServiceList();
  const list = <R>(pick: (one: ServiceNetwork) => readonly R[]) => joinedLists(pick);
  const lists = {
    endpoints: list((one) => one.endpoints),
    addresses: list((one) => one.addresses),
    localPorts: list((one) => one.localPorts),
    remotePorts: list((one) => one.remotePorts),
    extraSubnets: list((one) => one.extraSubnets),
    entrances: list((one) => one.entrances),
    lostIps: list((one) => one.lostIps),
  };
  const remotesOf = mappedList((one: ServiceNetwork) => one.remotes);
  const networksOf = derivedFromLists(lowerNetworks);
  const routedOf = derivedFromLists((all: readonly NetworkObject[]) =>
    all.filter((one) => !isMacvlan(one)),
  );
  const endpointsOf = derivedFromLists(sortedById);
  const portsOf = derivedFromLists(lowerPorts);
  const peersOf = derivedFromLists(lowerPeers);
  const entrancesOf = derivedFromLists(uniqueEntrances);
  return ({ assignment, facts, isConnected }) => {
    const { services = [], nodes = [], remoteTasks = [] } = assignment;
    const networks = routedOf(assignment.networks);
    const local = localTasks(assignment.tasks, facts, isConnected);
    const parts = servicesOf(groupsOf({ services, local, remote: remoteTasks, networks }));
    const self = nodes.find((one) => one.id === nodeId);
    const others = nodes.filter((one) => one !== self);
    const lostIps = lists.lostIps(parts);
    return {
      networks: networksOf(networks),
      endpoints: endpointsOf(lists.endpoints(parts)),
      services: lists.addresses(parts),
      publishedPorts: portsOf(
        lists.localPorts(parts),
        lists.remotePorts(parts),
        self === undefined ? [] : [self],
        others,
      ),
      ...(self === undefined
        ? {}
        : {
            overlay: {
              nodeNumber: self.number,
              ...(self.publicKey === null ? {} : { publicKey: self.publicKey }),
              ports: overlayPortsDefault,
              peers: peersOf(others, networks, lists.extraSubnets(parts)),
              endpoints: remotesOf(parts),
              entrances: entrancesOf(lists.entrances(parts)),
              ...(lostIps.length === 0 ? {} : { lostIps }),
            },
          }),
    };
  };
}

/** If a service changes, the parts of its state that stay equal keep their objects. */
function createServiceList(): (groups: readonly ServiceObjects[]) => readonly ServiceNetwork[] {
  const known = new Map<string, ServiceNetwork>();
  const servicesOf = mappedList((objects: ServiceObjects): ServiceNetwork => {
    const [now, before] = [lowerService(objects), known.get(objects.id)];
    const kept =
      before === undefined
        ? now
        : {
            ...now,
            endpoints: keepEqual(before.endpoints, now.endpoints, (one) => one.id),
            addresses: keepEqual(before.addresses, now.addresses, (one) => one.networkId),
            remotes: keepEqual(before.remotes, now.remotes, (one) => one.id),
          };
    known.set(objects.id, kept);
    return kept;
  });
  return (groups) => {
    const services = servicesOf(groups);
    if (known.size > groups.length) {
      const ids = new Set(groups.map((one) => one.id));
      for (const id of known.keys()) if (!ids.has(id)) known.delete(id);
    }
    return services;
  };
}

/** The node's own tasks with the facts about them; those with the same facts keep their objects. */
function createLocalTasks(): (
  tasks: readonly AssignedTask[],
  facts: NetworkInput['facts'],
  isConnected: NetworkInput['isConnected'],
) => readonly LocalTask[] {
  let before: ReadonlyMap<string, LocalTask> = new Map();
  return (tasks, facts, isConnected) => {
    const now = new Map(
      tasks.map((assigned) => {
        const { id } = assigned.task;
        const one = { id, assigned, facts: facts(id), isConnected: isConnected(assigned) };
        const known = before.get(id);
        return [id, known !== undefined && isSame(known, one) ? known : one] as const;
      }),
    );
    before = now;
    return [...now.values()];
  };
}

function isSame(a: LocalTask, b: LocalTask): boolean {
  return (
    a.assigned === b.assigned &&
    a.isConnected === b.isConnected &&
    a.facts?.isRunning === b.facts?.isRunning &&
    a.facts?.isHealthy === b.facts?.isHealthy &&
    a.facts?.hasEnded === b.facts?.hasEnded &&
    a.facts?.isWaiting === b.facts?.isWaiting
  );
}

function sortedById<T extends { readonly id: string }>(list: readonly T[]): readonly T[] {
  return list.toSorted((a, b) => compareText(a.id, b.id));
}

function lowerNetworks(networks: readonly NetworkObject[]): readonly NodeNetwork[] {
  return sortedById(networks.flatMap(lowerOne));
}

function lowerOne(network: NetworkObject): NodeNetwork[] {
  if (network.subnet === null || network.gateway === null) return [];
  return [
    {
      id: network.id,
      name: network.name,
      subnet: network.subnet,
      gateway: network.gateway,
      subnet6: network.subnet6,
      gateway6: network.gateway6,
      isInternal: network.isInternal,
      ...(copyLabels.of in network.labels && { isOfCopy: true }),
      mtu: parseDriverMtu(network.options),
    },
  ];
}

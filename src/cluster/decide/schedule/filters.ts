import { counted } from '../../../base/units.ts';
import { architectureName, matchesConstraint, parseConstraint } from './constraint.ts';
import { excludedFrom } from '../spans.ts';
import type { Candidate, Demand } from './types.ts';
import { shutdownOf } from '../../../model/node-availability.ts';
import { features } from '../../../model/node-features.ts';
import { supports } from '../../../model/node-version.ts';

/**
 * Returns why a node can't run a task; null if it can. `summary` combines the same reason for several nodes.
 */
export type Filter = {
  readonly name: string;
  readonly refusal: (demand: Demand, candidate: Candidate) => string | null;
  readonly summary: (count: number) => string;
};

function takenPort(ports: readonly string[], { usedPorts }: Candidate): string | null {
  const taken = ports.find((port) => usedPorts.has(port));
  return taken === undefined
    ? null
    : `port ${taken} is published by ${usedPorts.get(taken) ?? 'another'}`;
}

export function unmetConstraint(
  constraints: Demand['constraints'],
  node: Candidate['node'],
): string | undefined {
  return constraints.find((text) => {
    const constraint = parseConstraint(text);
    return !constraint.ok || !matchesConstraint(constraint.value, node);
  });
}

/** The first filter that rejects a node gives the reason. */
export const filters: readonly Filter[] = [
  {
    name: 'ready',
    refusal: ({ isOneOff }, { node }) => {
      if (node.status !== 'ready')
        return node.status === 'down' ? 'it is down' : 'it has not connected yet';
      if (shutdownOf(node) !== undefined) return 'it is shutting down';
      return node.availability !== 'active' && isOneOff !== true
        ? `its availability is ${node.availability}`
        : null;
    },
    summary: (count) => `${counted(count, 'node')} not available for new tasks`,
  },
  {
    name: 'version',
    refusal: ({ recentKey = null }, { node }) =>
      recentKey !== null && !supports(node, recentKey.feature)
        ? `it has version ${node.daemonVersion}, and ${recentKey.key} needs ${features[recentKey.feature].since}`
        : null,
    summary: (count) => `outdated version on ${counted(count, 'node')}`,
  },
  {
    name: 'resources',
    refusal: (demand, { free }) => {
      if (demand.nanoCpus > Math.max(0, free.nanoCpus))
        return `${demand.nanoCpus / 1e9} cpus are reserved for it and ${free.nanoCpus / 1e9} are left`;
      return demand.memoryBytes > Math.max(0, free.memoryBytes)
        ? `${demand.memoryBytes} bytes of memory are reserved for it and ${free.memoryBytes} are left`
        : null;
    },
    summary: (count) => `insufficient resources on ${counted(count, 'node')}`,
  },
  {
    name: 'constraints',
    refusal: (demand, { node }) => {
      const unmet = unmetConstraint(demand.constraints, node);
      return unmet === undefined ? null : `it does not satisfy ${unmet}`;
    },
    summary: (count) => `scheduling constraints not satisfied on ${counted(count, 'node')}`,
  },
  {
    name: 'platform',
    refusal: (demand, { node }) => {
      if (demand.platforms.length === 0) return null;
      const fits = demand.platforms.some(
        (one) =>
          (one.os === '' || one.os === node.os) &&
          (one.architecture === '' ||
            architectureName(one.architecture) === architectureName(node.architecture)),
      );
      return fits ? null : `it is ${node.os}/${node.architecture}`;
    },
    summary: (count) => `unsupported platform on ${counted(count, 'node')}`,
  },
  {
    name: 'networks',
    refusal: ({ networks }, { node }) => {
      for (const network of networks) {
        const reason = excludedFrom(network, node);
        if (reason !== null) return reason;
      }
      return null;
    },
    summary: (count) => `networks don't reach ${counted(count, 'node')}`,
  },
  {
    name: 'host-ports',
    refusal: ({ hostPorts }, candidate) => takenPort(hostPorts, candidate),
    summary: (count) => `host-mode port already in use on ${counted(count, 'node')}`,
  },
  {
    name: 'ports',
    refusal: ({ ports }, candidate) => takenPort(ports, candidate),
    summary: (count) => `published port already in use on ${counted(count, 'node')}`,
  },
  {
    name: 'max-replicas',
    refusal: ({ replicasMaxPerNode: most }, { tasksOfService, outgoing }) => {
      if (most === 0 || tasksOfService < most) return null;
      // A container and its waiting successor are one replica.
      const count = Math.max(most, tasksOfService - outgoing);
      return `it has ${counted(count, 'container')} of the service, and the maximum is ${most}`;
    },
    summary: () => 'max replicas per node limit exceed',
  },
  {
    name: 'ties',
    refusal: (demand, { node }) =>
      demand.ties.find((one) => !one.nodeIds.includes(node.id))?.reason ?? null,
    summary: (count) => `${counted(count, 'node')} excluded, because it is bound to another one`,
  },
  {
    name: 'old-volumes',
    refusal: ({ oldVolumes }, { node }) => {
      const old = oldVolumes.find((one) => one.nodeId === node.id);
      return old === undefined ? null : `it has to remove the old volume ${old.name} first`;
    },
    summary: (count) => `an old volume is being removed on ${counted(count, 'node')}`,
  },
  {
    name: 'companions',
    refusal: ({ companions }, candidate) => {
      for (const { name, demand } of companions) {
        const refusing = refusalOf(demand, candidate);
        if (refusing !== null)
          return `${name}, which it shares a network with, can't be there: ${refusing.reason}`;
      }
      return null;
    },
    summary: (count) => `no room for all services that share a network on ${counted(count, 'node')}`,
  },
];

/** The first filter that rejects the node, and why. */
export function refusalOf(
  demand: Demand,
  candidate: Candidate,
): { readonly filter: Filter; readonly reason: string } | null {
  for (const filter of filters) {
    const reason = filter.refusal(demand, candidate);
    if (reason !== null) return { filter, reason };
  }
  return null;
}

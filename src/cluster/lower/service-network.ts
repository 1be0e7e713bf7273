import type { AssignedTask, ReachableService, RemoteTask } from '../../model/assignment.ts';
import type { Endpoint, Entrance, RemoteEndpoint, VirtualService } from '../../model/node-network.ts';
import type { NetworkObject } from '../../model/objects.ts';
import { networkKindOf } from '../../model/services/service-kinds.ts';
import type { TaskAttachment } from '../../model/task-object.ts';
import {
  type Attached,
  gatewayNetwork,
  gatewayPriorityOf,
  orderedAttachments,
  useOf,
} from './gateway-network.ts';
import { aliasTaskNames, lowerNames, type NameContext, stackNamesOf } from './names.ts';
import { entrancesOf, lostIpsOf, lowerRemote, lowerExtraSubnets, type ExtraSubnet } from './overlay.ts';
import { localHolder, type PortHolder, remoteHolder } from './ports.ts';
import { isAwaited, type LocalTask, membersOf } from './rotation.ts';
import { lowerAddresses, virtualNamesOf } from './services.ts';

/** Everything that a service's part of the network state depends on. */
export type ServiceObjects = {
  readonly id: string;
  /** null: it has no virtual address that this node's containers can reach. */
  readonly service: ReachableService | null;
  readonly local: readonly LocalTask[];
  readonly remote: readonly RemoteTask[];
  /** Those that its tasks and addresses are on, if this node has them. */
  readonly networks: readonly NetworkObject[];
};

/** What the network state of a node says about one service. */
export type ServiceNetwork = {
  readonly endpoints: readonly Endpoint[];
  readonly addresses: readonly VirtualService[];
  readonly localPorts: readonly PortHolder[];
  readonly remotePorts: readonly PortHolder[];
  readonly remotes: readonly RemoteEndpoint[];
  readonly extraSubnets: readonly ExtraSubnet[];
  readonly entrances: readonly Entrance[];
  readonly lostIps: readonly string[];
};

export function lowerService(objects: ServiceObjects): ServiceNetwork {
  const { service, local, remote } = objects;
  const networks = new Map(objects.networks.map((network) => [network.id, network]));
  const connected = local.filter(
    ({ assigned, isConnected }) => isConnected && ['own', 'none'].includes(networkKindOf(assigned.spec)),
  );
  const members = membersOf(connected, remote);
  const inRotation = new Set(members.map((one) => one.taskId));
  const names = { networks, virtualNames: virtualNamesOf(service), inRotation };
  const waiting = { networks, members, inRotation, isAwaited: isAwaited(local, remote) };
  const tasks = [
    ...connected.map((one) => one.assigned.task),
    ...remote.filter((one) => one.isLost !== true),
  ];
  return {
    endpoints: connected.map(({ assigned }) => lowerEndpoint(assigned, names)),
    addresses: service === null ? [] : lowerAddresses(service, { ...waiting, tasks }),
    localPorts: local.flatMap((one) => localHolder(one, waiting)),
    remotePorts: remote.flatMap((one) => remoteHolder(one, waiting)),
    remotes: remote.flatMap((one) => lowerRemote(one, names)),
    extraSubnets: lowerExtraSubnets(remote, networks),
    entrances: connected.flatMap(({ assigned }) => entrancesOf(assigned, networks)),
    lostIps: remote.flatMap(lostIpsOf),
  };
}

function lowerEndpoint(assigned: AssignedTask, context: NameContext): Endpoint {
  const { networks } = context;
  const ordered = orderedAttachments(assigned, networks);
  const gateway = gatewayNetwork(assigned, networks);
  // The networks that are missing here are macvlan ones.
  const isOutranked = (one: TaskAttachment): boolean =>
    assigned.task.attachments.some(
      (other) =>
        !networks.has(other.networkId) &&
        gatewayPriorityOf(assigned, other) > gatewayPriorityOf(assigned, one),
    );
  const interfaceNames = interfaceNamesOf(assigned, ordered);
  const stackNames = stackNamesOf(assigned.task, assigned.spec);
  const links = (assigned.spec?.external_links ?? []).map((one) => one.toLowerCase().split(':'));
  return {
    id: assigned.task.containerId,
    projectName: assigned.task.projectName,
    dnsServers: assigned.spec?.dns ?? [],
    ...(links.length === 0
      ? {}
      : { links: Object.fromEntries(links.map(([name = '', alias = name]) => [alias, name])) }),
    attachments: ordered.map((attachment, index) => ({
      interfaceName: interfaceNames[index] ?? `eth${index}`,
      mac: attachment.mac,
      isDefaultRoute: attachment === gateway && !isOutranked(attachment),
      ...lowerNames(
        assigned.task,
        {
          ...attachment,
          aliases: [
            ...attachment.aliases,
            ...stackNames,
            ...aliasTaskNames(assigned.spec, attachment.aliases),
          ],
        },
        context,
      ),
    })),
  };
}

/**
 * The names that interfaces have, or that the file gives them; the other interfaces get the first free one of
 * eth0, eth1, …
 */
export function interfaceNamesOf(assigned: Attached, ordered: readonly TaskAttachment[]): string[] {
  const given = new Set(ordered.map((one) => one.interfaceName));
  const nameOf = (attachment: TaskAttachment): string | undefined => {
    const inFile = useOf(assigned, attachment).interface_name;
    // NOTE: another interface may have got the name while the container was not on this network.
    return attachment.interfaceName ?? (given.has(inFile) ? undefined : inFile);
  };
  const taken = new Set([...ordered, ...assigned.task.attachments].map(nameOf));
  let next = 0;
  return ordered.map((attachment) => {
    const named = nameOf(attachment);
    if (named !== undefined && named !== '') return named;
    while (taken.has(`eth${next}`)) next += 1;
    next += 1;
    return `eth${next - 1}`;
  });
}

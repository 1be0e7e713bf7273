import { type Cidr, cidrHasIp, parseCidr, parseIp } from '../../base/cidr.ts';
import { compareText } from '../../base/compare-text.ts';
import type { AssignedTask, ClusterNode, RemoteTask } from '../../model/assignment.ts';
import type { Entrance, OverlayPeer, RemoteEndpoint, RemoteSubnet } from '../../model/node-network.ts';
import type { NetworkObject } from '../../model/objects.ts';
import { proxiedPorts } from '../../model/ingress/routes.ts';
import { block6Of } from './block6.ts';
import { gatewayNetwork } from './gateway-network.ts';
import { lowerNames, type NameContext } from './names.ts';
import { isEncrypted } from './network-options.ts';

type Networks = ReadonlyMap<string, NetworkObject>;

/** An address that is not in a block of its node. */
export type SingleAddress = RemoteSubnet & { readonly nodeId: string };

/** How packets reach the other nodes. In: the addresses there that are outside of their blocks. */
export function lowerPeers(
  others: readonly ClusterNode[],
  networks: readonly NetworkObject[],
  singles: readonly SingleAddress[],
): OverlayPeer[] {
  const byNode = Map.groupBy(singles, (one) => one.nodeId);
  return others.map(
    ({ id, hostname, number, address, otherAddresses, publicKey, acceptsDirect, bootId }) => ({
      nodeId: id,
      hostname,
      nodeNumber: number,
      ip: address,
      ...(otherAddresses && { otherIps: otherAddresses }),
      publicKey,
      ...(acceptsDirect === true ? { isDirect: true } : {}),
      ...(bootId === undefined ? {} : { bootId }),
      subnets: subnetsOf(id, networks, byNode.get(id) ?? []),
    }),
  );
}

/** Sorted by network and subnet. */
function subnetsOf(
  nodeId: string,
  networks: readonly NetworkObject[],
  singles: readonly SingleAddress[],
): RemoteSubnet[] {
  const all = [
    ...networks.flatMap((network) =>
      blocksOf(network, nodeId).map((subnet) => ({
        networkId: network.id,
        subnet,
        isEncrypted: isEncrypted(network),
      })),
    ),
    ...singles.map(({ nodeId: _, ...subnet }) => subnet),
  ];
  const found = new Map(all.map((one) => [`${one.networkId} ${one.subnet}`, one]));
  return [...found].sort((a, b) => compareText(a[0], b[0])).map(([, subnet]) => subnet);
}

/** The blocks of a node, of both address families. */
function blocksOf(network: NetworkObject, nodeId: string): string[] {
  return (network.blocks ?? [])
    .filter((one) => one.nodeId === nodeId)
    .flatMap(({ subnet }) => [subnet, block6Of(network, subnet) ?? []].flat());
}

/** The addresses of containers on other nodes that their nodes' blocks don't have. */
export function lowerSingles(tasks: readonly RemoteTask[], networks: Networks): SingleAddress[] {
  const blocks = new Map<string, readonly Cidr[]>();
  const isInBlock = (networkId: string, nodeId: string, ip: string): boolean => {
    const key = `${networkId} ${nodeId}`;
    const network = networks.get(networkId);
    const known =
      blocks.get(key) ??
      (network === undefined ? [] : blocksOf(network, nodeId)).flatMap((one) => parseCidr(one) ?? []);
    blocks.set(key, known);
    const parsed = parseIp(ip);
    return parsed !== null && known.some((block) => cidrHasIp(block, parsed));
  };
  return tasks.flatMap(({ nodeId, attachments, entrance }) => {
    const attached = attachments.flatMap((one) => {
      const network = networks.get(one.networkId);
      return network === undefined ? [] : [{ ...one, isEncrypted: isEncrypted(network) }];
    });
    return [...attached, ...(entrance === null ? [] : [entrance])].flatMap((one) =>
      [one.ip, one.ip6 ?? []]
        .flat()
        .filter((ip) => !isInBlock(one.networkId, nodeId, ip))
        .map((ip) => ({
          nodeId,
          networkId: one.networkId,
          subnet: `${ip}/${ip.includes(':') ? 128 : 32}`,
          isEncrypted: one.isEncrypted,
        })),
    );
  });
}

export function lowerRemote(task: RemoteTask, context: NameContext): RemoteEndpoint[] {
  const attachments = task.attachments.filter((one) => context.networks.has(one.networkId));
  return attachments.length === 0
    ? []
    : [{ id: task.containerId, attachments: attachments.map((one) => lowerNames(task, one, context)) }];
}

/** The addresses of a container that was lost with its node; none for others. */
export function lostIpsOf({ isLost, attachments, entrance }: RemoteTask): string[] {
  if (isLost !== true) return [];
  const all = [...attachments, ...(entrance === null ? [] : [entrance])];
  return [...new Set(all.flatMap(({ ip, ip6 }) => [ip, ip6 ?? ip]))];
}

/** Also of containers that are not in rotation: other nodes may not know that yet. */
export function entrancesOf(assigned: AssignedTask, networks: Networks): Entrance[] {
  const published = assigned.task.ports.filter((one) => one.isOnEveryNode);
  const routed = proxiedPorts(assigned.service, assigned.spec).map((port) => ({
    containerPort: port,
    protocol: 'tcp' as const,
  }));
  const gateway =
    published.length + routed.length === 0 ? undefined : gatewayNetwork(assigned, networks);
  const network = networks.get(gateway?.networkId ?? '');
  if (gateway === undefined || network === undefined) return [];
  // Only the proxies reach an internal network: it has no published ports.
  const ports = network.isInternal ? routed : [...published, ...routed];
  const ips = gateway.ip6 === null ? [gateway.ip] : [gateway.ip, gateway.ip6];
  return ports.flatMap(({ containerPort: port, protocol }) =>
    ips.map((ip): Entrance => ({ ip, port, protocol, isEncrypted: isEncrypted(network) })),
  );
}

/** A container port can be published several times. */
export function uniqueEntrances(entrances: readonly Entrance[]): Entrance[] {
  const byKey = new Map(entrances.map((one) => [`${one.ip} ${one.port} ${one.protocol}`, one]));
  return [...byKey].sort((a, b) => compareText(a[0], b[0])).map(([, one]) => one);
}

import { type Cidr, cidrHasIp, cidrOf, formatCidr, parseCidr, parseIp } from '../../base/cidr.ts';
import { compareText } from '../../base/compare-text.ts';
import { derived } from '../../base/derived.ts';
import type { AssignedTask, ClusterNode, RemoteTask } from '../../model/assignment.ts';
import type { Entrance, OverlayPeer, RemoteEndpoint, RemoteSubnet } from '../../model/node-network.ts';
import type { NetworkObject } from '../../model/objects.ts';
import { proxiedPorts } from '../../model/ingress/routes.ts';
import type { TaskAttachment } from '../../model/task-object.ts';
import { block6Of, prefix6Of } from './block6.ts';
import { gatewayNetwork } from './gateway-network.ts';
import { lowerNames, type NameContext } from './names.ts';
import { isEncrypted } from './network-options.ts';

type Networks = ReadonlyMap<string, NetworkObject>;

/** An address that is not in a block of its node, or a block of a network that this node doesn't have. */
export type ExtraSubnet = RemoteSubnet & { readonly nodeId: string };

/** How packets reach the other nodes. In: the subnets there that the networks' blocks don't have. */
export function lowerPeers(
  others: readonly ClusterNode[],
  networks: readonly NetworkObject[],
  extraSubnets: readonly ExtraSubnet[],
): OverlayPeer[] {
  const byNode = Map.groupBy(extraSubnets, (one) => one.nodeId);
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
  extraSubnets: readonly ExtraSubnet[],
): RemoteSubnet[] {
  const all = [
    ...networks.flatMap((network) =>
      blocksOf(network, nodeId).map((subnet) => ({
        networkId: network.id,
        subnet,
        isEncrypted: isEncrypted(network),
      })),
    ),
    ...extraSubnets.map(({ nodeId: _, ...subnet }) => subnet),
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

/** The prefix length of a node's IPv4 block, if a container's addresses are in it and in its IPv6 counterpart. */
export function ownBlockPrefix(
  network: NetworkObject,
  nodeId: string,
  { ip, ip6 }: Pick<TaskAttachment, 'ip' | 'ip6'>,
): number | undefined {
  const blocks = parsedBlocksOf(network, nodeId);
  return ip6 === null || blockWith(blocks, ip6) !== undefined
    ? blockWith(blocks, ip)?.prefix
    : undefined;
}

/**
 * The subnets of containers on other nodes that the blocks of this node's networks don't have. On another network, that
 * is the container's whole block, so that an update changes no route. Otherwise, it is the single address.
 */
export function lowerExtraSubnets(tasks: readonly RemoteTask[], networks: Networks): ExtraSubnet[] {
  const found = new Map<string, ExtraSubnet>();
  for (const { nodeId, attachments, entrance } of tasks) {
    const attached = attachments.flatMap((one) => {
      const network = networks.get(one.networkId);
      return network === undefined ? [] : [{ ...one, isEncrypted: isEncrypted(network) }];
    });
    for (const one of entrance === null ? attached : [...attached, entrance]) {
      const network = networks.get(one.networkId);
      const blocks = network === undefined ? [] : parsedBlocksOf(network, nodeId);
      const prefix = (network === undefined ? entrance?.blockPrefix : undefined) ?? 32;
      for (const text of [one.ip, one.ip6 ?? '']) {
        const ip = parseIp(text);
        if (ip === null || blocks.some((block) => cidrHasIp(block, ip))) continue;
        const subnet = formatCidr(cidrOf(ip, ip.family === 4 ? prefix : prefix6Of(prefix)));
        const { networkId } = one;
        found.set(`${nodeId} ${networkId} ${subnet}`, {
          nodeId,
          networkId,
          subnet,
          isEncrypted: one.isEncrypted,
        });
      }
    }
  }
  return [...found.values()];
}

const parsedBlocks = derived<NetworkObject, Map<string, readonly Cidr[]>>(() => new Map());

function parsedBlocksOf(network: NetworkObject, nodeId: string): readonly Cidr[] {
  const byNode = parsedBlocks(network);
  const blocks = byNode.get(nodeId) ?? blocksOf(network, nodeId).flatMap((one) => parseCidr(one) ?? []);
  byNode.set(nodeId, blocks);
  return blocks;
}

function blockWith(blocks: readonly Cidr[], text: string): Cidr | undefined {
  const ip = parseIp(text);
  return blocks.find((block) => ip !== null && cidrHasIp(block, ip));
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

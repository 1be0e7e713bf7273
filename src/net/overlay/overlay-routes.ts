import { cidrOf, ipToBytes } from '../../base/cidr.ts';
import type { Cidr, Ip, IpFamily } from '../../base/cidr.ts';
import type { RouteFacts, RouteTunnel } from '../../os/netlink-route.ts';
import type { MarkRule } from '../../os/netlink-rules.ts';
import { overlayProtocol } from '../link-names.ts';
import type { KernelNames } from '../link-names.ts';
import { usesPlain } from './checked-overlay.ts';
import type { CheckedOverlay, CheckedPeer, CheckedSubnet } from './checked-overlay.ts';
import type { DirectRoutes } from './direct-routes.ts';
import { directTable, instanceMask, nodeIp, nodeIp6, wayMark } from './ways.ts';

/** The routes to other nodes, and the way back for connections that another node has forwarded. */
export type DesiredOverlay = {
  readonly port: number;
  /** Of the VXLAN link. */
  readonly addresses: readonly Ip[];
  readonly routes: readonly OverlayRoute[];
  readonly rules: readonly MarkRule[];
};

export type OverlayRoute = Omit<RouteFacts, 'index'> & {
  /** null: unreachable, or left to the next table. */
  readonly via: 'vxlan' | 'wireguard' | null;
  readonly source: Uint8Array | null;
};

/** What is known about the paths to other nodes. */
export type Paths = {
  readonly canEncrypt: boolean;
  /** Bytes: the largest packet that reaches this node in one piece. */
  readonly mtuOf: (peer: CheckedPeer) => number;
};

const mainTable = 254;
/** IP, UDP and VXLAN. */
const vxlanBytes = { 4: 36, 6: 56 } as const;
/** IP, UDP and WireGuard, which fills up packets to a multiple of 16 bytes. */
export const wireguardBytes = { 4: 60, 6: 80 } as const;
const ipv6MtuMin = 1280;

/** The size of WireGuard's packets for a path. */
export function wireguardMtu(pathMtu: number, family: IpFamily): number {
  return Math.floor((pathMtu - wireguardBytes[family]) / 16) * 16;
}

/** The metric of routes that remain when the link is gone, so that nothing leaves by another way. */
export function fallbackMetric(names: KernelNames): number {
  return names.number + 0x1000000;
}

/**
 * In: `families`, those that this node's kernel has; `networkIds`, this node's networks, whose subnets are already
 * unreachable by other ways. Bound: O(nodes × networks).
 */
export function buildOverlay(
  overlay: CheckedOverlay,
  names: KernelNames,
  options: Paths & {
    readonly families: readonly IpFamily[];
    readonly networkIds: ReadonlySet<string>;
    readonly direct: DirectRoutes;
  },
): DesiredOverlay {
  const { ports, nodeNumber, peers } = overlay;
  const has = (one: { readonly family: IpFamily }): boolean => options.families.includes(one.family);
  const ways = peers.flatMap((peer) => waysTo(peer, overlay, { names, ...options }));
  const direct = options.canEncrypt ? options.direct : { networks: [], targets: [] };
  return {
    port: ports.plain,
    addresses: [nodeIp(nodeNumber, ports), nodeIp6(nodeNumber, ports)].filter(has),
    routes: [
      ...ways.flatMap((way) => [
        // Without WireGuard's link, VXLAN packets would take the host's default route, unencrypted.
        ...(way.node === null
          ? []
          : [nodeRoute(way.node, overlay), fallbackRoute(way.node, mainTable, names)]),
        ...way.subnets
          .filter((one) => has(one.subnet))
          .flatMap(({ subnet, networkId }) => [
            ...(way.tunnel === null ? [] : [tunnelRoute(subnet, mainTable, way.tunnel)]),
            ...(options.networkIds.has(networkId) ? [] : [fallbackRoute(subnet, mainTable, names)]),
          ]),
        ...options.families.flatMap((family) => {
          const all: Cidr = { family, value: 0n, prefix: 0 };
          return way.tunnel === null
            ? []
            : [tunnelRoute(all, way.mark, way.tunnel), fallbackRoute(all, way.mark, names)];
        }),
      ]),
      ...direct.targets
        .filter((one) => has(one.subnet))
        .map(({ subnet, peer }) =>
          directRoute(subnet, directTable(names), peer === null ? null : encryptedMtu(peer, options)),
        ),
    ],
    rules: [
      ...options.families.flatMap((family) =>
        buildRules(
          ways.filter((way) => way.tunnel !== null).map((way) => way.mark),
          names,
          family,
        ),
      ),
      ...direct.networks.filter(has).map((subnet) => directRule(subnet, names)),
    ],
  };
}

type Way = {
  readonly mark: number;
  /** null: packets must not be sent. */
  readonly tunnel: RouteTunnel | null;
  /** The node's own address between nodes, if the tunnel ends there. */
  readonly node: Cidr | null;
  readonly subnets: readonly CheckedSubnet[];
};

function waysTo(
  peer: CheckedPeer,
  overlay: CheckedOverlay,
  options: Paths & { readonly names: KernelNames },
): Way[] {
  const path = options.mtuOf(peer);
  const way = (isEncrypted: boolean, tunnel: RouteTunnel | null): Way => ({
    node: isEncrypted && tunnel !== null ? cidrOf(nodeIp(peer.nodeNumber, overlay.ports), 32) : null,
    mark: wayMark(options.names, { nodeNumber: peer.nodeNumber, isEncrypted }),
    tunnel,
    subnets: peer.subnets.filter((one) => one.isEncrypted === isEncrypted),
  });
  const encrypted = {
    ip: ipToBytes(nodeIp(peer.nodeNumber, overlay.ports)),
    mtu: encryptedMtu(peer, options),
  };
  const plain = { ip: ipToBytes(peer.ip), mtu: path - vxlanBytes[peer.ip.family] };
  return [
    way(true, options.canEncrypt && peer.publicKey !== null ? encrypted : null),
    ...(usesPlain(overlay) ? [way(false, plain)] : []),
  ];
}

/** Also without VXLAN, so that a connection can change between the two at any time. */
function encryptedMtu(peer: CheckedPeer, paths: Paths): number {
  return wireguardMtu(paths.mtuOf(peer), peer.ip.family) - vxlanBytes[4];
}

/** Packets without a mark, which are nearly all, skip the rules for nodes. */
function buildRules(marks: readonly number[], names: KernelNames, family: IpFamily): MarkRule[] {
  const first = names.rulePriority;
  const rule = { family, isInverted: false, protocol: overlayProtocol };
  if (marks.length === 0) return [];
  return [
    {
      ...rule,
      priority: first,
      mark: names.mark,
      mask: instanceMask,
      isInverted: true,
      action: { kind: 'goto', priority: first + 2 },
    },
    ...marks.map((mark): MarkRule => ({
      ...rule,
      priority: first + 1,
      mark,
      mask: 0xffffffff,
      action: { kind: 'table', table: mark },
    })),
    { ...rule, priority: first + 2, mark: 0, mask: 0, action: { kind: 'nothing' } },
  ];
}

/** Only for packets within the network: WireGuard accepts no others from this node. */
function directRule(subnet: Cidr, names: KernelNames): MarkRule {
  return {
    family: subnet.family,
    priority: names.rulePriority + 2,
    source: subnet,
    target: subnet,
    mark: 0,
    mask: 0,
    isInverted: false,
    action: { kind: 'table', table: directTable(names) },
    protocol: overlayProtocol,
  };
}

/** In: null instead of an MTU leaves the subnet to the main table. */
function directRoute(subnet: Cidr, table: number, mtu: number | null): OverlayRoute {
  const route = tunnelRoute(subnet, table, { ip: null, mtu: mtu ?? 0 });
  return mtu === null
    ? { ...route, kind: 'throw', via: null, tunnel: null }
    : { ...route, via: 'wireguard' };
}

/** VXLAN packets are only accepted with the node's own address. */
function nodeRoute(node: Cidr, { nodeNumber, ports }: CheckedOverlay): OverlayRoute {
  return {
    ...targetOf(node, mainTable),
    kind: 'unicast',
    metric: 0,
    tunnel: null,
    via: 'wireguard',
    source: ipToBytes(nodeIp(nodeNumber, ports)),
  };
}

function tunnelRoute(subnet: Cidr, table: number, tunnel: RouteTunnel): OverlayRoute {
  const { family } = subnet;
  return {
    ...targetOf(subnet, table),
    kind: 'unicast',
    via: 'vxlan',
    source: null,
    // NOTE: the kernel's default, set explicitly, so that comparisons work.
    metric: family === 6 ? 1024 : 0,
    tunnel: { ...tunnel, mtu: family === 6 ? Math.max(tunnel.mtu, ipv6MtuMin) : tunnel.mtu },
  };
}

function fallbackRoute(subnet: Cidr, table: number, names: KernelNames): OverlayRoute {
  return {
    ...targetOf(subnet, table),
    kind: 'unreachable',
    via: null,
    source: null,
    metric: fallbackMetric(names),
    tunnel: null,
  };
}

function targetOf(
  subnet: Cidr,
  table: number,
): Pick<RouteFacts, 'target' | 'prefix' | 'table' | 'gateway' | 'protocol'> {
  return {
    target: ipToBytes(subnet),
    prefix: subnet.prefix,
    table,
    gateway: null,
    protocol: overlayProtocol,
  };
}

/** Identifies a route in the kernel. */
export function overlayRouteKey(route: OverlayRoute): string {
  return `${route.table} ${hex(route.target)}/${route.prefix} ${route.metric}`;
}

/** Everything else about it. */
export function overlayRouteFacts({ kind, via, tunnel }: OverlayRoute): string {
  const through = tunnel == null ? '' : `${hex(tunnel.ip ?? Uint8Array.of())} ${tunnel.mtu}`;
  return `${kind} ${via} ${through}`;
}

function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('hex');
}

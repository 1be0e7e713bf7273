import { cidrContains, cidrOf, formatIp } from '../../base/cidr.ts';
import type { Cidr, Ip } from '../../base/cidr.ts';
import type { NftElement } from '../../os/netlink-nft.ts';
import type { CheckedNetwork } from '../checked-state.ts';
import type { Part } from '../element-parts.ts';
import type { Element } from '../element-rules.ts';
import { at, element } from '../element-rules.ts';
import type { KernelNames } from '../link-names.ts';
import { usesPlain } from './checked-overlay.ts';
import type { CheckedOverlay, CheckedPeer, CheckedSubnet } from './checked-overlay.ts';
import { overlaySets } from './overlay-chains.ts';
import { nodeIp, nodeIp6, wayMark } from './ways.ts';

/**
 * Translates an overlay into elements of the sets in overlay-chains.ts: which node may send what, and what it
 * may reach here.
 * In: this node's networks; the other nodes' subnets can belong to more. Out: all elements in the order of the
 * state. Bound: O(nodes × networks).
 */
export function buildOverlayElements(
  overlay: CheckedOverlay,
  networks: readonly CheckedNetwork[],
  names: KernelNames,
): Element[] {
  const { ports, nodeNumber, peers, entrances } = overlay;
  const link: Part = { kind: 'link', name: names.overlayLink };
  // NOTE: a node that was replaced by another one with its address may still be there. The kernel rejects keys that are
  // given twice, and with them the whole table.
  const lastAt = new Map(peers.map((one) => [formatIp(one.ip), one]));
  const hasPlain = (peer: CheckedPeer): boolean =>
    usesPlain(overlay) && lastAt.get(formatIp(peer.ip)) === peer;
  const ips = networks.some((one) => one.isOfCopy === true)
    ? peers.flatMap((one) => [one.ip, ...one.otherIps])
    : [];
  const covered = coveredAtSameAddress(peers);
  return [
    ...new Map(
      ips.map((ip) => [formatIp(ip), element(overlaySets.nodes[at(ip)], [address(ip)])]),
    ).values(),
    element('gateways4', [link], [address(nodeIp(nodeNumber, ports))]),
    element('gateways6', [link], [address(nodeIp6(nodeNumber, ports))]),
    ...peers.flatMap((peer) => [
      ...senderElements(peer, overlay, { names, hasPlain: hasPlain(peer) }),
      ...sourceElements(peer, networks, { names, covered }),
    ]),
    ...entrances.map((one) =>
      element((one.isEncrypted ? overlaySets.entrances : overlaySets.plainEntrances)[at(one.ip)], [
        address(one.ip),
        { kind: 'protocol', protocol: one.protocol },
        { kind: 'port', port: one.port },
      ]),
    ),
  ];
}

/**
 * Connections that such a node has forwarded are over, but without their tracked state, the containers only learn
 * that when they time out. In: removed elements.
 */
export function marksOfLostNodes(removed: readonly NftElement[]): number[] {
  return removed.filter((one) => one.set === overlaySets.zones).map((one) => one.key.readUInt32LE(0));
}

/** By which addresses a node is recognized, and the conntrack zone of what it forwards. */
function senderElements(
  peer: CheckedPeer,
  overlay: CheckedOverlay,
  options: { readonly names: KernelNames; readonly hasPlain: boolean },
): Element[] {
  const mark = (isEncrypted: boolean): Part => ({
    kind: 'mark',
    mark: wayMark(options.names, { nodeNumber: peer.nodeNumber, isEncrypted }),
    isInRange: false,
  });
  const zone: Part = { kind: 'zone', zone: peer.nodeNumber };
  return [
    ...(peer.publicKey === null
      ? []
      : [
          element(
            overlaySets.encryptedPeers,
            [address(nodeIp(peer.nodeNumber, overlay.ports))],
            [mark(true)],
          ),
          element(overlaySets.zones, [mark(true)], [zone]),
        ]),
    ...(options.hasPlain
      ? [
          element(overlaySets.peers[at(peer.ip)], [address(peer.ip)], [mark(false)]),
          element(overlaySets.zones, [mark(false)], [zone]),
        ]
      : []),
  ];
}

function sourceElements(
  peer: CheckedPeer,
  networks: readonly CheckedNetwork[],
  { names, covered }: { readonly names: KernelNames; readonly covered: ReadonlySet<CheckedSubnet> },
): Element[] {
  return outermost(peer.subnets).flatMap((remote) => {
    const { networkId, subnet, isEncrypted } = remote;
    const from: readonly Part[] = [
      {
        kind: 'mark',
        mark: wayMark(names, { nodeNumber: peer.nodeNumber, isEncrypted }),
        isInRange: true,
      },
      { kind: 'subnet', subnet },
    ];
    const network = networks.find((one) => one.id === networkId);
    const whole = subnet.family === 4 ? network?.subnet : network?.subnet6;
    return [
      element(overlaySets.blocks[at(subnet)], from),
      ...(whole === undefined || whole === null
        ? []
        : [element(overlaySets.within[at(subnet)], [...from, { kind: 'subnet', subnet: whole }])]),
      ...(subnet.family === peer.ip.family && !covered.has(remote)
        ? [
            element(overlaySets.home[at(subnet)], [
              { kind: 'subnet', subnet: single(peer.ip) },
              { kind: 'subnet', subnet },
            ]),
          ]
        : []),
    ];
  });
}

/** The subnets that are part of one of another node with the same address. The set `home` can't have both. */
function coveredAtSameAddress(peers: readonly CheckedPeer[]): ReadonlySet<CheckedSubnet> {
  const sharing = [...Map.groupBy(peers, (one) => formatIp(one.ip)).values()].filter(
    (one) => one.length > 1,
  );
  return new Set(
    sharing.flatMap((group) => {
      const all = group.flatMap((one) => one.subnets);
      return [...new Set(all).difference(new Set(outermost(all)))];
    }),
  );
}

/** The kernel rejects overlapping ranges: leaves out subnets that are part of another one. */
function outermost(subnets: readonly CheckedSubnet[]): CheckedSubnet[] {
  const isPart = (one: CheckedSubnet, index: number): boolean =>
    subnets.some(
      (other, otherIndex) =>
        other.isEncrypted === one.isEncrypted &&
        other.subnet.family === one.subnet.family &&
        cidrContains(other.subnet, one.subnet) &&
        (other.subnet.prefix < one.subnet.prefix || otherIndex < index),
    );
  return subnets.filter((one, index) => !isPart(one, index));
}

function single(ip: Ip): Cidr {
  return cidrOf(ip, ip.family === 4 ? 32 : 128);
}

function address(ip: Ip): Part {
  return { kind: 'ip', ip };
}

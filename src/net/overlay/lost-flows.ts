import { cidrHasIp, formatIp, ipFromBytes, parseCidr, parseIp } from '../../base/cidr.ts';
import type { NodeNetworkState, OverlayPeer } from '../../model/node-network.ts';
import type { Flow, FlowTuple } from '../../os/netlink-conntrack.ts';

/** Whether an address, of 4 or 16 bytes, is that of a lost container. */
export type IsLost = (address: Buffer) => boolean;

type Remote = Pick<NodeNetworkState, 'overlay' | 'endpoints'>;

/**
 * Recognizes the containers that have ended without a word between two states: those that are newly lost, and all of a
 * node that has booted or was removed from the cluster. Out: null if there are none. Pure.
 */
export function newlyLost(former: Remote | null, { overlay: now, endpoints }: Remote): IsLost | null {
  if (now === undefined) return null;
  const before = former?.overlay;
  const known = new Set(before?.lostIps);
  const ips = new Set(
    (now.lostIps ?? []).flatMap((text) => {
      const ip = known.has(text) ? null : parseIp(text);
      return ip === null ? [] : [formatIp(ip)];
    }),
  );
  const formerBootIds = new Map(before?.peers.map((one) => [one.nodeId, one.bootId]));
  const lasting = now.peers.filter((one) => !hasBooted(one, formerBootIds.get(one.nodeId)));
  const nodeIds = new Set(lasting.map((one) => one.nodeId));
  const subnets = (before?.peers ?? [])
    .filter(({ nodeId }) => !nodeIds.has(nodeId))
    .flatMap((one) => one.subnets.flatMap(({ subnet }) => parseCidr(subnet) ?? []));
  if (ips.size + subnets.length === 0) return null;
  // A single address in such a block may be on another node, or on this one.
  const remaining = new Set([
    ...lasting.flatMap((one) => one.subnets.map(({ subnet }) => subnet.replace(/\/(?:32|128)$/, ''))),
    ...endpoints.flatMap((one) => one.attachments.flatMap(({ ip, ip6 }) => [ip, ip6 ?? ip])),
  ]);
  return (address) => {
    const ip = ipFromBytes(address);
    if (ip === null) return false;
    const text = formatIp(ip);
    return ips.has(text) || (!remaining.has(text) && subnets.some((one) => cidrHasIp(one, ip)));
  };
}

/** A leader of an earlier version names no boot. */
function hasBooted({ bootId }: OverlayPeer, formerBootId: string | undefined): boolean {
  return bootId !== undefined && formerBootId !== undefined && bootId !== formerBootId;
}

/** The packets of the end that is left, as it sends them; null if neither end is lost. */
export function survivorOf(
  { original, reply }: Pick<Flow, 'original' | 'reply'>,
  isLost: IsLost,
): FlowTuple | null {
  if (isLost(reply.source)) return original;
  return isLost(original.source) ? reply : null;
}

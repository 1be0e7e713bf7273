import { cidrHasIp, cidrOf, formatCidr } from '../../base/cidr.ts';
import type { Cidr } from '../../base/cidr.ts';
import type { CheckedState } from '../checked-state.ts';
import type { CheckedOverlay, CheckedPeer } from './checked-overlay.ts';

/**
 * The packets that go into the WireGuard link without VXLAN: those between containers of one encrypted network.
 * See docs/internals/decisions/0028-direct-routes.md.
 */
export type DirectRoutes = {
  /** The subnets of this node's networks that have such routes. */
  readonly networks: readonly Cidr[];
  /** `peer` is null for exceptions, which keep their usual route: they may be part of another target. */
  readonly targets: readonly { readonly subnet: Cidr; readonly peer: CheckedPeer | null }[];
};

/** Pure. Bound: O(nodes × (networks + this node's containers)). */
export function findDirectRoutes(
  overlay: CheckedOverlay,
  { networks, endpoints }: Pick<CheckedState, 'networks' | 'endpoints'>,
): DirectRoutes {
  if (!overlay.peers.some((peer) => peer.isDirect)) return { networks: [], targets: [] };
  const remote = Map.groupBy(
    overlay.peers.flatMap((peer) =>
      peer.subnets.map(({ networkId, subnet, isEncrypted }) => ({
        networkId,
        subnet,
        peer: isEncrypted && peer.isDirect && peer.publicKey !== null ? peer : null,
      })),
    ),
    (one) => one.networkId,
  );
  const used = networks.filter(({ id }) => remote.get(id)?.some((one) => one.peer !== null));
  // A fixed address can be in the block of another node.
  const local = endpoints
    .flatMap((one) => one.attachments)
    .flatMap(({ network, ip, ip6 }) =>
      [ip, ...(ip6 === null ? [] : [ip6])].filter((address) =>
        remote.get(network.id)?.some((one) => one.peer !== null && cidrHasIp(one.subnet, address)),
      ),
    );
  return {
    networks: used.flatMap(({ subnet, subnet6 }) => (subnet6 === null ? [subnet] : [subnet, subnet6])),
    targets: [
      ...used.flatMap(({ id }) => remote.get(id) ?? []).map(({ subnet, peer }) => ({ subnet, peer })),
      ...local.map((ip) => ({ subnet: cidrOf(ip, ip.family === 4 ? 32 : 128), peer: null })),
    ],
  };
}

/**
 * The sources that WireGuard accepts from each node. Nodes don't learn at the same moment that they can send directly,
 * so this includes nodes that don't do so yet. A subnet has one owner: as for routes, the last node that has it.
 */
export function directSources(
  overlay: CheckedOverlay,
  networkIds: ReadonlySet<string>,
): ReadonlyMap<CheckedPeer, readonly Cidr[]> {
  const owners = new Map(
    overlay.peers
      .filter((peer) => peer.publicKey !== null)
      .flatMap((peer) =>
        peer.subnets
          .filter((one) => one.isEncrypted && networkIds.has(one.networkId))
          .map(({ subnet }) => [formatCidr(subnet), { subnet, peer }] as const),
      ),
  );
  const byPeer = Map.groupBy(owners.values(), (one) => one.peer);
  return new Map([...byPeer].map(([peer, all]) => [peer, all.map((one) => one.subnet)]));
}

import { type Cidr, cidrOf, formatCidr } from '../../base/cidr.ts';
import type { WireguardChange, WireguardPeer, WireguardState } from '../../os/wireguard.ts';
import { factsText } from './facts-text.ts';
import type { CheckedOverlay } from './checked-overlay.ts';
import { directSources } from './direct-routes.ts';
import { nodeIp } from './ways.ts';

/** Seconds: nodes behind a NAT stay reachable. */
const keepaliveS = 25;
/** WireGuard renews its session keys after two minutes; after three, the last ones can't be used any more. */
export const sessionS = 180;

/** The other nodes that have a key, as peers of this one. In: the IDs of this node's networks. */
export function buildWireguardPeers(
  overlay: CheckedOverlay,
  networkIds: ReadonlySet<string>,
): WireguardPeer[] {
  const { ports, peers } = overlay;
  const sources = directSources(overlay, networkIds);
  return peers.flatMap((peer) =>
    peer.publicKey === null
      ? []
      : [
          {
            publicKey: peer.publicKey,
            endpoint: { ip: peer.ip, port: ports.encrypted },
            allowedIps: [cidrOf(nodeIp(peer.nodeNumber, ports), 32), ...(sources.get(peer) ?? [])],
            keepaliveS,
          },
        ],
  );
}

/**
 * The difference between a WireGuard link and the desired peers. WireGuard follows a peer that changes its
 * address, or whose NAT changes its port. So a peer's endpoint is only set if the peer is new, or if the cluster has
 * another address for it than before. endpoint-rules.ts looks for peers that are silent.
 * In: the peers that were set last; null after a restart. Out: null if nothing has to change.
 */
export function planWireguard(options: {
  readonly now: WireguardState;
  readonly peers: readonly WireguardPeer[];
  readonly before: readonly WireguardPeer[] | null;
  readonly port: number;
  readonly key: { readonly privateKey: string; readonly publicKey: string };
}): WireguardChange | null {
  const { now, peers, before, port, key } = options;
  const there = new Map(now.peers.map((one) => [one.publicKey, one]));
  const wanted = new Set(peers.map((one) => one.publicKey));
  const setBefore = new Map(before?.map((one) => [one.publicKey, factsText(one.endpoint)]));
  const set = peers.flatMap((peer): WireguardPeer[] => {
    const known = there.get(peer.publicKey);
    if (known === undefined) return [peer];
    const endpoint = factsText(peer.endpoint);
    const isMoved = setBefore.has(peer.publicKey) && setBefore.get(peer.publicKey) !== endpoint;
    const isSame =
      known.keepaliveS === peer.keepaliveS && addressesOf([peer]).isSubsetOf(addressesOf([known]));
    if (!isMoved && isSame) return [];
    return [isMoved ? peer : { ...peer, endpoint: null }];
  });
  const remove = [...there.keys()].filter((one) => !wanted.has(one));
  const isConfigured = now.publicKey === key.publicKey && now.port === port;
  if (isConfigured && set.length + remove.length === 0) return null;
  return { ...(isConfigured ? {} : { privateKey: key.privateKey, port }), set, remove };
}

/** The addresses that no peer may use any more, of peers that stay. */
export function surplusAllowedIps(now: WireguardState, peers: readonly WireguardPeer[]): Cidr[] {
  const [keys, wanted] = [new Set(peers.map((one) => one.publicKey)), addressesOf(peers)];
  return now.peers
    .filter((one) => keys.has(one.publicKey))
    .flatMap((one) => one.allowedIps.filter((subnet) => !wanted.has(formatCidr(subnet))));
}

function addressesOf(peers: readonly WireguardPeer[]): Set<string> {
  return new Set(peers.flatMap((one) => one.allowedIps.map(formatCidr)));
}

/**
 * If two nodes begin a handshake with each other at the same moment, they may need 5 to 15 s for the next one. With
 * keepalives, WireGuard begins one as soon as it gets a peer, so the node with the higher number enables them later.
 * Out: the keys of the new peers that this concerns.
 */
export function peersToGreetLater(overlay: CheckedOverlay, now: WireguardState): string[] {
  const known = new Set(now.peers.map((one) => one.publicKey));
  return overlay.peers.flatMap(({ nodeNumber, publicKey }) =>
    publicKey === null || known.has(publicKey) || nodeNumber > overlay.nodeNumber ? [] : [publicKey],
  );
}

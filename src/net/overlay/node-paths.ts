import { formatIp } from '../../base/cidr.ts';
import type { NarrowPath, NodeNetworkState } from '../../model/node-network.ts';
import type { CheckedOverlay, CheckedPeer } from './checked-overlay.ts';
import type { Encryption } from './encryption.ts';
import { wireguardBytes, wireguardMtu } from './overlay-routes.ts';
import type { PathMtus } from './path-mtus.ts';
import type { PathWatch, PathWatchOptions } from './path-watch.ts';
import type { ReachableState } from './reachable-state.ts';

/** What this node has measured of its paths to the others. */
export type PathFacts = {
  /** For the address of a container. */
  readonly isReachable: (ip: string) => boolean;
  /** Calls back when `isReachable` may have other answers. */
  readonly onChange: (listener: () => void) => void;
  readonly narrowPaths: () => readonly NarrowPath[];
  /** The numbers of the nodes whose machines have answered their last probe. */
  readonly reachedNodes: () => readonly number[];
  /** This node can encrypt, but has had no handshake with another node yet. */
  readonly awaitsTunnel: () => Promise<boolean>;
};

export type NodePaths = PathFacts & {
  /** The state without the containers that this node should avoid. */
  readonly reachable: (state: NodeNetworkState) => Promise<NodeNetworkState>;
  readonly follow: (overlay: CheckedOverlay | null) => void;
  /** Bytes: the largest packet that reaches this peer in one piece. */
  readonly mtuOf: (peer: CheckedPeer, overlay: CheckedOverlay) => number;
  /** Such as `node2 (192.0.2.2)`. */
  readonly silentNodes: () => readonly string[];
  readonly close: () => void;
};

/** A single machine loads no more than this file. */
export function createNodePaths(
  mtus: PathMtus,
  options: Omit<PathWatchOptions, 'fullBytesOf'> & {
    readonly encryption: Pick<Encryption, 'isAvailable'>;
  },
): NodePaths {
  let loaded: { readonly watch: PathWatch; readonly filter: ReachableState } | null = null;
  let peers: readonly CheckedPeer[] = [];
  let hasTunnel = false;
  const listeners: (() => void)[] = [];
  const kernelMtuOf: NodePaths['mtuOf'] = (peer, { ports }) => {
    const ip = loaded?.watch.ipOf(peer) ?? peer.ip;
    // The routes leave room for the headers of the advertised address's family.
    const moreBytes = Math.max(0, wireguardBytes[ip.family] - wireguardBytes[peer.ip.family]);
    return mtus.mtuOf({ ip, port: ports.encrypted }) - moreBytes;
  };
  const limitOf = (peer: CheckedPeer): number =>
    (loaded?.watch.pathOf(peer).limitBytes ?? Infinity) + wireguardBytes[peer.ip.family];
  const load = async (): Promise<typeof loaded> => ({
    filter: (await import('./reachable-state.ts')).createReachableState(() => {
      for (const listener of listeners) listener();
    }),
    watch: new (await import('./path-watch.ts')).PathWatch({
      ...options,
      fullBytesOf: (peer, overlay) => wireguardMtu(kernelMtuOf(peer, overlay), peer.ip.family),
    }),
  });
  return {
    reachable: async (state) => {
      if ((state.overlay?.peers.length ?? 0) > 0) loaded ??= await load();
      return loaded?.filter.of(state, loaded.watch.pathOf) ?? state;
    },
    follow: (overlay) => {
      peers = overlay?.peers ?? [];
      loaded?.watch.follow(overlay);
    },
    isReachable: (ip) => loaded?.filter.isReachable(ip) ?? true,
    onChange: (listener) => void listeners.push(listener),
    mtuOf: (peer, overlay) => Math.min(kernelMtuOf(peer, overlay), limitOf(peer)),
    narrowPaths: () =>
      peers.flatMap((one) =>
        limitOf(one) === Infinity ? [] : { hostname: one.hostname, mtu: limitOf(one) },
      ),
    reachedNodes: () =>
      peers.flatMap((one) => ((loaded?.watch.pathOf(one).answers ?? 0) > 0 ? one.nodeNumber : [])),
    awaitsTunnel: async () => {
      const { isAvailable, peers: tunnels } = options.encryption;
      if (!isAvailable() || (peers.length > 0 && peers.every((one) => one.publicKey === null)))
        return false;
      hasTunnel ||= [...(await tunnels()).values()].some((one) => one.lastHandshakeS > 0);
      return !hasTunnel;
    },
    silentNodes: () =>
      loaded?.watch.silentPeers().map((one) => `${one.hostname} (${formatIp(one.ip)})`) ?? [],
    close: () => loaded?.watch.close(),
  };
}

import { isDeepStrictEqual } from 'node:util';
import { AppError, isAppError } from '../../base/app-error.ts';
import type { Clock } from '../../base/clock.ts';
import type { OverlaySupport } from '../../model/node-network.ts';
import { delLink, newLink, setLinkFamilies, tuneLink } from '../../os/netlink-route.ts';
import type { LinkFacts } from '../../os/netlink-route.ts';
import { netlinkFamily, openNetlink } from '../../os/netlink-socket.ts';
import type { NetlinkSocket } from '../../os/netlink-socket.ts';
import { closePort, findPortHolder, openPort } from '../../os/port-socket.ts';
import { kernelHasIpv6, readSysctl } from '../../os/sysctl.ts';
import { kernelLink } from '../../os/wireguard-kernel.ts';
import { hasWireguardProgram, programLink, startWireguardProgram } from '../../os/wireguard-program.ts';
import {
  removeAllowedIps,
  type WireguardLink,
  type WireguardPeer,
  type WireguardState,
} from '../../os/wireguard.ts';
import type { KernelNames } from '../link-names.ts';
import { canCreateLink, findLink, missingErrors, mustAll } from '../link-requests.ts';
import type { CheckedOverlay } from './checked-overlay.ts';
import {
  buildWireguardPeers,
  peersToGreetLater,
  planWireguard,
  surplusAllowedIps,
} from './encryption-rules.ts';
import { createNodeKeys } from './node-keys.ts';

/**
 * The WireGuard link that carries packets between nodes. The kernel provides it, or else `wireguard-go`, which
 * keeps running while the daemon is down.
 */
export type Encryption = {
  readonly isAvailable: () => boolean;
  /** The first call makes the key, and later ones renew it. */
  readonly support: () => Promise<OverlaySupport>;
  /** Out: the number of differences, and why there is no encryption (NET_NO_ENCRYPTION). */
  readonly set: (
    overlay: CheckedOverlay,
    networkIds: ReadonlySet<string>,
  ) => Promise<{ readonly changes: number; readonly error: AppError | null }>;
  /** Call this about every half second: contacts new peers that have not contacted this node. */
  readonly greetPeers: () => Promise<void>;
  /** Call this if this host has another address: `wireguard-go` would go on sending from the old one. */
  readonly forgetOwnAddress: () => Promise<void>;
  /** The peers as WireGuard has them now, by their keys; none if it doesn't answer. */
  readonly peers: () => Promise<ReadonlyMap<string, WireguardState['peers'][number]>>;
  /** Sends the packets for these peers elsewhere, until a packet of theirs comes from another address. */
  readonly setEndpoints: (peers: readonly WireguardPeer[]) => Promise<void>;
  /** The next `set` compares everything, not only what it is given. */
  readonly recheck: () => void;
  readonly close: () => void;
};

/** Routes set the size of packets. */
const linkMtu = 65_000;
/** A handshake between distant nodes takes less. */
const greetAfterMs = 1000;

export function createEncryption(
  names: KernelNames,
  options: { readonly keyFile: string; readonly clock: Clock },
): Encryption {
  const socket = openNetlink(netlinkFamily.route);
  const linkName = names.wireguardLink;
  let support: 'kernel' | 'program' | 'none' | null = null;
  const keys = createNodeKeys(options);
  let before: readonly WireguardPeer[] | null = null;
  /** What is in effect: asking `wireguard-go` takes milliseconds, which a container should not wait for. */
  let checked: readonly unknown[] | null = null;
  /** The keys of new peers that get no keepalives yet, and when the last one was added. */
  let waiting: { readonly keys: ReadonlySet<string>; readonly sinceMs: number } | null = null;
  const supportNow = (): 'kernel' | 'program' | 'none' => {
    support ??= hasKernelLinks(socket, names) ? 'kernel' : hasWireguardProgram() ? 'program' : 'none';
    if (support === 'none' && hasWireguardProgram()) support = 'program';
    return support;
  };
  const linkOf = (found: LinkFacts | null): WireguardLink =>
    found?.kind === 'wireguard' ? kernelLink(linkName) : programLink(linkName);
  const setPeers = async (
    overlay: CheckedOverlay,
    peers: readonly WireguardPeer[],
    there: LinkFacts | null,
  ): Promise<number> => {
    if (there === null) {
      checkPortFree(overlay.ports.encrypted);
      if (supportNow() === 'kernel')
        mustAll(socket, [newLink({ name: linkName, kind: 'wireguard' })], []);
      else await startWireguardProgram(linkName);
    }
    const found = there ?? findLink(socket, linkName);
    const link = linkOf(found);
    const now = await link.read();
    const later = peersToGreetLater(overlay, now);
    if (later.length > 0)
      waiting = {
        keys: new Set([...(waiting?.keys ?? []), ...later]),
        sinceMs: options.clock.monotonicMs(),
      };
    const change = planWireguard({
      now,
      peers: peers.map((one) => (waiting?.keys.has(one.publicKey) ? { ...one, keepaliveS: 0 } : one)),
      before,
      port: overlay.ports.encrypted,
      key: await keys.use(overlay.publicKey),
    });
    if (change !== null) await link.change(change);
    const surplus = surplusAllowedIps(now, peers);
    if (surplus.length > 0) await removeAllowedIps(link, surplus);
    before = peers;
    const isTuned = found?.isUp === true && found.mtu === linkMtu;
    if (!isTuned && found !== null) {
      const { index } = found;
      const settings = setLinkFamilies({ index, ipv4: [], hasNoLinkLocal: kernelHasIpv6() });
      mustAll(socket, [settings, tuneLink(index, linkMtu)], []);
    }
    return (change === null && surplus.length === 0 ? 0 : 1) + (isTuned ? 0 : 1);
  };
  return {
    isAvailable: () => supportNow() !== 'none',
    support: async () =>
      supportNow() === 'none'
        ? { publicKey: null }
        : { publicKey: await keys.announce(), acceptsDirect: true },
    set: async (overlay, networkIds) => {
      const peers = buildWireguardPeers(overlay, networkIds);
      const isKnown = isDeepStrictEqual([peers, overlay.publicKey], checked) && hasLink(linkName);
      if (isKnown) return { changes: 0, error: null };
      checked = null;
      const there = findLink(socket, linkName);
      if (peers.length === 0 && there === null) return { changes: 0, error: null };
      if (supportNow() === 'none') return { changes: 0, error: unavailable() };
      try {
        const changes = await setPeers(overlay, peers, there);
        checked = [peers, overlay.publicKey];
        return { changes, error: null };
      } catch (cause) {
        if (!isAppError(cause)) throw cause;
        // The program may hang: without its link, it ends, and the next attempt starts another one.
        if (there !== null) mustAll(socket, [delLink(there.index)], missingErrors);
        return { changes: 0, error: unreachable({ reason: cause.message, cause }) };
      }
    },
    greetPeers: async () => {
      if (waiting === null || options.clock.monotonicMs() - waiting.sinceMs < greetAfterMs) return;
      const { keys } = waiting;
      waiting = null;
      const there = findLink(socket, linkName);
      if (there === null) return;
      const set = (before ?? []).filter((one) => keys.has(one.publicKey));
      await linkOf(there).change({ set: set.map((one) => ({ ...one, endpoint: null })), remove: [] });
    },
    forgetOwnAddress: async () => {
      const there = findLink(socket, linkName);
      if (there === null || there.kind === 'wireguard') return;
      const link = programLink(linkName);
      // Setting the address of a peer again clears the one that packets for it come from.
      await link.change({ set: (await link.read()).peers, remove: [] });
    },
    peers: async () => {
      const there = findLink(socket, linkName);
      try {
        const peers = there === null ? [] : (await linkOf(there).read()).peers;
        return new Map(peers.map((one) => [one.publicKey, one]));
      } catch (error) {
        // The next audit replaces the link.
        if (!isAppError(error)) throw error;
        return new Map();
      }
    },
    setEndpoints: async (peers) => {
      const there = findLink(socket, linkName);
      // A peer may have been removed since it was read, or its subnets may have gone to another one.
      const set = peers
        .filter(({ publicKey }) => before?.some((one) => one.publicKey === publicKey))
        .map((one) => ({ ...one, allowedIps: [] }));
      if (there !== null) await linkOf(there).change({ set, remove: [] });
    },
    recheck: () => (checked = null),
    close: () => socket.close(),
  };
}

/** WireGuard itself does not report it if it can't listen. */
function checkPortFree(port: number): void {
  const udp = { ip: { family: 4, value: 0n }, port, protocol: 'udp' } as const;
  const opened = openPort({ ...udp, backlog: 0 });
  if ('fd' in opened) return closePort(opened.fd);
  const holder = findPortHolder(udp);
  throw new AppError({
    code: 'OS_WIREGUARD',
    message: `port ${port}/udp is in use${holder === null ? '' : ` by ${holder}`}`,
  });
}

function hasLink(name: string): boolean {
  return readSysctl(`net/ipv4/conf/${name}/forwarding`) !== null;
}

function hasKernelLinks(socket: NetlinkSocket, names: KernelNames): boolean {
  const name = `${names.linkPrefix}tryw`;
  return canCreateLink(socket, name, newLink({ name, kind: 'wireguard' }));
}

function unavailable(): AppError {
  return unreachable({
    reason: 'this node has no WireGuard',
    hint: 'sudo apt-get install -y wireguard-go (or, without encryption: driver_opts: {encrypted: "false"})',
  });
}

/** Networks without encryption are not affected. */
function unreachable(options: {
  readonly reason: string;
  readonly hint?: string;
  readonly cause?: unknown;
}): AppError {
  return new AppError({
    code: 'NET_NO_ENCRYPTION',
    message: `containers on encrypted networks can't reach other nodes: ${options.reason}`,
    hint: options.hint,
    cause: options.cause,
  });
}

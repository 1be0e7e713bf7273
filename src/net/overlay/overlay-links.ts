import { AppError } from '../../base/app-error.ts';
import { compareText } from '../../base/compare-text.ts';
import type { IpFamily } from '../../base/cidr.ts';
import {
  aliasLink,
  changedLinkName,
  changedRouteProtocol,
  delLink,
  delRoute,
  getRoutes,
  newRoute,
  newVxlan,
  readRoute,
  setLinkFamilies,
  upLink,
} from '../../os/netlink-route.ts';
import type { LinkFacts, RouteFacts } from '../../os/netlink-route.ts';
import { errnoName } from '../../os/libc.ts';
import { receiveOnAllCpus } from '../../os/link-cpus.ts';
import type { NetlinkReply } from '../../os/netlink-message.ts';
import { delMarkRule, getRules, newMarkRule, readMarkRule } from '../../os/netlink-rules.ts';
import type { MarkRule } from '../../os/netlink-rules.ts';
import { netlinkFamily, openNetlink } from '../../os/netlink-socket.ts';
import type { NetlinkSocket } from '../../os/netlink-socket.ts';
import { openNetlinkWatch, routingGroups } from '../../os/netlink-watch.ts';
import type { NetlinkWatch } from '../../os/netlink-watch.ts';
import { kernelHasIpv6, readSysctl, writeSysctl } from '../../os/sysctl.ts';
import { overlayProtocol, routeProtocol } from '../link-names.ts';
import type { KernelNames } from '../link-names.ts';
import { canCreateLink, findLink, missingErrors, mustAll, setAddresses } from '../link-requests.ts';
import { factsText } from './facts-text.ts';
import { fallbackMetric, overlayRouteFacts, overlayRouteKey } from './overlay-routes.ts';
import type { DesiredOverlay, OverlayRoute } from './overlay-routes.ts';
import { directTable } from './ways.ts';

export type LazyOverlay = { readonly key: string; readonly build: () => DesiredOverlay };

/** Reconciles the VXLAN link, its addresses, the routes through it and the policy rules. Synchronous. */
export type OverlayLinks = {
  /**
   * In: a function that returns the desired state, which is not called if `key` is the same as before; null on a
   * single machine; the current links of this instance. Out: the number of differences, and why there is no way to
   * other nodes (NET_NODES_UNREACHABLE).
   */
  readonly set: (
    desired: LazyOverlay | null,
    links: readonly LinkFacts[],
  ) => { readonly links: number; readonly routes: number; readonly error: AppError | null };
  /** Whether the VXLAN link exists, and so the rules that guard it. */
  readonly isConnected: () => boolean;
  /** Adds the routes to new subnets and nodes. These routes must exist before the rules send a connection there. */
  readonly extend: (desired: LazyOverlay) => void;
  /** The next `set` compares everything, even if its key is the same. */
  readonly recheck: () => void;
  /** Whether no link, address, route or rule of this host has changed since the last call. */
  readonly isUntouched: () => boolean;
  /** Whether the kernel has VXLAN links. */
  readonly isSupported: () => boolean;
  readonly close: () => void;
};

/** Routes set the size of packets; this is just more than any of them. */
const linkMtu = 65_000;
/** Links of different programs can't share a port: no other one uses the last. */
const tryPort = 65_535;
const families: readonly IpFamily[] = [4, 6];

const watchedGroups = [
  routingGroups.links,
  routingGroups.addresses,
  routingGroups.routes,
  routingGroups.rules,
].flat();

export function createOverlayLinks(names: KernelNames): OverlayLinks {
  const socket = openNetlink(netlinkFamily.route);
  let watch: NetlinkWatch | null = null;
  let isSupported: boolean | null = null;
  let knownKey: string | null = null;
  /** What the last `set` has left. A new daemon reads it from the kernel. */
  let last: { readonly indexes: Indexes; readonly routes: readonly OverlayRoute[] } | null = null;
  return {
    isConnected: () => {
      if (last === null) {
        const links = [names.overlayLink, names.wireguardLink].flatMap(
          (name) => findLink(socket, name) ?? [],
        );
        const indexes = indexesOf(links, names);
        if (indexes.vxlan !== null) last = { indexes, routes: ownRoutes(socket, indexes, names) };
      }
      return last !== null;
    },
    extend: (wanted) => {
      if (last === null || wanted.key === knownKey) return;
      const { indexes, routes } = last;
      const known = new Set(routes.map(overlayRouteKey));
      const added = wanted.build().routes.filter((one) => !known.has(overlayRouteKey(one)));
      if (added.length === 0) return;
      knownKey = null;
      // If the kernel refuses a route, `set` repairs the link, or reports the error.
      socket.request(added.map((route) => newRoute(withIndex(route, indexes))));
    },
    set: (wanted, links) => {
      const there = links.find((link) => link.name === names.overlayLink);
      if (wanted === null) {
        knownKey = null;
        last = null;
        watch?.close();
        watch = null;
        // NOTE: the caller removes the link, after the rules that are only found through it.
        if (there === undefined) return { links: 0, routes: 0, error: null };
        const removed = setRoutes(socket, [], { links, names }) + setRules(socket, [], names);
        return { links: 0, routes: removed, error: null };
      }
      if (there !== undefined && wanted.key === knownKey) return { links: 0, routes: 0, error: null };
      knownKey = null;
      watch ??= openNetlinkWatch(watchedGroups, (one) => isRelevant(one, names));
      const desired = wanted.build();
      const ensured = ensureLink(socket, { there, names, port: desired.port });
      if (ensured instanceof AppError) return { links: 0, routes: 0, error: ensured };
      const { index, changes } = ensured;
      const now = there === undefined ? [...links, { name: names.overlayLink, index }] : links;
      // Direct packets may arrive before this node sends any. A link without an address fails the loose check, too.
      const wireguard = links.find((link) => link.name === names.wireguardLink);
      const own4 = desired.addresses.filter((ip) => ip.family === 4);
      const result = {
        links:
          changes +
          setLinkSysctls(names) +
          // NOTE: WireGuard and some network cards deliver all packets of a node on one CPU.
          [names.overlayLink, names.wireguardLink].filter((name) => receiveOnAllCpus(name)).length,
        routes:
          setAddresses(socket, index, desired.addresses) +
          (wireguard === undefined ? 0 : setAddresses(socket, wireguard.index, own4)) +
          setRoutes(socket, desired.routes, { links: now, names }) +
          setRules(socket, desired.rules, names),
        error: null,
      };
      knownKey = wanted.key;
      last = { indexes: indexesOf(now, names), routes: desired.routes };
      return result;
    },
    recheck: () => (knownKey = null),
    isUntouched: () => watch === null || !watch.hasChanged(),
    isSupported: () => {
      const name = `${names.linkPrefix}try`;
      isSupported ??= canCreateLink(socket, name, newVxlan({ name, port: tryPort, mtu: linkMtu }));
      return isSupported;
    },
    close: () => {
      watch?.close();
      socket.close();
    },
  };
}

/** Whether a change can concern other nodes. Links and routes of containers change all the time. */
function isRelevant(notification: NetlinkReply, names: KernelNames): boolean {
  const protocol = changedRouteProtocol(notification);
  if (protocol !== null) return protocol !== routeProtocol;
  const link = changedLinkName(notification);
  const isContainers =
    link !== null &&
    link.startsWith(names.linkPrefix) &&
    ![names.overlayLink, names.wireguardLink].includes(link);
  return !isContainers;
}

/** A link of this instance that was made for another port is removed by the caller first. */
export function overlayAlias(port: number): string {
  return `between nodes, port ${port}`;
}

function ensureLink(
  socket: NetlinkSocket,
  options: {
    readonly there: LinkFacts | undefined;
    readonly names: KernelNames;
    readonly port: number;
  },
): { readonly index: number; readonly changes: number } | AppError {
  const { there, names, port } = options;
  if (there !== undefined) {
    if (there.isUp) return { index: there.index, changes: 0 };
    mustAll(socket, [upLink(there.index)], []);
    return { index: there.index, changes: 1 };
  }
  const [answer] = socket.request([newVxlan({ name: names.overlayLink, port, mtu: linkMtu })]);
  if (answer !== undefined && answer.errno !== 0) return unreachable(port, errnoName(answer.errno));
  const index = findLink(socket, names.overlayLink)?.index ?? 0;
  const failed = socket
    .request([
      setLinkFamilies({ index, ipv4: [], hasNoLinkLocal: kernelHasIpv6() }),
      upLink(index),
      aliasLink(index, overlayAlias(port)),
    ])
    .find((one) => one.errno !== 0);
  if (failed !== undefined) {
    // Another program may have a socket for this port.
    mustAll(socket, [delLink(index)], missingErrors);
    return unreachable(port, errnoName(failed.errno));
  }
  return { index, changes: 1 };
}

/** Two clusters in one network namespace need different ports. */
function unreachable(port: number, reason: string): AppError {
  return new AppError({
    code: 'NET_NODES_UNREACHABLE',
    message:
      "containers can't reach other nodes: " +
      `the VXLAN link for port ${port}/udp could not be created (${reason})`,
    hint: 'remove the link that uses this port; `ip -d link show type vxlan` shows it',
  });
}

/**
 * Clients of published ports have any address, so the reverse path is only checked loosely; connections from
 * this host's loopback go through the VXLAN link, too. Out: the number of differences.
 */
function setLinkSysctls({ overlayLink, wireguardLink }: KernelNames): number {
  const settings: readonly (readonly [string, string])[] = [
    [`net/ipv4/conf/${overlayLink}/route_localnet`, '1'],
    ...[overlayLink, wireguardLink].flatMap((link): [string, string][] => [
      [`net/ipv4/conf/${link}/rp_filter`, '2'],
      [`net/ipv4/conf/${link}/forwarding`, '1'],
      [`net/ipv4/conf/${link}/send_redirects`, '0'],
      [`net/ipv6/conf/${link}/disable_ipv6`, '0'],
    ]),
  ];
  const different = settings.filter(([path, value]) => ![null, value].includes(readSysctl(path)));
  for (const [path, value] of different) writeSysctl(path, value);
  return different.length;
}

function setRoutes(
  socket: NetlinkSocket,
  desired: readonly OverlayRoute[],
  options: {
    readonly links: readonly Pick<LinkFacts, 'name' | 'index'>[];
    readonly names: KernelNames;
  },
): number {
  const { links, names } = options;
  const indexes = indexesOf(links, names);
  const there = new Map(
    ownRoutes(socket, indexes, names).map((route) => [overlayRouteKey(route), route]),
  );
  const wanted = new Map(desired.map((route) => [overlayRouteKey(route), route]));
  const surplus = [...there].filter(([key]) => !wanted.has(key)).map(([, route]) => route);
  const missing = [...wanted]
    .filter(([key, route]) => {
      const now = there.get(key);
      return now === undefined || overlayRouteFacts(now) !== overlayRouteFacts(route);
    })
    .map(([, route]) => route);
  // Packets pass meanwhile. So new routes come first, and an `unreachable` route goes before the route that hides it.
  mustAll(
    socket,
    missing.map((route) => newRoute(withIndex(route, indexes))),
    [],
  );
  const deleted = surplus
    .toSorted((a, b) => b.metric - a.metric)
    .map((route) => delRoute({ ...withIndex(route, indexes), tunnel: null }));
  mustAll(socket, deleted, missingErrors);
  return surplus.length + missing.length;
}

type Indexes = Readonly<Record<'vxlan' | 'wireguard', number | null>>;

function indexesOf(links: readonly Pick<LinkFacts, 'name' | 'index'>[], names: KernelNames): Indexes {
  const indexOf = (name: string): number | null =>
    links.find((link) => link.name === name)?.index ?? null;
  return { vxlan: indexOf(names.overlayLink), wireguard: indexOf(names.wireguardLink) };
}

function withIndex(route: OverlayRoute, indexes: Indexes): OverlayRoute & { index: number | null } {
  return { ...route, index: route.via === null ? null : indexes[route.via] };
}

function ownRoutes(socket: NetlinkSocket, indexes: Indexes, names: KernelNames): OverlayRoute[] {
  return families
    .flatMap((family) => socket.dump(getRoutes({ family, protocol: overlayProtocol })).map(readRoute))
    .flatMap((route) => ownRoute(route, indexes, names) ?? []);
}

/** null: the route has another purpose, or belongs to another program. */
function ownRoute(route: RouteFacts, indexes: Indexes, names: KernelNames): OverlayRoute | null {
  if (route.protocol !== overlayProtocol) return null;
  if (route.kind === 'throw')
    return route.table === directTable(names) ? { ...route, via: null, source: null } : null;
  if (route.kind === 'unreachable')
    return route.metric === fallbackMetric(names) ? { ...route, via: null, source: null } : null;
  const via = (['vxlan', 'wireguard'] as const).find(
    (one) => indexes[one] !== null && route.index === indexes[one],
  );
  return via === undefined ? null : { ...route, via, source: null };
}

function setRules(socket: NetlinkSocket, desired: readonly MarkRule[], names: KernelNames): number {
  const first = names.rulePriority;
  const key = (rule: MarkRule): string =>
    factsText(Object.entries(rule).sort(([a], [b]) => compareText(a, b)));
  const there = new Map(
    families
      .flatMap((family) => socket.dump(getRules(family)).map(readMarkRule))
      .filter(
        (rule) =>
          rule.protocol === overlayProtocol && rule.priority >= first && rule.priority <= first + 2,
      )
      .map((rule) => [key(rule), rule]),
  );
  const wanted = new Map(desired.map((rule) => [key(rule), rule]));
  const surplus = [...there].filter(([one]) => !wanted.has(one)).map(([, rule]) => rule);
  // NOTE: the target of `goto` comes first, and the rule that skips the others last.
  const missing = [...wanted]
    .filter(([one]) => !there.has(one))
    .map(([, rule]) => rule)
    .toSorted((a, b) => b.priority - a.priority);
  mustAll(socket, surplus.map(delMarkRule), missingErrors);
  mustAll(socket, missing.map(newMarkRule), []);
  return surplus.length + missing.length;
}

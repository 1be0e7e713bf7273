import { AppError } from '../base/app-error.ts';
import {
  cidrHasIp,
  cidrOf,
  cidrOverlaps,
  formatCidr,
  formatIp,
  ipFromBytes,
  ipToBytes,
  parseCidr,
} from '../base/cidr.ts';
import type { Cidr, Ip } from '../base/cidr.ts';
import { errnoName } from '../os/libc.ts';
import {
  aliasLink,
  delLinkGroup,
  delRoute,
  getAddresses,
  getLinks,
  getNeighbours,
  getRoutes,
  groupLink,
  ipv4Setting,
  newLink,
  newNeighbour,
  newRoute,
  newVeth,
  readAddress,
  readLink,
  readLinkName,
  readNeighbour,
  readRoute,
  setLinkFamilies,
  upLink,
} from '../os/netlink-route.ts';
import type { LinkFacts, RouteFacts } from '../os/netlink-route.ts';
import { netlinkFamily, openNetlink } from '../os/netlink-socket.ts';
import type { NetlinkSocket } from '../os/netlink-socket.ts';
import { detachTrafficPrograms } from '../os/netlink-traffic.ts';
import { routingGroups, watchedDump } from '../os/netlink-watch.ts';
import { inNetworkNamespace, openNamespace } from '../os/netns.ts';
import { kernelHasIpv6 } from '../os/sysctl.ts';
import type { ForeignRoute } from './host-subnets.ts';
import { configureInside } from './inner-links.ts';
import { routeProtocol } from './link-names.ts';
import type { KernelNames } from './link-names.ts';
import { findLink, missingErrors, mustAll, refused, setAddresses } from './link-requests.ts';
import { hostMac, routeKey } from './link-rules.ts';
import type { DesiredLink, DesiredRoute } from './link-rules.ts';
import type { LinkOverlap, Net } from './net.ts';

/**
 * Reconciles links, addresses and routes of the host with the desired state. Synchronous, except for
 * removals.
 */
export type Links = {
  /** The links of this instance in the kernel, including the one for the gateways. */
  readonly list: () => readonly LinkFacts[];
  /**
   * Creates missing links. Out: all links of this instance, and the endpoints whose links failed. A container
   * may change its own interfaces, so a failure must not affect others.
   */
  readonly make: (
    desired: readonly DesiredLink[],
    namespacePath: (endpointId: string) => string,
  ) => { readonly links: readonly LinkFacts[]; readonly failed: ReadonlyMap<string, AppError> };
  /** Sets the gateways' addresses and the routes. In: the current links. Out: the number of differences. */
  readonly setRoutes: (
    desired: { readonly routes: readonly DesiredRoute[]; readonly gateways: readonly Ip[] },
    links: readonly LinkFacts[],
  ) => number;
  /** Removes links by index, if they still exist. */
  readonly remove: (indexes: readonly number[]) => Promise<void>;
  readonly purge: () => Promise<void>;
  /** Removes the BPF programs that version 0.1.0 attaches to the links, which forward packets past the rules. */
  readonly detachPrograms: () => void;
  /** The routes of other programs, without default routes. */
  readonly foreignRoutes: () => readonly ForeignRoute[];
  readonly overlappingLinks: Net['overlappingLinks'];
  /** All addresses of the host, in hexadecimal. */
  readonly hostAddresses: () => ReadonlySet<string>;
  readonly close: () => void;
};

/** The protocol of the routes to the subnets of the host's own addresses. */
const byKernel = 2;
const errno = { enodev: 19, eopnotsupp: 95 } as const;
/** Every link has addresses in this subnet, which no network of ours can have. */
const linkLocal: Cidr = { family: 6, value: 0xfe80n << 112n, prefix: 10 };
/** When a link, address or next hop is removed, the kernel silently removes its IPv4 routes. So all are watched. */
const routeGroups = [
  routingGroups.routes,
  routingGroups.links,
  routingGroups.addresses,
  routingGroups.nextHops,
].flat();

export function createLinks(names: KernelNames): Links {
  const socket = openNetlink(netlinkFamily.route);
  const slowSocket = openNetlink(netlinkFamily.route);
  const hasIpv6 = kernelHasIpv6();
  const overlayLinks = [names.overlayLink, names.wireguardLink];
  const list = (): LinkFacts[] =>
    socket
      .dump(getLinks())
      .filter((reply) => readLinkName(reply).startsWith(names.linkPrefix))
      .map(readLink);
  /** Each deployment asks twice, and a dump includes our own links and routes to all containers and nodes. */
  const foreign = watchedDump(routeGroups, () => foreignRoutes(socket, list(), names));

  // One removal at a time: otherwise, replies on the socket could be mixed up.
  let removing: Promise<unknown> = Promise.resolve();
  const remove = (indexes: readonly number[]): Promise<void> => {
    if (indexes.length === 0) return Promise.resolve();
    const done = removing.then(() => removeNow(indexes));
    removing = done.catch(() => undefined);
    return done;
  };
  const removeNow = async (indexes: readonly number[]): Promise<void> => {
    mustAll(
      socket,
      indexes.map((index) => groupLink(index, names.number)),
      missingErrors,
    );
    const messages = [delLinkGroup(names.number)];
    const [answer] = await slowSocket.requestSlow(messages);
    if (answer !== undefined && answer.errno !== 0 && !missingErrors.includes(answer.errno))
      throw refused('links could not be removed', answer);
  };

  return {
    list,
    make: (desired, namespacePath) => {
      const failed = createPairs(socket, desired, namespacePath);
      for (const [endpointId, links] of Map.groupBy(desired, (link) => link.endpointId)) {
        if (failed.has(endpointId)) continue;
        try {
          inNetworkNamespace(namespacePath(endpointId), () => configureInside(links));
        } catch (error) {
          failed.set(endpointId, linkError(endpointId, String(error)));
        }
      }
      const links = list();
      const indexes = new Map(links.map((link) => [link.name, link.index]));
      const ends = desired.flatMap((link) => {
        const index = indexes.get(link.name);
        return index === undefined || failed.has(link.endpointId) ? [] : [{ link, index }];
      });
      finishHostEnds(socket, ends, hasIpv6);
      return { links, failed };
    },
    setRoutes: (desired, links) => {
      const isWanted = desired.gateways.length > 0;
      const gatewayLink = ensureGatewayLink(socket, { names, links, isWanted, hasIpv6 });
      const changes = gatewayLink === null ? 0 : setAddresses(socket, gatewayLink, desired.gateways);
      const local = links.filter((link) => !overlayLinks.includes(link.name));
      return changes + setRoutes(socket, desired.routes, local, names);
    },
    remove,
    purge: async () => {
      const links = list();
      setRoutes(socket, [], links, names);
      await remove(links.map((link) => link.index));
    },
    detachPrograms: () => {
      for (const link of list()) detachTrafficPrograms(socket, link.index, 'flotilla');
    },
    foreignRoutes: foreign.read,
    overlappingLinks: (subnets) => overlappingLinks(socket, subnets, names),
    hostAddresses: () =>
      new Set(
        socket.dump(getAddresses()).map((one) => Buffer.from(readAddress(one).ip).toString('hex')),
      ),
    close: () => {
      socket.close();
      slowSocket.close();
      foreign.close();
    },
  };
}

/**
 * Creates all pairs in one message; the containers' ends are created in their namespaces, with their final
 * names. Out: the endpoints whose links failed.
 */
function createPairs(
  socket: NetlinkSocket,
  desired: readonly DesiredLink[],
  namespacePath: (endpointId: string) => string,
): Map<string, AppError> {
  using namespaces = new DisposableStack();
  const fds = new Map<string, number>();
  for (const { endpointId } of desired) {
    if (fds.has(endpointId)) continue;
    const namespace = openNamespace(namespacePath(endpointId));
    namespaces.use(namespace);
    fds.set(endpointId, namespace.fd);
  }
  const messages = desired.map((link) =>
    newVeth({
      name: link.name,
      mac: hostMac,
      mtu: link.mtu,
      peer: { name: link.innerName, mac: link.innerMac, namespaceFd: fds.get(link.endpointId) ?? -1 },
    }),
  );
  const failed = new Map<string, AppError>();
  for (const [i, answer] of socket.request(messages).entries()) {
    const link = desired[i];
    if (answer.errno === 0 || link === undefined) continue;
    failed.set(
      link.endpointId,
      linkError(link.endpointId, `${link.innerName}: ${errnoName(answer.errno)}`),
    );
  }
  return failed;
}

function linkError(endpointId: string, reason: string): AppError {
  return new AppError({
    code: 'NET_CONTAINER_LINK',
    message: `the network link of container ${endpointId.slice(0, 12)} could not be created: ${reason}`,
    hint: 'recreate the container if it has changed its own network interfaces',
  });
}

/** Settings, up, neighbours, then the alias, which marks the link as complete. */
function finishHostEnds(
  socket: NetlinkSocket,
  ends: readonly { readonly link: DesiredLink; readonly index: number }[],
  hasIpv6: boolean,
): void {
  const ipv4 = [
    { setting: ipv4Setting.routeLocalnet, value: 1 },
    { setting: ipv4Setting.forwarding, value: 1 },
    { setting: ipv4Setting.rpFilter, value: 0 },
    // NOTE: the kernel would remember the sender of each ARP request. With invented ones, a container could fill the
    // table that the host needs for its own neighbours.
    { setting: ipv4Setting.arpFilter, value: 1 },
    { setting: ipv4Setting.sendRedirects, value: 0 },
  ];
  mustAll(
    socket,
    [
      ...ends.map(({ index }) => setLinkFamilies({ index, ipv4, hasNoLinkLocal: hasIpv6 })),
      ...ends.map(({ index }) => upLink(index)),
      ...ends.flatMap(({ link, index }) =>
        link.paths.map((path) => newNeighbour({ index, ip: ipToBytes(path.ip), mac: link.innerMac })),
      ),
      ...ends.map(({ link, index }) => aliasLink(index, link.alias)),
    ],
    // NOTE: a container may remove its interface at any time, and with it this end.
    missingErrors,
  );
}

/**
 * Creates the link that has the gateways' addresses, if there are gateways. Out: its index; null if there is
 * none.
 */
function ensureGatewayLink(
  socket: NetlinkSocket,
  options: {
    readonly names: KernelNames;
    readonly links: readonly LinkFacts[];
    readonly isWanted: boolean;
    readonly hasIpv6: boolean;
  },
): number | null {
  const { names, links, isWanted, hasIpv6 } = options;
  const there = links.find((link) => link.name === names.gatewayLink);
  if (there !== undefined || !isWanted) return there?.index ?? null;
  const [answer] = socket.request([newLink({ name: names.gatewayLink, kind: 'dummy' })]);
  // Some kernels have no dummy links: a bridge without ports also works.
  if (answer?.errno === errno.eopnotsupp)
    mustAll(socket, [newLink({ name: names.gatewayLink, kind: 'bridge' })], []);
  else if (answer !== undefined && answer.errno !== 0)
    throw refused('the link of the gateways could not be created', answer);
  const made = findLink(socket, names.gatewayLink);
  if (made === null)
    throw new AppError({
      code: 'NET_LINK',
      message: `the link ${names.gatewayLink} disappeared right after it was created`,
    });
  mustAll(
    socket,
    [setLinkFamilies({ index: made.index, ipv4: [], hasNoLinkLocal: hasIpv6 }), upLink(made.index)],
    [],
  );
  return made.index;
}

function setRoutes(
  socket: NetlinkSocket,
  desired: readonly DesiredRoute[],
  links: readonly LinkFacts[],
  names: KernelNames,
): number {
  const nameOf = new Map(links.map((link) => [link.index, link.name]));
  const indexOf = new Map(links.map((link) => [link.name, link.index]));
  const isOurs = (route: RouteFacts): boolean =>
    (route.index !== null && nameOf.has(route.index)) ||
    (route.kind === 'unreachable' && route.metric === names.number);
  const there = new Map(
    ([4, 6] as const)
      .flatMap((family) => dumpRoutes(socket, family, routeProtocol))
      .filter(isOurs)
      // NOTE: the kernel reports unreachable IPv6 routes with the loopback link.
      .map((route) => [
        routeKey({
          ...route,
          linkName: route.kind === 'unreachable' ? null : (nameOf.get(route.index ?? 0) ?? null),
        }),
        route,
      ]),
  );
  const desiredKeys = new Set(desired.map((one) => one.key));
  const surplus = [...there]
    .filter(([key]) => !desiredKeys.has(key))
    .map(([, route]) => delRoute(route.kind === 'unreachable' ? { ...route, index: null } : route));
  const missing = desired
    .filter((one) => !there.has(one.key))
    .map((one) =>
      newRoute({
        ...one.route,
        index: one.linkName === null ? null : (indexOf.get(one.linkName) ?? 0),
        source: null,
      }),
    );
  mustAll(socket, surplus, missingErrors);
  // NOTE: a container may have removed the link of its route.
  mustAll(socket, missing, [errno.enodev]);
  return surplus.length + missing.length;
}

function dumpRoutes(socket: NetlinkSocket, family: 4 | 6, protocol: number): RouteFacts[] {
  return socket
    .dump(getRoutes({ family, protocol }))
    .map(readRoute)
    .filter((route) => protocol === 0 || route.protocol === protocol);
}

/**
 * Subnets with routes that are not ours, including those of other instances on this host and subnets that
 * they have marked as unreachable.
 */
function foreignRoutes(
  socket: NetlinkSocket,
  links: readonly LinkFacts[],
  names: KernelNames,
): ForeignRoute[] {
  const own = new Set(links.map((link) => link.index));
  return ([4, 6] as const)
    .flatMap((family) => dumpRoutes(socket, family, 0))
    .flatMap((route) => {
      const ip = ipFromBytes(route.target);
      const isKept =
        route.kind === 'unreachable' &&
        route.protocol === routeProtocol &&
        route.metric !== names.number;
      const isWay = route.kind === 'unicast' && (route.index === null || !own.has(route.index));
      return ip === null || route.prefix === 0 || cidrHasIp(linkLocal, ip) || !(isKept || isWay)
        ? []
        : [
            {
              subnet: cidrOf(ip, route.prefix),
              hasGateway: route.gateway !== null,
              isAttached: isKept || route.protocol === byKernel,
            },
          ];
    });
}

function overlappingLinks(
  socket: NetlinkSocket,
  subnets: readonly string[],
  names: KernelNames,
): LinkOverlap[] {
  const found = socket
    .dump(getAddresses())
    .map(readAddress)
    .flatMap(({ index, prefix, ip: bytes }) => {
      const ip = ipFromBytes(bytes);
      // A single address leads to no other machine.
      if (ip === null || prefix === bytes.length * 8 || cidrHasIp(linkLocal, ip)) return [];
      const other = cidrOf(ip, prefix);
      return subnets.flatMap((subnet) => {
        const own = parseCidr(subnet);
        return own !== null && cidrOverlaps(own, other)
          ? { index, subnet, own, other: formatCidr(other) }
          : [];
      });
    });
  const links = found.length === 0 ? [] : socket.dump(getLinks()).map(readLink);
  const used = found.length === 0 ? [] : usedAddresses(socket);
  return found.flatMap(({ index, own, ...overlap }) => {
    const taken = used.find((one) => one.index === index && cidrHasIp(own, one.ip));
    const link = links.find((one) => one.index === index && !one.name.startsWith(names.linkPrefix));
    return link === undefined
      ? []
      : {
          ...overlap,
          link: link.name,
          hasCarrier: link.hasCarrier,
          usedAddress: taken === undefined ? null : formatIp(taken.ip),
        };
  });
}

/** The addresses that the links are known to have: the host's own, gateways and neighbours. */
function usedAddresses(socket: NetlinkSocket): { readonly index: number | null; readonly ip: Ip }[] {
  const routes = ([4, 6] as const).flatMap((family) => dumpRoutes(socket, family, 0));
  return [
    ...socket.dump(getAddresses()).map(readAddress),
    ...routes.flatMap(({ index, gateway }) => (gateway === null ? [] : { index, ip: gateway })),
    ...socket.dump(getNeighbours()).flatMap((reply) => readNeighbour(reply) ?? []),
  ].flatMap(({ index, ip: bytes }) => {
    const ip = ipFromBytes(bytes);
    return ip === null ? [] : { index, ip };
  });
}

import { AppError } from '../base/app-error.ts';
import { cidrLast, cidrOf, ipToBytes } from '../base/cidr.ts';
import type { Ip } from '../base/cidr.ts';
import type { NetlinkMessage } from '../os/netlink-message.ts';
import {
  getLinks,
  newAddress,
  newNeighbour,
  newRoute,
  newSourceRule,
  readLink,
  upLink,
} from '../os/netlink-route.ts';
import { netlinkFamily, openNetlink } from '../os/netlink-socket.ts';
import type { NetlinkSocket } from '../os/netlink-socket.ts';
import { rootless } from '../os/rootless/user-namespace.ts';
import { writeSysctl } from '../os/sysctl.ts';
import { dockerResolver } from './dns/addresses.ts';
import { refused } from './link-requests.ts';
import { hostMac } from './link-rules.ts';
import type { DesiredLink, DesiredPath } from './link-rules.ts';

/**
 * Configuration inside a container's network namespace. Synchronous, and only called through
 * `inNetworkNamespace`.
 *
 * Programs see what Docker shows them: an address with the network's prefix, and in the main table a route to the
 * network without a gateway. But only the host is at the other end of the link. The local table, which the kernel
 * asks before any table that a VPN may add, therefore sends the network's packets to the gateway, whose neighbour
 * entry is permanent. See docs/internals/decisions/0860-the-network-is-on-the-link.md.
 */
const loopbackIndex = 1;
const mainTable = 254;
const localTable = 255;
const byAdministrator = 4;
const rulePriority = 1000;
const eexist = 17;

/**
 * Settings of every namespace before its container starts: loopback is up, unprivileged users can use low
 * ports and ping, as in Docker, and IPv6 is disabled unless requested.
 */
export function prepareNamespace(): void {
  const socket = openNetlink(netlinkFamily.route);
  try {
    request(socket, [upLink(loopbackIndex)]);
  } finally {
    socket.close();
  }
  writeSysctl('net/ipv4/ip_unprivileged_port_start', '0');
  writeSysctl('net/ipv4/ping_group_range', `0\t${rootless()?.gidMax ?? 2_147_483_647}`);
  // For the answers of Docker's resolver. The host lets no other packet to a loopback address through.
  writeSysctl('net/ipv4/conf/all/route_localnet', '1');
  writeSysctl('net/ipv6/conf/default/disable_ipv6', '1');
  writeSysctl('net/ipv6/conf/default/accept_ra', '0');
}

type InnerLink = Pick<DesiredLink, 'endpointId' | 'innerName' | 'paths'>;

export function configureInside(links: readonly InnerLink[]): void {
  for (const link of links)
    if (link.paths.some((path) => path.ip.family === 6))
      writeSysctl(`net/ipv6/conf/${link.innerName}/disable_ipv6`, '0');
  const socket = openNetlink(netlinkFamily.route);
  try {
    const indexes = new Map(
      socket
        .dump(getLinks())
        .map(readLink)
        .map((one) => [one.name, one.index]),
    );
    request(
      socket,
      links.flatMap((link) => linkMessages(link, indexes.get(link.innerName))),
    );
  } finally {
    socket.close();
  }
}

function linkMessages(link: InnerLink, index: number | undefined): NetlinkMessage[] {
  if (index === undefined)
    throw new AppError({
      code: 'NET_LINK',
      message: `the link ${link.innerName} of ${link.endpointId} disappeared right after it was created`,
    });
  return [upLink(index), ...link.paths.flatMap((path) => pathMessages(index, path))];
}

function pathMessages(index: number, path: DesiredPath): NetlinkMessage[] {
  const bits = path.ip.family === 4 ? 32 : 128;
  const gateway = ipToBytes(path.gateway);
  const zero = cidrOf({ family: path.ip.family, value: 0n }, 0);
  const route = (
    target: Ip & { readonly prefix?: number },
    options: { readonly isDirect: boolean; readonly table: number },
  ): NetlinkMessage =>
    newRoute({
      target: ipToBytes(target),
      prefix: target.prefix ?? bits,
      kind: 'unicast',
      index,
      gateway: options.isDirect ? null : gateway,
      table: options.table,
      metric: 0,
      protocol: byAdministrator,
      source: null,
    });
  return [
    newAddress({
      index,
      ip: ipToBytes(path.ip),
      prefix: path.subnet.prefix,
      broadcast: path.ip.family === 4 ? ipToBytes(cidrLast(path.subnet)) : undefined,
    }),
    newNeighbour({ index, ip: gateway, mac: hostMac }),
    route(path.gateway, { isDirect: true, table: localTable }),
    route(path.subnet, { isDirect: false, table: localTable }),
    ...(path.ip.family === 4 ? [resolverRoute(index, path)] : []),
    ...(path.isDefaultRoute ? [route(zero, { isDirect: false, table: mainTable })] : []),
    ...(path.answerTable === null
      ? []
      : [
          route(path.gateway, { isDirect: true, table: path.answerTable }),
          route(zero, { isDirect: false, table: path.answerTable }),
          newSourceRule({
            source: ipToBytes(path.ip),
            table: path.answerTable,
            priority: rulePriority,
          }),
        ]),
  ];
}

/** Leads one address of the loopback range to the host. Each link has its own, so that any of them can be removed. */
function resolverRoute(index: number, { ip, gateway }: DesiredPath): NetlinkMessage {
  return newRoute({
    target: Uint8Array.from(dockerResolver.split('.'), Number),
    prefix: 32,
    kind: 'unicast',
    index,
    gateway: ipToBytes(gateway),
    table: localTable,
    metric: index,
    protocol: byAdministrator,
    source: ipToBytes(ip),
  });
}

function request(socket: NetlinkSocket, messages: readonly NetlinkMessage[]): void {
  for (const answer of socket.request(messages)) {
    if (answer.errno === 0 || answer.errno === eexist) continue;
    throw refused("the inside of a container's network could not be set up", answer);
  }
}

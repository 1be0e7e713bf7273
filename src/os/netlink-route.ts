import {
  attribute,
  decodeAttributes,
  findAttribute,
  nestedAttribute,
  netlinkFlags,
  textAttribute,
  textOf,
  u16Attribute,
  u16beAttribute,
  u32Attribute,
  u8Attribute,
} from './netlink-message.ts';
import type { NetlinkMessage, NetlinkReply } from './netlink-message.ts';
import { afInet, afInet6 } from './socket-address.ts';

/**
 * Builds and parses the rtnetlink messages that Flotilla uses. Source: rtnetlink(7), linux/if_link.h,
 * linux/rtnetlink.h.
 */

const type = {
  newLink: 16,
  delLink: 17,
  getLink: 18,
  newAddress: 20,
  delAddress: 21,
  getAddress: 22,
  newRoute: 24,
  delRoute: 25,
  getRoute: 26,
  newNeighbour: 28,
  getNeighbour: 30,
  newRule: 32,
} as const;
const link = {
  address: 1,
  name: 3,
  mtu: 4,
  parent: 5,
  linkInfo: 18,
  alias: 20,
  afSpec: 26,
  group: 27,
  namespaceFd: 28,
  extMask: 29,
} as const;
const { request, ack, create, exclusive, replace } = netlinkFlags;
const iffUp = 1;
const iffLowerUp = 0x10000;
const skipStats = 8;

export type Mac = Uint8Array;
export type LinkFacts = {
  readonly index: number;
  readonly name: string;
  readonly kind: string;
  readonly alias: string;
  readonly isUp: boolean;
  readonly hasCarrier: boolean;
  readonly mac: string;
  readonly mtu: number;
};

/**
 * A veth pair, one end of which is created in another namespace with its final name. The kernel chooses its
 * index.
 */
export function newVeth(options: {
  readonly name: string;
  readonly mac: Mac;
  readonly mtu: number;
  readonly peer: { readonly name: string; readonly mac: Mac; readonly namespaceFd: number };
}): NetlinkMessage {
  const { peer } = options;
  const peerInfo = Buffer.concat([
    // NOTE: it can't be created in the up state: a veth only accepts that when both ends exist.
    linkHeader({}),
    textAttribute(link.name, peer.name),
    attribute(link.address, peer.mac),
    u32Attribute(link.mtu, options.mtu),
    u32Attribute(link.namespaceFd, peer.namespaceFd),
  ]);
  const info = nestedAttribute(link.linkInfo, [
    textAttribute(1, 'veth'),
    nestedAttribute(2, [attribute(1 | 0x8000, peerInfo)]),
  ]);
  return linkMessage(type.newLink, request | ack | create | exclusive, {}, [
    textAttribute(link.name, options.name),
    attribute(link.address, options.mac),
    u32Attribute(link.mtu, options.mtu),
    info,
  ]);
}

/** Their numbers are powers of two, in this order. */
const macvlanModes: readonly string[] = ['private', 'vepa', 'bridge', 'passthru'];

/** A macvlan link, which is created in another namespace. */
export function newMacvlan(options: {
  readonly name: string;
  readonly parentIndex: number;
  readonly mode: string;
  readonly mac: Mac;
  readonly namespaceFd: number;
}): NetlinkMessage {
  return linkMessage(type.newLink, request | ack | create | exclusive, {}, [
    textAttribute(link.name, options.name),
    attribute(link.address, options.mac),
    u32Attribute(link.parent, options.parentIndex),
    u32Attribute(link.namespaceFd, options.namespaceFd),
    nestedAttribute(link.linkInfo, [
      textAttribute(1, 'macvlan'),
      nestedAttribute(2, [u32Attribute(1, 2 ** macvlanModes.indexOf(options.mode))]),
    ]),
  ]);
}

/** A link without further options, such as `dummy` or `bridge`. */
export function newLink(options: { readonly name: string; readonly kind: string }): NetlinkMessage {
  return linkMessage(type.newLink, request | ack | create | exclusive, {}, [
    textAttribute(link.name, options.name),
    nestedAttribute(link.linkInfo, [textAttribute(1, options.kind)]),
  ]);
}

/**
 * A VXLAN link without MAC addresses (`external gpe`): the route of each packet names the node that it goes to.
 */
export function newVxlan(options: {
  readonly name: string;
  readonly port: number;
  readonly mtu: number;
}): NetlinkMessage {
  return linkMessage(type.newLink, request | ack | create | exclusive, {}, [
    textAttribute(link.name, options.name),
    u32Attribute(link.mtu, options.mtu),
    nestedAttribute(link.linkInfo, [
      textAttribute(1, 'vxlan'),
      // 7: no learning, 15: the port, 25: external, 27: gpe.
      nestedAttribute(2, [
        u8Attribute(7, 0),
        u16beAttribute(15, options.port),
        u8Attribute(25, 1),
        attribute(27, Buffer.alloc(0)),
      ]),
    ]),
  ]);
}

/**
 * IPv4 settings by their number in linux/ip.h: the same as in /proc/sys/net/ipv4/conf/<link>/, without
 * writing files.
 */
export const ipv4Setting = {
  forwarding: 1,
  sendRedirects: 6,
  rpFilter: 8,
  arpFilter: 13,
  routeLocalnet: 26,
} as const;

export function upLink(index: number): NetlinkMessage {
  return linkMessage(type.newLink, request | ack, { index, flags: iffUp }, []);
}

/** Sets the size of a link's packets, and brings it up. */
export function tuneLink(index: number, mtu: number): NetlinkMessage {
  return linkMessage(type.newLink, request | ack, { index, flags: iffUp }, [
    u32Attribute(link.mtu, mtu),
  ]);
}

/**
 * NOTE: combined with `up` in one message, the kernel would bring the link up first, with a link-local
 * address.
 */
export function setLinkFamilies(options: {
  readonly index: number;
  readonly ipv4: readonly { readonly setting: number; readonly value: number }[];
  readonly hasNoLinkLocal: boolean;
}): NetlinkMessage {
  const families: Buffer[] = [];
  if (options.ipv4.length > 0)
    families.push(
      nestedAttribute(afInet, [
        nestedAttribute(
          1,
          options.ipv4.map((one) => u32Attribute(one.setting, one.value)),
        ),
      ]),
    );
  // Address generation mode 1: no link-local address, so no multicast reports and router solicitations.
  if (options.hasNoLinkLocal) families.push(nestedAttribute(afInet6, [u8Attribute(8, 1)]));
  return linkMessage(type.newLink, request | ack, { index: options.index }, [
    nestedAttribute(link.afSpec, families),
  ]);
}

/** Stores a note of up to 255 bytes in the alias of a link. */
export function aliasLink(index: number, alias: string): NetlinkMessage {
  return linkMessage(type.newLink, request | ack, { index }, [
    attribute(link.alias, Buffer.from(alias)),
  ]);
}

export function groupLink(index: number, group: number): NetlinkMessage {
  return linkMessage(type.newLink, request | ack, { index }, [u32Attribute(link.group, group)]);
}

export function delLink(index: number): NetlinkMessage {
  return linkMessage(type.delLink, request | ack, { index }, []);
}

/** Removes all links of a group: the kernel only waits once. */
export function delLinkGroup(group: number): NetlinkMessage {
  return linkMessage(type.delLink, request | ack, {}, [u32Attribute(link.group, group)]);
}

export function getLinks(): NetlinkMessage {
  return linkMessage(type.getLink, request, {}, [u32Attribute(link.extMask, skipStats)]);
}

/** A single link by its index. */
export function getLink(index: number): NetlinkMessage {
  return linkMessage(type.getLink, request, { index }, [u32Attribute(link.extMask, skipStats)]);
}

export function readLink(reply: NetlinkReply): LinkFacts {
  const of = (type: number): Buffer | undefined => findAttribute(reply.payload, type, 16);
  const info = of(link.linkInfo);
  return {
    index: reply.payload.readInt32LE(4),
    isUp: (reply.payload.readUInt32LE(8) & iffUp) !== 0,
    hasCarrier: (reply.payload.readUInt32LE(8) & iffLowerUp) !== 0,
    name: textOf(of(link.name)),
    alias: textOf(of(link.alias)),
    kind: info === undefined ? '' : textOf(findAttribute(info, 1, 0)),
    mac:
      of(link.address)
        ?.toString('hex')
        .replace(/(..)(?=.)/g, '$1:') ?? '',
    mtu: of(link.mtu)?.readUInt32LE(0) ?? 0,
  };
}

/** The creator of a route that a notification is about; null: it is about something else. */
export function changedRouteProtocol(notification: NetlinkReply): number | null {
  return [type.newRoute, type.delRoute].some((one) => one === notification.type)
    ? notification.payload.readUInt8(5)
    : null;
}

/** The name of a link that a notification is about; null: it is about something else. */
export function changedLinkName(notification: NetlinkReply): string | null {
  return [type.newLink, type.delLink].some((one) => one === notification.type)
    ? readLinkName(notification)
    : null;
}

/** Only parses the name, to select links. */
export function readLinkName(reply: NetlinkReply): string {
  return textOf(findAttribute(reply.payload, link.name, 16));
}

/**
 * `ip` has 4 or 16 bytes. IPv6 addresses skip duplicate detection, because only this program allocates them.
 */
export function newAddress(options: {
  readonly index: number;
  readonly ip: Uint8Array;
  readonly prefix: number;
  readonly broadcast?: Uint8Array | undefined;
}): NetlinkMessage {
  return {
    type: type.newAddress,
    flags: request | ack | create | replace,
    payload: addressPayload(options),
  };
}

export function delAddress(options: {
  readonly index: number;
  readonly ip: Uint8Array;
  readonly prefix: number;
}): NetlinkMessage {
  return { type: type.delAddress, flags: request | ack, payload: addressPayload(options) };
}

export function getAddresses(): NetlinkMessage {
  return { type: type.getAddress, flags: request, payload: Buffer.alloc(8) };
}

export function readAddress(reply: NetlinkReply): {
  readonly index: number;
  readonly prefix: number;
  readonly ip: Uint8Array;
} {
  const attributes = decodeAttributes(reply.payload.subarray(8));
  // NOTE: on a link with a peer address, attribute 1 is the peer's address and 2 the local one; on other
  // links, they are equal.
  return {
    index: reply.payload.readUInt32LE(4),
    prefix: reply.payload.readUInt8(1),
    ip: attributes.get(2) ?? attributes.get(1) ?? Buffer.alloc(0),
  };
}

export type RouteKind = 'unicast' | 'unreachable' | 'throw' | 'local' | 'other';
const routeKinds = { unicast: 1, local: 2, unreachable: 7, throw: 9, other: 1 } as const;
export type RouteFacts = {
  /** 4 or 16 bytes: the default route has prefix 0 and zeros. */
  readonly target: Uint8Array;
  readonly prefix: number;
  readonly kind: RouteKind;
  /** null: no link, as for an unreachable route. */
  readonly index: number | null;
  readonly gateway: Uint8Array | null;
  readonly table: number;
  readonly metric: number;
  /** The creator of the route: 2 is the kernel, 3 boot, 4 an administrator; custom numbers start at 100. */
  readonly protocol: number;
  readonly tunnel?: RouteTunnel | null;
};
/** `ip`: where a VXLAN link sends packets, 4 or 16 bytes; null for other links. `mtu`: of the packets inside. */
export type RouteTunnel = { readonly ip: Uint8Array | null; readonly mtu: number };

export function newRoute(route: RouteFacts & { readonly source: Uint8Array | null }): NetlinkMessage {
  return { type: type.newRoute, flags: request | ack | create | replace, payload: routePayload(route) };
}

export function delRoute(route: RouteFacts): NetlinkMessage {
  return {
    type: type.delRoute,
    flags: request | ack,
    payload: routePayload({ ...route, source: null }),
  };
}

/** The routes of one address family; only those of one creator, unless `protocol` is 0. */
export function getRoutes(options: {
  readonly family: 4 | 6;
  readonly protocol: number;
}): NetlinkMessage {
  const payload = Buffer.alloc(12);
  payload.writeUInt8(options.family === 4 ? afInet : afInet6, 0);
  payload.writeUInt8(options.protocol, 5);
  return { type: type.getRoute, flags: request, payload };
}

export function readRoute(reply: NetlinkReply): RouteFacts {
  const attributes = decodeAttributes(reply.payload.subarray(12));
  const kinds = ['unicast', 'local', 'unreachable', 'throw'] as const;
  const isV4 = reply.payload.readUInt8(0) === afInet;
  return {
    target: attributes.get(1) ?? Buffer.alloc(isV4 ? 4 : 16),
    prefix: reply.payload.readUInt8(1),
    kind: kinds.find((one) => routeKinds[one] === reply.payload.readUInt8(7)) ?? 'other',
    index: attributes.get(4)?.readUInt32LE(0) ?? null,
    gateway: attributes.get(5) ?? null,
    metric: attributes.get(6)?.readUInt32LE(0) ?? 0,
    table: attributes.get(15)?.readUInt32LE(0) ?? reply.payload.readUInt8(4),
    protocol: reply.payload.readUInt8(5),
    tunnel: tunnelOf(attributes),
  };
}

const encapIpv4 = 2;
const encapIpv6 = 4;

function tunnelOf(attributes: ReadonlyMap<number, Buffer>): RouteTunnel | null {
  const kind = attributes.get(21)?.readUInt16LE(0);
  const encap = attributes.get(22);
  const isVxlan = encap !== undefined && (kind === encapIpv4 || kind === encapIpv6);
  const ip = isVxlan ? (decodeAttributes(encap).get(2) ?? null) : null;
  const mtu = decodeAttributes(attributes.get(8) ?? Buffer.alloc(0)).get(2);
  return ip === null && mtu === undefined ? null : { ip, mtu: mtu?.readUInt32LE(0) ?? 0 };
}

/** Attributes of the encapsulation: 1: VNI, 2: destination, 6: flags. */
function tunnelAttributes({ ip, mtu }: RouteTunnel): Buffer[] {
  const metrics = nestedAttribute(8, [u32Attribute(2, mtu)]);
  if (ip === null) return [metrics];
  const isV4 = ip.length === 4;
  const vni = Buffer.alloc(8);
  vni.writeUInt8(1, 7);
  return [
    u16Attribute(21, isV4 ? encapIpv4 : encapIpv6),
    // NOTE: over IPv6, the receiver drops packets without a checksum: flag 1.
    nestedAttribute(22, [
      attribute(1, vni),
      attribute(2, ip),
      ...(isV4 ? [] : [attribute(6, Uint8Array.of(0, 1))]),
    ]),
    metrics,
  ];
}

/** A permanent neighbour entry, so that no ARP or neighbour discovery is needed. */
export function newNeighbour(options: {
  readonly index: number;
  readonly ip: Uint8Array;
  readonly mac: Mac;
}): NetlinkMessage {
  const header = Buffer.alloc(12);
  header.writeUInt8(options.ip.length === 4 ? afInet : afInet6, 0);
  header.writeInt32LE(options.index, 4);
  header.writeUInt16LE(0x80, 8);
  return {
    type: type.newNeighbour,
    flags: request | ack | create | replace,
    payload: Buffer.concat([header, attribute(1, options.ip), attribute(2, options.mac)]),
  };
}

export function getNeighbours(): NetlinkMessage {
  return { type: type.getNeighbour, flags: request, payload: Buffer.alloc(12) };
}

/** null for an address that nobody has answered for, and therefore has no hardware address. */
export function readNeighbour(
  reply: NetlinkReply,
): { readonly index: number; readonly ip: Uint8Array } | null {
  const attributes = decodeAttributes(reply.payload.subarray(12));
  const ip = attributes.get(1);
  const isWithoutArp = (reply.payload.readUInt16LE(8) & 0x40) !== 0;
  return ip === undefined || !attributes.has(2) || isWithoutArp
    ? null
    : { index: reply.payload.readInt32LE(4), ip };
}

/** Packets from `source` use the routing table `table`. */
export function newSourceRule(options: {
  readonly source: Uint8Array;
  readonly table: number;
  readonly priority: number;
}): NetlinkMessage {
  const header = Buffer.alloc(12);
  header.writeUInt8(options.source.length === 4 ? afInet : afInet6, 0);
  header.writeUInt8(options.source.length * 8, 2);
  header.writeUInt8(options.table < 256 ? options.table : 0, 4);
  header.writeUInt8(1, 7);
  return {
    type: type.newRule,
    flags: request | ack | create | exclusive,
    payload: Buffer.concat([
      header,
      attribute(2, options.source),
      u32Attribute(6, options.priority),
      u32Attribute(15, options.table),
    ]),
  };
}

/** ifinfomsg: family u8, pad u8, kind u16, index i32, flags u32, changed u32. */
function linkHeader(options: { readonly index?: number; readonly flags?: number }): Buffer {
  const header = Buffer.alloc(16);
  header.writeInt32LE(options.index ?? 0, 4);
  header.writeUInt32LE(options.flags ?? 0, 8);
  header.writeUInt32LE(options.flags ?? 0, 12);
  return header;
}

function linkMessage(
  kind: number,
  flags: number,
  header: { readonly index?: number; readonly flags?: number },
  attributes: readonly Buffer[],
): NetlinkMessage {
  return { type: kind, flags, payload: Buffer.concat([linkHeader(header), ...attributes]) };
}

/** ifaddrmsg: family u8, prefix u8, flags u8, scope u8, index u32. */
function addressPayload(options: {
  readonly index: number;
  readonly ip: Uint8Array;
  readonly prefix: number;
  readonly broadcast?: Uint8Array | undefined;
}): Buffer {
  const header = Buffer.alloc(8);
  const isV4 = options.ip.length === 4;
  header.writeUInt8(isV4 ? afInet : afInet6, 0);
  header.writeUInt8(options.prefix, 1);
  header.writeUInt32LE(options.index, 4);
  // Flag 2 of attribute 8: no duplicate address detection.
  return Buffer.concat([
    header,
    attribute(2, options.ip),
    attribute(1, options.ip),
    ...(options.broadcast === undefined ? [] : [attribute(4, options.broadcast)]),
    ...(isV4 ? [] : [u32Attribute(8, 2)]),
  ]);
}

/**
 * rtmsg: family u8, target bits u8, source bits u8, tos u8, table u8, protocol u8, scope u8, kind u8, flags
 * u32.
 */
function routePayload(route: RouteFacts & { readonly source: Uint8Array | null }): Buffer {
  const header = Buffer.alloc(12);
  const isV4 = route.target.length === 4;
  header.writeUInt8(isV4 ? afInet : afInet6, 0);
  header.writeUInt8(route.prefix, 1);
  header.writeUInt8(route.table < 256 ? route.table : 0, 4);
  header.writeUInt8(route.protocol, 5);
  header.writeUInt8(isV4 && route.kind === 'unicast' && route.gateway === null ? 253 : 0, 6);
  header.writeUInt8(routeKinds[route.kind], 7);
  // Flag 4: the gateway is on this link, although no address of the link implies that.
  header.writeUInt32LE(route.gateway === null ? 0 : 4, 8);
  return Buffer.concat([
    header,
    attribute(1, route.target),
    ...(route.gateway === null ? [] : [attribute(5, route.gateway)]),
    ...(route.index === null ? [] : [u32Attribute(4, route.index)]),
    ...(route.metric === 0 ? [] : [u32Attribute(6, route.metric)]),
    ...(route.source === null ? [] : [attribute(7, route.source)]),
    ...(route.tunnel === undefined || route.tunnel === null ? [] : tunnelAttributes(route.tunnel)),
    u32Attribute(15, route.table),
  ]);
}

import { AppError } from '../base/app-error.ts';
import { cidrOf, ipFromBytes, ipToBytes } from '../base/cidr.ts';
import type { Cidr } from '../base/cidr.ts';
import { slicesOf } from '../base/pacer.ts';
import { errnoName } from './libc.ts';
import {
  attribute,
  decodeAttributeList,
  decodeAttributes,
  nestedAttribute,
  netlinkFlags,
  textAttribute,
  u16Attribute,
  u32Attribute,
  u8Attribute,
} from './netlink-message.ts';
import type { NetlinkMessage } from './netlink-message.ts';
import { netlinkFamily, openNetlink } from './netlink-socket.ts';
import type { NetlinkSocket } from './netlink-socket.ts';
import { afInet, afInet6, socketAddress } from './socket-address.ts';
import type {
  WireguardChange,
  WireguardEndpoint,
  WireguardLink,
  WireguardPeer,
  WireguardState,
} from './wireguard.ts';

/** WireGuard in the kernel, by generic netlink. Source: linux/wireguard.h, linux/genetlink.h. */
const controller = 16;
const getFamily = 3;
const command = { get: 0, set: 1 } as const;
const device = { name: 2, privateKey: 3, publicKey: 4, port: 6, peers: 8 } as const;
const peerField = {
  publicKey: 1,
  flags: 3,
  endpoint: 4,
  keepalive: 5,
  lastHandshake: 6,
  allowedIps: 9,
} as const;
const removePeer = 1;
/** So that a message stays below 64 KiB: a part is a peer with some of its addresses. */
const partsPerMessage = 64;
const addressesPerPart = 16;

/** In: the name of an existing link in the current network namespace. */
export function kernelLink(linkName: string): WireguardLink {
  return {
    read: async () =>
      withFamily((socket, family) => {
        const request = message(family, command.get, [textAttribute(device.name, linkName)]);
        return readState(socket.dump(request).map((reply) => reply.payload));
      }),
    change: async (change) =>
      withFamily((socket, family) => {
        const messages = changeAttributes(change).map((attributes) =>
          message(family, command.set, [textAttribute(device.name, linkName), ...attributes]),
        );
        const failed = socket.request(messages).find((one) => one.errno !== 0);
        if (failed !== undefined)
          throw problem(
            `the kernel rejected the configuration of ${linkName}: ${errnoName(failed.errno)}`,
          );
      }),
  };
}

function withFamily<T>(work: (socket: NetlinkSocket, family: number) => T): T {
  const socket = openNetlink(netlinkFamily.generic);
  try {
    const reply = socket.get(message(controller, getFamily, [textAttribute(2, 'wireguard')]));
    const id = reply === null ? undefined : decodeAttributes(reply.payload.subarray(4)).get(1);
    if (id === undefined) throw problem('the kernel has no WireGuard');
    return work(socket, id.readUInt16LE(0));
  } finally {
    socket.close();
  }
}

/** genlmsghdr: command u8, version u8, reserved u16. */
function message(type: number, code: number, attributes: readonly Buffer[]): NetlinkMessage {
  return {
    type,
    flags: netlinkFlags.request | netlinkFlags.ack,
    payload: Buffer.concat([Buffer.from([code, 1, 0, 0]), ...attributes]),
  };
}

/** The attributes of each message. */
export function changeAttributes(change: WireguardChange): Buffer[][] {
  const own = [
    ...(change.privateKey === undefined
      ? []
      : [attribute(device.privateKey, Buffer.from(change.privateKey, 'base64'))]),
    ...(change.port === undefined ? [] : [u16Attribute(device.port, change.port)]),
  ];
  const peers = [
    ...change.remove.map((key) =>
      nestedAttribute(0, [keyAttribute(key), u32Attribute(peerField.flags, removePeer)]),
    ),
    ...change.set.flatMap((peer) => {
      const [first = [], ...others] = slicesOf(peer.allowedIps, addressesPerPart);
      return [first, ...others].map((allowedIps) => encodePeer({ ...peer, allowedIps }));
    }),
  ];
  const chunks = [...slicesOf(peers, partsPerMessage)];
  return [
    ...(own.length === 0 ? [] : [own]),
    ...chunks.map((chunk) => [nestedAttribute(device.peers, chunk)]),
  ];
}

function encodePeer(peer: WireguardPeer): Buffer {
  const { endpoint } = peer;
  return nestedAttribute(0, [
    keyAttribute(peer.publicKey),
    ...(endpoint === null
      ? []
      : [attribute(peerField.endpoint, socketAddress(endpoint.ip, endpoint.port))]),
    u16Attribute(peerField.keepalive, peer.keepaliveS),
    nestedAttribute(
      peerField.allowedIps,
      peer.allowedIps.map((one) =>
        nestedAttribute(0, [
          u16Attribute(1, one.family === 4 ? afInet : afInet6),
          attribute(2, ipToBytes(one)),
          u8Attribute(3, one.prefix),
        ]),
      ),
    ),
  ]);
}

/** In: the payloads of a dump. A peer with many addresses is continued in the next one. */
export function readState(payloads: readonly Buffer[]): WireguardState {
  const parts = payloads.map((payload) => decodeAttributes(payload.subarray(4)));
  const peers = new Map<string, WireguardState['peers'][number]>();
  for (const one of parts.flatMap((part) =>
    decodeAttributeList(part.get(device.peers) ?? Buffer.alloc(0)),
  )) {
    const peer = decodePeer(one.value);
    const before = peers.get(peer.publicKey);
    peers.set(
      peer.publicKey,
      before === undefined
        ? peer
        : { ...before, allowedIps: [...before.allowedIps, ...peer.allowedIps] },
    );
  }
  const first = parts[0];
  return {
    publicKey: first?.get(device.publicKey)?.toString('base64') ?? null,
    port: first?.get(device.port)?.readUInt16LE(0) ?? 0,
    peers: [...peers.values()],
  };
}

function decodePeer(bytes: Buffer): WireguardState['peers'][number] {
  const parts = decodeAttributes(bytes);
  const allowed = decodeAttributeList(parts.get(peerField.allowedIps) ?? Buffer.alloc(0));
  return {
    publicKey: parts.get(peerField.publicKey)?.toString('base64') ?? '',
    endpoint: decodeEndpoint(parts.get(peerField.endpoint)),
    allowedIps: allowed.flatMap((one): Cidr[] => {
      const fields = decodeAttributes(one.value);
      const ip = ipFromBytes(fields.get(2) ?? Buffer.alloc(0));
      return ip === null ? [] : [cidrOf(ip, fields.get(3)?.readUInt8(0) ?? 0)];
    }),
    keepaliveS: parts.get(peerField.keepalive)?.readUInt16LE(0) ?? 0,
    lastHandshakeS: Number(parts.get(peerField.lastHandshake)?.readBigInt64LE(0) ?? 0n),
  };
}

/** In: as `socketAddress` encodes it. */
function decodeEndpoint(bytes: Buffer | undefined): WireguardEndpoint | null {
  if (bytes === undefined) return null;
  const isV4 = bytes.readUInt16LE(0) === afInet;
  const ip = ipFromBytes(isV4 ? bytes.subarray(4, 8) : bytes.subarray(8, 24));
  return ip === null ? null : { ip, port: bytes.readUInt16BE(2) };
}

function keyAttribute(key: string): Buffer {
  return attribute(peerField.publicKey, Buffer.from(key, 'base64'));
}

function problem(text: string): AppError {
  return new AppError({ code: 'OS_WIREGUARD', message: text });
}

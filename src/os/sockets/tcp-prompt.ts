import { ipFromBytes } from '../../base/cidr.ts';
import { closeFd } from '../fd-ops.ts';
import { checked, libcFunction } from '../libc.ts';
import type { FlowTuple } from '../netlink-conntrack.ts';
import { afInet, afInet6, socketAddress } from '../socket-address.ts';

const rawSocket = 3 | 0o2000000;
const withIpHeader = 255;
const dontWait = 0x40;
const tcp = 6;
const synAck = 0x12;

/**
 * Makes the senders of these established TCP connections send a packet, even if they only wait to read. Each gets a
 * SYN-ACK from its peer's address, which it answers with an ACK, whatever the sequence number (RFC 5961, section 4).
 * Unlike an ACK, that never becomes a tracked connection of its own, so its addresses are not translated.
 * Out: how many could not be sent. Errors: SyscallError without CAP_NET_RAW.
 */
export function promptSenders(connections: readonly FlowTuple[]): number {
  const socket = libcFunction('int socket(int domain, int type, int protocol)');
  const send = libcFunction(
    'long sendto(int fd, const uint8_t *bytes, size_t size, int flags, const uint8_t *to, uint32_t toSize)',
  );
  let failedCount = 0;
  // NOTE: a socket for each, because packets that wait for a neighbour that is gone fill its buffer.
  for (const one of connections) {
    const ip = ipFromBytes(one.source);
    if (ip === null) continue;
    const fd = checked('socket', socket(ip.family === 4 ? afInet : afInet6, rawSocket, withIpHeader));
    const [packet, address] = [promptFor(one), socketAddress(ip, 0)];
    if (send(fd, packet, packet.length, dontWait, address, address.length) < 0) failedCount += 1;
    closeFd(fd);
  }
  return failedCount;
}

/** An IP packet in the opposite direction. The kernel fills in the length and the checksum of IPv4's header. */
function promptFor({ source, target, sourcePort, targetPort }: FlowTuple): Buffer {
  const segment = Buffer.alloc(20);
  segment.writeUInt16BE(targetPort, 0);
  segment.writeUInt16BE(sourcePort, 2);
  segment.writeUInt8((segment.length / 4) << 4, 12);
  segment.writeUInt8(synAck, 13);
  const addresses = Buffer.concat([target, source]);
  segment.writeUInt16BE(
    checksum(Buffer.concat([addresses, Buffer.of(0, tcp, 0, segment.length), segment])),
    16,
  );
  const hops = 64;
  const head =
    source.length === 4
      ? Buffer.of(0x45, 0, 0, 0, 0, 0, 0, 0, hops, tcp, 0, 0)
      : Buffer.of(0x60, 0, 0, 0, 0, segment.length, tcp, hops);
  return Buffer.concat([head, addresses, segment]);
}

/** Source: RFC 1071. In: an even number of bytes. */
export function checksum(bytes: Buffer): number {
  let sum = 0;
  for (let at = 0; at < bytes.length; at += 2) sum += bytes.readUInt16BE(at);
  while (sum > 0xffff) sum = (sum & 0xffff) + (sum >>> 16);
  return ~sum & 0xffff;
}

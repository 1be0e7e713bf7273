import type { Ip } from '../../base/cidr.ts';
import { closeFd } from '../fd-ops.ts';
import { checked, libcFunction } from '../libc.ts';
import { afInet, socketAddress } from '../socket-address.ts';
import { checksum } from './tcp-prompt.ts';

/** Pings over IPv4 through one link. Replies wait in the kernel, so a busy process loses none of them. */
export type EchoSocket = {
  /** Call this before `send`, because the link may have been replaced. Out: whether the link exists. */
  readonly attach: () => boolean;
  /** In: the size of the whole packet, an even number. A packet that can't be sent counts as lost. */
  readonly send: (ip: Ip, sizeBytes: number) => void;
  /** The size of each sender's largest reply since the last call, by the value of the sender's address. */
  readonly replies: () => ReadonlyMap<bigint, number>;
  readonly close: () => void;
};

const rawNonblockingCloexec = 3 | 0o2004000;
const icmp = 1;
const [solSocket, soBindToDevice, soReceiveBufferForce] = [1, 25, 33];
const [solRaw, icmpFilter] = [255, 1];
const [echoReply, echoRequest] = [0, 8];
const ipHeaderBytes = 20;
const bufferBytes = 2 ** 21;
const repliesMax = 4096;

const socket = libcFunction('int socket(int domain, int type, int protocol)');
const setOption = libcFunction(
  'int setsockopt(int fd, int level, int name, const uint8_t *value, uint32_t size)',
);
const sendTo = libcFunction(
  'long sendto(int fd, const uint8_t *bytes, size_t size, int flags, const uint8_t *to, uint32_t toSize)',
);
const read = libcFunction('long read(int fd, _Out_ uint8_t *bytes, size_t size)');

/** Errors: SyscallError without CAP_NET_RAW. Source: RFC 792, raw(7). */
export function openEchoSocket(linkName: string): EchoSocket {
  const fd = checked('socket', socket(afInet, rawNonblockingCloexec, icmp));
  const setNumber = (level: number, name: number, value: number): number =>
    setOption(fd, level, name, new Uint8Array(Int32Array.of(value).buffer), 4);
  setNumber(solRaw, icmpFilter, ~(1 << echoReply));
  setNumber(solSocket, soReceiveBufferForce, bufferBytes);
  return {
    attach: () => setOption(fd, solSocket, soBindToDevice, Buffer.from(linkName), linkName.length) === 0,
    send: (ip, sizeBytes) => {
      const [packet, address] = [Buffer.alloc(sizeBytes - ipHeaderBytes), socketAddress(ip, 0)];
      packet.writeUInt8(echoRequest, 0);
      packet.writeUInt16BE(checksum(packet), 2);
      sendTo(fd, packet, packet.length, 0, address, address.length);
    },
    replies: () => {
      const largest = new Map<bigint, number>();
      const header = Buffer.alloc(ipHeaderBytes);
      for (let count = 0; count < repliesMax && read(fd, header, header.length) > 0; count += 1) {
        const sender = BigInt(header.readUInt32BE(12));
        largest.set(sender, Math.max(largest.get(sender) ?? 0, header.readUInt16BE(2)));
      }
      return largest;
    },
    close: () => closeFd(fd),
  };
}

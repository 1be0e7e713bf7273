import { closeSync } from 'node:fs';
import { Socket } from 'node:net';
import { constants } from 'node:os';
import { Readable } from 'node:stream';
import { pipeChunks, type Backpressure } from './backpressure.ts';
import { closeFd, openAt, openFlags } from './fd-ops.ts';
import { checked, errnoOf, libcFunction } from './libc.ts';

/** A connection that preserves packet boundaries (SOCK_SEQPACKET). */
export type PacketSocket = {
  /** While the listener has no room, nothing is read, and the sender blocks. */
  readonly onPacket: (listener: (packet: Uint8Array) => Backpressure) => void;
  /** Writes packets of at most `packetBytesMax`. */
  readonly write: (chunk: Uint8Array) => Backpressure;
  /** Ends the output; the peer reads the end of the stream. */
  readonly endWrites: () => void;
  /** Resolves after `close`, or when the peer has closed the connection and the listener has got all packets. */
  readonly ended: Promise<void>;
  readonly close: () => void;
};

const afUnix = 1;
const sockStream = 1;
const sockSeqPacket = 5;
/** SOCK_NONBLOCK and SOCK_CLOEXEC. */
const sockFlags = 0o2004000;
/** AT_FDCWD: paths are absolute, or relative to the current directory. */
const currentDir = -100;
const addressBytes = 110;
/** Receivers have buffers of this size; the rest of a larger packet would be lost. */
const packetBytesMax = 8192;
/** The rest of a larger packet from the peer would be lost. */
const readBytesMax = 65_536;
const shutWrite = 1;

type Calls = Readonly<
  Record<'socket' | 'connect' | 'recv' | 'shutdown' | 'dup3', ReturnType<typeof libcFunction>>
>;

let bound: Calls | undefined;

function bind(): Calls {
  return {
    socket: libcFunction('int socket(int domain, int type, int protocol)'),
    connect: libcFunction('int connect(int fd, const uint8_t *address, uint32_t size)'),
    recv: libcFunction('long recv(int fd, _Out_ uint8_t *bytes, size_t size, int flags)'),
    shutdown: libcFunction('int shutdown(int fd, int how)'),
    dup3: libcFunction('int dup3(int from, int to, int flags)'),
  };
}

/**
 * Connects to a socket in a directory. When this returns, the connection is in the peer's queue.
 * NOTE: Node.js doesn't support such sockets. This creates a stream socket and replaces its file descriptor
 * with the connection before the event loop uses it: the system calls for reading and writing are the same,
 * and each read returns one packet.
 */
export function connectPacketSocket(dir: string, name: string): PacketSocket {
  bound ??= bind();
  const calls = bound;
  const fd = checked('socket', calls.socket(afUnix, sockStream | sockFlags, 0));
  const connection = checked('socket', calls.socket(afUnix, sockSeqPacket | sockFlags, 0));
  // A path may be too long for a socket address, so it is relative to the directory's descriptor.
  const folder = openAt(currentDir, Buffer.from(dir), openFlags.path | openFlags.directory);
  try {
    const address = Buffer.alloc(addressBytes);
    address.writeUInt16LE(afUnix, 0);
    address.write(`/proc/self/fd/${folder}/${name}`, 2);
    checked('connect', calls.connect(connection, address, addressBytes), `${dir}/${name}`);
  } catch (error) {
    closeSync(fd);
    closeFd(connection);
    throw error;
  } finally {
    closeFd(folder);
  }
  const packets = packetsOf(calls, { fd, connection });
  checked('dup3', calls.dup3(connection, fd, 0o2000000));
  return packets;
}

/** `fd` belongs to the stream of Node.js. `connection` stays open until that stream has closed. */
function packetsOf(
  calls: Calls,
  { fd, connection }: { readonly fd: number; readonly connection: number },
): PacketSocket {
  const packets = new Readable({ objectMode: true, read: () => void socket.resume() });
  const buffer = Buffer.allocUnsafe(readBytesMax);
  const take = (size: number): boolean => packets.push(Buffer.copyBytesFrom(buffer, 0, size));
  const socket = new Socket({
    fd,
    readable: true,
    writable: true,
    allowHalfOpen: true,
    onread: { buffer, callback: take },
  });
  // If the peer exits with unread input, the stream fails, although the kernel still has the peer's last packets.
  socket.on('error', () => {
    for (;;) {
      const size = calls.recv(connection, buffer, buffer.length, 0);
      if (size > 0) take(size);
      else if (errnoOf(size) !== constants.errno.ECONNRESET) return;
    }
  });
  socket.once('end', () => socket.destroy());
  socket.once('close', () => {
    closeFd(connection);
    packets.push(null);
  });
  return {
    onPacket: (listener) => pipeChunks(packets, listener),
    ...packetWriter(socket, () => void calls.shutdown(fd, shutWrite)),
    ended: new Promise((resolve) => packets.once('close', resolve)),
    close: () => {
      socket.destroy();
      packets.destroy();
    },
  };
}

/**
 * NOTE: one packet at a time, because a stream writes everything that is buffered in one call, as a single
 * packet.
 */
function packetWriter(
  socket: Socket,
  shutWrites: () => void,
): Pick<PacketSocket, 'write' | 'endWrites'> {
  const waiting: Uint8Array[] = [];
  let isEnding = false;
  let emptied: PromiseWithResolvers<void> | null = null;
  const next = (): void => {
    const packet = socket.destroyed ? undefined : waiting.shift();
    if (packet !== undefined) return void socket.write(packet, next);
    waiting.length = 0;
    emptied?.resolve();
    emptied = null;
    if (isEnding && !socket.destroyed) shutWrites();
  };
  return {
    write: (chunk) => {
      if (isEnding || socket.destroyed) return undefined;
      for (let at = 0; at < chunk.length; at += packetBytesMax)
        waiting.push(chunk.subarray(at, at + packetBytesMax));
      if (emptied === null) {
        emptied = Promise.withResolvers<void>();
        next();
      }
      return emptied?.promise;
    },
    endWrites: () => {
      if (isEnding) return;
      isEnding = true;
      if (emptied === null && !socket.destroyed) shutWrites();
    },
  };
}

import { closeSync, readFileSync, readdirSync, readlinkSync } from 'node:fs';
import { basename } from 'node:path';
import { ipToBytes } from '../base/cidr.ts';
import type { Ip } from '../base/cidr.ts';
import { errnoOf, errorName, libcFunction } from './libc.ts';
import { commandLineOf } from './process-handle.ts';
import { afInet, afInet6, socketAddress } from './socket-address.ts';

/**
 * Sockets created by direct system calls, so that it is known immediately whether a port is available,
 * without waiting for the event loop. The descriptors may be passed to node:net (`listen({fd})`) or
 * node:dgram (`bind({fd})`).
 */
const sockStream = 1;
const sockDgram = 2;
const sockFlags = 0o2004000;
const solSocket = 1;
const soReuseAddr = 2;
const soRcvBufForce = 33;
const solIpv6 = 41;
const ipv6Only = 26;
/** What the kernel counts for a small datagram, and what it allows for a socket by default. */
const [datagramBytes, usualQueueBytes] = [1024, 212_992];

/**
 * In use; not an address of this host; an address family that this host does not support; no descriptors
 * left, in the process or on the machine.
 */
export const portErrno = {
  inUse: 98,
  notLocal: 99,
  noFamily: 97,
  processFull: 24,
  machineFull: 23,
} as const;

let bound: ReturnType<typeof bind> | undefined;

function bind(): Readonly<
  Record<'socket' | 'setsockopt' | 'bind' | 'listen', ReturnType<typeof libcFunction>>
> {
  return {
    socket: libcFunction('int socket(int domain, int type, int protocol)'),
    setsockopt: libcFunction(
      'int setsockopt(int fd, int level, int name, const uint8_t *value, uint32_t size)',
    ),
    bind: libcFunction('int bind(int fd, const uint8_t *address, uint32_t size)'),
    listen: libcFunction('int listen(int fd, int backlog)'),
  };
}

/**
 * Binds a socket to an address, and listens if it is TCP: no other process can use the port while it is open.
 * Out: the descriptor, or the error number (see `portErrno`).
 */
export function openPort(options: {
  readonly ip: Ip;
  readonly port: number;
  readonly protocol: 'tcp' | 'udp';
  /** The connections, or the small datagrams, that may wait for a reader. */
  readonly backlog: number;
}): { readonly fd: number } | { readonly errno: number } {
  bound ??= bind();
  const isV4 = options.ip.family === 4;
  const fd = bound.socket(
    isV4 ? afInet : afInet6,
    (options.protocol === 'tcp' ? sockStream : sockDgram) | sockFlags,
    0,
  );
  if (fd < 0) return { errno: errnoOf(fd) };
  const on = Buffer.from(Int32Array.of(1).buffer);
  // TCP: old connections of an earlier server must not count as a conflict; a listening socket still does.
  if (options.protocol === 'tcp') bound.setsockopt(fd, solSocket, soReuseAddr, on, 4);
  const queueBytes = options.backlog * datagramBytes;
  if (options.protocol === 'udp' && queueBytes > usualQueueBytes)
    bound.setsockopt(fd, solSocket, soRcvBufForce, Buffer.from(Int32Array.of(queueBytes).buffer), 4);
  if (!isV4) bound.setsockopt(fd, solIpv6, ipv6Only, on, 4);
  const address = socketAddress(options.ip, options.port);
  const errno =
    errnoOf(bound.bind(fd, address, address.length)) ||
    (options.protocol === 'tcp' ? errnoOf(bound.listen(fd, options.backlog)) : 0);
  if (errno === 0) return { fd };
  closeSync(fd);
  return { errno };
}

/** The soft limit of open descriptors for this process. */
export function descriptorsMax(): number {
  return Number(
    /^Max open files\s+(\d+)/m.exec(readFileSync('/proc/self/limits', 'utf8'))?.[1] ??
      Number.POSITIVE_INFINITY,
  );
}

export function closePort(fd: number): void {
  closeSync(fd);
}

/**
 * The process that uses a port at `ip`, for an error message: `nginx (pid 812)`; null if it is unknown. Reads
 * /proc, which may take tens of milliseconds.
 */
export function findPortHolder(options: {
  readonly ip: Ip;
  readonly port: number;
  readonly protocol: 'tcp' | 'udp';
}): string | null {
  const inodes = new Set([
    ...socketInodes(options.protocol, options),
    ...socketInodes(`${options.protocol}6`, options),
  ]);
  if (inodes.size === 0) return null;
  for (const pid of listOrEmpty('/proc')) {
    if (!/^\d+$/.test(pid)) continue;
    for (const fd of listOrEmpty(`/proc/${pid}/fd`)) {
      const inode = /^socket:\[(\d+)\]$/.exec(
        readOrEmpty(() => readlinkSync(`/proc/${pid}/fd/${fd}`)),
      )?.[1];
      if (inode !== undefined && inodes.has(inode)) return `${programName(pid)} (pid ${pid})`;
    }
  }
  return null;
}

/** NOTE: Node.js names its main thread, so the command line says more: `node server.js`. */
function programName(pid: string): string {
  const name = readOrEmpty(() => readFileSync(`/proc/${pid}/comm`, 'utf8')).trim();
  if (!name.endsWith('MainThread')) return name;
  const words = (commandLineOf(Number(pid)) ?? []).filter((word) => !word.startsWith('-'));
  return words
    .slice(0, 2)
    .map((word) => basename(word))
    .join(' ');
}

/**
 * The columns of /proc/net/tcp: number, local address:port in hexadecimal, remote, state (0A listens; UDP has
 * 07), …, inode as the tenth.
 */
function socketInodes(table: string, wanted: { readonly ip: Ip; readonly port: number }): string[] {
  const text = readOrEmpty(() => readFileSync(`/proc/thread-self/net/${table}`, 'utf8'));
  const port = wanted.port.toString(16).toUpperCase().padStart(4, '0');
  return text.split('\n').flatMap((line) => {
    const columns = line.trim().split(/\s+/);
    const [address = '', ownPort] = (columns[1] ?? '').split(':');
    const isOpen = table.startsWith('udp') || columns[3] === '0A';
    return isOpen && ownPort === port && isInTheWay(address, wanted.ip) && columns[9] !== undefined
      ? [columns[9]]
      : [];
  });
}

/**
 * Whether the addresses are equal, or one of them stands for all addresses. `address` is hexadecimal, in
 * words of four bytes in the machine's byte order.
 */
function isInTheWay(address: string, ip: Ip): boolean {
  const own = (address.match(/.{8}/g) ?? [])
    .map((word) => (word.match(/../g) ?? []).reverse().join(''))
    .join('')
    .toLowerCase();
  const other = Buffer.from(ipToBytes(ip)).toString('hex');
  return (
    /^0+$/.test(own) || /^0+$/.test(other) || own === other || own === `${'0'.repeat(20)}ffff${other}`
  );
}

function listOrEmpty(path: string): string[] {
  try {
    return readdirSync(path);
  } catch (error) {
    if (errorName(error) === null) throw error;
    return [];
  }
}

/** NOTE: a process may exit in the meantime; a file that can't be read counts as empty. */
function readOrEmpty(read: () => string): string {
  try {
    return read();
  } catch (error) {
    if (errorName(error) === null) throw error;
    return '';
  }
}

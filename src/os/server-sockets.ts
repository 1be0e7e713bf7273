import { readFileSync } from 'node:fs';
import { isAppError } from '../base/app-error.ts';
import { type Ip, ipFromBytes } from '../base/cidr.ts';
import { errorName } from './libc.ts';
import { netlinkFamily, openNetlink } from './netlink-socket.ts';
import { inNetworkNamespace } from './netns.ts';
import { afInet, afInet6 } from './socket-address.ts';

/** A socket that others can connect or send to. `waiting`: connections that were not accepted yet. */
type ServerSocket = {
  readonly family: 4 | 6;
  readonly address: Buffer;
  readonly port: number;
  readonly waiting: number;
};

/** Whether a TCP socket in a process's network namespace accepts connections from other hosts. */
export function isListening(pid: number, port?: number): boolean {
  return listenersOf(pid).some((one) => one.port === (port ?? one.port) && !isLoopback(one.address));
}

/** The TCP ports of a process's network namespace that other hosts can reach, and those that they can't. */
export function listeningPorts(pid: number): { readonly open: number[]; readonly local: number[] } {
  const listeners = listenersOf(pid).sort((a, b) => a.port - b.port);
  const open = new Set(listeners.flatMap((one) => (isLoopback(one.address) ? [] : one.port)));
  const local = new Set(listeners.flatMap((one) => (open.has(one.port) ? [] : one.port)));
  return { open: [...open], local: [...local] };
}

/** The addresses at which a process's network namespace accepts connections to a TCP port. */
export function listeningAddresses(pid: number, port: number): Ip[] {
  return listenersOf(pid).flatMap((one) => (one.port === port ? (ipFromBytes(one.address) ?? []) : []));
}

/** Like `isListening`, for TCP connections and UDP packets. */
export function isServing(pid: number): boolean {
  if (isListening(pid)) return true;
  try {
    const sockets = inNetworkNamespace(`/proc/${pid}/ns/net`, () => listSockets(unconnectedUdp));
    return sockets.some((one) => !isLoopback(one.address));
  } catch (error) {
    if (errorName(error) === 'ENOENT') return false;
    // The kernel may not have the module for this question.
    if (isAppError(error, 'OS_NETLINK')) return true;
    throw error;
  }
}

/**
 * Whether a server in a process's network namespace has connections that are not established or accepted yet, or
 * data that it has not read.
 */
export function hasUnread(pid: number): boolean {
  const listeners = listenersOf(pid);
  if (listeners.some((one) => one.waiting > 0)) return true;
  // Connections are in the table of their listening socket, and reading a table takes milliseconds.
  const families = [4, 6].filter((family) => listeners.some((one) => one.family === family));
  return hasUnreadIn(families.map((family) => tcpTable(pid, family)).join(''));
}

/** The same, for the contents of /proc/net/tcp and tcp6. */
export function hasUnreadIn(tables: string): boolean {
  const sockets = parseTcpSockets(tables);
  const isServed = new Set(sockets.filter((one) => one.state === tcpState.listen).map(portOf));
  // For a listening socket, this is the number of connections that wait to be accepted.
  return sockets.some(
    (one) => isServed.has(portOf(one)) && (one.unread > 0 || one.state === tcpState.opening),
  );
}

/**
 * NOTE: the kernel writes /proc/net/tcp by walking the connections of all namespaces, which takes 5 ms even if
 * the table is empty. Asking for listening sockets only takes microseconds, but needs root and a module.
 */
function listenersOf(pid: number): ServerSocket[] {
  try {
    return inNetworkNamespace(`/proc/${pid}/ns/net`, () => listSockets(listeningTcp));
  } catch (error) {
    if (!isAppError(error, 'OS_NETLINK') && errorName(error) === null) throw error;
    return [4, 6].flatMap((family) => listenersIn(tcpTable(pid, family)));
  }
}

const byFamily = 20;
/** The kernel's numbers for protocols and states. */
const listeningTcp = { protocol: 6, state: 10 } as const;
const unconnectedUdp = { protocol: 17, state: 7 } as const;

/**
 * inet_diag_req_v2: family u8, protocol u8, extensions u8, padding u8, a bit for each wanted state u32, then a
 * socket's identity (48 bytes), which a dump ignores. inet_diag_msg: family u8, state u8, timer u8,
 * retransmissions u8, two ports u16, local address (16 bytes), remote address (16), interface u32, cookie (8),
 * expiry u32, receive queue u32. Source: linux/inet_diag.h.
 */
function listSockets(kind: { readonly protocol: number; readonly state: number }): ServerSocket[] {
  const socket = openNetlink(netlinkFamily.socketDiagnosis);
  try {
    return [afInet, afInet6].flatMap((family) => {
      const payload = Buffer.alloc(56);
      payload.set([family, kind.protocol]);
      payload.writeUInt32LE(1 << kind.state, 4);
      return socket.dump({ type: byFamily, flags: 0, payload }).map((reply) => ({
        family: family === afInet ? 4 : 6,
        address: Buffer.from(reply.payload.subarray(8, family === afInet ? 12 : 24)),
        port: reply.payload.readUInt16BE(4),
        waiting: reply.payload.readUInt32LE(56),
      }));
    });
  } finally {
    socket.close();
  }
}

/** 127.0.0.0/8, ::1 and ::ffff:127.0.0.0/104. */
function isLoopback(address: Buffer): boolean {
  return /^(?:0{30}01|(?:0{20}ffff)?7f.{6})$/.test(address.toString('hex'));
}

function listenersIn(table: string): ServerSocket[] {
  return parseTcpSockets(table)
    .filter((one) => one.state === tcpState.listen)
    .map(({ local, unread }) => {
      // In words of four bytes in the machine's byte order.
      const words = local.split(':')[0]?.match(/.{8}/g) ?? [];
      const address = Buffer.concat(words.map((word) => Buffer.from(word, 'hex').reverse()));
      const port = Number.parseInt(local.split(':')[1] ?? '', 16);
      return { family: words.length === 1 ? 4 : 6, address, port, waiting: unread };
    });
}

/** As /proc/net/tcp writes them. */
const tcpState = { listen: '0A', opening: '03' } as const;

type TcpSocket = { readonly local: string; readonly state: string; readonly unread: number };

/** NOTE: the process may exit in the meantime; a table that can't be read counts as empty. */
function tcpTable(pid: number, family: number): string {
  try {
    return readFileSync(`/proc/${pid}/net/${family === 4 ? 'tcp' : 'tcp6'}`, 'utf8');
  } catch (error) {
    if (errorName(error) === null) throw error;
    return '';
  }
}

function parseTcpSockets(tables: string): TcpSocket[] {
  return tables
    .split('\n')
    .filter((line) => /^ *\d+:/.test(line))
    .map((line) => {
      const [, local = '', , state = '', queues = ''] = line.trim().split(/\s+/);
      return { local, state, unread: Number.parseInt(queues.split(':')[1] ?? '0', 16) };
    });
}

function portOf({ local }: TcpSocket): string {
  return local.slice(local.indexOf(':'));
}

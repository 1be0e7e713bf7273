import { AppError } from '../base/app-error.ts';
import { checked, errnoName, errnoOf, libcAsync, libcFunction } from './libc.ts';
import {
  decodeAttributes,
  decodeMessages,
  encodeMessage,
  netlinkFlags,
  textOf,
} from './netlink-message.ts';
import type { NetlinkMessage, NetlinkReply } from './netlink-message.ts';

/**
 * A netlink socket. Calls are synchronous: the kernel processes a request inside `send`, within microseconds,
 * and the replies are available immediately. A socket stays in the network namespace in which it was opened.
 */
export type NetlinkSocket = {
  /**
   * Sends all messages in one datagram and reads one acknowledgement for each message that requests it.
   * Out: one result per message, with `errno` 0 if it succeeded. If one fails, the others stay in effect,
   * except with nf_tables.
   */
  readonly request: (messages: readonly NetlinkMessage[]) => NetlinkResponse[];
  /** Like `request`, but in another thread, for slow operations (removing links takes about 15 ms). */
  readonly requestSlow: (messages: readonly NetlinkMessage[]) => Promise<NetlinkResponse[]>;
  /** All messages of a dump. Errors: OS_NETLINK. */
  readonly dump: (message: NetlinkMessage) => NetlinkReply[];
  /**
   * Like `dump`, but in another thread, for tables that the kernel takes long to walk. Only returns messages whose
   * payload `isWanted` accepts: the others take no memory.
   */
  readonly dumpSlow: (
    message: NetlinkMessage,
    isWanted: (payload: Buffer) => boolean,
  ) => Promise<NetlinkReply[]>;
  /** The reply to a get request; null if the object does not exist. Errors: OS_NETLINK. */
  readonly get: (message: NetlinkMessage) => NetlinkReply | null;
  readonly close: () => void;
};

export type NetlinkResponse = { readonly errno: number; readonly text: string };

export const netlinkFamily = { route: 0, socketDiagnosis: 4, netfilter: 12, generic: 16 } as const;

export const afNetlink = 16;
const sockRaw = 3;
const sockCloexec = 0o2000000;
const solSocket = 1;
const soRcvTimeo = 20;
const soSndBuf = 7;
const soRcvBuf = 8;
const soSndBufForce = 32;
const soRcvBufForce = 33;
export const solNetlink = 270;
const netlinkCapAck = 10;
const netlinkExtAck = 11;
const netlinkStrictCheck = 12;
const typeError = 2;
const typeDone = 3;
const enoent = 2;
const eintr = 4;
/** At most this many messages per datagram, so that the acknowledgements fit into the socket's buffer. */
const messagesMax = 256;
const bufferBytes = 64 * 1024 * 1024;
const receiveBytes = 1 << 20;
/** The kernel sends a dump in parts of at most 32 KB. */
const dumpPartBytes = 1 << 16;

let bound: ReturnType<typeof bind> | undefined;

type SocketFunctions = {
  readonly socket: ReturnType<typeof libcFunction>;
  readonly bind: ReturnType<typeof libcFunction>;
  readonly setsockopt: ReturnType<typeof libcFunction>;
  readonly sendto: ReturnType<typeof libcFunction>;
  readonly sendtoSlow: ReturnType<typeof libcAsync>;
  readonly recv: ReturnType<typeof libcFunction>;
  readonly recvSlow: ReturnType<typeof libcAsync>;
  readonly close: ReturnType<typeof libcFunction>;
  readonly buffer: Buffer;
};

function bind(): SocketFunctions {
  const sendto =
    'long sendto(int fd, const uint8_t *bytes, size_t count, int flags, const uint8_t *address, ' +
    'uint32_t size)';
  const recv = 'long recv(int fd, _Out_ uint8_t *bytes, size_t count, int flags)';
  return {
    socket: libcFunction('int socket(int domain, int type, int protocol)'),
    bind: libcFunction('int bind(int fd, const uint8_t *address, uint32_t size)'),
    setsockopt: libcFunction(
      'int setsockopt(int fd, int level, int name, const uint8_t *value, uint32_t size)',
    ),
    sendto: libcFunction(sendto),
    sendtoSlow: libcAsync(sendto),
    recv: libcFunction(recv),
    recvSlow: libcAsync(recv),
    close: libcFunction('int close(int fd)'),
    buffer: Buffer.alloc(receiveBytes),
  };
}

type RawSocket = {
  readonly fd: number;
  /** Its `buffer` is shared by all sockets. */
  readonly libc: SocketFunctions;
  readonly set: (level: number, name: number, ...values: readonly number[]) => number;
};

/** A socket in the current namespace of this thread. Errors: SyscallError. */
export function openRawNetlink(family: number): RawSocket {
  bound ??= bind();
  const libc = bound;
  const fd = checked('socket', libc.socket(afNetlink, sockRaw | sockCloexec, family));
  return {
    fd,
    libc,
    set: (level, name, ...values) => {
      const bytes = Buffer.from(new Int32Array(values).buffer);
      return libc.setsockopt(fd, level, name, bytes, bytes.length);
    },
  };
}

/** Opens a socket in the current namespace of this thread. Errors: SyscallError. */
export function openNetlink(family: number): NetlinkSocket {
  const { fd, libc, set } = openRawNetlink(family);
  // Only the real root may exceed the machine's limits.
  if (set(solSocket, soRcvBufForce, bufferBytes) < 0) set(solSocket, soRcvBuf, bufferBytes);
  if (set(solSocket, soSndBufForce, bufferBytes) < 0) set(solSocket, soSndBuf, bufferBytes);
  // Replies are available immediately. The timeout only prevents a bug from blocking the whole program: 10 s
  // as a timeval of two 64-bit words.
  set(solSocket, soRcvTimeo, 10, 0, 0, 0);
  set(solNetlink, netlinkCapAck, 1);
  set(solNetlink, netlinkExtAck, 1);
  set(solNetlink, netlinkStrictCheck, 1);
  let sequence = 0;
  let isOpen = true;

  const receive = (): NetlinkReply[] => {
    for (let attempt = 0; ; attempt += 1) {
      const count = libc.recv(fd, libc.buffer, libc.buffer.length, 0);
      if (count < 0 && errnoOf(count) === eintr && attempt < 100) continue;
      checked('recv', count);
      return decodeMessages(Buffer.from(libc.buffer.subarray(0, count)));
    }
  };
  const encode = (
    messages: readonly NetlinkMessage[],
  ): { readonly bytes: Buffer; readonly first: number } => {
    // NOTE: the number of a closed descriptor soon belongs to another socket, which would get these messages.
    if (!isOpen) throw new AppError({ code: 'OS_NETLINK', message: 'netlink: the socket is closed' });
    const first = sequence + 1;
    const bytes = Buffer.concat(messages.map((message) => encodeMessage(message, (sequence += 1))));
    return { bytes, first };
  };
  const collect = (messages: readonly NetlinkMessage[], first: number): NetlinkResponse[] => {
    const answers: (NetlinkResponse | undefined)[] = messages.map((one) =>
      (one.flags & netlinkFlags.ack) === 0 ? { errno: 0, text: '' } : undefined,
    );
    let open = answers.filter((one) => one === undefined).length;
    while (open > 0) {
      for (const reply of receive()) {
        const index = reply.sequence - first;
        if (reply.type !== typeError || index < 0 || index >= messages.length) continue;
        const answer = answerOf(reply);
        if (answers[index] === undefined) open -= 1;
        // NOTE: if nf_tables rejects a whole batch, it reports the error for the first message.
        else if (answer.errno === 0) continue;
        answers[index] = answer;
        if (answer.errno !== 0 && (messages[index]?.flags ?? 0) === netlinkFlags.request) open = 0;
      }
    }
    return answers.map((one) => one ?? { errno: 0, text: 'not answered' });
  };

  const sendSlow = async (bytes: Buffer): Promise<void> => {
    const sent = await libc.sendtoSlow(fd, bytes, bytes.length, 0, null, 0);
    if (sent < 0)
      throw new AppError({
        code: 'OS_NETLINK',
        message: `netlink: a request of ${bytes.length} bytes could not be sent`,
      });
  };

  return {
    request: (messages) => {
      const answers: NetlinkResponse[] = [];
      const chunk = family === netlinkFamily.netfilter ? messages.length : messagesMax;
      for (let at = 0; at < messages.length; at += chunk) {
        const part = messages.slice(at, at + chunk);
        const { bytes, first } = encode(part);
        checked('sendto', libc.sendto(fd, bytes, bytes.length, 0, null, 0));
        answers.push(...collect(part, first));
      }
      return answers;
    },
    requestSlow: async (messages) => {
      if (messages.length === 0) return [];
      const { bytes, first } = encode(messages);
      await sendSlow(bytes);
      return collect(messages, first);
    },
    dump: (message) => {
      const found: NetlinkReply[] = [];
      const { bytes, first } = encode([{ ...message, flags: netlinkFlags.request | netlinkFlags.dump }]);
      checked('sendto', libc.sendto(fd, bytes, bytes.length, 0, null, 0));
      for (;;) {
        for (const reply of receive()) {
          if (reply.sequence !== first) continue;
          if (reply.type === typeDone) return found;
          if (reply.type === typeError) throw refusal(message, answerOf(reply));
          found.push(reply);
        }
      }
    },
    dumpSlow: async (message, isWanted) => {
      const found: NetlinkReply[] = [];
      const { bytes, first } = encode([{ ...message, flags: netlinkFlags.request | netlinkFlags.dump }]);
      await sendSlow(bytes);
      const buffer = Buffer.alloc(dumpPartBytes);
      for (;;) {
        const count = await libc.recvSlow(fd, buffer, buffer.length, 0);
        if (count < 0)
          throw new AppError({ code: 'OS_NETLINK', message: 'netlink: a table could not be read' });
        for (const reply of decodeMessages(buffer.subarray(0, count))) {
          if (reply.sequence !== first) continue;
          if (reply.type === typeDone) return found;
          if (reply.type === typeError) throw refusal(message, answerOf(reply));
          if (isWanted(reply.payload)) found.push({ ...reply, payload: Buffer.from(reply.payload) });
        }
      }
    },
    get: (message) => {
      const { bytes, first } = encode([{ ...message, flags: netlinkFlags.request }]);
      checked('sendto', libc.sendto(fd, bytes, bytes.length, 0, null, 0));
      for (;;) {
        const reply = receive().find((one) => one.sequence === first);
        if (reply === undefined) continue;
        if (reply.type !== typeError) return reply;
        const answer = answerOf(reply);
        if (answer.errno === enoent) return null;
        throw refusal(message, answer);
      }
    },
    close: () => {
      if (isOpen) libc.close(fd);
      isOpen = false;
    },
  };
}

/** The error of a rejected request, with the kernel's message. */
export function refusal(message: NetlinkMessage, answer: NetlinkResponse): AppError {
  return new AppError({
    code: 'OS_NETLINK',
    message:
      `netlink: the kernel refused request ${message.type}: ${errnoName(answer.errno)}` +
      (answer.text === '' ? '' : ` (${answer.text})`),
  });
}

/** nlmsgerr: errno i32 (negative), the header of the request, then attributes: 1 is a text. */
function answerOf(reply: NetlinkReply): NetlinkResponse {
  const errno = -reply.payload.readInt32LE(0);
  const text =
    reply.payload.length > 20 ? textOf(decodeAttributes(reply.payload.subarray(20)).get(1)) : '';
  return { errno, text };
}

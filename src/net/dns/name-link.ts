import type { Socket } from 'node:net';
import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { dnsPort } from './addresses.ts';
import { differenceOf, onMessages, replyShape, sendMessage } from './control.ts';
import type { KnownNames, NameState, Command, Reply } from './control.ts';
import type { ForwardedPort } from '../port-forwarder.ts';
import { reportedError } from '../../base/reported-error.ts';

type Question = Command extends infer One
  ? One extends { readonly id: number }
    ? Omit<One, 'id'>
    : never
  : never;

export type Hello = Extract<Reply, { readonly kind: 'hello' }>;

/** On a busy or emulated machine, starting one takes long; queries wait meanwhile. */
const startMs = 120_000;

const pingMs = 2_000;
/** Rounds are counted, and not seconds, because the daemon itself may have stalled. */
const silentRoundsMax = 5;

/** The daemon's connection to a DNS server. It is closed if a response takes too long. */
export class NameLink {
  /** The version of the server, and the ports that it has. */
  readonly hello: Promise<Hello>;
  /** Resolves when the server has started and reads messages. */
  readonly listening: Promise<void>;
  readonly #socket: Socket;
  readonly #clock: Clock;
  readonly #answerMs: number;
  readonly #waiting = new Map<number, PromiseWithResolvers<void>>();
  #whyClosed = 'the connection to the DNS server was closed';
  /** NOTE: a socket is destroyed before it reports that, and the owner only tries again after `onClose`. */
  #isClosed = false;
  #isWatched = false;
  #lastId = 0;
  /** What the server has; null: unknown, or nothing. */
  #sent: KnownNames | null = null;

  constructor(
    socket: Socket,
    options: {
      readonly clock: Clock;
      readonly log: Log;
      /** If a running server does not respond for this long, the connection is closed. */
      readonly answerMs: number;
      /** It was only just started. */
      readonly isStarting: boolean;
      readonly onClose: (link: NameLink) => void;
    },
  ) {
    this.#socket = socket;
    this.#clock = options.clock;
    this.#answerMs = options.answerMs;
    const hello = Promise.withResolvers<Hello>();
    const listening = Promise.withResolvers<void>();
    // Only tells the process that started it.
    if (!options.isStarting) listening.resolve();
    const msMax = options.isStarting ? startMs : options.answerMs;
    this.hello = this.#inTime(hello.promise, msMax);
    this.listening = this.#inTime(listening.promise, msMax);
    // Not every caller waits for both.
    for (const one of [this.hello, this.listening]) one.catch(() => undefined);
    onMessages(socket, replyShape, (reply) => {
      if (reply.kind === 'hello') hello.resolve(reply);
      else if (reply.kind === 'listening') listening.resolve();
      else if (reply.kind === 'log') options.log[reply.level](reply.event, reply.fields);
      else if (reply.kind === 'done') this.#settle(reply);
    });
    socket.on('error', (error) => options.log.warn('net.names-connection', { error: String(error) }));
    socket.on('close', () => {
      this.#isClosed = true;
      const closed = new Error(this.#whyClosed);
      for (const one of [hello, listening, ...this.#waiting.values()]) one.reject(closed);
      this.#waiting.clear();
      options.onClose(this);
    });
  }

  /** Resolves when the state is in effect, for queries and for forwarded ports. Only differences are sent. */
  async update(state: NameState, ports: readonly ForwardedPort[]): Promise<void> {
    const before = this.#sent;
    const now = { state, ports };
    const { put, drop } = differenceOf(before, now);
    if (before !== null && put.length + drop.length === 0) {
      this.#sent = now;
      return;
    }
    // NOTE: after a failure, the complete state is sent again.
    this.#sent = null;
    await this.#ask({ kind: 'state', isWhole: before === null, put, drop });
    this.#sent = now;
  }

  /** Keeps asking a server of this build until the link is closed. An update has its own, longer deadline. */
  watch(onSilent: () => void): void {
    if (this.#isWatched) return;
    this.#isWatched = true;
    let silentRounds: number | null = null;
    const round = (): void => {
      if (this.#isClosed) return;
      if (silentRounds !== null && (silentRounds += 1) >= silentRoundsMax) return onSilent();
      this.#clock.after(pingMs, round, true);
      if (this.#waiting.size > 0) return;
      silentRounds = 0;
      const end = (): void => void (silentRounds = null);
      this.#ask({ kind: 'ping' }).then(end, end);
    };
    this.#clock.after(pingMs, round, true);
  }

  /** Resolves when new connections reach the successor. */
  replace(argv: readonly string[]): Promise<void> {
    return this.#ask({ kind: 'replace', argv, port: dnsPort });
  }

  close(): void {
    this.#socket.destroy();
  }

  #ask(question: Question): Promise<void> {
    const answer = Promise.withResolvers<void>();
    this.#lastId += 1;
    this.#waiting.set(this.#lastId, answer);
    sendMessage(this.#socket, { ...question, id: this.#lastId });
    if (this.#isClosed) answer.reject(new Error(this.#whyClosed));
    return this.#inTime(answer.promise, this.#answerMs);
  }

  #settle(reply: Extract<Reply, { readonly kind: 'done' }>): void {
    const answer = this.#waiting.get(reply.id);
    this.#waiting.delete(reply.id);
    if (reply.error === null) answer?.resolve();
    else answer?.reject(reportedError(reply.error, 'BASE_INTERNAL'));
  }

  #inTime<T>(answer: Promise<T>, msMax: number): Promise<T> {
    const giveUp = (): void => {
      this.#whyClosed = `the DNS server did not respond within ${msMax / 1000} seconds`;
      this.#socket.destroy();
    };
    return answer.finally(this.#clock.after(msMax, giveUp, true));
  }
}

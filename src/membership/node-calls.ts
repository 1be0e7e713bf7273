import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { AppError } from '../base/app-error.ts';
import type { Clock } from '../base/clock.ts';
import { randomId } from '../base/ids.ts';
import { limits } from '../base/limits.ts';
import type { Random } from '../base/random.ts';
import { waitUntil } from '../base/wait-until.ts';
import { silentBeatsMax, watchedCalls } from '../wire/call-watch.ts';
import { type HttpTransport, transportOver } from '../wire/http-client.ts';
import type { RemoteAgent } from '../wire/manager-end.ts';
import { withDeadlines } from './call-deadlines.ts';
import { namingOutdated } from './peer-version.ts';

const answerMsMax = 3_000;
/**
 * A busy leader accepts few connections a second. Hundreds of answers, most of them too late, would keep out the nodes
 * that join or reconnect. So only some nodes are asked at a time, and only while they have time to answer.
 */
const asking = { nodesMax: 32, queuedMsMax: 2_000 };

type Waiting = { readonly nodeId: string; readonly take: (socket: Duplex) => void };
type Queued = { readonly nodeId: string; readonly untilMs: number };

/**
 * Calls from the leader to other nodes. It can't connect to them, since they may be behind NAT: so it sends a
 * request over the node's session, and the node opens a connection for one call.
 */
export class NodeCalls {
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #sessions = new Map<string, RemoteAgent>();
  readonly #waiting = new Map<string, Waiting>();
  /** By call ID: the waiting calls whose nodes have not been asked yet. */
  readonly #queued = new Map<string, Queued>();
  /** Node → the waiting calls that it has been asked for. */
  readonly #asked = new Map<string, Set<string>>();
  readonly #onSession = new Set<() => void>();
  #expectsUntilMs = -Infinity;

  constructor(clock: Clock, random: Random) {
    this.#clock = clock;
    this.#random = random;
  }

  add(session: RemoteAgent): void {
    const { nodeId } = session.peer;
    this.#sessions.set(nodeId, session);
    session.onClose(() => {
      if (this.#sessions.get(nodeId) === session) this.#sessions.delete(nodeId);
    });
    for (const listener of this.#onSession) listener();
  }

  /** This manager has been elected. For a moment, a call waits for its node to connect. */
  expectSessions(): void {
    this.#expectsUntilMs = this.#clock.monotonicMs() + answerMsMax;
  }

  /** Takes the connection that a node has opened for a call; closes it if there is no such call. */
  answer(callId: string, nodeId: string, socket: Duplex): void {
    const waiting = this.#waiting.get(callId);
    if (waiting?.nodeId === nodeId) waiting.take(socket);
    else socket.destroy();
  }

  /** One call to a node. Errors: DAEMON_NODE_UNREACHABLE. */
  to(nodeId: string, hostname: string): HttpTransport {
    // NOTE: a hostile worker must not fill the leader's memory.
    const peer = { name: `node ${hostname}`, errorBytesMax: limits.untrustedRequestBytesMax };
    const call: HttpTransport = async (request) => {
      if (!this.#sessions.has(nodeId)) await this.#waitForSession(nodeId);
      const socket = await this.#open(nodeId, hostname);
      if (request.signal?.aborted === true) socket.destroy();
      const transport = transportOver({
        // NOTE: the connection is a socket, and has been paused since its upgrade.
        dial: () => socket.resume() as Socket,
        openEvent: null,
        unreachable: (cause) => unreachable(hostname, String(cause)),
        lost: () => unreachable(hostname, 'the connection was closed before its response was complete'),
      });
      return transport(request);
    };
    const clock = this.#clock;
    const silent = (): AppError =>
      unreachable(hostname, `it has not responded for ${silentBeatsMax.open} s`);
    const late = (ms: number): AppError =>
      unreachable(hostname, `it has not answered the call for ${ms / 1000} s`);
    return namingOutdated(peer, withDeadlines(watchedCalls(call, { clock, silent }), { clock, late }));
  }

  async #waitForSession(nodeId: string): Promise<void> {
    const msMax = this.#expectsUntilMs - this.#clock.monotonicMs();
    if (msMax <= 0) return;
    const subscribe = (check: () => void): (() => void) => {
      this.#onSession.add(check);
      return () => void this.#onSession.delete(check);
    };
    await waitUntil(() => this.#sessions.has(nodeId), subscribe, { clock: this.#clock, msMax });
  }

  #open(nodeId: string, hostname: string): Promise<Duplex> {
    if (!this.#sessions.has(nodeId))
      return Promise.reject(unreachable(hostname, 'it is not connected to the leader'));
    const callId = randomId(this.#random);
    return new Promise<Duplex>((resolve, reject) => {
      const cancel = this.#clock.after(
        answerMsMax,
        () =>
          reject(
            unreachable(
              hostname,
              this.#asked.get(nodeId)?.has(callId) === true
                ? 'it does not answer'
                : 'the leader is too busy to ask it',
            ),
          ),
        true,
      );
      const take = (socket: Duplex): void => {
        cancel();
        resolve(socket);
      };
      this.#waiting.set(callId, { nodeId, take });
      if (!this.#tryToAsk(nodeId, callId))
        this.#queued.set(callId, { nodeId, untilMs: this.#clock.monotonicMs() + asking.queuedMsMax });
    }).finally(() => this.#endWait(nodeId, callId));
  }

  #tryToAsk(nodeId: string, callId: string): boolean {
    const calls = this.#asked.get(nodeId);
    if (calls === undefined && this.#asked.size >= asking.nodesMax) return false;
    this.#asked.set(nodeId, (calls ?? new Set<string>()).add(callId));
    this.#sessions.get(nodeId)?.askForCall(callId);
    return true;
  }

  #endWait(nodeId: string, callId: string): void {
    for (const calls of [this.#waiting, this.#queued, this.#asked.get(nodeId)]) calls?.delete(callId);
    if (this.#asked.get(nodeId)?.size === 0) this.#asked.delete(nodeId);
    const nowMs = this.#clock.monotonicMs();
    // The newest first, so that a single call doesn't wait behind a question to all nodes. A node whose turn has come
    // also gets its older calls.
    for (const [id, next] of [...this.#queued].reverse()) {
      if (nowMs >= next.untilMs || this.#tryToAsk(next.nodeId, id)) this.#queued.delete(id);
    }
  }
}

export function unreachable(hostname: string, reason: string): AppError {
  return new AppError({
    code: 'DAEMON_NODE_UNREACHABLE',
    message: `node ${hostname} can't be reached: ${reason}`,
    hint: 'flotilla node ls',
  });
}

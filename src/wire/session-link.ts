import type { Duplex } from 'node:stream';
import type { Clock } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import type { Random } from '../base/random.ts';
import { parseTolerant, problemsText } from '../base/shape.ts';
import type { SwitchedConnection } from './http-client.ts';
import { type MessageChannel, openChannel } from './message-channel.ts';
import type { AgentEnd, AgentMessage, Greeting, ManagerMessage } from './session.ts';
import { type KnownManagers, linkMessageShape } from './session-shape.ts';
import { isAppError } from '../base/app-error.ts';

/** The manager waits longer than the agent, because only the agent can reconnect. */
export const silentBeatsMax = { manager: 10, agent: 3 } as const;
const backoffMs = { first: 100, most: 2000 };

type SessionLinkOptions = {
  /** Connects to the leader. Errors: those of the last manager that was tried. */
  readonly dial: (signal: AbortSignal) => Promise<SwitchedConnection<Duplex>>;
  readonly onManagers: (known: KnownManagers) => void;
  readonly onCall: (callId: string) => void;
  /** The node was promoted or demoted. */
  readonly onRole: () => void;
  /** Another machine is this node, so it counts as refused from the start. */
  readonly isCopy?: boolean;
  readonly onRefused?: (reason: string) => void;
  /** Why the node has no session; null once it has one. */
  readonly onProblem?: (problem: string | null) => void;
  readonly hostAddresses?: () => readonly string[];
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
};

/**
 * The agent's side of its session, with any manager that it can reach. If the connection is lost, it
 * reconnects. Messages in between are dropped; after each connection, the agent introduces itself again and
 * reports everything.
 */
export class AgentLink implements AgentEnd {
  readonly #options: SessionLinkOptions;
  readonly #closing = new AbortController();
  readonly #closers: (() => void)[] = [];
  #channel: MessageChannel | null = null;
  #listener = (_message: ManagerMessage): void => undefined;
  #opened = (_greeting: Greeting): void => undefined;
  /** The leader speaks first, with the list of managers. */
  #isGreeted = false;
  #wasRefused = false;
  #backoffMs = backoffMs.first;
  #cancelRetry: (() => void) | null = null;

  constructor(options: SessionLinkOptions) {
    this.#options = options;
  }

  readonly send = (message: AgentMessage): void => {
    if (!this.#isGreeted) return;
    this.#channel?.send(
      message.kind === 'hello'
        ? { ...message, facts: { ...message.facts, hostAddresses: this.#options.hostAddresses?.() } }
        : message,
    );
  };

  readonly onMessage = (listener: (message: ManagerMessage) => void): void => {
    this.#listener = listener;
  };

  /** Connects as soon as there is a listener. */
  readonly onOpen = (listener: (greeting: Greeting) => void): void => {
    this.#opened = listener;
    void this.#connect();
  };

  readonly onClose = (listener: () => void): void => void this.#closers.push(listener);

  readonly silentMs = (): number => this.#channel?.silentMs() ?? Infinity;

  readonly wasRefused = (): boolean => this.#wasRefused || this.#options.isCopy === true;

  readonly close = (): void => {
    if (this.#closing.signal.aborted) return;
    this.#closing.abort();
    this.#channel?.close();
    for (const close of this.#closers) close();
  };

  /** Leaves the current manager or a delay, because there is a new leader. */
  readonly reconnect = (): void => {
    this.#backoffMs = backoffMs.first;
    this.#channel?.close();
    if (this.#cancelRetry === null) return;
    this.#cancelRetry();
    void this.#connect();
  };

  async #connect(): Promise<void> {
    const { dial, clock, log } = this.#options;
    const { signal } = this.#closing;
    this.#cancelRetry = null;
    const beganMs = clock.monotonicMs();
    try {
      const connection = await dial(signal);
      if (signal.aborted) return void connection.socket.destroy();
      this.#isGreeted = false;
      this.#channel = openChannel({
        connection,
        clock,
        silentBeatsMax: silentBeatsMax.agent,
        answersBeats: true,
        onMessage: (value) => this.#receive(value),
        onClose: (reason) => {
          log.warn('session.lost', { reason });
          this.#options.onProblem?.(reason);
          this.#retry();
        },
      });
      log.info('session.open', { isWebSocket: connection.framing !== undefined });
    } catch (error) {
      this.#wasRefused ||= isAppError(error, 'DAEMON_NOT_ADMITTED');
      log.warn('session.not-opened', { error: String(error) });
      this.#options.onProblem?.(error instanceof Error ? error.message : String(error));
      this.#retry(clock.monotonicMs() - beganMs);
    }
  }

  /**
   * If a manager accepts connections and closes them immediately, the delay between attempts also increases.
   * `spentMs`: the failed attempt counts towards the delay, so that a manager that was silent is found soon.
   */
  #retry(spentMs: number = 0): void {
    this.#channel = null;
    if (this.#closing.signal.aborted) return;
    const waitMs = Math.max(0, this.#backoffMs * (0.5 + this.#options.random.float() / 2) - spentMs);
    this.#backoffMs = Math.min(this.#backoffMs * 2, backoffMs.most);
    this.#cancelRetry = this.#options.clock.after(waitMs, () => void this.#connect(), true);
  }

  #leaveRefused(reason: string): void {
    this.#wasRefused = true;
    this.#backoffMs = backoffMs.most;
    this.#options.onRefused?.(reason);
    this.#channel?.close();
  }

  #receive(value: unknown): void {
    const message = parseTolerant(linkMessageShape, value, 'message');
    if (message.kind === 'refused') {
      this.#options.log.error('session.message-not-understood', {
        code: 'WIRE_BAD_JSON',
        problems: problemsText(message.problems),
      });
      return;
    }
    this.#backoffMs = backoffMs.first;
    if (message.value.kind === 'managers') {
      const { managers, formerManagers, otherAddresses, needsHeld = true } = message.value;
      this.#options.onManagers({ managers, formerManagers, otherAddresses });
      if (this.#isGreeted) return;
      this.#isGreeted = true;
      this.#opened({ needsHeld });
    } else if (message.value.kind === 'call') this.#options.onCall(message.value.callId);
    else if (message.value.kind === 'role') this.#options.onRole();
    else if (message.value.kind === 'refused') this.#leaveRefused(message.value.reason);
    else {
      this.#options.onProblem?.(null);
      this.#listener(message.value);
    }
  }
}

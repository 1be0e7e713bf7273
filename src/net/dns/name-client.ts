import { connect } from 'node:net';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { isAppError } from '../../base/app-error.ts';
import { formatIp } from '../../base/cidr.ts';
import type { Ip } from '../../base/cidr.ts';
import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { ensureDir } from '../../os/files.ts';
import { buildOf, killServices, startNodeService } from '../../os/node-service.ts';
import { workerUrl } from '../../os/worker-files.ts';
import type { ForwardedPort, PortSocket } from '../port-forwarder.ts';
import { handedOn, sendMessage } from './control.ts';
import type { HandedSockets, NameState } from './control.ts';
import { NameLink } from './name-link.ts';
import type { Hello } from './name-link.ts';
import { closeSockets, openAllSockets } from './sockets.ts';

/**
 * A server that ran for a while is restarted immediately; if it keeps crashing, the delay doubles each time.
 */
const retryMsFirst = 50;
const retryMsMax = 5_000;
const livedMs = 10_000;
/**
 * How long the server has to respond, for each attempt. On a busy machine, it may need longer than a server
 * that hangs should be given at first.
 */
const answerMsOfAttempts = [15_000, 30_000, 60_000] as const;

/**
 * The daemon's side of the DNS server: starts it with the first network, sends it all changes, replaces a
 * server of another version, and restarts it if it crashes or hangs. It keeps running when the daemon exits.
 */
export class NameClient {
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #dir: string;
  readonly #socketPath: string;
  readonly #build: string;
  readonly #argv: readonly string[];
  readonly #ports: () => readonly ForwardedPort[];
  #link: NameLink | null = null;
  /** Gateways whose queries wait in their sockets for a DNS server that is starting. */
  #waitingAt: ReadonlySet<string> = new Set();
  #desired: { readonly state: NameState; readonly gateways: readonly Ip[] } | null = null;
  #work: Promise<unknown> = Promise.resolve();
  #isClosed = false;
  #answerMs: number = answerMsOfAttempts[0];
  #startedMs = Number.NEGATIVE_INFINITY;
  #retryMs = 0;
  #cancelRetry = (): void => undefined;

  constructor(options: {
    readonly runRoot: string;
    readonly clock: Clock;
    readonly log: Log;
    readonly upstreamPort: number;
    /** The ports that the server has to forward at this moment. */
    readonly ports: () => readonly ForwardedPort[];
  }) {
    this.#ports = options.ports;
    this.#clock = options.clock;
    this.#log = options.log;
    this.#dir = join(options.runRoot, 'names');
    this.#socketPath = join(this.#dir, 'socket');
    const program = fileURLToPath(workerUrl('names'));
    this.#build = buildOf(program);
    this.#argv = [
      program,
      this.#socketPath,
      join(this.#dir, 'errors'),
      this.#build,
      String(options.upstreamPort),
    ];
  }

  /**
   * Resolves when queries are answered according to the state. In: the gateways of its networks. Errors:
   * NET_DNS_ADDRESS_IN_USE.
   */
  serve(state: NameState, gateways: readonly Ip[]): Promise<void> {
    this.#desired = { state, gateways };
    return this.#inTurn(() => this.#serve());
  }

  /** Sends what has changed in the ports. */
  refresh(): Promise<void> {
    return this.#inTurn(() => this.#serve());
  }

  /** The sockets of published ports that a running server has from an earlier daemon. */
  async findPorts(): Promise<readonly PortSocket[]> {
    const found: PortSocket[] = [];
    await this.#inTurn(async () => {
      this.#link ??= await this.#findRunning(({ ports }) => void found.push(...ports));
    });
    return found;
  }

  /** The DNS server keeps running. */
  async close(): Promise<void> {
    this.#cancelRetry();
    // A server that is still starting has not received a state yet.
    if (this.#waitingAt.size > 0) await this.#link?.listening.catch(() => undefined);
    await this.#work;
    this.#isClosed = true;
    this.#link?.close();
  }

  /** Stops the DNS server, whatever its version. */
  async end(): Promise<void> {
    this.#cancelRetry();
    this.#isClosed = true;
    await this.#work;
    this.#link?.close();
    await killServices(this.#socketPath, this.#clock);
  }

  #inTurn(job: () => Promise<void>): Promise<void> {
    const done = this.#work.then(job);
    this.#work = done.catch(() => undefined);
    return done;
  }

  /**
   * A server without networks may exit while it is told about the next one: the next attempt starts a new one.
   * One that did not respond in time gets the complete state again, on a new connection.
   */
  async #serve(): Promise<void> {
    let failure: unknown;
    for (const answerMs of answerMsOfAttempts) {
      this.#answerMs = answerMs;
      try {
        return await this.#serveOnce();
      } catch (error) {
        if (this.#link !== null || isAppError(error)) throw error;
        this.#log.warn('net.names-retry', { error: String(error) });
        failure = error;
      }
    }
    throw failure;
  }

  async #serveOnce(): Promise<void> {
    const desired = this.#desired;
    if (desired === null || this.#isClosed) return;
    this.#link ??= await this.#findRunning();
    if (this.#link === null) {
      if (desired.gateways.length === 0) return;
      this.#link = await this.#start(desired.gateways);
    }
    const link = this.#link;
    if (this.#waitingAt.size > 0) {
      if (desired.gateways.every((one) => this.#waitingAt.has(formatIp(one)))) return;
      await link.listening;
    }
    await link.update(desired.state, this.#ports());
    link.watch(() => this.#kill());
  }

  /** Its connection then closes, which starts the next one. */
  #kill(): void {
    this.#log.error('net.names-hang', { message: 'the DNS server does not answer, and is replaced' });
    killServices(this.#socketPath, this.#clock).catch((error: unknown) =>
      this.#log.error('net.names', { error: String(error) }),
    );
  }

  /**
   * Connects to a running DNS server of the same version: one of another version is replaced first, one that
   * hangs is killed. null: there is none.
   */
  async #findRunning(onHello: (hello: Hello) => void = () => undefined): Promise<NameLink | null> {
    for (let attempt = 0; attempt < 2; attempt += 1) {
      const socket = await connected(this.#socketPath);
      if (socket === null) return null;
      const link = this.#open(socket, { isStarting: false });
      try {
        const hello = await link.hello;
        onHello(hello);
        if (hello.build === this.#build) return link;
        await link.replace(this.#argv);
        this.#log.info('net.names-replaced', { build: this.#build });
      } catch (error) {
        this.#log.warn('net.names-not-replaced', { error: String(error) });
      }
      link.close();
    }
    await killServices(this.#socketPath, this.#clock);
    return null;
  }

  /**
   * Does not wait for the server to start: it inherits its sockets, in which queries wait. When it is ready,
   * it receives the latest state.
   */
  async #start(gateways: readonly Ip[]): Promise<NameLink> {
    this.#startedMs = this.#clock.monotonicMs();
    await ensureDir(this.#dir);
    const sockets = await this.#openAll(gateways);
    try {
      const fds = sockets.flatMap((one) => [one.udpFd, one.tcpFd]);
      const service = startNodeService({ argv: this.#argv, errorFile: join(this.#dir, 'errors'), fds });
      service.onEnd((why) => this.#log.info('net.names-ended', { why }));
      sendMessage(service.connection, { kind: 'sockets', sockets: handedOn(sockets) });
      const link = this.#open(service.connection, { isStarting: true });
      this.#waitingAt = new Set(sockets.map((one) => one.gateway));
      link.listening.then(
        () => {
          this.#waitingAt = new Set();
          this.#inTurn(() => this.#serve()).catch((error: unknown) =>
            this.#log.error('net.names', { error: String(error) }),
          );
        },
        () => undefined,
      );
      return link;
    } finally {
      for (const one of sockets) closeSockets(one);
    }
  }

  /** If a daemon crashed just after starting a server, that server has the sockets but no state. */
  async #openAll(gateways: readonly Ip[]): Promise<readonly HandedSockets[]> {
    try {
      return openAllSockets(gateways);
    } catch (error) {
      if (!isAppError(error, 'NET_DNS_ADDRESS_IN_USE')) throw error;
      await killServices(this.#socketPath, this.#clock);
      return openAllSockets(gateways);
    }
  }

  #open(socket: Socket, { isStarting }: { readonly isStarting: boolean }): NameLink {
    const onClose = (link: NameLink): void => {
      if (this.#link !== link) return;
      this.#link = null;
      this.#waitingAt = new Set();
      this.#revive();
    };
    return new NameLink(socket, {
      clock: this.#clock,
      log: this.#log,
      answerMs: this.#answerMs,
      isStarting,
      onClose,
    });
  }

  #revive(): void {
    if (this.#isClosed || this.#desired === null || this.#desired.gateways.length === 0) return;
    this.#cancelRetry();
    if (this.#clock.monotonicMs() - this.#startedMs > livedMs) this.#retryMs = 0;
    const again = (): void => {
      this.#inTurn(() => this.#serve()).catch((error: unknown) => {
        this.#log.error('net.names', { error: String(error) });
        this.#revive();
      });
    };
    this.#cancelRetry = this.#clock.after(this.#retryMs, again, true);
    this.#retryMs = Math.min(Math.max(this.#retryMs * 2, retryMsFirst), retryMsMax);
  }
}

function connected(path: string): Promise<Socket | null> {
  return new Promise((resolve) => {
    const socket = connect({ path });
    socket.once('error', () => resolve(null));
    socket.once('connect', () => resolve(socket));
  });
}

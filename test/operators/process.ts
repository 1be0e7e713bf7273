import { Duplex } from 'node:stream';
import type { Clock } from '../../src/base/clock.ts';
import type { World } from './world.ts';

export const epochMs = Date.UTC(2030, 0, 1);
const latencyMs = 1;

type Task = { readonly run: () => void; readonly isTimer: boolean };

/** Until when a machine's packets are lost, in each direction. TCP delivers their content afterwards. */
export type Outage = { inUntilMs: number; outUntilMs: number };

/** An event loop on virtual time, which can stall and be killed. Its code only runs from its timers and events. */
export class Process {
  readonly clock: Clock;
  readonly sockets: Set<Duplex> = new Set();
  state: 'running' | 'stalled' | 'dead' = 'running';
  /** When its state has last changed. */
  sinceMs: number;
  readonly #world: World;
  #waiting: Task[] = [];
  /** The time that its monotonic clock has not counted. */
  #suspendedMs = 0;

  readonly #outage: Outage;

  constructor(world: World, outage: Outage = { inUntilMs: 0, outUntilMs: 0 }) {
    this.#outage = outage;
    this.#world = world;
    this.sinceMs = world.nowMs;
    this.clock = {
      nowMs: () => epochMs + Math.floor(world.nowMs),
      monotonicMs: () => world.nowMs - this.#suspendedMs,
      after: (ms, run) => this.#timer(ms, run),
      sleep: (ms, signal) =>
        new Promise((resolve, reject) => {
          signal?.throwIfAborted();
          signal?.addEventListener('abort', () => reject(signal.reason), { once: true });
          this.#timer(ms, resolve);
        }),
    };
  }

  /** Handles an event as soon as it can, in order. */
  handle(run: () => void, isTimer: boolean = false): void {
    if (this.state === 'running' && this.#waiting.length === 0) run();
    else if (this.state !== 'dead') this.#waiting.push({ run, isTimer });
  }

  /** `isSuspended`: its monotonic clock stands still, too. */
  stall(ms: number, isSuspended: boolean): void {
    this.#become('stalled');
    this.#world.scheduler.after(ms, () => {
      if (this.state === 'dead') return;
      if (isSuspended) this.#suspendedMs += ms;
      // It may have stopped just before its timers, or just before it read its sockets.
      const order = this.#world.random.float() < 0.5 ? 1 : -1;
      this.#waiting.sort((a, b) => order * (Number(a.isTimer) - Number(b.isTimer)));
      this.#become('running');
      this.#catchUp();
    });
  }

  /** Without power, nobody closes its connections. */
  kill({ hasPower }: { readonly hasPower: boolean }): void {
    this.#become('dead');
    if (hasPower) for (const socket of this.sockets) socket.emit('killed');
  }

  /** A connection to another process: this end, and the other one. */
  connect(other: Process): readonly [Duplex, Duplex] {
    const near: Duplex = this.#socket(other, () => far);
    const far: Duplex = other.#socket(this, () => near);
    return [near, far];
  }

  #socket(other: Process, peer: () => Duplex): Duplex {
    const send = (run: () => void): void => {
      const openMs = other === this ? 0 : Math.max(this.#outage.outUntilMs, other.#outage.inUntilMs);
      this.#world.scheduler.at(Math.max(this.#world.nowMs, openMs) + latencyMs, () => other.handle(run));
    };
    const close = (): void => send(() => peer().destroy());
    const socket = new Duplex({
      read: () => undefined,
      writev: (parts, done) => {
        const bytes = Buffer.concat(parts.map((one) => one.chunk));
        send(() => peer().destroyed || peer().push(bytes));
        done();
      },
    });
    this.sockets.add(socket);
    return socket.on('killed', close).on('close', () => {
      this.sockets.delete(socket);
      close();
    });
  }

  #timer(ms: number, run: () => void): () => void {
    const { scheduler } = this.#world;
    const dueMs = this.#world.nowMs + ms;
    const suspendedMs = this.#suspendedMs;
    let isCancelled = false;
    const fire = (): void => {
      if (isCancelled) return;
      const atMs = dueMs + (this.#suspendedMs - suspendedMs);
      if (atMs > this.#world.nowMs) event = scheduler.at(atMs, () => this.handle(fire, true));
      else run();
    };
    let event = scheduler.at(dueMs, () => this.handle(fire, true));
    return () => {
      isCancelled = true;
      scheduler.cancel(event);
    };
  }

  #catchUp(): void {
    if (this.state !== 'running') return;
    this.#waiting.shift()?.run();
    if (this.#waiting.length > 0) this.#world.scheduler.after(0, () => this.#catchUp());
  }

  #become(state: Process['state']): void {
    this.state = state;
    this.sinceMs = this.#world.nowMs;
  }
}

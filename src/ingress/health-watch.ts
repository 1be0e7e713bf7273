import { isAppError } from '../base/app-error.ts';
import type { RoutedService } from '../model/ingress/ingress.ts';
import { isCutOff } from './cut-off.ts';
import { type Lease, leaseCommands } from './health-config.ts';
import type { ProxyOptions } from './proxy.ts';

type Parts = Pick<ProxyOptions, 'clock' | 'log' | 'cluster'> & {
  readonly services: () => readonly RoutedService[];
  /** Sends commands to the current worker. Errors: INGRESS_PROXY_FAILED. */
  readonly tell: (commands: readonly string[]) => Promise<string>;
  readonly onSilent: () => void;
};

const renewMs = 1_000;
const leaseS = 10;
/** While the daemon restarts, or HAProxy loads its files. The leader waits as long for a daemon that restarts. */
const pauseS = 30;
/** If a node dies, the leader takes its containers out of the routes within this time. */
const cutOffMs = 7_000;
/** A proxy hangs if it has been silent for this long, and for several attempts: the daemon itself may have stalled. */
const silentMsMax = 12_000;
const silencesMax = 3;

/** Renews the lease behind the health path, and notices a proxy that no longer answers. */
export class HealthWatch {
  readonly #parts: Parts;
  #serial: number;
  #cutOffSinceMs: number | null = null;
  #isCutOff = false;
  #isPaused = false;
  /** When each attempt has begun that got no answer, since the last answer. */
  #silencesMs: number[] = [];
  #renewal: Promise<void> = Promise.resolve();
  #cancel: (() => void) | null = null;

  constructor(parts: Parts) {
    this.#parts = parts;
    this.#serial = Math.round(parts.clock.nowMs());
  }

  /** For the files of a new worker. */
  get firstLease(): Lease {
    return this.#lease(0, pauseS);
  }

  /** Does nothing if it is watching already. */
  start(): void {
    if (this.#cancel === null) this.#renewAfter(0);
  }

  stop(): void {
    this.#cancel?.();
    this.#cancel = null;
    this.#silencesMs = [];
  }

  /** The proxy takes no commands during this work. */
  async around(work: () => Promise<void>): Promise<void> {
    this.#isPaused = true;
    try {
      await this.#renew(pauseS);
      await work();
    } finally {
      this.#isPaused = false;
    }
  }

  /** Leaves the next daemon the time to start. */
  async close(): Promise<void> {
    if (this.#cancel === null) return;
    this.stop();
    await this.#renew(pauseS);
  }

  #renewAfter(ms: number): void {
    const run = async (): Promise<void> => {
      this.#judge();
      if (!this.#isPaused) await this.#renew(leaseS);
      if (!this.#hangs() || this.#cancel !== cancel) return;
      this.#silencesMs = [];
      this.#parts.onSilent();
    };
    const again = (): void => {
      if (this.#cancel === cancel) this.#renewAfter(renewMs);
    };
    const cancel = this.#parts.clock.after(ms, () => void run().finally(again), true);
    this.#cancel = cancel;
  }

  /** One after the other, so that a short lease never overtakes a long one. */
  #renew(seconds: number): Promise<void> {
    const send = async (): Promise<void> => {
      const beganMs = this.#parts.clock.monotonicMs();
      try {
        await this.#parts.tell(leaseCommands(this.#lease((this.#serial += 1), seconds)));
        this.#silencesMs = [];
      } catch (error) {
        if (!isAppError(error, 'INGRESS_PROXY_FAILED')) throw error;
        this.#silencesMs.push(beganMs);
      }
    };
    return (this.#renewal = this.#renewal.then(send, send));
  }

  #hangs(): boolean {
    const [firstMs = Infinity] = this.#silencesMs;
    const silentMs = this.#parts.clock.monotonicMs() - firstMs;
    return !this.#isPaused && this.#silencesMs.length >= silencesMax && silentMs >= silentMsMax;
  }

  #lease(serial: number, seconds: number): Lease {
    const managers = this.#parts.cluster?.otherManagers() ?? [];
    return { serial, seconds, isCutOff: this.#isCutOff, managers };
  }

  #judge(): void {
    const { cluster, services, clock, log } = this.#parts;
    const nowMs = clock.monotonicMs();
    const seemsCutOff = cluster !== undefined && isCutOff(services(), cluster.surroundings());
    this.#cutOffSinceMs = seemsCutOff ? (this.#cutOffSinceMs ?? nowMs) : null;
    const isNow = nowMs - (this.#cutOffSinceMs ?? nowMs) >= cutOffMs;
    if (isNow && !this.#isCutOff)
      log.warn('ingress.cut-off', {
        message: "the health path fails: this node can't reach the containers that its routes need",
      });
    if (!isNow && this.#isCutOff) log.info('ingress.reconnected');
    this.#isCutOff = isNow;
  }
}

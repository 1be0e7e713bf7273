import { isAppError } from '../../base/app-error.ts';
import type { Clock } from '../../base/clock.ts';
import type { Random } from '../../base/random.ts';
import type { MemberId } from '../../raft/types.ts';
import { Listeners } from '../store/current-state.ts';
import { tryWriting } from './check-etcd.ts';
import type { EtcdConnection } from './connection.ts';
import { removed } from './errors.ts';
import { isPresent, put } from './messages.ts';

export type LeaseOptions = {
  readonly memberId: MemberId;
  readonly seconds: number;
  readonly clock: Clock;
  readonly random: Random;
};

/** Shares of the lease's time. The rest after `trusted` allows for clocks with different speeds. */
export const leaseShares = { renewEvery: 0.2, response: 0.4, trusted: 0.8 } as const;
const revokeMsMax = 1_000;
const renewalsPerQuotaCheck = 5;

/** This manager's lease in etcd, with the key that shows that it is alive. */
export class Lease {
  /** 0: there is none. */
  id = 0;
  /** The revision of this process's first write, which no other process has; 0 before that. */
  startRevision = 0;
  /** etcd has refused the last write, or a trial of one, because of its quota. */
  isFull = false;
  /** It has become valid or invalid. */
  readonly changes: Listeners<void> = new Listeners();
  readonly #options: LeaseOptions;
  #untilMs = -Infinity;
  #renewals = 0;
  #isAnnounced = false;
  #isRevoked = false;
  #cancelTimer: () => void = () => undefined;

  constructor(options: LeaseOptions) {
    this.#options = options;
  }

  /** Whether it can't have expired: the time counts from when the last successful renewal was sent. */
  get isValid(): boolean {
    return this.#options.clock.monotonicMs() < this.#untilMs;
  }

  /** Renews it, or gets a new one. Errors: MANAGER_REMOVED, and those of the connection. */
  async keep(etcd: EtcdConnection): Promise<void> {
    const { clock, seconds } = this.#options;
    const sentMs = clock.monotonicMs();
    if (this.id !== 0 && (await etcd.renew(this.id, seconds * 1000 * leaseShares.response)))
      this.#extend(sentMs);
    else this.#forget();
    if (this.#isRevoked) return;
    try {
      if (this.id === 0) await this.#grant(etcd);
      // While etcd is full, this write finds out when it has room again.
      if (!this.#isAnnounced || this.isFull) await this.#announce(etcd);
      else if ((this.#renewals += 1) % renewalsPerQuotaCheck === 0) await tryWriting(etcd);
    } catch (error) {
      if (!isAppError(error, 'MANAGER_STORE_FULL')) throw error;
      this.isFull = true;
    }
  }

  /** etcd deletes the keys of the lease at once, so another manager can lead. Without a connection, it expires. */
  async revoke(etcd: EtcdConnection | null): Promise<void> {
    const { id } = this;
    this.#isRevoked = true;
    this.#forget();
    if (id !== 0) await etcd?.revoke(id, revokeMsMax).catch(() => undefined);
  }

  async #grant(etcd: EtcdConnection): Promise<void> {
    const { clock, random, seconds } = this.#options;
    // NOTE: the IDs that etcd chooses don't fit into a number.
    const id = 1 + Buffer.from(random.bytes(6)).readUIntBE(0, 6);
    const sentMs = clock.monotonicMs();
    await etcd.grant(id, seconds);
    this.id = id;
    this.#extend(sentMs);
  }

  async #announce(etcd: EtcdConnection): Promise<void> {
    const { memberId } = this.#options;
    const { keys } = etcd;
    const { isDone, revision } = await etcd.txn({
      compare: [isPresent(keys.writer(memberId))],
      success: [put(keys.alive(memberId), '', this.id)],
    });
    if (!isDone) throw removed(memberId);
    this.startRevision ||= revision;
    [this.#isAnnounced, this.isFull] = [true, false];
  }

  #extend(sentMs: number): void {
    const { clock, seconds } = this.#options;
    // NOTE: after a stall, the timer may not have fired yet.
    if (!this.isValid) this.changes.call();
    this.#untilMs = sentMs + seconds * 1000 * leaseShares.trusted;
    this.#cancelTimer();
    this.#cancelTimer = clock.after(
      Math.max(0, this.#untilMs - clock.monotonicMs()),
      () => this.#distrust(),
      true,
    );
    this.changes.call();
  }

  #forget(): void {
    [this.id, this.#isAnnounced] = [0, false];
    this.#distrust();
  }

  #distrust(): void {
    this.#cancelTimer();
    this.#untilMs = -Infinity;
    this.changes.call();
  }
}

import { AppError, isAppError } from '../../base/app-error.ts';
import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { waitUntil } from '../../base/wait-until.ts';
import { Listeners } from '../store/current-state.ts';
import type { EtcdAccess } from './access.ts';
import { connectEtcd, type EtcdConnection, responseMsMax } from './connection.ts';
import { unavailable } from './errors.ts';
import type { Replica } from './replica.ts';

export type LinkOptions = {
  readonly access: EtcdAccess;
  readonly clock: Clock;
  readonly log: Log;
  readonly replica: Replica;
  /** Calls wait this long for another member of etcd before they fail. */
  readonly graceMs: number;
  /** The time that a call has, with all its attempts. */
  readonly callMsMax: number;
  /** The last step before a connection is used. */
  readonly prepare: (etcd: EtcdConnection) => Promise<void>;
};

const retryMsMin = 100;
const retryMsMax = 2_000;

/** No other member of etcd and no later attempt can help. */
const final: readonly string[] = [
  'MANAGER_ETCD_REWOUND',
  'MANAGER_ETCD_FORMAT',
  'MANAGER_FEATURE_LEVEL',
  'MANAGER_ENTRY_UNKNOWN',
  'MANAGER_REMOVED',
  'BASE_INTERNAL',
];

/**
 * Keeps one connection to etcd, on which the replica has caught up and watches. Every failure has the same
 * remedy: connect to the next member, and catch up again.
 */
export class Link {
  /** null while there is none. */
  current: EtcdConnection | null = null;
  /** Why there is none. */
  problem: AppError | null = null;
  /** The replica or the connection has changed. */
  readonly changes: Listeners<void> = new Listeners();
  readonly #options: LinkOptions;
  readonly #end: AbortController = new AbortController();
  #newest: EtcdConnection | null = null;
  #lostMs = -Infinity;
  #confirming: Promise<unknown> = Promise.resolve();
  #nextConfirm: Promise<void> | null = null;

  constructor(options: LinkOptions) {
    this.#options = options;
    options.replica.steps.add(() => this.changes.call());
  }

  /** It will never connect again; `problem` says why. */
  get isEnded(): boolean {
    return this.#end.signal.aborted;
  }

  /** The problem, once waiting for a connection is pointless. */
  get outage(): AppError | null {
    const { clock, graceMs } = this.#options;
    return this.isEnded || clock.monotonicMs() - this.#lostMs >= graceMs ? this.problem : null;
  }

  /** Makes the first connection. Errors: those of `connectEtcd`, `Replica.catchUp` and `prepare`. */
  async start(): Promise<void> {
    const { lost } = await this.#connect();
    void this.#keepConnected(lost);
  }

  end(reason: AppError): void {
    if (this.isEnded) return;
    this.#end.abort(reason);
    this.#newest?.close(reason);
    [this.current, this.problem] = [null, reason];
    this.changes.call();
  }

  /** Waits for a connection. Errors: MANAGER_NO_LEADER with the problem, MANAGER_CLOSED. */
  async connection(): Promise<EtcdConnection> {
    await this.until(() => this.current?.failure === null, this.#options.graceMs);
    if (this.current?.failure === null) return this.current;
    throw unavailable(this.problem ?? this.current?.failure ?? late());
  }

  /** Repeats a call that is safe to repeat while connections fail. Errors: as `connection`, and those of the call. */
  async repeat<T>(call: (etcd: EtcdConnection) => Promise<T>): Promise<T> {
    const { clock, callMsMax } = this.#options;
    const untilMs = clock.monotonicMs() + callMsMax;
    for (;;) {
      const etcd = await this.connection();
      try {
        return await call(etcd);
      } catch (error) {
        if (etcd.failure === null) throw error;
        if (clock.monotonicMs() >= untilMs) throw unavailable(etcd.failure);
      }
    }
  }

  /** Resolves when the replica has every record that was written before the call. Errors: as `connection`. */
  confirm(): Promise<void> {
    // NOTE: a read that is under way may have missed a write; all who come meanwhile share the next one.
    this.#nextConfirm ??= this.#confirming.then(() => {
      const next = this.repeat((etcd) => this.checkTail(etcd));
      this.#confirming = next.catch(() => undefined);
      this.#nextConfirm = null;
      return next;
    });
    return this.#nextConfirm;
  }

  /** One attempt of `confirm`. It also notices a watch that has silently stopped. */
  async checkTail(etcd: EtcdConnection): Promise<void> {
    const { replica } = this.#options;
    const known = replica.position.records;
    const records = (await etcd.get(etcd.keys.tail))?.version ?? 0;
    if (records < known) throw etcd.giveUp('its log has become shorter');
    await this.expect(etcd, () => replica.position.records >= records);
  }

  /** Waits for something that the watch must bring, and ends the connection if it doesn't. */
  async expect(etcd: EtcdConnection, isThere: () => boolean): Promise<void> {
    await this.until(() => isThere() || etcd.failure !== null, responseMsMax);
    if (!isThere()) throw etcd.giveUp('its watch has stopped');
  }

  /** Resolves when the condition holds, at an outage, or after `msMax`. */
  until(isDone: () => boolean, msMax: number): Promise<void> {
    return waitUntil(() => isDone() || this.outage !== null, this.changes.add, {
      clock: this.#options.clock,
      msMax,
    });
  }

  /** `lost` resolves with the reason when the connection has ended. */
  async #connect(): Promise<{ readonly lost: Promise<AppError> }> {
    const { access, clock, replica, prepare } = this.#options;
    const { signal } = this.#end;
    const etcd = await connectEtcd({ access, clock, signal, last: this.#newest?.endpoint ?? '' });
    this.#newest = etcd;
    try {
      signal.throwIfAborted();
      const revision = await replica.catchUp(etcd);
      const lost = etcd
        .watch(etcd.keys.watched, revision + 1, (events) => {
          try {
            if (etcd.failure === null) replica.take(events);
          } catch (error) {
            throw asAppError(error);
          }
        })
        .catch(asAppError);
      await prepare(etcd);
      signal.throwIfAborted();
      [this.current, this.problem] = [etcd, null];
      this.changes.call();
      return { lost };
    } catch (error) {
      etcd.close(asAppError(error));
      throw error;
    }
  }

  async #keepConnected(first: Promise<AppError>): Promise<void> {
    const { clock, log, graceMs } = this.#options;
    let [problem, retryMs] = [await first, 0];
    while (!this.isEnded) {
      if (problem.message !== this.problem?.message)
        log.warn('store.etcd-lost', {
          code: problem.code,
          message: problem.message,
          hint: problem.hint,
        });
      if (final.includes(problem.code)) return this.end(problem);
      if (this.current !== null) {
        this.#lostMs = clock.monotonicMs();
        // NOTE: a timer may fire a moment early.
        clock.after(graceMs + 5, () => this.changes.call(), true);
      }
      [this.current, this.problem] = [null, problem];
      this.changes.call();
      try {
        await clock.sleep(retryMs, this.#end.signal);
        retryMs = Math.min(retryMsMax, Math.max(retryMsMin, retryMs * 2));
        const { lost } = await this.#connect();
        log.info('store.etcd-connected', { endpoint: this.#newest?.endpoint });
        const sinceMs = clock.monotonicMs();
        problem = await lost;
        if (clock.monotonicMs() - sinceMs > retryMsMax) retryMs = 0;
      } catch (error) {
        problem = asAppError(error);
      }
    }
  }
}

function asAppError(error: unknown): AppError {
  return isAppError(error)
    ? error
    : new AppError({
        code: 'BASE_INTERNAL',
        message: `the store has failed: ${String(error)}`,
        cause: error,
      });
}

function late(): AppError {
  return new AppError({ code: 'MANAGER_ETCD_UNREACHABLE', message: 'there is no connection to etcd' });
}

import { AppError, messageOf } from '../base/app-error.ts';
import { type Clock, timeout } from '../base/clock.ts';
import { isFinal, pauseMsAfter, type Pauses } from '../base/failure.ts';
import type { Log } from '../base/log.ts';
import { humanDuration } from '../base/units.ts';
import type { View } from '../cluster/state/view.ts';
import type { StoredObject } from '../model/objects.ts';
import type { ClusterStore, Commit } from './store/store.ts';
import { whileLeading } from './while-leading.ts';

/** One piece of work. Two with the same key never run at the same time. */
export type Due = {
  readonly key: string;
  /** By the wall clock. Absent: now. */
  readonly atMs?: number;
  /** What the work depends on. When that changes, the pause of the key ends, and its failures are forgotten. */
  readonly basis?: string;
  /** Its signal is aborted when the key is no longer due. */
  readonly isCancellable?: boolean;
  /** The pause before its first run with this basis. */
  readonly delayMs?: number;
  readonly pauses?: Pauses;
};

/** `count`: how many attempts in a row have failed. */
export type Failure = { readonly error: unknown; readonly isFinal: boolean; readonly count: number };

export type Controller<Work extends Due = Due> = {
  readonly name: string;
  readonly deadlineMs?: number;
  /** Whether a commit may change what is due. */
  concerns(commit: Commit): boolean;
  /** All work, also what is running, with the most urgent first. It changes nothing. */
  due(view: View): readonly Work[];
  /** Whether this work may start beside the other. Absent: always. */
  hasRoom?(work: Work, running: readonly Work[]): boolean;
  /** Out: the pause before this key runs again, if it stays due. */
  run(work: Work, signal: AbortSignal): Promise<number | void>;
  /** Reports a failure, instead of the log. Work is tried again while it is due, so this sets a final one aside. */
  noteFailure?(work: Work, failure: Failure): Promise<void> | void;
};

/** `signal` is aborted when the term ends. `wake` is for a change of what is due that no commit shows. */
export type Term = { readonly signal: AbortSignal; readonly wake: () => void };

/** What the leader does for one feature. */
export type Duty = {
  /** In: the objects of a commit; at the beginning of a term, all services, volumes and records. */
  readonly isNeeded: (objects: readonly StoredObject[], view: View) => boolean;
  /** Called once in each term, as soon as the duty is needed. */
  readonly load: (term: Term) => Promise<readonly Controller[]>;
};

export type RunnerParts = {
  readonly store: Pick<ClusterStore, 'view' | 'onCommit' | 'leadership' | 'onLeadership'>;
  readonly clock: Clock;
  readonly log: Log;
};

/** Timers don't count the time in which a laptop sleeps, or by which the clock is set. */
export const timerMsMax = 15_000;
const defaultPauses: Pauses = { firstMs: 2_000, longestMs: timerMsMax };

/** Performs the duties whenever this manager is the leader. Out: ends that for good. */
export function runDuties(parts: RunnerParts, duties: readonly Duty[]): () => void {
  const { store, log } = parts;
  return whileLeading(store, (signal) => {
    const waiting = new Set(duties);
    const notice = (objects: readonly StoredObject[], view: View): void => {
      for (const duty of waiting)
        if (duty.isNeeded(objects, view) && waiting.delete(duty))
          perform(parts, duty, signal).catch((error: unknown) =>
            log.error('manager.duty-failed', { error: String(error) }),
          );
    };
    const unsubscribe = store.onCommit(({ events }) =>
      notice(
        events.map((one) => one.object),
        store.view(),
      ),
    );
    signal.addEventListener('abort', unsubscribe);
    const { service, volume, record } = store.view().tables;
    notice([...service.values(), ...volume.values(), ...record.values()], store.view());
  });
}

async function perform(parts: RunnerParts, duty: Duty, signal: AbortSignal): Promise<void> {
  let runners: readonly Runner[] = [];
  const wake = (): void => runners.forEach((one) => one.wake());
  runners = (await duty.load({ signal, wake })).map((one) => new Runner(parts, one, signal));
  await Promise.all(runners.map((one) => one.run()));
}

/** `untilMs` is by the monotonic clock. */
type Pause = { readonly basis: string | undefined; readonly failures: number; readonly untilMs: number };

/** Runs the work of one controller during one term. */
class Runner {
  readonly #parts: RunnerParts;
  readonly #controller: Controller;
  readonly #term: AbortSignal;
  readonly #running = new Map<string, { readonly work: Due; readonly end: AbortController }>();
  readonly #pauses = new Map<string, Pause>();
  #woken = Promise.withResolvers<void>();

  constructor(parts: RunnerParts, controller: Controller, term: AbortSignal) {
    this.#parts = parts;
    this.#controller = controller;
    this.#term = term;
  }

  readonly wake = (): void => this.#woken.resolve();

  async run(): Promise<void> {
    const { store, clock } = this.#parts;
    const unsubscribe = store.onCommit((commit) => this.#controller.concerns(commit) && this.wake());
    this.#term.addEventListener('abort', () => {
      for (const { end } of this.#running.values()) end.abort();
      this.wake();
    });
    while (!this.#term.aborted) {
      this.#woken = Promise.withResolvers();
      let waitMs = defaultPauses.firstMs;
      try {
        waitMs = this.#startDue();
      } catch (error) {
        this.#warn('', error);
      }
      const cancel =
        waitMs === Infinity ? null : clock.after(Math.min(waitMs, timerMsMax), this.wake, true);
      await this.#woken.promise;
      cancel?.();
    }
    unsubscribe();
  }

  /** Out: the time until more work can start. */
  #startDue(): number {
    const { store, clock } = this.#parts;
    const all = new Map(this.#controller.due(store.view()).map((one) => [one.key, one]));
    for (const [key, { basis }] of this.#pauses)
      if (!all.has(key) || all.get(key)?.basis !== basis) this.#pauses.delete(key);
    for (const [key, { work, end }] of this.#running)
      if (work.isCancellable === true && !all.has(key)) end.abort();
    let waitMs = Infinity;
    for (const [key, work] of all) {
      if (this.#running.has(key)) continue;
      if (work.delayMs !== undefined && !this.#pauses.has(key)) this.#pause(work, work.delayMs, 0);
      const leftMs = Math.max(
        (work.atMs ?? -Infinity) - clock.nowMs(),
        (this.#pauses.get(key)?.untilMs ?? -Infinity) - clock.monotonicMs(),
      );
      if (leftMs > 0) waitMs = Math.min(waitMs, Math.ceil(leftMs));
      else if (this.#hasRoom(work)) void this.#start(work);
    }
    return waitMs;
  }

  #hasRoom(work: Due): boolean {
    const running = Array.from(this.#running.values(), (one) => one.work);
    return this.#controller.hasRoom?.(work, running) ?? true;
  }

  async #start(work: Due): Promise<void> {
    const { key, pauses = defaultPauses } = work;
    const end = new AbortController();
    this.#running.set(key, { work, end });
    let failures = (this.#pauses.get(key)?.failures ?? 0) + 1;
    // NOTE: work that stays due without a pause must not block the event loop.
    let pauseMs = 1;
    try {
      pauseMs = Math.max(pauseMs, (await this.#attempt(work, end.signal)) ?? 0);
      failures = 0;
    } catch (error) {
      if (!end.signal.aborted) {
        pauseMs = pauseMsAfter(failures, pauses, error);
        await this.#report(work, { error, isFinal: isFinal(error), count: failures });
      }
    }
    this.#pause(work, pauseMs, failures);
    this.#running.delete(key);
    this.wake();
  }

  #pause({ key, basis }: Due, ms: number, failures: number): void {
    this.#pauses.set(key, { basis, failures, untilMs: this.#parts.clock.monotonicMs() + ms });
  }

  async #attempt(work: Due, signal: AbortSignal): Promise<number | void> {
    const { deadlineMs } = this.#controller;
    if (deadlineMs === undefined) return this.#controller.run(work, signal);
    const message = `it took more than ${humanDuration(deadlineMs / 1000).toLowerCase()}`;
    using late = timeout(
      this.#parts.clock,
      deadlineMs,
      () => new AppError({ code: 'DAEMON_TIMEOUT', message }),
    );
    return await this.#controller.run(work, AbortSignal.any([signal, late]));
  }

  async #report(work: Due, failure: Failure): Promise<void> {
    if (this.#controller.noteFailure === undefined) return this.#warn(work.key, failure.error);
    try {
      await this.#controller.noteFailure(work, failure);
    } catch (error) {
      this.#warn(work.key, error);
    }
  }

  #warn(key: string, error: unknown): void {
    const fields = { of: this.#controller.name, key, error: messageOf(error) };
    if (!this.#term.aborted) this.#parts.log.warn('manager.step-failed', fields);
  }
}

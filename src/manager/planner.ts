import { AppError, isAppError } from '../base/app-error.ts';
import { assert } from '../base/assert.ts';
import type { Clock } from '../base/clock.ts';
import { randomHexId, randomId } from '../base/ids.ts';
import type { Log } from '../base/log.ts';
import { createPacer, type Pacer, runPaced } from '../base/pacer.ts';
import type { Random } from '../base/random.ts';
import { Draft, isOf, type IdGenerator } from '../cluster/decide/draft.ts';
import { concernedProjects, projectNames, convergeInSteps } from '../cluster/decide/converge.ts';
import type { View } from '../cluster/state/view.ts';
import type { Change } from '../model/transaction.ts';
import { isTooLong, partsOf } from './parts.ts';
import type { ClusterStore, Commit, Leadership } from './store/store.ts';

/**
 * A decision: returns the changes for a given state, and a result. It may be called again after a conflict.
 */
export type Decision<T> = (
  view: View,
  idGenerator: IdGenerator,
) => { readonly changes: readonly Change[]; readonly result: T };

type Job = {
  readonly run: (draft: Draft) => void;
  readonly resolve: (revision: number) => void;
  readonly reject: (error: unknown) => void;
};

/** `asked`: the changes that the commands and reports made themselves, by the keys of draft.ts. */
type Proposal = {
  readonly changes: readonly Change[];
  readonly requested: ReadonlySet<string>;
  readonly term: number;
};
type PartsToWrite = Pick<Proposal, 'changes' | 'requested'> & {
  readonly write: (part: readonly Change[]) => Promise<boolean>;
};

/** Others rarely write, so a conflict in each of this many attempts means that something is wrong. */
const attemptsMax = 20;
const leaderWaitMs = 5_000;
/** The last changes get this long when the manager is closed. */
const closeMsMax = 1_000;
/** The delay before writing consequences again: doubled each time, and reset after a successful write. */
const retryMs = { first: 500, most: 30_000 };

/**
 * The only writer of a leading manager. Commands and reports wait in one queue. All of them are decided
 * together, the deciders run until nothing changes, and the result is proposed as one entry: a report about
 * ten containers and its consequences need one write. Never re-entrant: the next batch begins when the
 * previous entry is committed.
 */
export class Planner {
  readonly #store: ClusterStore;
  readonly #clock: Clock;
  readonly #log: Log;
  readonly idGenerator: IdGenerator;
  readonly #unsubscribe: readonly (() => void)[];
  #queue: Job[] = [];
  #dirty = new Set<string>();
  #isRunning = false;
  #isClosed = false;
  readonly #closing = new AbortController();
  /** The last revision written by this planner: it already includes all consequences. */
  #ownRevision = 0;
  #isProposing = false;
  /** Commits during a proposal: its own, and possibly others. */
  #meanwhile: Commit[] = [];
  #idle: Promise<void> = Promise.resolve();
  /**
   * Projects whose consequences could not be written: they are decided again after a delay, or when the store
   * can write again.
   */
  #late = new Set<string>();
  #retryMs = retryMs.first;
  #cancelRetry: (() => void) | null = null;
  /** When to decide about a project again even if nothing has happened. */
  readonly #wakes = new Map<string, number>();
  #cancelWake: (() => void) | null = null;

  constructor(options: {
    readonly store: ClusterStore;
    readonly clock: Clock;
    readonly random: Random;
    readonly log: Log;
  }) {
    this.#store = options.store;
    this.#clock = options.clock;
    this.#log = options.log;
    this.idGenerator = {
      id: () => randomId(options.random),
      containerId: () => randomHexId(options.random),
    };
    this.#unsubscribe = [
      options.store.onCommit((commit) => {
        if (this.#isProposing) {
          this.#meanwhile.push(commit);
          return;
        }
        if (commit.revision <= this.#ownRevision) return;
        for (const name of concernedProjects(commit.view, commit.events)) this.#dirty.add(name);
        this.#kick();
      }),
      options.store.onLeadership((leadership) => leadership.isLeader && this.reconsider()),
    ];
  }

  /** Decides about everything again: at the start, and after becoming the leader. */
  reconsider(): void {
    for (const name of projectNames(this.#store.view())) this.#dirty.add(name);
    this.#kick();
  }

  /**
   * Resolves when the decision and all its consequences are committed. `revision` is the last one before the
   * change.
   * Errors: those of `decide` (only this decision is rejected, not the batch), and those of
   * `ClusterStore.propose`.
   */
  submit<T>(decide: Decision<T>): Promise<{ readonly result: T; readonly revision: number }> {
    if (this.#isClosed)
      return Promise.reject(new AppError({ code: 'MANAGER_CLOSED', message: 'the manager is closed' }));
    return new Promise((resolve, reject) => {
      let result: { readonly value: T } | null = null;
      this.#queue.push({
        run: (draft) => {
          const decided = decide(draft.view, this.idGenerator);
          draft.apply(decided.changes);
          result = { value: decided.result };
        },
        resolve: (revision) => {
          assert(result !== null, 'a decision was committed that was never taken');
          resolve({ result: result.value, revision });
        },
        reject,
      });
      this.#kick();
    });
  }

  /** Resolves when nothing is waiting or in progress. */
  whenIdle(): Promise<void> {
    return this.#idle;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    for (const unsubscribe of this.#unsubscribe) unsubscribe();
    this.#cancelRetry?.();
    this.#cancelWake?.();
    // Without a quorum, a proposal would wait for its timeout.
    const cancel = this.#clock.after(closeMsMax, () => this.#closing.abort(), true);
    await this.#idle;
    cancel();
  }

  #kick(): void {
    if (this.#isRunning || this.#isClosed) return;
    this.#isRunning = true;
    this.#idle = this.#run();
  }

  async #run(): Promise<void> {
    try {
      // Waits for the end of the current turn of the event loop, so that simultaneous requests are decided
      // together.
      await Promise.resolve();
      while (this.#queue.length > 0 || this.#dirty.size > 0) {
        const jobs = this.#queue;
        this.#queue = [];
        await this.#batches(jobs);
      }
    } finally {
      this.#isRunning = false;
    }
  }

  /**
   * If a batch can't be decided together, each decision is made separately, so that a bug triggered by one
   * project does not block others.
   */
  async #batches(jobs: readonly Job[]): Promise<void> {
    const dirty = this.#dirty;
    this.#dirty = new Set();
    const undecided = await this.#batch(jobs, dirty);
    if (undecided === null) return;
    const parts: { readonly jobs: readonly Job[]; readonly dirty: ReadonlySet<string> }[] = [
      ...undecided.jobs.map((job) => ({ jobs: [job], dirty: new Set<string>() })),
      ...[...dirty].sort().map((name) => ({ jobs: [], dirty: new Set([name]) })),
    ];
    if (parts.length <= 1) return this.#fail(undecided.jobs, undecided.error);
    for (const part of parts) {
      const failed = await this.#batch(part.jobs, part.dirty);
      if (failed !== null) this.#fail(failed.jobs, failed.error);
    }
  }

  /** null: every job has its result. Otherwise, the deciders failed for the batch as a whole. */
  async #batch(
    jobs: readonly Job[],
    dirty: ReadonlySet<string>,
  ): Promise<{ readonly jobs: readonly Job[]; readonly error: unknown } | null> {
    let open = jobs;
    for (let attempt = 1; ; attempt += 1) {
      const current = this.#store.leadership();
      const leadership = current.isLeader ? current : await this.#leader();
      if (!leadership.isLeader) {
        const error = new AppError({
          code: 'MANAGER_NOT_LEADER',
          message:
            leadership.leaderId === null ? 'there is no leader' : `manager ${leadership.leaderId} leads`,
        });
        for (const job of open) job.reject(error);
        return null;
      }
      const base = this.#store.view();
      const draft = new Draft(base, this.#clock.nowMs());
      const pace = createPacer(this.#clock);
      const decided = await this.#decide(draft, { jobs: open, dirty, pace });
      open = decided.jobs;
      if (decided.failure !== null) return { jobs: open, error: decided.failure.error };
      try {
        const changes = await pace(() => draft.changes());
        const { requested } = decided;
        if (
          changes.length === 0 ||
          (await this.#propose({ changes, requested, term: leadership.term }))
        ) {
          for (const job of open) job.resolve(base.revision);
          this.#scheduleWakes(draft.wakes());
          return null;
        }
        if (attempt >= attemptsMax)
          throw new AppError({
            code: 'MANAGER_OUTCOME_UNKNOWN',
            message: `the change conflicted with others ${attemptsMax} times`,
          });
      } catch (error) {
        // An object that is too large for any entry only fails the request that writes it.
        if (isAppError(error, 'MANAGER_OBJECT_TOO_LARGE') && open.length + dirty.size > 1)
          return { jobs: open, error };
        this.#fail(open, error);
        this.#recheck(dirty);
        return null;
      }
    }
  }

  /** Projects whose decisions depend on time: one timer for the earliest. */
  #scheduleWakes(wakes: ReadonlyMap<string, number | null>): void {
    for (const [name, atMs] of wakes) {
      if (atMs === null) this.#wakes.delete(name);
      else this.#wakes.set(name, atMs);
    }
    this.#cancelWake?.();
    this.#cancelWake = null;
    if (this.#wakes.size === 0 || this.#isClosed) return;
    const waitMs = Math.max(0, Math.min(...this.#wakes.values()) - this.#clock.nowMs());
    this.#cancelWake = this.#clock.after(waitMs, () => this.#wakeNow(), true);
  }

  #wakeNow(): void {
    this.#cancelWake = null;
    const nowMs = this.#clock.nowMs();
    for (const [name, atMs] of this.#wakes) {
      if (atMs > nowMs) continue;
      this.#wakes.delete(name);
      this.#dirty.add(name);
    }
    if (this.#dirty.size > 0) this.#kick();
    else this.#scheduleWakes(new Map());
  }

  /**
   * Nobody waits for these, so nobody would retry them. One timer for all: however many fail, the store is
   * only tried once per delay.
   */
  #recheck(projects: ReadonlySet<string>): void {
    for (const name of projects) this.#late.add(name);
    if (this.#late.size === 0 || this.#cancelRetry !== null || this.#isClosed) return;
    this.#cancelRetry = this.#clock.after(
      this.#retryMs,
      () => {
        this.#takeLate();
        this.#kick();
      },
      true,
    );
    this.#retryMs = Math.min(this.#retryMs * 2, retryMs.most);
  }

  #takeLate(): void {
    this.#cancelRetry?.();
    this.#cancelRetry = null;
    for (const name of this.#late) this.#dirty.add(name);
    this.#late.clear();
  }

  /** At the start and between two terms, there is no leader for a moment: wait for it instead of failing. */
  async #leader(): Promise<Leadership> {
    const { memberId } = this.#store.status();
    // A member only acts as leader once it has applied an entry of its term.
    const isKnown = ({ isLeader, leaderId }: Leadership): boolean =>
      isLeader || (leaderId !== null && leaderId !== memberId);
    const now = this.#store.leadership();
    const { signal } = this.#closing;
    if (isKnown(now) || signal.aborted) return now;
    return new Promise((resolve) => {
      const finish = (): void => {
        signal.removeEventListener('abort', finish);
        unsubscribe();
        cancel();
        resolve(this.#store.leadership());
      };
      const unsubscribe = this.#store.onLeadership((leadership) => {
        if (isKnown(leadership)) finish();
      });
      const cancel = this.#clock.after(leaderWaitMs, finish, true);
      signal.addEventListener('abort', finish);
    });
  }

  /**
   * Returns the accepted jobs, the changes that they made themselves, and whether the deciders failed on the
   * consequences.
   */
  async #decide(
    draft: Draft,
    {
      jobs,
      dirty,
      pace,
    }: { readonly jobs: readonly Job[]; readonly dirty: ReadonlySet<string>; readonly pace: Pacer },
  ): Promise<{
    readonly jobs: readonly Job[];
    readonly requested: ReadonlySet<string>;
    readonly failure: { readonly error: unknown } | null;
  }> {
    const open: Job[] = [];
    for (const job of jobs) await pace(() => job.run(draft)).then(() => open.push(job), job.reject);
    const requested = draft.touched();
    try {
      await runPaced(convergeInSteps(draft, dirty, this.idGenerator), pace);
      return { jobs: open, requested, failure: null };
    } catch (error) {
      return { jobs: open, requested, failure: { error } };
    }
  }

  /** false: another change was written in between. */
  async #propose({ changes, requested, term }: Proposal): Promise<boolean> {
    this.#isProposing = true;
    const own = new Set<number>();
    const write = async (part: readonly Change[]): Promise<boolean> => {
      const outcome = await this.#store.propose(part, { fence: term, signal: this.#closing.signal });
      if (outcome.kind !== 'applied') return false;
      own.add(outcome.revision);
      this.#retryMs = retryMs.first;
      this.#takeLate();
      return true;
    };
    try {
      if (isTooLong(changes)) return await this.#writeParts({ changes, requested, write });
      return await createPacer(this.#clock)(() => write(changes));
    } catch (error) {
      if (!isAppError(error, 'MANAGER_OBJECT_TOO_LARGE') || changes.length === 1 || isTooLong(changes))
        throw error;
      return await this.#writeParts({ changes, requested, write });
    } finally {
      this.#isProposing = false;
      this.#ownRevision = Math.max(this.#ownRevision, ...own);
      const commits = this.#meanwhile;
      this.#meanwhile = [];
      for (const commit of commits)
        if (!own.has(commit.revision))
          for (const name of concernedProjects(commit.view, commit.events)) this.#dirty.add(name);
    }
  }

  /**
   * Writes several entries, the requested changes first. The leader would derive the consequences again
   * anyway, so a failure there fails no request: it is retried later.
   */
  async #writeParts({ changes, requested, write }: PartsToWrite): Promise<boolean> {
    const pace = createPacer(this.#clock);
    const first = await pace(() => partsOf(changes.filter((change) => isOf(requested, change))));
    const rest = await pace(() => partsOf(changes.filter((change) => !isOf(requested, change))));
    for (const [index, part] of first.entries()) {
      const isWritten = await write(part).catch((error: unknown) => {
        throw index === 0 ? error : writtenInPart(error);
      });
      if (!isWritten) return false;
    }
    try {
      for (const part of rest)
        if (!(await write(part))) throw new Error('another change was stored first');
    } catch (error) {
      this.#log.warn('manager.rest-not-written', { error: String(error) });
      this.#recheck(new Set(projectNames(this.#store.view())));
    }
    return true;
  }

  /**
   * NOTE: deciders that failed would fail again on the same state, so they only run again after the next
   * commit or command.
   */
  #fail(jobs: readonly Job[], error: unknown): void {
    for (const job of jobs) job.reject(error);
    const isExpected = isAppError(error) && error.code.startsWith('MANAGER_');
    if (isExpected) this.#log.warn('manager.not-proposed', { code: error.code, error: error.message });
    else
      this.#log.error('manager.decision-failed', {
        error: String(error),
        stack: error instanceof Error ? error.stack : undefined,
      });
  }
}

function writtenInPart(cause: unknown): AppError {
  const message = cause instanceof Error ? cause.message : String(cause);
  return new AppError({
    code: 'MANAGER_OUTCOME_UNKNOWN',
    message: `only a part of the change was written: ${message}`,
    hint: 'run the command again to continue',
    cause,
  });
}

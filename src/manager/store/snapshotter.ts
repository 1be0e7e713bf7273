import { AppError } from '../../base/app-error.ts';
import type { MemoryLogStorage } from '../../raft/log-storage.ts';
import type { SnapshotMeta } from '../../raft/types.ts';
import type { MemberContext } from './member-types.ts';
import type { Persister } from './persister.ts';
import type { SnapshotsInUse } from './snapshots-in-use.ts';
import type { SnapshotInfo } from './snapshot-format.ts';
import { encodeContent, encodeMeta } from './state-codec.ts';
import { type StoreLimits, tunedLimits } from './store-limits.ts';
import { snapshotMetaOf } from './store-state.ts';
import { isDiskFull } from './wal.ts';

export type SnapshotterOptions = {
  readonly snapshot: SnapshotMeta | null;
  readonly older: SnapshotMeta | null;
  readonly log: MemoryLogStorage;
  readonly persister: Persister;
  readonly inUse: SnapshotsInUse;
};

const sliceBytes = 128 * 1024;
const retryFullMs = 5000;
/** A store is idle after this time without an entry. */
const idleMs = 10_000;
const smallBytes = 1024 * 1024;
/**
 * For a large state, a snapshot is only due after this many times its size in log entries, or this many times
 * the usual number of entries.
 */
const expensiveBytesFactor = 4;
const expensiveEntriesFactor = 5;

/**
 * Creates snapshots of the state after a certain number or size of entries, in blocks, so that the event loop
 * continues in between. The state is immutable, so it can simply be kept while it is written. Order: snapshot
 * durable → marker in the log durable → log compacted. The log back to the previous snapshot stays on disk,
 * in case the newest file is damaged.
 */
export class Snapshotter {
  readonly #member: MemberContext;
  readonly #options: SnapshotterOptions;
  #newest: SnapshotMeta | null;
  #older: SnapshotMeta | null;
  #entriesSince = 0;
  #bytesSince = 0;
  /** The size of the newest snapshot, and the time of its state; null if there is none. */
  #newestBytes: number;
  #newestTimeMs: number | null;
  #isRunning = false;
  #isStopped = false;
  #notBeforeMs = 0;
  #idleFromMs = Infinity;
  #waiting: ((error: AppError | null) => void)[] = [];
  #next: ((error: AppError | null) => void)[] = [];
  /** Called when old files were removed. */
  onCleaned: () => void = () => undefined;

  constructor(member: MemberContext, options: SnapshotterOptions) {
    this.#member = member;
    this.#options = options;
    this.#newest = options.snapshot;
    const { recovered } = member.options;
    this.#newestBytes = recovered.snapshotBytes;
    this.#newestTimeMs = options.snapshot === null ? null : recovered.state.view.timeMs;
    this.#older = options.older?.index === options.snapshot?.index ? null : options.older;
    this.#notBeforeMs = member.env.clock.monotonicMs() + member.options.limits.snapshotDelayMs;
  }

  get newest(): SnapshotMeta | null {
    return this.#newest;
  }

  get newestBytes(): number {
    return this.#newestBytes;
  }

  get newestTimeMs(): number | null {
    return this.#newestTimeMs;
  }

  get entriesSince(): number {
    return this.#entriesSince;
  }

  get bytesSince(): number {
    return this.#bytesSince;
  }

  count(entryBytes: number): void {
    this.#entriesSince += 1;
    this.#bytesSince += entryBytes;
  }

  #limits(): StoreLimits {
    const [cluster] = this.#member.state().view.tables.cluster.values();
    return tunedLimits(this.#member.options.limits, cluster?.tuning);
  }

  /** An idle store replaces a log that is larger than its state, because each start would have to replay that log. */
  tick(): void {
    const bytesMin = this.#member.options.limits.snapshotBytesMin / expensiveBytesFactor;
    if (this.#bytesSince < Math.max(this.#newestBytes, bytesMin)) return;
    if (this.#member.env.clock.monotonicMs() >= Math.max(this.#idleFromMs, this.#notBeforeMs))
      this.#start();
  }

  entriesApplied(): void {
    const nowMs = this.#member.env.clock.monotonicMs();
    this.#idleFromMs = nowMs + idleMs;
    const { snapshotEntries, snapshotBytes, snapshotBytesMin } = this.#limits();
    // NOTE: a large state is only written after several times its size in log entries, so that frequent
    // writes don't cause it over and over.
    const dueBytes = Math.min(
      Math.max(this.#newestBytes * expensiveBytesFactor, snapshotBytesMin),
      snapshotBytes,
    );
    const dueEntries = snapshotEntries * (this.#newestBytes > smallBytes ? expensiveEntriesFactor : 1);
    if (this.#entriesSince < dueEntries && this.#bytesSince < dueBytes) return;
    if (nowMs >= this.#notBeforeMs) this.#start();
  }

  /**
   * Creates a snapshot now; calls back when it is durable and the log refers to it. `isForced`: even if there
   * is one of this state, because its file is damaged.
   */
  request(done: (error: AppError | null) => void, isForced = false): void {
    if (this.#isStopped) {
      done(new AppError({ code: 'MANAGER_CLOSED', message: 'the store was closed' }));
      return;
    }
    // NOTE: one in progress may have started before the change that the caller needs.
    (this.#isRunning ? this.#next : this.#waiting).push(done);
    this.#start(isForced);
  }

  /** A snapshot from the leader replaced log and state. */
  installed(meta: SnapshotMeta, sizeBytes: number): void {
    this.#newest = meta;
    this.#newestBytes = sizeBytes;
    this.#newestTimeMs = this.#member.state().view.timeMs;
    this.#older = null;
    this.#entriesSince = 0;
    this.#bytesSince = 0;
    this.#clean(meta.index);
  }

  stop(): void {
    this.#isStopped = true;
    this.#waiting.push(...this.#next.splice(0));
    this.#resolveRequests(new AppError({ code: 'MANAGER_CLOSED', message: 'the store was closed' }));
  }

  #start(isForced = false): void {
    const state = this.#member.state();
    if (this.#isRunning || this.#isStopped) return;
    const meta = snapshotMetaOf(state);
    if (meta.index === 0 || (meta.index === this.#newest?.index && !isForced)) {
      this.#resolveRequests(null);
      return;
    }
    this.#isRunning = true;
    this.#entriesSince = 0;
    this.#bytesSince = 0;
    const isApart = this.#member.mutations.has('host-applied-index-apart');
    const head = {
      clusterId: this.#member.options.clusterId,
      index: meta.index,
      term: meta.term,
      meta: encodeMeta(state),
    };
    const startMs = this.#member.env.clock.monotonicMs();
    this.#member.env.bulkRunner.submit({ kind: 'snapshot-begin', slot: 'save', head }, (error) => {
      // NOTE: the content must be the state at the index in the header, whatever has been applied in the
      // meantime.
      const view = isApart ? this.#member.state().view : state.view;
      if (this.#isOver(error)) return;
      this.#writeNext(encodeContent(view, sliceBytes), (info) =>
        this.#written({ meta, info, startMs, timeMs: state.view.timeMs }),
      );
    });
  }

  #writeNext(blocks: Iterator<Uint8Array>, done: (info: SnapshotInfo) => void): void {
    const { bulkRunner, soon } = this.#member.env;
    const next = blocks.next();
    if (next.done === true) {
      bulkRunner.submit(
        { kind: 'snapshot-finish', slot: 'save', sha256: undefined },
        (error, result) => {
          if (!this.#isOver(error) && result.kind === 'snapshot') done(result.info);
        },
      );
      return;
    }
    bulkRunner.submit({ kind: 'snapshot-write', slot: 'save', content: next.value }, (error) => {
      if (!this.#isOver(error)) soon(() => this.#isStopped || this.#writeNext(blocks, done));
    });
  }

  #written(made: {
    readonly meta: SnapshotMeta;
    readonly info: SnapshotInfo;
    readonly startMs: number;
    readonly timeMs: number;
  }): void {
    const { metrics, env } = this.#member;
    const { meta, info, startMs } = made;
    // If a newer snapshot from the leader has been installed, or will be, this one is useless, and its marker
    // must not follow that of the newer one.
    if (Math.max(this.#newest?.index ?? 0, ...this.#options.inUse.arrivedIndexes()) >= meta.index) {
      this.#finish(null);
      this.#clean(this.#older?.index ?? this.#newest?.index ?? 0);
      return;
    }
    const { log, persister } = this.#options;
    persister.addMarker({ index: meta.index, term: meta.term, isInstall: false }, () => {
      if (this.#newest !== null && this.#newest.index >= meta.index) {
        this.#finish(null);
        return;
      }
      this.#older = this.#newest;
      this.#newest = meta;
      this.#newestBytes = info.sizeBytes;
      this.#newestTimeMs = made.timeMs;
      metrics.snapshotsMade += 1;
      env.log.info('store.snapshot', {
        index: meta.index,
        sizeBytes: info.sizeBytes,
        tookMs: env.clock.monotonicMs() - startMs,
      });
      log.setSnapshot(meta);
      const { trailingEntries, trailingBytes } = this.#limits();
      // A member that is further behind gets the snapshot, which is smaller.
      const keptBytes = Math.min(trailingBytes, Math.max(info.sizeBytes, smallBytes));
      log.compact(log.trailingFrom(meta.index, trailingEntries, keptBytes));
      this.#clean(this.#older?.index ?? 0);
      this.#finish(null);
    });
    persister.start();
  }

  /**
   * Removes what is older than `keepIndex`: segments of the log, and snapshot files except the last two and
   * those being sent.
   */
  #clean(keepIndex: number): void {
    const { logRunner, bulkRunner } = this.#member.env;
    const indexes = [this.#newest?.index, this.#older?.index, ...this.#options.inUse.indexes()].filter(
      (index) => index !== undefined,
    );
    const check = (error: AppError | null): void => {
      if (error !== null && !isDiskFull(error) && !this.#isStopped) this.#member.fail(error);
    };
    if (keepIndex > 0) logRunner.submit({ kind: 'compact', index: keepIndex }, check);
    bulkRunner.submit({ kind: 'snapshot-keep', indexes }, check);
    this.onCleaned();
  }

  #isOver(error: AppError | null): boolean {
    if (this.#isStopped) return true;
    if (error === null) return false;
    if (!isDiskFull(error)) {
      this.#member.fail(error);
      return true;
    }
    this.#notBeforeMs = this.#member.env.clock.monotonicMs() + retryFullMs;
    this.#entriesSince = this.#limits().snapshotEntries;
    this.#member.env.bulkRunner.submit({ kind: 'snapshot-abort', slot: 'save' }, () => undefined);
    this.#finish(error);
    return true;
  }

  #finish(error: AppError | null): void {
    this.#isRunning = false;
    this.#resolveRequests(error);
    this.#waiting = this.#next;
    this.#next = [];
    if (this.#waiting.length > 0) this.#start();
  }

  #resolveRequests(error: AppError | null): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const done of waiting) done(error);
  }
}

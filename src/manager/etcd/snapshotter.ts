import { AppError, isAppError } from '../../base/app-error.ts';
import { tunedLimits } from '../store/store-limits.ts';
import { appliedIndex } from '../store/store-state.ts';
import type { EtcdContext } from './context.ts';
import { damaged } from './errors.ts';
import { isUnchanged } from './messages.ts';
import { decodeJson, snapshotShape } from './records.ts';
import { writeSnapshot } from './snapshot.ts';

const retryMs = 30_000;
/** A large state is written once the log is as large, or has this many times the usual number of entries. */
const largeEntriesFactor = 10;
/** etcd takes 128 operations in a transaction. */
const rangesMax = 100;

/** Replaces the log in etcd with a snapshot from time to time, so that it stays short. */
export class Snapshotter {
  readonly #context: EtcdContext;
  #running: Promise<unknown> | null = null;
  #notBeforeMs = -Infinity;

  constructor(context: EtcdContext) {
    this.#context = context;
  }

  /** Since the newest snapshot. */
  get log(): { readonly entries: number; readonly bytes: number } {
    const { state, position, snapshot } = this.#context.replica;
    return {
      entries: appliedIndex(state) - snapshot.index,
      bytes: position.bytes - snapshot.position.bytes,
    };
  }

  /** For the leader. */
  maybeStart(): void {
    const { clock, log } = this.#context;
    if (this.#running !== null || !this.#isDue() || clock.monotonicMs() < this.#notBeforeMs) return;
    this.make().catch((error: unknown) => {
      if (!isAppError(error)) throw error;
      this.#notBeforeMs = clock.monotonicMs() + retryMs;
      if (error.code !== 'MANAGER_CLOSED')
        log.warn('store.snapshot-failed', { code: error.code, message: error.message });
    });
  }

  /** Resolves when etcd has a snapshot of everything that was written before the call. */
  async make(): Promise<void> {
    while (this.#running !== null) await this.#running;
    const made = this.#write();
    this.#running = made.catch(() => undefined).then(() => (this.#running = null));
    await made;
  }

  #isDue(): boolean {
    const { replica, limits } = this.#context;
    const [cluster] = replica.state.view.tables.cluster.values();
    const { snapshotEntries, snapshotBytes } = tunedLimits(limits, cluster?.tuning);
    const { entries, bytes } = this.log;
    if (entries >= snapshotEntries * largeEntriesFactor) return true;
    // NOTE: etcd keeps every snapshot until it compacts its history, so they must not outweigh the log.
    return (entries >= snapshotEntries || bytes >= snapshotBytes) && bytes >= replica.snapshot.sizeBytes;
  }

  async #write(): Promise<void> {
    const { link, replica, keys, sealer, metrics } = this.#context;
    const etcd = await link.connection();
    const current = await etcd.get(keys.snapshot);
    if (current === null) throw damaged(`${keys.snapshot} is missing`);
    const former = decodeJson(snapshotShape, sealer.mustOpen(current), current.key);
    await link.checkTail(etcd);
    const { state, position } = replica;
    if (position.records === former.position.records) return;
    const isWritten = await writeSnapshot(etcd, {
      sealer,
      state,
      position,
      formerId: former.id,
      guard: isUnchanged(keys.snapshot, current.modRevision),
      operations: replica
        .coveredRecords()
        .slice(-rangesMax)
        .map((remove) => ({ remove })),
    });
    if (!isWritten)
      throw new AppError({
        code: 'MANAGER_ETCD_FAILED',
        message: 'another manager is writing a snapshot',
        hint: 'try again',
      });
    metrics.snapshotsMade += 1;
    await link.expect(etcd, () => replica.snapshot.position.records >= position.records);
  }
}

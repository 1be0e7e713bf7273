import { AppError, isAppError } from '../../base/app-error.ts';
import { unknown } from '../store/proposals.ts';
import type { EtcdConnection } from './connection.ts';
import type { EtcdContext } from './context.ts';
import { full, removed, unavailable } from './errors.ts';
import { tokenOf } from './keys.ts';
import {
  type Compare,
  isBelow,
  isUnchanged,
  type KeyValue,
  type Operation,
  put,
  type Txn,
  valueText,
} from './messages.ts';
import { type EncodedEntry, encodeRecord } from './records.ts';

export type Append = {
  readonly entry: EncodedEntry;
  /** It is only written while the leader's key has this revision. */
  readonly fenceRevision?: number | undefined;
  /** It is written alone, only if `compare` holds, and together with `operations`. */
  readonly guard?: { readonly compare: Compare; readonly operations: readonly Operation[] };
  /** `revision` is null if the fence or the guard did not hold. Only MANAGER_OUTCOME_UNKNOWN may have written it. */
  readonly done: (error: AppError | null, revision: number | null) => void;
};

/** A single larger entry gets a record of its own. */
const recordBytesMax = 512 * 1024;

/**
 * Appends this manager's entries to the log, in order. One record is under way at a time, and entries that come
 * meanwhile share the next one. Each record has a higher token than the last, and etcd only takes it if the member's
 * last token is lower. So a record can be sent again to another member, and a delayed copy is never written.
 */
export class Writer {
  readonly #context: EtcdContext;
  #queue: Set<Append> = new Set();
  #count = 0;
  #isRunning = false;

  constructor(context: EtcdContext) {
    this.#context = context;
  }

  get queuedCount(): number {
    return this.#queue.size;
  }

  add(append: Append): void {
    this.#queue.add(append);
    if (this.#isRunning) return;
    this.#isRunning = true;
    setImmediate(() => void this.#run());
  }

  /** Returns false if it may have been sent. */
  withdraw(append: Append): boolean {
    return this.#queue.delete(append);
  }

  /** Resolves with etcd's revision; null if the guard did not hold. */
  write(entry: EncodedEntry, guard: NonNullable<Append['guard']>): Promise<number | null> {
    return new Promise((resolve, reject) => {
      this.add({
        entry,
        guard,
        done: (error, revision) => (error === null ? resolve(revision) : reject(error)),
      });
    });
  }

  async #run(): Promise<void> {
    while (this.#queue.size > 0) {
      const batch = this.#nextBatch();
      try {
        this.#finish(batch, await this.#send(batch));
      } catch (error) {
        if (!isAppError(error)) throw error;
        for (const one of batch) one.done(error, null);
      }
    }
    this.#isRunning = false;
  }

  #nextBatch(): Append[] {
    const batch: Append[] = [];
    let [sizeBytes, fence]: [number, number | undefined] = [0, undefined];
    for (const one of this.#queue) {
      sizeBytes += one.entry.data.length;
      fence ??= one.fenceRevision;
      const isOtherFence = (one.fenceRevision ?? fence) !== fence;
      if (batch.length > 0 && (one.guard !== undefined || sizeBytes > recordBytesMax || isOtherFence))
        break;
      batch.push(one);
      this.#queue.delete(one);
      if (one.guard !== undefined) break;
    }
    return batch;
  }

  /** Entries without a condition don't fail with the fence of another one: they are sent again. */
  #finish(batch: readonly Append[], revision: number | null): void {
    const isAgain = (one: Append): boolean =>
      revision === null && one.guard === undefined && one.fenceRevision === undefined;
    if (revision === null) this.#queue = new Set([...batch.filter(isAgain), ...this.#queue]);
    for (const one of batch) if (!isAgain(one)) one.done(null, revision);
  }

  async #send(batch: readonly Append[]): Promise<number | null> {
    const { link, lease, metrics, clock } = this.#context;
    if (lease.startRevision === 0) throw full();
    const token = tokenOf(lease.startRevision, (this.#count += 1));
    const txn = this.#txnOf(batch, token);
    const startMs = clock.monotonicMs();
    let isOpen = false;
    const attempt = async (etcd: EtcdConnection): Promise<number | null | AppError> => {
      const wasOpen = isOpen;
      isOpen = true;
      const result = await this.#attempt(etcd, txn, token);
      if (isAppError(result)) isOpen = wasOpen;
      return result;
    };
    const result = await link
      .repeat(attempt)
      .catch((error: unknown) => (isAppError(error) ? error : Promise.reject(error)));
    if (isAppError(result)) throw isOpen ? unknown(result.message) : result;
    metrics.syncUs.add((clock.monotonicMs() - startMs) * 1000);
    metrics.batchEntries.add(batch.length);
    return result;
  }

  /** Returns an error if this attempt has certainly written nothing, and throws if that is not known. */
  async #attempt(etcd: EtcdConnection, txn: Txn, token: string): Promise<number | null | AppError> {
    const { keys, memberId, lease } = this.#context;
    try {
      const { isDone, revision, found } = await etcd.txn(txn);
      return isDone ? revision : this.#outcomeOf(found[0] ?? null, token);
    } catch (error) {
      if (isAppError(error, 'MANAGER_OBJECT_TOO_LARGE')) return error;
      if (!isAppError(error, 'MANAGER_STORE_FULL')) throw error;
      lease.isFull = true;
      // NOTE: etcd applies the write that exceeds its quota, and reports the same error for it.
      return this.#outcomeOf(await etcd.get(keys.writer(memberId)), token) ?? error;
    }
  }

  /** By the member's last token: the revision of the record, or null if it is not written. */
  #outcomeOf(last: KeyValue | null, token: string): number | null | AppError {
    const { memberId, link } = this.#context;
    if (last === null) return unavailable(removed(memberId));
    if (valueText(last) === token) return last.modRevision;
    if (valueText(last) < token) return null;
    const twin = new AppError({
      code: 'MANAGER_ETCD_FAILED',
      message: `another process writes to etcd as member ${memberId}`,
      hint: "was this manager's data directory copied to another machine? Stop one of the two",
    });
    link.end(twin);
    return unavailable(twin);
  }

  #txnOf(batch: readonly Append[], token: string): Txn {
    const { keys, memberId, sealer } = this.#context;
    const plain = encodeRecord(batch.map((one) => one.entry));
    const key = keys.record(memberId, token, plain.length);
    const fence = batch.find((one) => one.fenceRevision !== undefined)?.fenceRevision;
    const guard = batch[0]?.guard;
    const writer = keys.writer(memberId);
    const operations = guard?.operations ?? [];
    // NOTE: etcd refuses to put and delete a key in one transaction.
    const isLeaving = operations.some((one) => one.remove?.key === writer);
    return {
      compare: [
        isBelow(writer, token),
        ...(fence === undefined ? [] : [isUnchanged(keys.leader, fence)]),
        ...(guard === undefined ? [] : [guard.compare]),
      ],
      success: [
        put(key, sealer.seal(key, plain)),
        put(keys.tail, ''),
        ...(isLeaving ? [] : [put(writer, token)]),
        ...operations,
      ],
      failure: [{ get: { key: writer } }],
    };
  }
}

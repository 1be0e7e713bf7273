import type { AppError } from '../../base/app-error.ts';
import { assert } from '../../base/assert.ts';
import type { DataKeys } from './seal.ts';
import { SnapshotDir } from './snapshot-dir.ts';
import type { SnapshotHead, SnapshotInfo } from './snapshot-format.ts';
import type { SnapshotReader } from './snapshot-reader.ts';
import { openBackupFile, type SnapshotWriter } from './snapshot-writer.ts';
import { fillSpare, Wal, type WalOptions } from './wal.ts';

/**
 * Disk operations as plain values, so that another thread can execute them. Their bytes may be transferred
 * there: the caller must not use them again.
 */
export type StorageJob =
  /**
   * `isBehindFrames`: messages to other members from this round of work are sent first; `isAwaited`: false if
   * nothing depends on the result yet, so the runner may keep it until it is requested.
   */
  | {
      readonly kind: 'append';
      readonly batch: Uint8Array<ArrayBuffer>;
      readonly isBehindFrames: boolean;
      readonly isAwaited: boolean;
    }
  | { readonly kind: 'compact'; readonly index: number }
  | { readonly kind: 'use-keys'; readonly keys: DataKeys }
  | { readonly kind: 'fill-spare' }
  | { readonly kind: 'snapshot-begin'; readonly slot: string; readonly head: SnapshotHead }
  | { readonly kind: 'snapshot-write'; readonly slot: string; readonly content: Uint8Array }
  | { readonly kind: 'snapshot-finish'; readonly slot: string; readonly sha256: string | undefined }
  | { readonly kind: 'snapshot-abort'; readonly slot: string }
  | { readonly kind: 'snapshot-verify'; readonly index: number; readonly term: number }
  | {
      readonly kind: 'snapshot-read';
      readonly index: number;
      readonly term: number;
      readonly chunk: number;
    }
  | { readonly kind: 'snapshot-keep'; readonly indexes: readonly number[] }
  /**
   * An unencrypted file outside of the directory; written and finished like the snapshot in slot `backup`.
   */
  | { readonly kind: 'backup-begin'; readonly path: string; readonly head: SnapshotHead }
  | { readonly kind: 'keys-in-use' };

export type StorageResult =
  | { readonly kind: 'done' }
  /**
   * `syncMs`: the duration of the write and its sync; a new `segmentId` means that the spare segment was
   * used.
   */
  | { readonly kind: 'appended'; readonly segmentId: number; readonly syncMs: number }
  | { readonly kind: 'filled'; readonly isWhole: boolean }
  | { readonly kind: 'snapshot'; readonly info: SnapshotInfo }
  | { readonly kind: 'chunk'; readonly content: Uint8Array | undefined }
  | { readonly kind: 'key-ids'; readonly keyIds: readonly number[] };

/**
 * Executes jobs: two threads in production, the simulated disk in a simulation. Jobs of one runner are
 * executed in order.
 */
export type JobRunner = {
  readonly submit: (
    job: StorageJob,
    done: (error: AppError | null, answer: StorageResult) => void,
  ) => void;
  /**
   * Delivers the result of an append that was not awaited, if it is available; otherwise, it is awaited from
   * now on.
   */
  readonly poll: () => void;
  /** Awaits the result of an append that was not awaited before; it does not arrive before this returns. */
  readonly expect: () => void;
  readonly close: (done: () => void) => void;
};

/** `dir`: the member's directory, which contains `log/` and `snapshots/`. */
export type StorageOptions = WalOptions & {
  readonly monotonicMs: () => number;
  readonly snapshotChunkBytes: number;
};

export const backupSlot = 'backup';

export function logDir(dir: string): string {
  return `${dir}/log`;
}

export function snapshotDir(dir: string): string {
  return `${dir}/snapshots`;
}

/**
 * Executes the jobs of one runner synchronously. The log's runner owns the WAL, the other one the snapshots
 * and the spare segment.
 */
export class Storage {
  readonly #options: StorageOptions;
  readonly #snapshots: SnapshotDir;
  readonly #writers: Map<string, SnapshotWriter> = new Map();
  #reader:
    | { readonly index: number; readonly term: number; readonly reader: SnapshotReader }
    | undefined;
  #wal: Wal | undefined;

  constructor(options: StorageOptions) {
    this.#options = options;
    this.#snapshots = new SnapshotDir({
      disk: options.disk,
      dir: snapshotDir(options.dir),
      keys: options.keys,
      randomBytes: options.randomBytes,
      chunkBytes: options.snapshotChunkBytes,
    });
  }

  /** Recovers the log; this storage appends to it from now on. */
  openLog(): {
    readonly batches: readonly Uint8Array[];
    readonly notes: readonly string[];
    readonly batchBytesMax: number;
  } {
    const opened = Wal.open({ ...this.#options, dir: logDir(this.#options.dir) });
    this.#wal = opened.wal;
    return { batches: opened.batches, notes: opened.notes, batchBytesMax: opened.wal.batchBytesMax };
  }

  openSnapshots(): { readonly index: number; readonly term: number }[] {
    this.#snapshots.open();
    return this.#snapshots.list();
  }

  /** Reads a complete snapshot file. Errors: MANAGER_SNAPSHOT_DAMAGED, OS_DISK_MISSING. */
  loadSnapshot(index: number, term: number, take: (content: Uint8Array) => void): SnapshotInfo {
    const reader = this.#snapshots.openReader(index, term);
    try {
      return reader.verify(take);
    } finally {
      reader.close();
    }
  }

  headOf(index: number, term: number): SnapshotHead {
    const reader = this.#snapshots.openReader(index, term);
    try {
      return reader.head;
    } finally {
      reader.close();
    }
  }

  perform(job: StorageJob): StorageResult {
    switch (job.kind) {
      case 'append':
        return this.append(job.batch);
      case 'compact':
        this.#log().compact(job.index);
        return { kind: 'done' };
      case 'use-keys':
        this.#snapshots.useKeys(job.keys);
        this.#wal?.useKeys(job.keys);
        return { kind: 'done' };
      case 'fill-spare':
        return {
          kind: 'filled',
          isWhole: fillSpare(
            this.#options.disk,
            logDir(this.#options.dir),
            this.#options.segmentSizeBytes,
          ),
        };
      case 'snapshot-begin':
        this.#abort(job.slot);
        this.#writers.set(job.slot, this.#snapshots.begin(job.slot, job.head));
        return { kind: 'done' };
      case 'snapshot-write':
        this.#writers.get(job.slot)?.write(job.content);
        return { kind: 'done' };
      case 'snapshot-finish':
        return this.#finish(job.slot, job.sha256);
      case 'snapshot-abort':
        this.#abort(job.slot);
        return { kind: 'done' };
      case 'snapshot-verify':
        return { kind: 'snapshot', info: this.loadSnapshot(job.index, job.term, () => undefined) };
      case 'snapshot-read':
        return { kind: 'chunk', content: this.#read(job.index, job.term, job.chunk) };
      case 'snapshot-keep':
        this.#closeReader();
        this.#snapshots.keepOnly(job.indexes);
        return { kind: 'done' };
      case 'backup-begin':
        this.#abort(backupSlot);
        this.#writers.set(
          backupSlot,
          openBackupFile({
            disk: this.#options.disk,
            path: job.path,
            head: job.head,
            salt: this.#options.randomBytes(16),
          }),
        );
        return { kind: 'done' };
      case 'keys-in-use':
        return {
          kind: 'key-ids',
          keyIds: [
            ...(this.#wal?.keyIdsInUse ?? []),
            ...this.#snapshots.keyIdsInUse(),
            ...[...this.#writers.values()].map((writer) => writer.keyId),
          ],
        };
    }
  }

  /** `batch` may be memory that another thread reuses after this returns: nothing of it is kept. */
  append(batch: Uint8Array): Extract<StorageResult, { readonly kind: 'appended' }> {
    const wal = this.#log();
    const startMs = this.#options.monotonicMs();
    wal.append(batch);
    return { kind: 'appended', segmentId: wal.segmentId, syncMs: this.#options.monotonicMs() - startMs };
  }

  close(): void {
    this.#closeReader();
    for (const writer of this.#writers.values()) writer.abort();
    this.#writers.clear();
    this.#wal?.close();
  }

  #finish(slot: string, sha256: string | undefined): StorageResult {
    const writer = this.#writers.get(slot);
    this.#writers.delete(slot);
    if (writer === undefined) return { kind: 'done' };
    return { kind: 'snapshot', info: writer.finish(sha256) };
  }

  #read(index: number, term: number, chunk: number): Uint8Array | undefined {
    if (this.#reader?.index !== index || this.#reader.term !== term) {
      this.#closeReader();
      this.#reader = { index, term, reader: this.#snapshots.openReader(index, term) };
    }
    return this.#reader.reader.chunk(chunk);
  }

  /**
   * NOTE: removed before anything else can fail: closing a file twice could close another file with the same
   * descriptor.
   */
  #abort(slot: string): void {
    const writer = this.#writers.get(slot);
    this.#writers.delete(slot);
    writer?.abort();
  }

  #closeReader(): void {
    const reader = this.#reader?.reader;
    this.#reader = undefined;
    reader?.close();
  }

  #log(): Wal {
    assert(this.#wal !== undefined, 'the log is opened before it is used');
    return this.#wal;
  }
}

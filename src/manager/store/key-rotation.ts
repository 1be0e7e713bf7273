import { AppError } from '../../base/app-error.ts';
import type { Secret } from '../../base/secret.ts';
import type { Disk } from '../../os/disk.ts';
import { addDataKey, dropKeys, makeUnlockKey, rewrapKeys } from './key-file.ts';
import type { OpenedKeys } from './key-file.ts';
import type { Snapshotter } from './snapshotter.ts';
import type { JobRunner, StorageResult, StorageJob } from './storage.ts';
import type { HostMutations } from './store-limits.ts';

export type KeyRotationOptions = {
  readonly disk: Disk;
  readonly dir: string;
  readonly randomBytes: (count: number) => Uint8Array;
  readonly opened: OpenedKeys;
  readonly unlockKey: Secret | null;
  readonly logRunner: JobRunner;
  /** The same as the log's if one thread does both. */
  readonly bulkRunner: JobRunner;
  readonly snapshots: Pick<Snapshotter, 'onCleaned' | 'request'>;
  readonly mutations?: HostMutations;
};

/**
 * Changes the encryption keys while the store is running. A new data key is durable in the key file before it
 * is used; then new records use it, and a snapshot is created if the state has changed. When no file needs
 * an old key, it is removed: at the latest after two more snapshots, because the last two are kept, with the log back
 * to the older one. After a crash, all keys still exist.
 */
export class KeyRotation {
  readonly #options: KeyRotationOptions;
  #opened: OpenedKeys;
  #unlockKey: Secret | null;
  #failure: AppError | null = null;

  constructor(options: KeyRotationOptions) {
    this.#options = options;
    this.#opened = options.opened;
    this.#unlockKey = options.unlockKey;
    options.snapshots.onCleaned = () => {
      if (this.keyCount > 1) this.#dropUnused((error) => void (this.#failure = error));
    };
  }

  /** What the last key change could not finish. */
  get failure(): AppError | null {
    return this.#failure;
  }

  get isAutolocked(): boolean {
    return this.#opened.file.isAutolocked;
  }

  get keyCount(): number {
    return this.#opened.file.keys.length;
  }

  rotate(finished: (error: AppError | null) => void): void {
    const { disk, dir, randomBytes, snapshots } = this.#options;
    const done = (error: AppError | null): void => {
      this.#failure = error;
      finished(error);
    };
    try {
      this.#opened = addDataKey({
        disk,
        dir,
        opened: this.#opened,
        unlockKey: this.#unlockKey,
        randomBytes,
      });
    } catch (error) {
      if (!(error instanceof AppError)) throw error;
      done(error);
      return;
    }
    this.#inTurn({ kind: 'use-keys', keys: this.#opened.dataKeys }, (error) => {
      if (error !== null) done(error);
      // NOTE: the last two snapshots and the log between them may need an old key; only unused keys are
      // removed.
      else snapshots.request((failed) => (failed === null ? this.#dropUnused(done) : done(failed)));
    });
  }

  /**
   * Enables autolock, with a new unlock key unless one is given. `done` gets the key, which is not stored on this
   * disk. Data keys that were once unprotected on it are also replaced. If that fails, the store is locked
   * anyway, so the unlock key is returned, and `failure` describes the problem.
   */
  lock(done: (unlockKey: Secret) => void, given: Secret | null = null): void {
    const { disk, dir, randomBytes } = this.#options;
    const unlockKey = given ?? makeUnlockKey(randomBytes);
    // If a disk error is thrown here, nothing has changed: the old key file remains.
    this.#opened = rewrapKeys({
      disk,
      dir,
      opened: this.#opened,
      nextUnlockKey: unlockKey,
      randomBytes,
    });
    this.#unlockKey = unlockKey;
    this.rotate(() => done(unlockKey));
  }

  unlock(): void {
    const { disk, dir, randomBytes } = this.#options;
    this.#opened = rewrapKeys({ disk, dir, opened: this.#opened, nextUnlockKey: null, randomBytes });
    this.#unlockKey = null;
  }

  /**
   * NOTE: the snapshots' thread is asked first: it answers after it has removed old snapshots, which may be
   * the only ones with an old key. The log's thread is asked afterwards, when it has compacted the log. The
   * current key is kept, and so are keys that are added before both have answered: until the threads know
   * about the last of several changes, they use earlier keys.
   */
  #dropUnused(done: (error: AppError | null) => void): void {
    const { currentId } = this.#opened.file;
    this.#inTurn({ kind: 'keys-in-use' }, (error, answers) => {
      if (error !== null) {
        done(error);
        return;
      }
      const isKept = (id: number): boolean =>
        id === currentId ||
        (id > currentId && this.#options.mutations?.has('host-key-between-dropped') !== true);
      const newer = this.#opened.file.keys.map((key) => key.id).filter(isKept);
      const inUse = [
        ...newer,
        ...answers.flatMap((answer) => (answer.kind === 'key-ids' ? answer.keyIds : [])),
      ];
      try {
        this.#opened = dropKeys(this.#options.disk, this.#options.dir, this.#opened, inUse);
        done(null);
      } catch (thrown) {
        if (!(thrown instanceof AppError)) throw thrown;
        done(thrown);
      }
    });
  }

  /** Asks the snapshots' thread and, when it has answered, the log's thread. */
  #inTurn(
    job: StorageJob,
    done: (error: AppError | null, answers: readonly StorageResult[]) => void,
  ): void {
    const { logRunner, bulkRunner } = this.#options;
    bulkRunner.submit(job, (bulkError, bulkAnswer) => {
      if (bulkError !== null || logRunner === bulkRunner) done(bulkError, [bulkAnswer]);
      else logRunner.submit(job, (logError, logAnswer) => done(logError, [bulkAnswer, logAnswer]));
    });
  }
}

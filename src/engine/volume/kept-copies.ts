import { dirname } from 'node:path';
import type { Clock } from '../../base/clock.ts';
import { bytesAbove, type Disk, isBelow } from '../../model/free-space.ts';
import { diskSpace, isOnSameDisk, removeTree } from '../../os/files.ts';
import { realClock } from '../../os/real-clock.ts';

export type KeptCopy = {
  /** What its removal frees; 0 if it consists of reflinks. */
  readonly usedBytes: number;
  /** A copy must not outlive data that somebody has removed. */
  readonly hasOriginal: () => boolean | Promise<boolean>;
};

type Kept = KeptCopy & { readonly sinceMs: number };

const lookEveryMs = 5_000;
/** Long enough for a weekly backup. */
const keptMsMax = 8 * 24 * 60 * 60_000;

/**
 * The still copies and checkouts that only make the next backup or push faster. Together, they take at most a third of
 * the space above the level `low`, so they give way long before anything else on the disk has to.
 */
export class KeptCopies {
  readonly #clock: Pick<Clock, 'after' | 'monotonicMs'>;
  readonly #diskOf: (dir: string) => Promise<Disk>;
  /** By their directories, the oldest first. */
  readonly #kept = new Map<string, Kept>();
  readonly #removals = new Map<string, Promise<void>>();
  #cancelLook = (): void => undefined;

  constructor(clock: Pick<Clock, 'after' | 'monotonicMs'>, diskOf: (dir: string) => Promise<Disk>) {
    this.#clock = clock;
    this.#diskOf = diskOf;
  }

  async keep(dir: string, copy: KeptCopy): Promise<void> {
    this.#kept.set(dir, { ...copy, sinceMs: this.#clock.monotonicMs() });
    await this.#look();
  }

  /** From now on, the directory is the caller's. It may be gone. */
  async reclaim(dir: string): Promise<void> {
    this.#kept.delete(dir);
    await this.#removals.get(dir);
  }

  /** What the disk of a path gains when the copies give way. */
  async bytesOnDiskOf(path: string): Promise<number> {
    const [dir] = this.#kept.keys();
    return dir !== undefined && (await isOnSameDisk(path, dirname(dir))) ? this.#usedBytes() : 0;
  }

  /** Removes the oldest copies until the disk can spare the others. */
  async giveWay(): Promise<void> {
    await Promise.all(this.#removals.values());
    for (const [dir, copy] of this.#kept) {
      const disk = await this.#diskOf(dirname(dir));
      if (!isBelow('low', disk) && bytesAbove('low', disk) >= 2 * this.#usedBytes()) return;
      await this.#remove(dir, copy);
    }
  }

  async #look(): Promise<void> {
    this.#cancelLook();
    if (this.#kept.size === 0) return;
    // After a failure, the next look tries again.
    this.#cancelLook = this.#clock.after(
      lookEveryMs,
      () => void this.#look().catch(() => undefined),
      true,
    );
    for (const [dir, copy] of this.#kept) {
      const isOld = this.#clock.monotonicMs() - copy.sinceMs > keptMsMax;
      if (isOld || !(await copy.hasOriginal())) await this.#remove(dir, copy);
    }
    await this.giveWay();
  }

  /** Unless the copy has been reclaimed meanwhile. */
  async #remove(dir: string, copy: Kept): Promise<void> {
    if (this.#kept.get(dir) !== copy) return;
    this.#kept.delete(dir);
    const removal = removeTree(dir).finally(() => this.#removals.delete(dir));
    this.#removals.set(dir, removal);
    await removal;
  }

  #usedBytes(): number {
    return this.#kept.values().reduce((sum, one) => sum + one.usedBytes, 0);
  }
}

/** Those of this daemon. Its next start removes them. */
export const keptCopies: KeptCopies = new KeptCopies(realClock, diskSpace);

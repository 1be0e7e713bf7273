import type { Clock } from '../../base/clock.ts';
import type { DiskShare } from '../../model/disk-usage.ts';
import { bytesAbove, type Disk, isBelow } from '../../model/free-space.ts';
import { deviceOf, diskSpace, removeTree } from '../../os/files.ts';
import { realClock } from '../../os/real-clock.ts';

export type CachedCopy = {
  /** Its allocated blocks. A reflinked copy comes to use them all as its original changes. */
  readonly usedBytes: number;
  /** What its removal frees for certain. */
  readonly freedBytes: number;
  /** It is used every few minutes. So it stays until the applications need the space, and is not counted as spare. */
  readonly isBusy?: boolean;
  /** A copy must not outlive data that somebody has removed. */
  readonly hasOriginal: () => boolean | Promise<boolean>;
};

/** `isBroken`: its removal has failed halfway. */
type Entry = CachedCopy & {
  readonly sinceMs: number;
  readonly device: number;
  readonly isBroken?: true;
};
type Disks = {
  readonly diskSpace: (path: string) => Promise<Disk>;
  readonly deviceOf: (path: string) => Promise<number>;
};

const lookEveryMs = 5_000;
/** Long enough for a weekly backup. */
const keptMsMax = 8 * 24 * 60 * 60_000;

/**
 * The still copies and checkouts that only make the next backup or push faster. On each disk, they take at most a third
 * of the space above the level `low`, so they give way long before anything else has to. A copy that is in trouble is
 * removed, and fails nothing else.
 */
export class CachedCopies {
  readonly #clock: Pick<Clock, 'after' | 'monotonicMs'>;
  readonly #disks: Disks;
  /** By their directories, the oldest first. */
  readonly #entries = new Map<string, Entry>();
  readonly #removals = new Map<string, Promise<void>>();
  #cancelLook = (): void => undefined;
  #isCheckingOriginals = false;

  constructor(clock: Pick<Clock, 'after' | 'monotonicMs'>, disks: Disks) {
    this.#clock = clock;
    this.#disks = disks;
  }

  /** Doesn't wait for the copies that give way to this one. */
  async keep(dir: string, copy: CachedCopy): Promise<void> {
    const device = await this.#disks.deviceOf(dir).catch(() => Number.NaN);
    this.#entries.set(dir, { ...copy, device, sinceMs: this.#clock.monotonicMs() });
    this.#lookLater();
    void this.giveWay();
  }

  /** From now on, the directory is the caller's. It may be gone. */
  async reclaim(dir: string): Promise<void> {
    this.#entries.delete(dir);
    await this.#removals.get(dir);
    // A removal that has failed puts the entry back.
    this.#entries.delete(dir);
  }

  /** Keeps a copy from giving way during `use`. Returns false, without calling that, if it has given way already. */
  async whileUsed(dir: string, use: () => Promise<void>): Promise<boolean> {
    const entry = this.#entries.get(dir);
    if (entry === undefined || entry.isBroken === true) return false;
    this.#entries.delete(dir);
    await use().finally(() => this.keep(dir, entry));
    return true;
  }

  /** The least that the disk of a path gains when the copies give way. */
  async bytesOnDiskOf(path: string): Promise<number> {
    return this.#entries.size === 0 ? 0 : this.#bytesOn(await this.#disks.deviceOf(path), 'freedBytes');
  }

  /** A copy that a backup or a run is using doesn't count. */
  usage(): DiskShare {
    const entries = this.#entries.values().toArray();
    return {
      totalCount: entries.length,
      activeCount: 0,
      sizeBytes: entries.reduce((sum, one) => sum + one.usedBytes, 0),
      reclaimableBytes: 0,
    };
  }

  /** Removes the copies that are too large even alone, and then the oldest of each disk until it can spare the rest. */
  async giveWay(): Promise<void> {
    await this.#removeUnless((entry, disk) => {
      if (entry.isBusy === true) return !isBelow('reserve', disk);
      const othersBytes = this.#bytesOn(entry.device, 'freedBytes') - entry.freedBytes;
      return bytesAbove('low', disk) + othersBytes >= 2 * entry.usedBytes;
    });
    await this.#removeUnless(
      ({ device, isBusy = false }, disk) =>
        isBusy ||
        (!isBelow('low', disk) && bytesAbove('low', disk) >= 2 * this.#bytesOn(device, 'usedBytes')),
    );
  }

  async #removeUnless(isSpared: (entry: Entry, disk: Disk) => boolean): Promise<void> {
    await Promise.all(this.#removals.values());
    for (const [dir, entry] of this.#entries.entries().toArray()) {
      // When the daemon joins or leaves a cluster, it starts again in this process, and removes the directories.
      const disk = await this.#disks.diskSpace(dir).catch(() => null);
      if (disk === null || !isSpared(entry, disk)) await this.#remove(dir, entry);
      // Another call may be removing a copy, whose space is not free yet.
      await Promise.all(this.#removals.values());
    }
  }

  #lookLater(): void {
    this.#cancelLook();
    if (this.#entries.size === 0) return;
    const look = (): void => {
      void this.#removeUnwanted();
      void this.giveWay().then(() => this.#lookLater());
    };
    this.#cancelLook = this.#clock.after(lookEveryMs, look, true);
  }

  /** NOTE: one at a time, because each question to a disk that hangs holds a thread. */
  async #removeUnwanted(): Promise<void> {
    if (this.#isCheckingOriginals) return;
    this.#isCheckingOriginals = true;
    for (const [dir, entry] of this.#entries.entries().toArray()) {
      const isOld = this.#clock.monotonicMs() - entry.sinceMs > keptMsMax;
      if (
        isOld ||
        entry.isBroken === true ||
        !(await Promise.resolve()
          .then(entry.hasOriginal)
          .catch(() => false))
      )
        await this.#remove(dir, entry);
    }
    this.#isCheckingOriginals = false;
  }

  /** Unless the copy has been reclaimed meanwhile. After a failure, the next look tries again. */
  async #remove(dir: string, entry: Entry): Promise<void> {
    if (this.#entries.get(dir) !== entry) return;
    this.#entries.delete(dir);
    const removal = removeTree(dir)
      .catch(() => {
        this.#entries.set(dir, { ...entry, usedBytes: 0, freedBytes: 0, isBroken: true });
        this.#lookLater();
      })
      .finally(() => this.#removals.delete(dir));
    this.#removals.set(dir, removal);
    await removal;
  }

  #bytesOn(device: number, kind: 'usedBytes' | 'freedBytes'): number {
    const spare = this.#entries.values().filter((one) => one.device === device && one.isBusy !== true);
    return spare.reduce((sum, one) => sum + one[kind], 0);
  }
}

/** Those of this process. */
export const cachedCopies: CachedCopies = new CachedCopies(realClock, { diskSpace, deviceOf });

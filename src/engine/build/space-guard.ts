import { AppError } from '../../base/app-error.ts';
import type { Clock } from '../../base/clock.ts';
import { humanSize } from '../../base/units.ts';
import { type Disk, isBelow, lackOf, type Space, spaceLeftByBuild } from '../../model/free-space.ts';
import { freeSpaceHint } from './full-disk.ts';

/** Something that writes for a build. */
export type Writer = { readonly pause: () => unknown; readonly resume: () => unknown };

/** Watches the disk while a build, or the arrival of its context, writes to it. */
export type SpaceGuard = Disposable & {
  /** Aborted with ENGINE_DISK_FULL when the work reaches the space that it must leave. */
  readonly signal: AbortSignal;
  /** They are paused at that point while the cache gives way, and may go on if that has helped. */
  readonly writers: Set<Writer>;
  /** Looks at the disk now. Errors: ENGINE_DISK_FULL. */
  readonly check: () => Promise<Disk>;
};

export type SpaceParts = {
  readonly disk: () => Promise<Disk>;
  /** Removes build cache while the disk is low. Never fails. */
  readonly giveWay: () => Promise<void>;
  readonly clock: Pick<Clock, 'sleep' | 'monotonicMs'>;
};

/** The next look comes before a writer of this speed could reach the limit. */
const writtenBytesPerMs = 5e6;
const lookMs = { min: 5, max: 250 };
const giveWayEveryMs = 1_000;

/** Lets the cache give way first, so the work begins with as much space as it can get. */
export async function guardSpace({ disk, giveWay, clock }: SpaceParts): Promise<SpaceGuard> {
  await giveWay();
  const left = spaceLeftByBuild(await disk());
  const full = new AbortController();
  const ended = new AbortController();
  const writers = new Set<Writer>();
  let gaveWayMs = clock.monotonicMs();
  let deciding: Promise<void> | null = null;

  const stopUnlessCacheHelps = async (): Promise<void> => {
    const paused = [...writers];
    // A container may have ended, and a daemon without root may be unable to pause it.
    await Promise.allSettled(paused.map(async (one) => await one.pause()));
    try {
      await giveWay();
      const lack = lackOf(await disk(), left);
      if (lack !== null) full.abort(diskFull(lack, left));
    } finally {
      // Also after the abort, because another build may wait for the same step.
      await Promise.allSettled(paused.map(async (one) => await one.resume()));
    }
  };
  const look = async (): Promise<Disk> => {
    const now = await disk();
    if (lackOf(now, left) !== null) {
      deciding ??= stopUnlessCacheHelps().finally(() => (deciding = null));
      await deciding;
    } else if (isBelow('low', now) && clock.monotonicMs() - gaveWayMs >= giveWayEveryMs) {
      gaveWayMs = clock.monotonicMs();
      void giveWay();
    }
    full.signal.throwIfAborted();
    return now;
  };
  const watch = async (): Promise<void> => {
    while (!ended.signal.aborted) {
      const safeMs = ((await look()).freeBytes - left.bytes) / writtenBytesPerMs;
      await clock.sleep(Math.min(Math.max(safeMs, lookMs.min), lookMs.max), ended.signal);
    }
  };
  watch().catch((error: unknown) => {
    if (!ended.signal.aborted) full.abort(error);
  });
  return {
    signal: full.signal,
    writers,
    check: look,
    [Symbol.dispose]: () => ended.abort(),
  };
}

function diskFull(lack: 'bytes' | 'inodes', left: Space): AppError {
  const amount = lack === 'bytes' ? humanSize(left.bytes) : `${Math.round(left.inodes)} inodes`;
  return new AppError({
    code: 'ENGINE_DISK_FULL',
    message: `the disk is full: the build was stopped, to leave the last ${amount} to the applications`,
    hint: freeSpaceHint,
  });
}

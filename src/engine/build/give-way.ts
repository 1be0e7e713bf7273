import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { type Disk, isBelow } from '../../model/free-space.ts';
import { diskSpace } from '../../os/files.ts';
import type { PruneOptions } from './prune-cache.ts';
import type { SpaceParts } from './space-guard.ts';

type Parts = PruneOptions & {
  /** Frees the space of layers that nothing needs. */
  readonly sweep: () => Promise<void>;
  readonly clock: Clock;
  readonly log: Log;
};

const lookEveryMs = 10_000;

/** Lets the build cache give way on request, and regularly, because a disk also fills while nothing is built. */
export function keepSpaceFree(
  parts: Parts,
): Pick<SpaceParts, 'disk' | 'giveWay'> & { readonly close: () => Promise<void> } {
  const { store, clock, log } = parts;
  const disk = (): Promise<Disk> => diskSpace(store.workDir(''));
  let last: Promise<void> = Promise.resolve();
  const giveWay = (): Promise<void> => {
    last = last
      .then(() => pruneWhile(async () => isBelow('low', await disk()), parts))
      .then(
        (entries) => {
          if (entries > 0) log.info('engine.build-cache-gave-way', { entries });
        },
        (error: unknown) => log.warn('engine.build-cache-not-pruned', { error: String(error) }),
      );
    return last;
  };
  const look = (): void => {
    cancel = clock.after(lookEveryMs, look, true);
    void giveWay();
  };
  let cancel = clock.after(lookEveryMs, look, true);
  return {
    disk,
    giveWay,
    close: async () => {
      cancel();
      await last;
    },
  };
}

/**
 * Removes steps and cache directories, least recently used first, for as long as `isLow` holds. Steps whose layers
 * belong to images are not chosen, because they take no space of their own.
 */
async function pruneWhile(
  isLow: () => Promise<boolean>,
  { store, caches, layersOfImages, sweep }: Parts,
): Promise<number> {
  if (!(await isLow())) return 0;
  // A pull, or the mount of an ended step, may have kept files that were given up before.
  await sweep();
  const ofImages = layersOfImages();
  const steps = store
    .records()
    .filter(({ layer }) => layer !== null && !ofImages.has(layer.diffId ?? ''));
  let count = 0;
  for (const one of [...steps, ...(await caches.list())].sort((a, b) => a.usedMs - b.usedMs)) {
    if (!(await isLow())) break;
    if ('name' in one) {
      if (await caches.remove(one.name)) count += 1;
      continue;
    }
    const { size } = await store.forget(new Set([one.key]));
    count += size;
    if (size > 0) await sweep();
  }
  return count;
}

import { AppError } from '../../base/app-error.ts';
import { bytesAbove } from '../../model/free-space.ts';
import { diskSpace } from '../../os/files.ts';
import { realClock } from '../../os/real-clock.ts';
import { cachedCopies } from './cached-copies.ts';

const checkMs = 50;

/** What a copy may use of a disk; negative if the disk is nearly full. */
export async function roomIn(dir: string, reserveBytes?: number): Promise<number> {
  await cachedCopies.giveWay();
  const disk = await diskSpace(dir);
  const keptBytes = await cachedCopies.bytesOnDiskOf(dir);
  return (
    keptBytes +
    (reserveBytes === undefined ? bytesAbove('reserve', disk) : disk.freeBytes - reserveBytes)
  );
}

/** The free space of a disk once the cached copies have given way, which they do during `withinRoom`. */
export function usableBytes(dir: string): Promise<number> {
  return roomIn(dir, 0);
}

/** A move or a restore may be the only way out, so it only leaves a tenth of the free space, and at most 256 MiB. */
export function lastReserveOf(freeBytes: number): number {
  return Math.min(freeBytes / 10, 256 * 1024 ** 2);
}

/** Ends a copy as soon as it reaches the reserve, since files can grow after they were measured. */
export async function withinRoom<T>(
  { dir, reserveBytes }: { readonly dir: string; readonly reserveBytes?: number },
  signal: AbortSignal,
  copy: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const ended = new AbortController();
  const watch = async (): Promise<never> => {
    while ((await roomIn(dir, reserveBytes)) >= 0) await realClock.sleep(checkMs, ended.signal);
    throw new AppError({
      code: 'ENGINE_VOLUME_COPY',
      message: 'the copy was ended, because it would leave too little free space on its disk',
      hint: 'on that node: flotilla system df',
    });
  };
  watch().catch((error: unknown) => ended.abort(error));
  return copy(AbortSignal.any([signal, ended.signal]))
    .catch((error: unknown) => Promise.reject(ended.signal.reason ?? error))
    .finally(() => ended.abort());
}

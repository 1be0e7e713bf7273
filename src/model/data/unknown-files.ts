import { bytesAbove, type Disk } from '../free-space.ts';

/** A file, or a kept volume with files of an unknown kind. */
export type Sized = { readonly name: string; readonly sizeBytes: number };

/** A copy of this size is kept on any disk, because it makes no difference there. */
const negligibleBytes = 1_000_000;

/**
 * Decides what gives way to a new copy of unknown files, which nobody asked for. The files count as new on the disk,
 * because the next container probably writes them again. The oldest `copies` are `removed` so that the new one doesn't
 * take the disk below the level `low`, or further below it. The largest files are `dropped` if the disk would reach the
 * level `warning` even without any copies, and they take more than a tenth of its free space.
 */
export function roomForUnknown(given: {
  readonly files: readonly Sized[];
  /** The oldest first. */
  readonly copies: readonly Sized[];
  readonly disk: Disk;
}): { readonly dropped: readonly Sized[]; readonly removed: readonly Sized[] } {
  const { files, disk } = given;
  const copies = given.copies.filter((one) => one.sizeBytes > negligibleBytes);
  const roomBytes = Math.max(
    bytesAbove('warning', disk) + sizeOf(copies),
    disk.freeBytes / 10,
    negligibleBytes,
  );
  const dropped = firstFor(
    files.toSorted((a, b) => b.sizeBytes - a.sizeBytes),
    sizeOf(files) - roomBytes,
  );
  const keptBytes = sizeOf(files) - sizeOf(dropped);
  const spareBytes = Math.max(bytesAbove('low', disk), 0);
  const lackBytes = keptBytes <= negligibleBytes ? 0 : keptBytes - spareBytes;
  return { dropped, removed: firstFor(copies, lackBytes) };
}

/** Returns as many of the first entries as it takes to free these bytes. */
function firstFor(all: readonly Sized[], bytes: number): Sized[] {
  let lackBytes = bytes;
  return all.filter(({ sizeBytes }) => {
    const isNeeded = lackBytes > 0;
    lackBytes -= sizeBytes;
    return isNeeded;
  });
}

function sizeOf(all: readonly Sized[]): number {
  return all.reduce((sum, one) => sum + one.sizeBytes, 0);
}

import { number, object, optional, type ValueOf } from '../../base/shape.ts';

/** When the oldest and the newest file were last changed. `logNumber`: see `isCompacted`. */
export const fileTimes = object({ oldestMs: number, newestMs: number, logNumber: optional(number) });

/** How much data there is. Backups and nodes before 0.4.0 don't count files. */
export type DataSize = ValueOf<typeof dataSize>;
export const dataSize = object({
  sizeBytes: number,
  fileCount: optional(number),
  modified: optional(fileTimes),
});

/** A program with fewer files may rewrite all of them in its ordinary work. */
const startedOverFilesMin = 20;
/** Files that were all written within this time may be generated, such as assets that each deployment copies. */
const atOnceMsMax = 5_000;
/** A place with more files has other data beside Redis. */
const redisFilesMax = 8;
const emptyRedisBytesMax = 1024;

/**
 * At most a tenth of the bytes or of the files is left, however small the data was. Programs often create a few new
 * files in an empty volume.
 */
export function isEmptied(before: DataSize, now: DataSize): boolean {
  const isGone = (had = 0, left = had): boolean => had > 0 && left * 10 <= had;
  return (
    (isGone(before.sizeBytes, now.sizeBytes) && !isCompacted(before, now)) ||
    isGone(before.fileCount, now.fileCount) ||
    hasStartedOver(before, now)
  );
}

/**
 * Whether Redis has rewritten its log in between, which shrinks its files without a loss. The name of the log has a
 * number that each rewrite raises, and that begins at 1 in an empty directory.
 */
export function isCompacted(before: DataSize, now: DataSize): boolean {
  const isRewritten = (now.modified?.logNumber ?? 0) > (before.modified?.logNumber ?? Infinity);
  return isRewritten && (before.fileCount ?? 0) <= redisFilesMax && now.sizeBytes > emptyRedisBytesMax;
}

/** A database fills an emptied volume at once, so the only sign of the loss is that no former file is left. */
export function hasStartedOver(before: DataSize, now: DataSize): boolean {
  if (before.modified === undefined || now.modified === undefined) return false;
  const { oldestMs, newestMs } = before.modified;
  const isGenerated = newestMs - oldestMs < atOnceMsMax;
  return (
    (before.fileCount ?? 0) >= startedOverFilesMin && now.modified.oldestMs > newestMs && !isGenerated
  );
}

import { number, object, optional, type ValueOf } from '../../base/shape.ts';

/** When the oldest and the newest file were last changed. */
export const fileTimes = object({ oldestMs: number, newestMs: number });

/** How much data there is. Backups and nodes before 0.4.0 don't count files. */
export type DataSize = ValueOf<typeof dataSize>;
export const dataSize = object({
  sizeBytes: number,
  fileCount: optional(number),
  modified: optional(fileTimes),
});

/** A program with fewer files may rewrite all of them in its ordinary work. */
const startedOverFilesMin = 20;

/**
 * At most a tenth of the bytes or of the files is left, however small the data was. Programs often create a few new
 * files in an empty volume.
 */
export function isEmptied(before: DataSize, now: DataSize): boolean {
  const isGone = (had = 0, left = had): boolean => had > 0 && left * 10 <= had;
  return (
    isGone(before.sizeBytes, now.sizeBytes) ||
    isGone(before.fileCount, now.fileCount) ||
    hasStartedOver(before, now)
  );
}

/** A database fills an emptied volume at once. The volume is then smaller, and has none of its former files. */
function hasStartedOver(before: DataSize, now: DataSize): boolean {
  if (before.modified === undefined || now.modified === undefined) return false;
  return (
    (before.fileCount ?? 0) >= startedOverFilesMin &&
    now.sizeBytes < before.sizeBytes &&
    now.modified.oldestMs > before.modified.newestMs
  );
}

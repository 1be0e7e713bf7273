import { number, object, optional, type ValueOf } from '../../base/shape.ts';

/** How much data there is. Backups and nodes before 0.4.0 don't count files. */
export type DataSize = ValueOf<typeof dataSize>;
export const dataSize = object({ sizeBytes: number, fileCount: optional(number) });

/**
 * At most a tenth of the bytes or of the files is left, however small the data was. Programs often create a few new
 * files in an empty volume.
 */
export function isEmptied(before: DataSize, now: DataSize): boolean {
  const isGone = (had = 0, left = had): boolean => had > 0 && left * 10 <= had;
  return isGone(before.sizeBytes, now.sizeBytes) || isGone(before.fileCount, now.fileCount);
}

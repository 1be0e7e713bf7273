import type { BigIntStats } from 'node:fs';

/** Read-only images of file systems give all files a fixed, early time. */
const realTimeMsMin = 1e12;

/**
 * A text that changes whenever the file does. It is empty for a fresh file, because a second change within one tick of
 * the file system's clock gets the same time.
 */
export function stampOf(
  { ino, size, ctimeNs, mtimeNs }: Pick<BigIntStats, 'ino' | 'size' | 'ctimeNs' | 'mtimeNs'>,
  nowMs: number,
): string {
  const changedMs = Number((ctimeNs > mtimeNs ? ctimeNs : mtimeNs) / 1_000_000n);
  // FAT counts in steps of two seconds.
  const tickMs = mtimeNs % 1_000_000_000n === 0n ? 2_100 : 100;
  if (changedMs < realTimeMsMin || nowMs - changedMs < tickMs) return '';
  return `${ino} ${size} ${ctimeNs} ${mtimeNs}`;
}

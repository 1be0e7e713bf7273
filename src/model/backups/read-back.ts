import type { ReadBack } from './records.ts';

/** One share is due each day, so that the whole repository is read in four weeks. */
export const shareCount = 28;
const dayMs = 24 * 60 * 60_000;
/** A repository of up to this size is read as a whole. */
export const smallRepositoryBytes: number = 256 * 1024 * 1024;

/** How many shares are due, and the time that they cover. Rounding evens out runs that end earlier or later. */
export function dueShares(
  last: ReadBack | undefined,
  nowMs: number,
): { readonly count: number; readonly untilMs: number } {
  const count = Math.round((nowMs - (last?.untilMs ?? Infinity)) / dayMs);
  if (last === undefined || count < 0) return { count: 1, untilMs: nowMs };
  return { count: Math.min(count, shareCount), untilMs: last.untilMs + count * dayMs };
}

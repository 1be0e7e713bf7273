import type { ClusterProblem } from '../../model/problems/problem.ts';

/** When the leader has seen a problem first and last. It is not stored: a new leader waits a little longer. */
export type Sighting = { readonly firstMs: number; readonly lastMs: number };
export type Sightings = ReadonlyMap<string, Sighting>;

/** A problem that returns within this time has lasted, like a container that crashes again after its move. */
const gapMsMax = 15_000;
export const calmMsMax: number = 30 * 60_000;

export function sightingsAfter(
  before: Sightings,
  problems: readonly ClusterProblem[],
  nowMs: number,
): Sightings {
  const after = new Map([...before].filter(([, one]) => nowMs - one.lastMs <= calmMsMax));
  for (const { id, isPlanned } of problems) {
    const known = before.get(id);
    // The time in which it was planned doesn't count.
    const hasLasted = isPlanned !== true && known !== undefined && nowMs - known.lastMs <= gapMsMax;
    after.set(id, { firstMs: hasLasted ? known.firstMs : nowMs, lastMs: nowMs });
  }
  return after;
}

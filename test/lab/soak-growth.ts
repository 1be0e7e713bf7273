import type { Usage } from './soak-usage.ts';

export type Growth = {
  readonly what: string;
  readonly peaks: readonly number[];
  readonly isLevel: boolean;
};

/**
 * The highest value in each quarter of the run. Caches and histories fill in the first half, and the containers on a node
 * vary, so the last quarter may exceed that half by a tenth, and one. The daemon's log is cut at a size of its own.
 */
export function growthOf(samples: readonly Usage[]): Growth[] {
  const quarter = (index: number): readonly Usage[] =>
    samples.slice(
      Math.floor((index * samples.length) / 4),
      Math.ceil(((index + 1) * samples.length) / 4),
    );
  return Object.keys(samples[0] ?? {}).map((what) => {
    const peaks = [0, 1, 2, 3].map((index) => Math.max(...quarter(index).map((one) => one[what] ?? 0)));
    const bound = what.startsWith('daemon.log') ? 16 : 1.1 * Math.max(...peaks.slice(0, 2)) + 1;
    return { what, peaks, isLevel: (peaks.at(-1) ?? 0) <= bound };
  });
}

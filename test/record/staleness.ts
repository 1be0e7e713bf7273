import type { Passes } from './record.ts';

/** An entry is stale if it has not passed within so many commits. */
export const commitsMax = 200;
/** So many end-to-end files run at a time. They wait for containers most of the time. */
export const e2eWorkers = 3;

export type Kind = 'unit' | 'e2e' | 'lab' | 'bench';

/** For an entry that has never passed. */
const guessedSeconds = { unit: 2, e2e: 90, lab: 600, bench: 300 };

export function kindOf(name: string): Kind {
  if (name.startsWith('test/')) return name.endsWith('.e2e.ts') ? 'e2e' : 'unit';
  return name.startsWith('lab-') ? 'lab' : 'bench';
}

export function secondsOf(name: string, passes: Passes): number {
  return passes.get(name)?.seconds ?? guessedSeconds[kindOf(name)];
}

/** By how much an entry lengthens a run. */
export function costOf(name: string, passes: Passes): number {
  return secondsOf(name, passes) / (kindOf(name) === 'e2e' ? e2eWorkers : 1);
}

export function isStale(name: string, passes: Passes, height: number): boolean {
  return height - (passes.get(name)?.height ?? -Infinity) > commitsMax;
}

/** The stalest entries that fit into `seconds`. Those that CI runs anyway come last. */
export function chooseStalest(
  names: readonly string[],
  passes: Passes,
  { seconds, isFixed }: { readonly seconds: number; readonly isFixed: (name: string) => boolean },
): string[] {
  const heightOf = (name: string): number => passes.get(name)?.height ?? -1;
  const ordered = names.toSorted(
    (a, b) => Number(isFixed(a)) - Number(isFixed(b)) || heightOf(a) - heightOf(b),
  );
  const chosen: string[] = [];
  let leftSeconds = seconds;
  for (const name of ordered) {
    if (secondsOf(name, passes) > seconds || costOf(name, passes) > leftSeconds) continue;
    chosen.push(name);
    leftSeconds -= costOf(name, passes);
  }
  return chosen;
}

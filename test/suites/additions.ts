import { dirname, matchesGlob } from 'node:path';
import { withParents } from '../../src/base/absolute-path.ts';
import { usualSeconds } from './durations.ts';
import { kindOf, suiteOf } from './suites.ts';
import { simulations, testsOfFolders } from './tests-of-folders.ts';

/**
 * What CI may add to its fixed files: the sum of the usual seconds of each kind of file, and a number of simulations.
 * Several files run at a time, so two cores need about four minutes for these files.
 */
export const additionsMax = { unit: 60, e2e: 330, simulation: 1 };

/** The long test files and simulations that a change concerns: those that CI runs, and those that it has no time for. */
export type Additions = { readonly chosen: readonly string[]; readonly leftOut: readonly string[] };

/**
 * Takes the own end-to-end test of the feature with the most changed files, and then the changed test files. The own
 * tests of the other features follow, and then the remaining tests of the changed folders in turn, as long as they fit.
 */
export function additionsOf(changed: readonly string[], testFiles: readonly string[]): Additions {
  const long = testFiles
    .filter((file) => suiteOf(file) === 'long')
    .sort((one, other) => usualSeconds(one) - usualSeconds(other));
  const lists = rowsOf(changed).map((row) => row.flatMap((glob) => testsMatching(glob, long)));
  const own = ownTestsOf(changed, long);
  const wanted = [
    ...own.slice(0, 1),
    ...long.filter((file) => changed.includes(file)),
    ...own,
    ...inTurn(lists),
  ];
  const room = { ...additionsMax };
  const [chosen, leftOut]: string[][] = [[], []];
  for (const name of new Set(wanted)) {
    const kind = simulations.includes(name) ? 'simulation' : kindOf(name);
    const cost = kind === 'simulation' ? 1 : usualSeconds(name);
    if (cost > room[kind]) leftOut.push(name);
    else {
      chosen.push(name);
      room[kind] -= cost;
    }
  }
  return { chosen, leftOut };
}

/** What an entry of `testsOfFolders` stands for. */
export function testsMatching(glob: string, files: readonly string[]): string[] {
  if (simulations.includes(glob)) return [glob];
  return files.filter((file) => matchesGlob(file.split('.')[0], `test/${glob}`));
}

/** For each changed file, the first end-to-end test of the narrowest row. Those with the most files come first. */
function ownTestsOf(changed: readonly string[], long: readonly string[]): string[] {
  const tests = changed.flatMap((path) => {
    const narrowest = withParents(dirname(path))
      .flatMap((folder) => Object.entries(testsOfFolders).filter(([glob]) => matchesGlob(folder, glob)))
      .at(-1);
    const first = narrowest?.[1].find((one) => one.startsWith('e2e/'));
    return first === undefined || path.endsWith('/README.md')
      ? []
      : testsMatching(first.replaceAll(/\{([^,}]*)[^}]*\}/g, '$1'), long).slice(0, 1);
  });
  return [...Map.groupBy(tests, (one) => one)]
    .sort(([, a], [, b]) => b.length - a.length)
    .map(([one]) => one);
}

/** The rows of the changed folders, beginning with the one that has the most changed files. */
function rowsOf(changed: readonly string[]): (readonly string[])[] {
  const paths = changed.filter((path) => !path.endsWith('/README.md'));
  const modules = new Set(paths.flatMap((path) => /^src\/(\w+)\//.exec(path)?.[1] ?? []));
  const ownTests = [...modules].sort().map((name) => [`src/${name}`, [`${name}/**/*`]] as const);
  const byFolder = [...Map.groupBy(paths, dirname).values()];
  const countIn = (glob: string): number =>
    byFolder.filter(([path]) => matchesGlob(path, `${glob}/**`)).flat().length;
  return [...ownTests, ...Object.entries(testsOfFolders)]
    .map(([glob, tests]) => ({ tests, count: countIn(glob) }))
    .filter(({ count }) => count > 0)
    .sort((one, other) => other.count - one.count)
    .map(({ tests }) => tests);
}

/** The first item of each list, then the second of each, and so on. */
function inTurn(lists: readonly string[][]): string[] {
  return lists
    .flatMap((list) => [...list.entries()])
    .sort(([one], [other]) => one - other)
    .map(([, item]) => item);
}

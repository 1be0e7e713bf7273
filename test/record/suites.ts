import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ciSuite } from '../e2e/ci-suite.ts';
import { shortSuite } from '../e2e/short-suite.ts';
import { digestOf, type Passes, root } from './record.ts';

/** A unit test that took longer belongs to `make test-long`. */
const quickSecondsMax = 4;

export const unitFiles = (): string[] =>
  globSync('test/**/*.test.ts', { cwd: root, exclude: ['test/e2e/**'] }).sort();
export const e2eFiles = (): string[] => globSync('test/e2e/**/*.e2e.ts', { cwd: root }).sort();

/** The targets `lab-…` of the Makefile. */
export const labs = (): string[] =>
  readFileSync(join(root, 'Makefile'), 'utf8').match(/^lab-[a-z]+(?=:)/gm) ?? [];

/** The checks of the project's rules, promises and roles are in `make test`, however long they take. */
export function isSlowUnit(file: string, passes: Passes): boolean {
  return (
    !/^test\/(tidy|releases|operators\/access)\//.test(file) &&
    (passes.get(file)?.seconds ?? 0) > quickSecondsMax
  );
}

/** Whether CI always runs this entry. */
export function isFixed(name: string): boolean {
  return name.endsWith('.test.ts') || shortSuite.includes(name) || ciSuite.includes(name);
}

/** The fixed part, and the files that have not passed in their present form. */
export function e2eFilesOfCi(passes: Passes): string[] {
  return e2eFiles().filter((file) => isFixed(file) || passes.get(file)?.digest !== digestOf(file));
}

import { globSync } from 'node:fs';
import { join } from 'node:path';

export const root = join(import.meta.dirname, '..', '..');

/** So many end-to-end files run at a time. They wait for containers most of the time. */
export const e2eWorkers = 3;

export const unitFiles = (): string[] =>
  globSync('test/**/*.test.ts', { cwd: root, exclude: ['test/e2e/**'] }).sort();
export const e2eFiles = (): string[] => globSync('test/e2e/**/*.e2e.ts', { cwd: root }).sort();

export const kindOf = (file: string): 'unit' | 'e2e' => (file.endsWith('.e2e.ts') ? 'e2e' : 'unit');

/** Each unit test file of these modules needs a process of its own, which would take too long for `make test`. */
const foldersOfCi = /^test\/(?:cli|engine|membership|os|wire)\//;

/** The upgrades from 0.4.0 and earlier, which only the release check runs. */
const oldUpgrades = /^test\/e2e\/releases\/(?:2aa70211|a7724b7e|01a5c4fb|9a7bd0f6|4068f098)/;

/** Reads the suite from a name such as `users.ci.e2e.ts`, or else from the file's kind and folder. */
export function suiteOf(file: string): string {
  if (oldUpgrades.test(file)) return 'release';
  const [, named] = /\.(short|ci|long)\.(?:test|e2e)\.ts$/.exec(file) ?? [];
  return named ?? (kindOf(file) === 'e2e' ? 'long' : foldersOfCi.test(file) ? 'ci' : 'short');
}

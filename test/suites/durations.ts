import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { kindOf } from './suites.ts';

export const durationsPath = join(import.meta.dirname, 'durations.json');

/** The seconds that each long test file takes on two cores, beside other files. */
export const durations: Readonly<Record<string, number>> = JSON.parse(
  readFileSync(durationsPath, 'utf8'),
);

/** A file that has not been measured counts as a slow one. */
export const usualSeconds = (file: string): number =>
  durations[file] ?? { unit: 40, e2e: 100 }[kindOf(file)];

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ciSuite } from '../e2e/ci-suite.ts';
import { shortSuite } from '../e2e/short-suite.ts';
import { e2eFiles, isFixed, labs } from '../record/suites.ts';
import { root } from './rooms.ts';

const read = (path: string): string => readFileSync(join(root, path), 'utf8');

// vitest ignores a name that matches no file, and its capability would be left to the long suite.
test('every file of the short suite exists', () => {
  expect([...shortSuite, ...ciSuite].filter((path) => !existsSync(join(root, path)))).toEqual([]);
});

test('CI always runs the tests of roles, permits and escapes', () => {
  const subjects = /\b(viewer|deployer|permit)s?\b|escape|hostile|forgery/;
  expect(e2eFiles().filter((file) => subjects.test(file + read(file)) && !isFixed(file))).toEqual([]);
});

test('every lab records its pass', () => {
  const makefile = read('Makefile');
  const isRecorded = (lab: string): boolean =>
    new RegExp(`^${lab}:.*\\n.*\\$\\(recorded\\)`, 'm').test(makefile);
  expect(labs().length).toBeGreaterThan(10);
  expect(labs().filter((lab) => !isRecorded(lab))).toEqual([]);
});

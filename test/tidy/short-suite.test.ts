import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ciSuite } from '../e2e/ci-suite.ts';
import { shortSuite } from '../e2e/short-suite.ts';
import { longUnitTests } from '../long-unit-tests.ts';
import { root } from './rooms.ts';

// vitest ignores a name that matches no file, and its capability would be left to the long suite.
test('every file of the short suite exists', () => {
  expect([...shortSuite, ...ciSuite].filter((path) => !existsSync(join(root, path)))).toEqual([]);
});

// A slow file that was renamed would return to the short suite.
test('every slow unit test exists', () => {
  expect(longUnitTests.filter((path) => !existsSync(join(root, path)))).toEqual([]);
});

import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { root, walk } from '../tidy/rooms.ts';
import { caseSets, casesRoot, hasSets } from './set.ts';

// Tests that are made from a set vanish with it. These remain, and name each set that is missing.
test.for(caseSets)('the recorded cases %s are there', (set, { skip }) => {
  const path = join(casesRoot(), set);
  skip(!hasSets(set), `the set ${set} is missing, so its cases did not run`);
  expect(statSync(path).isFile() ? [path] : walk(path)).not.toEqual([]);
});

test('test/conformance/README.md describes every set', () => {
  const page = readFileSync(join(root, 'test/conformance/README.md'), 'utf8');
  expect(caseSets.filter((set) => !page.includes(`\`${set}\``))).toEqual([]);
});

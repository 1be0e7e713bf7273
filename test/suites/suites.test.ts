import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { releases } from '../e2e/releases/release.ts';
import { fc } from '../property.ts';
import { lastRuns, withoutPass } from './runs.ts';
import { e2eFiles, filesOfCi, root, suiteOf, unitFiles } from './suites.ts';

const all = [unitFiles(), e2eFiles()];
const isFixed = (file) => suiteOf(file) !== 'long';

test.for([
  ['test/a/b.test.ts', 'short'],
  ['test/a/b.ci.test.ts', 'ci'],
  ['test/cli/b.test.ts', 'ci'],
  ['test/a/b.long.test.ts', 'long'],
  ['test/e2e/b.e2e.ts', 'long'],
  ['test/e2e/b.short.e2e.ts', 'short'],
  ['test/e2e/short.e2e.ts', 'long'],
])('%s belongs to the suite %s', ([file, suite]) => expect(suiteOf(file)).toBe(suite));

test('no name has a misspelled suite', () => {
  const isPlain = (file) => /\/[\w-]+(\.(short|ci|long))?\.(test|e2e)\.ts$/.test(file);
  expect(all.flat().filter((file) => !isPlain(file))).toEqual([]);
});

test('CI always runs the tests of roles, permits and escapes', () => {
  const subjects = /\b(viewer|deployer|permit)s?\b|escape|hostile|forgery/;
  const isAbout = (file) => subjects.test(file + readFileSync(join(root, file), 'utf8'));
  expect(e2eFiles().filter((file) => isAbout(file) && !isFixed(file))).toEqual([]);
});

test('CI always runs the upgrade of a machine and of a cluster from the last release', () => {
  const last = Object.keys(releases).at(-1);
  const names = [last, `${last}-cluster`].map((name) => `test/e2e/releases/${name}.ci.e2e.ts`);
  expect(e2eFiles()).toEqual(expect.arrayContaining(names));
});

test('a commit always gets the same files, with the fixed and the changed ones', () => {
  fc.assert(
    fc.property(fc.string(), fc.constantFrom(...all), fc.nat(), (commit, files, at) => {
      const changed = [files[at % files.length]];
      const chosen = filesOfCi(files, { commit, changed });
      expect(filesOfCi(files, { commit, changed })).toEqual(chosen);
      expect(chosen).toEqual(expect.arrayContaining([...changed, ...files.filter(isFixed)]));
      expect(chosen.length).toBeLessThan(files.length);
    }),
    { numRuns: 20 },
  );
});

test.for(all.map((files) => [files]))('the shards of many commits have every file', ([files]) => {
  const commits = Array.from({ length: 400 }, (_, index) => String(index));
  const reached = new Set(commits.flatMap((commit) => filesOfCi(files, { commit, changed: [] })));
  expect(files.filter((file) => !reached.has(file))).toEqual([]);
});

test('a release check only leaves out what has last passed on an accepted source', () => {
  const runs = lastRuns(
    [
      'done passed new 1.0',
      'old passed former 1.0',
      'broken passed new 1.0',
      'broken failed new 1.0',
      'mended failed new 1.0',
      'mended passed new 1.0',
      'lacking skipped new 0.0',
      'torn passed ne',
    ].join('\n'),
  );
  const names = ['done', 'old', 'broken', 'mended', 'lacking', 'torn', 'unknown'];
  expect(withoutPass(names, runs, (source) => source === 'new')).toEqual([
    'old',
    'broken',
    'lacking',
    'torn',
    'unknown',
  ]);
});

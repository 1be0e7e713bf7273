import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { releases } from '../e2e/releases/release.ts';
import { digestFor } from './needs.ts';
import { releaseSteps } from './release-steps.ts';
import { lastRuns, verdictOf } from './runs.ts';
import { e2eFiles, root, suiteOf, unitFiles } from './suites.ts';

const all = [unitFiles(), e2eFiles()];
const isFixed = (file) => ['short', 'ci'].includes(suiteOf(file));

test.for([
  ['test/a/b.test.ts', 'short'],
  ['test/a/b.ci.test.ts', 'ci'],
  ['test/cli/b.test.ts', 'ci'],
  ['test/a/b.long.test.ts', 'long'],
  ['test/e2e/b.e2e.ts', 'long'],
  ['test/e2e/b.short.e2e.ts', 'short'],
  ['test/e2e/short.e2e.ts', 'long'],
  ['test/e2e/releases/4068f098-cluster.e2e.ts', 'release'],
  ['test/e2e/releases/1640a609.e2e.ts', 'long'],
])('%s belongs to the suite %s', ([file, suite]) => expect(suiteOf(file)).toBe(suite));

test('no name has a misspelled suite', () => {
  const isPlain = (file) => /\/[\w-]+(\.(short|ci|long))?\.(test|e2e)\.ts$/.test(file);
  expect(all.flat().filter((file) => !isPlain(file))).toEqual([]);
});

test('CI always runs the tests of roles, permits and escapes', () => {
  const subjects = /\b(viewer|deployer|permit)s?\b|escape|hostile|forgery/;
  const isAbout = (file) => subjects.test(file + readFileSync(join(root, file), 'utf8'));
  // Building a former release takes minutes, so CI only builds the last one.
  const isOfOlder = (file) =>
    Object.keys(releases)
      .slice(0, -1)
      .some((one) => file.includes(one));
  expect(e2eFiles().filter((file) => isAbout(file) && !isFixed(file) && !isOfOlder(file))).toEqual([]);
});

test('CI always runs the upgrade of a machine and of a cluster from the last release', () => {
  const last = Object.keys(releases).at(-1);
  const names = [last, `${last}-cluster`, `${last}-pushes`].map(
    (name) => `test/e2e/releases/${name}.ci.e2e.ts`,
  );
  expect(e2eFiles()).toEqual(expect.arrayContaining(names));
});

test.for([
  [['passed new c1 1.0'], 'passed'],
  [['passed old c1 1.0'], 'failed'],
  [['passed old c2 1.0'], 'older'],
  [['passed old c2 1.0', 'failed old c2 1.0'], 'failed'],
  [['passed new c2 1.0', 'failed new c2 1.0'], 'failed'],
  [['failed new c2 1.0', 'passed new c2 1.0'], 'passed'],
  [['passed old c1 1.0', 'skipped new c2 0.0'], 'skipped'],
  [['passed new c2 1.0', 'skipped new c2 0.0'], 'passed'],
  [['passed new c'], 'failed'],
  [[], 'failed'],
])('with SINCE=c2, the runs %j count as %s for the new files', ([lines, verdict]) => {
  const runs = lastRuns(lines.map((line) => `step ${line}`).join('\n'));
  expect(verdictOf(runs.get('step'), 'new', ['c2'])).toBe(verdict);
});

const steps = releaseSteps();

test.for([
  ['check', 'files', 'code+pages'],
  ['test/e2e/manual/guide.e2e.ts', 'files', 'code+pages'],
  ['test/e2e/cluster/backup.e2e.ts', 'files', 'code+pages'],
  ['test/e2e/cluster/nodes.e2e.ts', 'files', 'code'],
  ['test/e2e/product/logs.e2e.ts', 'files', 'code'],
  ['lab-demo', 'labs', 'code'],
  ['lab-import', 'labs', 'code+pages'],
  ['test/e2e/net/kernel-wireguard.e2e.ts', 'vm', 'code'],
])('%s belongs to the part %s, and its pass to the %s', ([name, part, digest]) => {
  const step = steps.find((one) => one.name === name);
  expect(step.part).toBe(part);
  expect(digestFor(step.files, { commit: '', code: 'code', pages: 'pages' })).toBe(digest);
});

import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { fc } from '../property.ts';
import { additionsMax, additionsOf, testsMatching } from './additions.ts';
import { usualSeconds } from './durations.ts';
import { e2eFiles, kindOf, root, suiteOf, unitFiles } from './suites.ts';
import { simulations, testsOfFolders } from './tests-of-folders.ts';

const files = [...unitFiles(), ...e2eFiles()];
const long = files.filter((file) => suiteOf(file) === 'long');
const foldersOf = (glob) => globSync(`${glob}/`, { cwd: root });
const sources = Object.keys(testsOfFolders)
  .flatMap(foldersOf)
  .map((folder) => `${folder}/a.ts`);

test('the table has a row for each module, and only names what exists', () => {
  expect(foldersOf('src/*').filter((folder) => !sources.includes(`${folder}/a.ts`))).toEqual([]);
  expect(Object.keys(testsOfFolders).filter((glob) => foldersOf(glob).length === 0)).toEqual([]);
  const entries = Object.values(testsOfFolders).flat();
  expect(entries.filter((glob) => testsMatching(glob, long).length === 0)).toEqual([]);
  const inScript = readFileSync(join(root, 'scripts/test.sh'), 'utf8').match(/(?<=! is_due )\S+/g);
  expect(new Set(inScript)).toEqual(new Set(simulations));
});

test('a change of the source can have CI choose or name every long file', () => {
  const { chosen, leftOut } = additionsOf(sources, files);
  expect(long.filter((file) => ![...chosen, ...leftOut].includes(file))).toEqual([]);
});

test("a change to a feature runs that feature's own end-to-end test first", () => {
  const changed = ['src/actions/databases/upgrade.ts', ...long.slice(0, 9)];
  expect(additionsOf(changed, files).chosen[0]).toBe('test/e2e/product/database-upgrade.e2e.ts');
  for (const [glob, tests] of Object.entries(testsOfFolders))
    if (tests.some((one) => one.startsWith('e2e/')))
      expect(additionsOf([`${foldersOf(glob)[0]}/a.ts`], files).chosen[0], glob).toMatch(/\.e2e\.ts$/);
});

test('a change gets the tests of its folder, and no others', () => {
  expect(additionsOf(['src/kubernetes/a.ts', 'src/net/README.md', 'docs/logs.md'], files)).toEqual({
    chosen: ['test/e2e/kubernetes/manifests.e2e.ts', 'test/kubernetes/convert.long.test.ts'],
    leftOut: [],
  });
  expect(additionsOf(['src/raft/a.ts'], files).chosen).toContain('sim');
});

test('a new test file comes second, and a folder with many tests leaves time for another', () => {
  const added = 'test/e2e/new.e2e.ts';
  const { chosen } = additionsOf(
    ['src/cli/a.ts', 'src/cli/b.ts', 'src/signing/a.ts', added],
    [...files, added],
  );
  expect(chosen[1]).toBe(added);
  expect(chosen).toContain('test/e2e/images/signatures.e2e.ts');
});

test('no change exceeds the bounds, and a changed test is either run or named', async () => {
  await fc.assert(
    fc.property(fc.subarray(sources), fc.subarray(long), (code, tests) => {
      const { chosen, leftOut } = additionsOf([...code, ...tests], files);
      for (const kind of ['unit', 'e2e']) {
        const ofKind = chosen.filter((name) => long.includes(name) && kindOf(name) === kind);
        expect(ofKind.reduce((sum, file) => sum + usualSeconds(file), 0)).toBeLessThanOrEqual(
          additionsMax[kind],
        );
      }
      expect(chosen.filter((name) => simulations.includes(name)).length).toBeLessThanOrEqual(1);
      expect(tests.filter((file) => chosen.includes(file) === leftOut.includes(file))).toEqual([]);
    }),
    {
      numRuns: 10,
      examples: [
        [sources, long],
        [sources, []],
      ],
    },
  );
});

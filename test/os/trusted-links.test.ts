import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, utimesSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { guardOwnDir, resolveHostPath, untrustedPaths } from '../../src/os/paths/own-dir.ts';

/** An own directory in which `volumes/db` is a link to another disk. */
function linked(age: 'old' | 'new') {
  const top = realpathSync(mkdtempSync(join(tmpdir(), 'links-')));
  onTestFinished(() => rmSync(top, { recursive: true }));
  const [dir, disk] = [join(top, 'projects/shop'), join(top, 'disk')];
  const path = join(dir, 'volumes/db');
  for (const one of [join(dir, 'volumes'), disk]) mkdirSync(one, { recursive: true });
  symlinkSync(disk, path);
  guardOwnDir(dir);
  const guarded = new Date(age === 'old' ? '2200-01-01' : '2000-01-01');
  utimesSync(`${dir}.guarded`, guarded, guarded);
  const inDir = (names = []) => names.map((name) => join(dir, name));
  const check = ({ wanted = ['volumes/db'], used = [], permitted = [] }) =>
    untrustedPaths(dir, {
      wanted: inDir(wanted),
      used: inDir(used),
      permitted: inDir(permitted),
      isToGuard: true,
      isDryRun: false,
    });
  return { top, disk, path, check };
}

test.for([
  ['old', {}, true],
  ['new', {}, false],
  ['new', { used: ['volumes/db'] }, false],
  ['new', { permitted: ['volumes/db'] }, true],
  ['new', { permitted: ['volumes'] }, false],
  ['old', { used: ['volumes'] }, false],
  ['old', { used: ['volumes', 'volumes/db'] }, true],
  ['old', { used: ['volumes'], permitted: ['volumes/db'] }, true],
  ['new', { used: ['volumes'], permitted: ['volumes/db'] }, false],
  ['new', { used: ['volumes'], permitted: ['volumes', 'volumes/db'] }, true],
])('an %s link with %j is trusted: %s', ([age, use, isTrusted]) => {
  const { disk, path, check } = linked(age);
  expect(check(use).length === 0).toBe(isTrusted);
  if (isTrusted) expect(resolveHostPath(path)).toBe(disk);
  else expect(() => resolveHostPath(path)).toThrow('leads through a link');
});

test('an old link works before any deployment has checked it', () => {
  const { disk, path } = linked('old');
  expect(resolveHostPath(path)).toBe(disk);
});

test('a permit does not cover a link that was replaced after the directory above it was mounted', () => {
  const { top, path, check } = linked('new');
  expect(check({ wanted: ['volumes', 'volumes/db'], permitted: ['volumes/db'] })).toEqual([]);
  rmSync(path);
  symlinkSync(top, path);
  expect(() => resolveHostPath(path)).toThrow('leads through a link');
  expect(check({ permitted: ['volumes/db'] })).toEqual([{ path, isExposed: true }]);
});

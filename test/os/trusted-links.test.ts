import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  realpathSync,
  rmSync,
  symlinkSync,
  utimesSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import {
  guardOwnDir,
  removeOwnDir,
  resolveHostPath,
  untrustedPaths,
} from '../../src/os/paths/own-dir.ts';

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
  const check = ({ wanted = ['volumes/db'], used = [], permitted = [], isVouched = false }) =>
    untrustedPaths(dir, {
      wanted: inDir(wanted),
      used: inDir(used),
      permitted: inDir(permitted),
      isVouched,
      isToGuard: true,
      isDryRun: false,
    });
  return { top, dir, disk, path, check };
}

test.for([
  ['old', {}, true],
  ['new', {}, false],
  ['new', { used: ['volumes/db'] }, false],
  ['new', { permitted: ['volumes/db'] }, false],
  ['new', { permitted: ['volumes/db'], isVouched: true }, true],
  ['new', { used: ['volumes'], permitted: ['volumes/db'], isVouched: true }, false],
  ['old', { permitted: ['volumes'] }, false],
  ['new', { permitted: ['volumes'] }, false],
  ['old', { used: ['volumes'] }, false],
  ['old', { used: ['volumes', 'volumes/db'] }, true],
  ['old', { used: ['volumes'], permitted: ['volumes/db'] }, true],
  ['new', { used: ['volumes'], permitted: ['volumes/db'] }, false],
  ['new', { used: ['volumes'], permitted: ['volumes', 'volumes/db'] }, false],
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
  const permitted = ['volumes', 'volumes/db'];
  expect(check({ permitted, isVouched: true })).toEqual([]);
  expect(check({ wanted: permitted, permitted })).toEqual([]);
  rmSync(path);
  symlinkSync(top, path);
  expect(() => resolveHostPath(path)).toThrow('leads through a link');
  expect(check({ permitted })).toEqual([{ path, isExposed: true }]);
});

test('a deployment does not follow an old link to a new target', () => {
  const { top, disk, path, check } = linked('old');
  expect(check({})).toEqual([]);
  rmSync(disk, { recursive: true });
  symlinkSync(top, disk);
  expect(check({})).toEqual([{ path, isExposed: false }]);
});

test('an own directory is not deleted while a disk is mounted in it', async () => {
  const { dir, disk } = linked('old');
  const target = join(dir, 'volumes');
  await expect(removeOwnDir(dir, [{ target }])).rejects.toThrow(`is mounted at ${target}`);
  expect(existsSync(target)).toBe(true);
  await removeOwnDir(dir, [{ target: `${dir}2` }, { target: disk }]);
  expect([existsSync(dir), existsSync(disk)]).toEqual([false, true]);
});

import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { silentLog } from '../../src/base/log.ts';
import { openKnownPaths } from '../../src/engine/volume/known-paths.ts';

/** A machine with a file system at `nas`, which has `nas/files/f`. */
function machine(scratchTrees: string[] = []) {
  const dir = mkdtempSync(join(tmpdir(), 'known-paths-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const nas = join(dir, 'nas');
  const mounts = [
    { target: '/', type: 'ext4', source: '' },
    { target: nas, type: 'autofs', source: '' },
  ];
  const open = () =>
    openKnownPaths({
      file: join(dir, 'known.json'),
      log: silentLog,
      mounts: () => mounts,
      scratchTrees,
    });
  const fill = () => {
    mkdirSync(join(nas, 'files'), { recursive: true });
    writeFileSync(join(nas, 'files/f'), '');
  };
  const mount = () => {
    mounts.push({ target: nas, type: 'nfs', source: '' });
    fill();
  };
  const unmount = () => {
    mounts.pop();
    rmSync(join(nas, 'files'), { recursive: true });
  };
  mount();
  symlinkSync(join(nas, 'files'), join(dir, 'link'));
  return {
    dir,
    nas,
    open,
    fill,
    mount,
    unmount,
    used: (name: string) => [{ path: join(dir, name), isCreated: true }],
  };
}

const [unattended, commanded] = [{ isUnattended: true }, { isUnattended: false }];

test.for(['nas', 'nas/files', 'link'])(
  '%s is awaited until its file system is back, also after a boot',
  (name) => {
    const { open, used, mount, unmount, nas } = machine();
    open().noteStart('shop', used(name));
    unmount();
    const paths = open();
    for (const start of [unattended, commanded])
      expect(paths.check('shop', used(name), start)).toEqual({
        path: used(name)[0].path,
        mountPoint: nas,
      });
    expect(paths.check('other', used(name), commanded)).toBeNull();
    mount();
    expect(paths.check('shop', used(name), unattended)).toBeNull();
  },
);

test('only a command starts a container on other files below the mount point', () => {
  const { open, used, fill, unmount } = machine();
  const paths = open();
  paths.noteRunning('shop', used('nas/files'));
  unmount();
  fill();
  expect(paths.check('shop', used('nas/files'), unattended)).not.toBeNull();
  expect(paths.check('shop', used('nas/files'), commanded)).toBeNull();
  paths.noteStart('shop', used('nas/files'));
  expect(open().check('shop', used('nas/files'), unattended)).toBeNull();
});

test('a deleted path is only created again after a command, or in a directory that a boot empties', () => {
  const { open, used } = machine();
  expect(open().check('shop', used('data'), unattended)).toMatchObject({ mountPoint: null });
  expect(open().check('shop', used('data'), commanded)).toBeNull();
  const scratch = machine([tmpdir()]);
  expect(scratch.open().check('shop', scratch.used('data'), unattended)).toBeNull();
});

test('only a path that is awaited can be given up, and that lasts for one start', () => {
  const { open, used, unmount } = machine();
  const paths = open();
  const files = used('nas/files');
  paths.noteStart('shop', files);
  expect(paths.giveUp(files[0].path)).toBe(false);
  unmount();
  paths.check('shop', files, unattended);
  expect(paths.giveUp(files[0].path)).toBe(true);
  expect(paths.check('shop', files, unattended)).toBeNull();
  paths.noteStart('shop', files);
  expect(paths.check('shop', files, unattended)).toMatchObject({ mountPoint: null });
});

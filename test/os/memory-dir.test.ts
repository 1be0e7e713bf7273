import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { makeMemoryDir } from '../../src/os/memory-dir.ts';
import { listMounts, unmountAll } from '../../src/os/mount.ts';
import { isOnTmpfs } from '../../src/os/sync-files.ts';
import { canMount, needsMounts, skipUnless } from '../capabilities.ts';

const options = { mode: 0o711, sizeBytesMax: 1024 * 1024, isInUse: () => false };
let dir: string;

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'flotilla-memory-'));
});

afterEach(() => {
  if (canMount) unmountAll(join(dir, 'run'));
  rmSync(dir, { recursive: true, force: true });
});

test('a tmpfs is mounted once on a directory on a disk, and keeps its contents', needsMounts, () => {
  const run = join(dir, 'run');
  for (let round = 0; round < 2; round += 1) expect(makeMemoryDir(run, options)).toBeNull();
  expect(isOnTmpfs(run)).toBe(true);
  expect(statSync(run).mode & 0o777).toBe(0o711);
  writeFileSync(join(run, 'kept'), 'yes');
  expect(makeMemoryDir(run, options)).toBeNull();
  expect(readFileSync(join(run, 'kept'), 'utf8')).toBe('yes');
  expect(listMounts().filter((one) => one.target === run).length).toBe(isOnTmpfs(dir) ? 0 : 1);
});

test('contents in use are not hidden by a mount', () => {
  const run = join(dir, 'run');
  mkdirSync(run);
  writeFileSync(join(run, 'kept'), 'yes');
  expect(makeMemoryDir(run, { ...options, isInUse: () => true })).toBeNull();
  expect(existsSync(join(run, 'kept'))).toBe(true);
});

test(
  'without permission to mount, it stays on disk, and the error is returned',
  skipUnless(!canMount, 'this user may mount'),
  () => {
    expect(makeMemoryDir(join(dir, 'run'), options)).toBe(isOnTmpfs(dir) ? null : 'EPERM');
  },
);

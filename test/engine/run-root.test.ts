import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { isRunRootInUse } from '../../src/engine/open-engine.ts';
import { listMounts, mount, unmountAll } from '../../src/os/mount.ts';
import { canMount, needsMounts } from '../capabilities.ts';

let run: string;

beforeEach(() => {
  run = mkdtempSync(join(tmpdir(), 'flotilla-run-'));
  for (const name of ['bundles', 'secrets', 'state', 'exits']) mkdirSync(join(run, name));
  writeFileSync(join(run, 'boot'), 'this boot');
});

afterEach(() => {
  if (canMount) unmountAll(join(run, 'secrets'));
  rmSync(run, { recursive: true, force: true });
});

test.for(['bundles', 'secrets'])('%s of containers of this boot are in use', needsMounts, (name) => {
  mkdirSync(join(run, name, 'one'));
  expect(isRunRootInUse(run, 'this boot')).toBe(true);
  expect(existsSync(join(run, name, 'one'))).toBe(true);
});

test('everything from another boot is removed', needsMounts, () => {
  for (const name of ['bundles', 'secrets', 'state', 'exits']) mkdirSync(join(run, name, 'one'));
  expect(isRunRootInUse(run, 'the next boot')).toBe(false);
  for (const name of ['bundles', 'secrets', 'state', 'exits'])
    expect(existsSync(join(run, name, 'one'))).toBe(false);
});

test('a tmpfs whose secrets are gone is unmounted, and not only hidden', needsMounts, () => {
  mount({ source: 'tmpfs', target: join(run, 'secrets'), type: 'tmpfs', flags: 0, data: 'size=64k' });
  expect(isRunRootInUse(run, 'this boot')).toBe(false);
  expect(listMounts().some((one) => one.target === join(run, 'secrets'))).toBe(false);
});

import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { root } from './rooms.ts';

const entriesOf = (list: string): string[] => list.split('\n').filter((line) => /^[^#]/.test(line));
const listed = entriesOf(readFileSync(join(root, 'scripts/lint-exempt.txt'), 'utf8'));

test('the linter skips single files, and no more than the release had', () => {
  expect(listed.filter((entry) => !/^\/[\w./-]+\.[cm]?[jt]sx?$/.test(entry))).toEqual([]);
  expect(listed.length).toBeLessThanOrEqual(1689);
});

test('every file that the linter skips exists: make lint-exempt updates the list', () => {
  expect(listed.filter((entry) => !existsSync(join(root, entry)))).toEqual([]);
});

test('the linter skips no file that was added after the release', ({ skip }) => {
  const found = spawnSync(join(root, 'scripts/lint-exempt.sh'), { encoding: 'utf8' });
  skip(found.status === 2, found.stderr.trim());
  expect(found).toMatchObject({ status: 0, stderr: '' });
  const released = new Set(entriesOf(found.stdout));
  expect(listed.filter((entry) => !released.has(entry))).toEqual([]);
});

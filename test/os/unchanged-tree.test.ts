import { execSync } from 'node:child_process';
import { mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { isUnchangedSince } from '../../src/os/unchanged-tree.ts';

test.for<[string, boolean]>([
  ['cat a/b/file; ls -R', true],
  ['touch ../outside', true],
  ['echo new >a/b/file; touch -d 2001-01-01 a/b/file', false],
  ['rm a/b/file', false],
  ['mv a/b/file a/b/other', false],
  ['chmod 600 a/b/file', false],
  ['touch a/lock; rm a/lock', false],
  ['rm -r a link', false],
  ['chmod 700 a', false],
  ['chmod 700 db', true],
  ['chmod 700 db; touch db/lock; rm db/lock', false],
])('after `%s`, a tree is unchanged: %s', async ([script, expected]) => {
  // NOTE: /tmp may be a tmpfs, whose times prove nothing.
  const dir = mkdtempSync('/var/tmp/flotilla-tree-');
  onTestFinished(() => rmSync(dir, { recursive: true }));
  execSync(
    'mkdir -p data/a/b data/db; echo old | tee data/db/PG_VERSION >data/a/b/file; ln -s .. data/link',
    { cwd: dir },
  );
  const [cwd, { signal }] = [`${dir}/data`, new AbortController()];
  await expect.poll(() => isUnchangedSince(cwd, Date.now(), signal), { timeout: 30_000 }).toBe(true);
  const sinceMs = Date.now();
  // Like a container that starts. On a stalled machine, the clock of files lags by more than one tick.
  await sleep(100);
  execSync(script, { cwd });
  expect(await isUnchangedSince(cwd, sinceMs, signal)).toBe(expected);
  expect(await isUnchangedSince(cwd, Infinity, AbortSignal.abort())).toBe(false);
});

test('a change time just before the moment proves nothing, because the clock of files lags', async () => {
  const dir = mkdtempSync('/var/tmp/flotilla-tree-');
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const file = `${dir}/file`;
  writeFileSync(file, 'text');
  const { ctimeMs } = statSync(file);
  const { signal } = new AbortController();
  expect(await isUnchangedSince(file, ctimeMs + 9, signal)).toBe(false);
  expect(await isUnchangedSince(file, ctimeMs + 2_000, signal)).toBe(true);
});

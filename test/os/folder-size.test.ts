import { mkdirSync, mkdtempDisposableSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, test } from 'vitest';
import { hasMoreBytes } from '../../src/os/paths/folder-size.ts';

test('sizes are added up through directories, but not through links', () => {
  using dir = mkdtempDisposableSync(`${tmpdir()}/sizes-`);
  mkdirSync(`${dir.path}/a/b`, { recursive: true });
  for (const name of ['one', 'a/b/two']) writeFileSync(`${dir.path}/${name}`, Buffer.alloc(100));
  symlinkSync('a', `${dir.path}/link`);
  expect([200, 201].map((max) => hasMoreBytes(dir.path, max, null))).toEqual([true, false]);
});

import { mkdirSync, mkdtempDisposableSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, test } from 'vitest';
import { compileIgnore } from '../../src/base/ignore.ts';
import { packFolder } from '../../src/os/pack-folder.ts';
import { hasLargerArchive } from '../../src/os/paths/folder-size.ts';
import { tarEnd } from '../../src/os/tar-header.ts';

function sampleFolder() {
  const dir = mkdtempDisposableSync(`${tmpdir()}/sizes-`);
  mkdirSync(`${dir.path}/a/b`, { recursive: true });
  for (const [name, sizeBytes] of Object.entries({ empty: 0, one: 100, 'a/b/large': 50_000 }))
    writeFileSync(`${dir.path}/${name}`, Buffer.alloc(sizeBytes));
  symlinkSync('a', `${dir.path}/link`);
  return dir;
}

test.for([[], ['a'], ['a/b/large', 'empty']])('it counts what is packed (ignored: %s)', (patterns) => {
  using dir = sampleFolder();
  const ignore = compileIgnore(patterns).value;
  const sizeBytes = Buffer.concat([...packFolder(dir.path, { ignore })]).length - tarEnd.length;
  expect(hasLargerArchive(dir.path, sizeBytes - 1, ignore)).toBe(true);
  expect(hasLargerArchive(dir.path, sizeBytes, ignore)).toBe(false);
});

test('an exception in an ignored directory counts', () => {
  using dir = sampleFolder();
  expect(hasLargerArchive(dir.path, 40_000, compileIgnore(['*', '!a/b/large']).value)).toBe(true);
  expect(hasLargerArchive(dir.path, 40_000, compileIgnore(['*', '!one']).value)).toBe(false);
});

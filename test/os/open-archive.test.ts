import { gunzipSync, gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { openArchive, packTexts } from '../../src/os/packed-files.ts';

const empty = packTexts(new Map()).archive;
const withoutParents = (name) => packTexts(new Map([[name, new Uint8Array()]]), empty).archive;

test('missing parents are added, within the limits', async () => {
  const entries = await openArchive(withoutParents('a/b/c'), 50_000);
  expect(entries.map((one) => one.name)).toEqual(['', 'a', 'a/b', 'a/b/c']);
  await expect(openArchive(withoutParents(`${'a/'.repeat(200)}b`), 50_000)).rejects.toThrow(
    'more than 98 files',
  );
  await expect(openArchive(withoutParents('a'.repeat(5000)), 50_000)).rejects.toThrow('4095 characters');
});

test('an extended header without a size is an error', async () => {
  const tar = gunzipSync(empty).fill('x', 156, 157);
  await expect(openArchive(gzipSync(tar), 50_000)).rejects.toThrow('has no size');
});

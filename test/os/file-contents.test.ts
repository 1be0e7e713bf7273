import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { parseFileList } from '../../src/model/data/file-list.ts';
import { FileContents, streamContents } from '../../src/os/paths/file-contents.ts';
import { sha256Of } from '../../src/os/paths/project-entries.ts';

const digest = sha256Of(Buffer.from('picture'));
const entry = (name, more = {}) => ({
  name,
  kind: 'file',
  digest,
  mode: 0o644,
  uid: process.getuid(),
  gid: process.getgid(),
  ...more,
});
const top = entry('', { kind: 'dir', mode: 0o755 });

async function stored() {
  const dir = mkdtempSync(join(tmpdir(), 'flotilla-contents-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const file = join(dir, 'given');
  writeFileSync(file, 'picture');
  const contents = new FileContents(dir, 'shop');
  await contents.receive(streamContents([[digest, file]]), 100);
  return { dir, file, contents };
}

test('a content is only stored under its own digest, and within the limit', async () => {
  const { file, contents } = await stored();
  const other = '0'.repeat(64);
  await expect(contents.receive(streamContents([[other, file]]), 100)).rejects.toThrow('has changed');
  await expect(contents.receive(streamContents([[digest, file]]), 6)).rejects.toThrow('exceed');
  expect(contents.missing([digest, other])).toEqual([other]);
});

test('the files of a copy keep their own modes, although they share a content', async () => {
  const { dir, contents } = await stored();
  await contents.createCopy(join(dir, 'copy'), [top, entry('a'), entry('b', { mode: 0o700 })]);
  expect(['a', 'b'].map((one) => statSync(join(dir, 'copy', one)).mode & 0o777)).toEqual([0o644, 0o700]);
});

test.for(['b', 'b/given'])('a link in a list leads no write of %s out of the copy', async (name) => {
  const { dir, file, contents } = await stored();
  writeFileSync(file, 'outside');
  const link = entry('b', { kind: 'link', digest: name === 'b' ? file : dir });
  const entries = [top, entry('a'), link, entry(name, { mode: 0o700 })];
  await expect(contents.createCopy(join(dir, 'copy'), entries)).rejects.toThrow(
    /EEXIST|in no directory/,
  );
  expect(readFileSync(file, 'utf8')).toBe('outside');
});

test('a list has each name once', () => {
  const entries = [entry('a', { claim: 'tracked' }), entry('a', { claim: 'tracked' })];
  expect(() => parseFileList(JSON.stringify({ entries }))).toThrow('twice');
});

import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { answerJob } from '../../../src/engine/build/file-work.ts';
import { type MadeEntry, makeTar } from '../image/tar-maker.ts';
import { needsOwners } from '../../capabilities.ts';

// The digest of a COPY identifies its layer in the cache, which all users share: equal digests have to give equal files.
let dir = '';
beforeEach(() => (dir = mkdtempSync(join(tmpdir(), 'flotilla-digest-'))));
afterEach(() => rmSync(dir, { recursive: true }));

async function digestOf(entries: readonly MadeEntry[], path: string, target: string): Promise<string> {
  const archive = join(dir, 'context');
  writeFileSync(archive, makeTar(entries));
  mkdirSync(target);
  await answerJob({ kind: 'open', tree: 't', from: 'archive', path: archive });
  const items = [{ kind: 'tree', tree: 't', path, unpack: false } as const];
  const sources = { items, parents: path !== '/', exclude: [] };
  const place = { root: target, target: '/', owner: '', mode: null, isEmptyBase: true };
  const { digest } = await answerJob({ kind: 'digest', ...sources });
  await answerJob({ kind: 'copy', ...sources, ...place, modifiedSeconds: null });
  await answerJob({ kind: 'close', tree: 't' });
  return digest;
}

test('a hard link keeps its content if the archive replaces the file that it refers to', async () => {
  const entries = [
    { name: 'a', content: 'old' },
    { name: 'b', type: '1', link: 'a' },
    { name: 'a', content: 'new' },
    { name: 'c', type: '1', link: 'a' },
  ];
  await digestOf(entries, '/', join(dir, 'target'));
  const contents = ['a', 'b', 'c'].map((name) => readFileSync(join(dir, 'target', name), 'utf8'));
  expect(contents).toEqual(['new', 'old', 'new']);
});

test('directories that are only created for a file in them count, too', needsOwners, async () => {
  const digests: string[] = [];
  for (const mode of [0o755, 0o777]) {
    const entries = [
      { name: 'a', type: '5', mode },
      { name: 'a/b/file', content: 'x' },
    ];
    digests.push(await digestOf(entries, 'a/b/file', join(dir, String(mode))));
  }
  expect(digests[0]).not.toBe(digests[1]);
});

import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { cachedDigests } from '../../src/os/paths/digest-cache.ts';
import { listEntries, sha256Of } from '../../src/os/paths/project-entries.ts';

function makeDirs() {
  const top = mkdtempSync(join(tmpdir(), 'flotilla-digests-'));
  onTestFinished(() => rmSync(top, { recursive: true }));
  mkdirSync(join(top, 'site'));
  return { dir: join(top, 'site'), cacheDir: join(top, 'cache') };
}

test('only reads files that have changed, or have no stamp', () => {
  const dirs = makeDirs();
  const namesRead = (stamps) => {
    const names = [];
    const files = Object.entries(stamps).map(([name, stamp]) => ({ name, stamp }));
    const found = cachedDigests(dirs, files, ({ name }) => {
      names.push(name);
      return sha256Of(name);
    });
    expect(found).toEqual(Object.keys(stamps).map(sha256Of));
    return names;
  };
  expect(namesRead({ same: '1', changed: '1', fresh: '' })).toEqual(['same', 'changed', 'fresh']);
  expect(namesRead({ same: '1', changed: '2', fresh: '' })).toEqual(['changed', 'fresh']);
});

test('forgets a directory that has not been used for a month', () => {
  const { cacheDir } = makeDirs();
  const use = (dir) => cachedDigests({ dir, cacheDir }, [{ name: 'a', stamp: '1' }], () => 'digest');
  const lists = () => readdirSync(join(cacheDir, 'digests'));
  for (const dir of ['old', 'used again']) use(dir);
  const longAgo = new Date(Date.now() - 31 * 24 * 3_600_000);
  for (const name of lists()) utimesSync(join(cacheDir, 'digests', name), longAgo, longAgo);
  use('used again');
  use('new');
  expect(lists().sort()).toEqual(['new', 'used again'].map(sha256Of).sort());
});

test.each(['', 'page', 'link'])(
  'the list of "./%s" shows an edit that keeps size and time',
  async (name) => {
    const { dir, cacheDir } = makeDirs();
    const most = { bytesMax: 100, entriesMax: 100 };
    symlinkSync('page', join(dir, 'link'));
    for (const text of ['old', 'new']) {
      writeFileSync(join(dir, 'page'), text);
      utimesSync(join(dir, 'page'), 1_700_000_000.5, 1_700_000_000.5);
      // A fresh file would not be remembered.
      await sleep(120);
      const entries = listEntries(join(dir, name), most, undefined, cacheDir);
      expect(entries.at(-1).digest).toBe(sha256Of(text));
      expect(entries).toEqual(listEntries(join(dir, name), most));
    }
  },
);

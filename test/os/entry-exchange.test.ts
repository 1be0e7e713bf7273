import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { endExchange, exchangeEntries, stageEntries } from '../../src/os/paths/entry-exchange.ts';

const power = vi.hoisted(() => ({ renamesLeft: Infinity }));
vi.mock('node:fs/promises', async (real) => {
  const all = await real<typeof import('node:fs/promises')>();
  const rename = (from, to) =>
    (power.renamesLeft -= 1) < 0 ? Promise.reject(new Error('cut')) : all.rename(from, to);
  return { ...all, rename };
});

const suffix = 'replaced-1';
const former = { a: 'old', 'gone/b': 'old', 'disk/c': 'old', 'lost+found/x': 'own' };
const saved = { a: 'new', 'more/d': 'new', 'disk/e': 'new' };

function write(dir: string, files: Record<string, string>): string {
  for (const [name, text] of Object.entries(files)) {
    fs.mkdirSync(dirname(join(dir, name)), { recursive: true });
    fs.writeFileSync(join(dir, name), text);
  }
  return dir;
}

function read(dir: string): Record<string, string> {
  const names = fs.readdirSync(dir, { recursive: true, encoding: 'utf8' });
  const files = names.filter(
    (one) => !one.includes('.flotilla-') && fs.lstatSync(join(dir, one)).isFile(),
  );
  return Object.fromEntries(files.map((one) => [one, fs.readFileSync(join(dir, one), 'utf8')]));
}

async function staged(fetchTo = async (dir: string) => write(join(dir, 'tree'), saved)) {
  const path = write(fs.realpathSync(fs.mkdtempSync(join(tmpdir(), 'entries-'))), former);
  onTestFinished(() => fs.rmSync(path, { recursive: true }));
  const tree = { path, dirs: [join(path, 'disk'), path], untouched: [] };
  power.renamesLeft = Infinity;
  await stageEntries(tree, { suffix, signal: new AbortController().signal }, fetchTo);
  const exchange = (isUndo: boolean, renames = Infinity) => {
    power.renamesLeft = renames;
    return exchangeEntries(tree, { suffix, isUndo }).catch(() => 'cut');
  };
  return { path, tree, exchange };
}

test.for([0, 2, 4, 7])('an exchange that is cut after %i renames can be completed', async (renames) => {
  const { path, tree, exchange } = await staged();
  await exchange(false, renames);
  expect(await exchange(false)).toBe(true);
  expect(read(path)).toEqual({ ...saved, 'lost+found/x': 'own' });
  expect(await endExchange(tree, { suffix, isToKeep: true })).toBe(true);
});

test.for([1, 3, 5, 6, 8])(
  'an exchange and its undo that are cut after %i renames lose nothing',
  async (renames) => {
    for (const first of [renames, Infinity]) {
      const { path, tree, exchange } = await staged();
      await exchange(false, first);
      await exchange(true, renames);
      await exchange(true);
      expect(await endExchange(tree, { suffix, isToKeep: true })).toBe(false);
      expect(read(path)).toEqual(former);
      expect(fs.readdirSync(path).sort()).toEqual(['a', 'disk', 'gone', 'lost+found']);
    }
  },
);

test('a link in the place of a staging directory is not followed', async () => {
  const { path, exchange } = await staged();
  fs.symlinkSync(join(path, 'gone'), join(path, `.flotilla-${suffix}`, 'leaving'));
  expect(await exchange(false)).toBe(false);
  expect(read(path)).toEqual(former);
});

import {
  chmodSync,
  chownSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { compiledDir, runCompiled } from '../../src/os/compiled-code.ts';
import { needsOwners } from '../capabilities.ts';

const results: string[] = [];
let dir = '';
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'flotilla-compiled-'));
  writeFileSync(
    join(dir, 'main-1.cjs'),
    "globalThis.results.push(require('./double-1.cjs').double(21));",
  );
  writeFileSync(
    join(dir, 'double-1.cjs'),
    "const { sep } = require('node:path'); exports.double = (n) => `${sep}${2 * n}`;",
  );
  Object.assign(globalThis, { results });
});
afterEach(() => {
  rmSync(dir, { recursive: true, force: true });
  results.length = 0;
  vi.restoreAllMocks();
});

const codeOf = (file: string): string =>
  join(dir, 'compiled', `${file}@${process.version}-${process.arch}`);

/** Runs the program and saves its compiled code; returns whether there was something to save. */
function run(file = 'main-1.cjs'): boolean {
  const changed = (): number => statSync(codeOf(file), { throwIfNoEntry: false })?.ino ?? 0;
  const before = changed();
  runCompiled(join(dir, file), join(dir, 'compiled'))();
  return changed() !== before;
}

/** V8 doesn't notice a change of the same length, so the result tells whether compiled code was used. */
function changeSource(): void {
  const path = join(dir, 'double-1.cjs');
  writeFileSync(path, readFileSync(path, 'utf8').replace('2 * n', '3 * n'));
}

test('later runs use the compiled code of the first, including that of the functions it called', () => {
  expect(run()).toBe(true);
  changeSource();
  expect([run(), run()]).toEqual([false, false]);
  expect(results).toEqual(['/42', '/42', '/42']);
});

test('the code of a new file is added, and that of a deleted one removed', () => {
  run();
  writeFileSync(join(dir, 'main-2.cjs'), "globalThis.results.push('new');");
  rmSync(join(dir, 'main-1.cjs'));
  expect([run('main-2.cjs'), run('main-2.cjs')]).toEqual([true, false]);
  const kept = readdirSync(join(dir, 'compiled')).map((name) => name.split('@')[0]);
  expect(kept).toEqual(['double-1.cjs', 'main-2.cjs']);
});

test.for([0, 10, 200])('an incomplete file of %d bytes is replaced', (length) => {
  run();
  truncateSync(codeOf('double-1.cjs'), length);
  changeSource();
  expect([run(), run()]).toEqual([true, false]);
  expect(results).toEqual(['/42', '/63', '/63']);
});

test.for([
  ['from another kind of CPU', (path: string) => renameSync(path, path.replace(/\w+$/, 'vax'))],
  ['in a directory that others can write to', () => chmodSync(join(dir, 'compiled'), 0o777)],
  ['in a file that others can write to', (path: string) => chmodSync(path, 0o666)],
  ['of another user', () => void vi.spyOn(process, 'getuid').mockReturnValue(12_345)],
] as const)('code %s is not executed', ([, spoil]) => {
  run();
  changeSource();
  spoil(codeOf('double-1.cjs'));
  run();
  expect(results).toEqual(['/42', '/63']);
});

test('without permission to write, the program runs anyway', () => {
  writeFileSync(join(dir, 'compiled'), 'not a directory');
  runCompiled(join(dir, 'main-1.cjs'), join(dir, 'compiled'))();
  expect(results).toEqual(['/42']);
});

test("compiled code is stored beside the user's own program, otherwise in a cache", () => {
  expect(compiledDir(dir, {})).toBe(`${dir}/compiled`);
  vi.spyOn(process, 'getuid').mockReturnValue(12_345);
  expect(compiledDir(dir, { HOME: '/home/a', XDG_CACHE_HOME: '' })).toBe(
    '/home/a/.cache/flotilla/compiled',
  );
  expect(compiledDir(dir, { XDG_CACHE_HOME: '/cache' })).toBe('/cache/flotilla/compiled');
});

test('root writes neither below /usr nor in a home directory', needsOwners, () => {
  chownSync(dir, 12_345, 12_345);
  for (const program of ['/usr/lib', dir])
    expect(compiledDir(program, { HOME: '/home/a' })).toBe('/var/cache/flotilla/compiled');
});

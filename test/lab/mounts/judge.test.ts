import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { filesToSend, permitsIn, warnedOf } from './hints.ts';
import { layoutOf, type Mount } from './layout.ts';
import { lookScript, OneMachine, writeScript } from './one-machine.ts';

const mount = (more: Partial<Mount>): Mount => ({
  ...layoutOf(1, 'shell').mounts[0],
  place: 'project',
  isFile: false,
  isShallow: false,
  ...more,
});

test('the layouts have each kind of mount, in each form', () => {
  const layouts = Array.from({ length: 300 }, (_, seed) => layoutOf(seed, 'shell').mounts);
  const all = layouts.flat();
  const forms = (place: string) =>
    new Set(
      all
        .filter((one) => one.place === place)
        .map((one) => [one.content, one.isFile, one.isReadOnly].join()),
    );
  // A missing path always becomes a directory.
  for (const place of ['project', 'above', 'elsewhere']) expect(forms(place).size, place).toBe(10);
  for (const place of ['system', 'volume', 'anonymous'])
    expect(forms(place).size, place).toBeGreaterThan(0);
  expect(all.some((one) => one.isLink)).toBe(true);
  expect(all.some((one) => one.users.length > 1)).toBe(true);
  expect(all.some((one) => /m\d\/m\d/.test(one.source))).toBe(true);
  expect(all.some((one) => one.source === '.')).toBe(true);
  expect(layouts.some((mounts) => new Set(mounts.map((one) => one.path)).size < 6)).toBe(true);
});

test('the model of one machine shows what the scripts show on a real disk', () => {
  const dir = mkdtempSync(join(tmpdir(), 'flotilla-mounts-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const run = (script: string): string =>
    execFileSync('sh', ['-c', script], { encoding: 'utf8', env: { LC_ALL: 'C' } }).trim();
  const mounts = [
    mount({ target: `${dir}/m1`, path: '/p/m1' }),
    mount({ target: `${dir}/m1`, path: '/p/m1', isShallow: true }),
    mount({ target: `${dir}/m1/m2`, path: '/p/m1/m2' }),
    mount({ target: `${dir}/m1/m3`, path: '/p/m1/m3', isFile: true }),
  ];
  const model = new OneMachine();
  mkdirSync(join(dir, 'm1/m2'), { recursive: true });
  writeFileSync(join(dir, 'm1/m3'), '');
  model.set('/p/m1/m3', []);
  for (const [index, written] of [...mounts, mounts[0]].entries()) {
    expect(run(mounts.map(lookScript).join('\n')).split('\n')).toEqual(
      mounts.map((one) => model.look(one)),
    );
    expect(run(writeScript(written, `word${index}`))).toBe('true');
    model.write(written, `word${index}`);
  }
});

test('the user only follows what a warning or a refusal names', () => {
  const mounts = [mount({ path: '/srv/m1' }), mount({ path: '/srv/m1/m2' })];
  expect(warnedOf('WARN the backup lacks /srv/m1/m2.\nPath /srv/m1 Fetched', mounts)).toEqual([
    mounts[1],
  ]);
  expect(filesToSend('a.yml:1:1: warning X: ./m1, ./m2/given are not sent to n1')).toEqual([
    './m1',
    './m2/given',
  ]);
  expect(permitsIn("hint: flotilla permit add app path=/a 'port=*' && flotilla git sync app")).toEqual([
    'path=/a',
    'port=*',
  ]);
});

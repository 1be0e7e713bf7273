import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { refusedIn, warnedOf } from './excuses.ts';
import { layoutOf, type Mount } from './layout.ts';
import { lookScript, OneMachine, writeScript } from './one-machine.ts';

const mount = (more: Partial<Mount>): Mount => ({
  ...layoutOf(1, 'shell')[0],
  place: 'project',
  isFile: false,
  ...more,
});

test('the layouts have each kind of mount, in each form', () => {
  const all = Array.from({ length: 300 }, (_, seed) => layoutOf(seed, 'shell')).flat();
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
});

test('the model of one machine shows what the scripts show on a real disk', () => {
  const dir = mkdtempSync(join(tmpdir(), 'flotilla-mounts-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const run = (script: string): string =>
    execFileSync('sh', ['-c', script.replaceAll('/mnt/', `${dir}/`)], {
      encoding: 'utf8',
      env: { LC_ALL: 'C' },
    }).trim();
  const mounts = [
    mount({ name: 'm1', path: '/p/m1' }),
    mount({ name: 'm1/m2', path: '/p/m1/m2' }),
    mount({ name: 'm1/m3', path: '/p/m1/m3', isFile: true }),
  ];
  const model = new OneMachine();
  mkdirSync(join(dir, 'm1/m2'), { recursive: true });
  writeFileSync(join(dir, 'm1/m3'), '');
  model.set('/p/m1/m3', []);
  for (const word of ['one', 'two'])
    for (const written of mounts) {
      for (const one of mounts) expect(run(lookScript(one))).toBe(model.look(one));
      run(writeScript(written, word));
      model.write(written, word);
    }
});

test.for([
  ['WARN X: the backup lacks /srv/elsewhere/m1, which is mounted read-only', ['m1']],
  ['compose.yaml:3:1: error X: ./m1/m2 exists', ['m2']],
  ['Path /srv/elsewhere/m1 Fetched', []],
  ['WARN CLUSTER_TIED_TO_NODE: service a stays with ./m1', []],
] as const)('`%s` excuses %j', ([output, names]) => {
  const mounts = [mount({ name: 'm1' }), mount({ name: 'm2' })];
  expect([...warnedOf(output, mounts), ...refusedIn(output, mounts)].map((one) => one.name)).toEqual(
    names,
  );
});

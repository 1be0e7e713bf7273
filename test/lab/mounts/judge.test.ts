import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { layoutOf, type Mount } from './layout.ts';
import { Model } from './model.ts';
import { lookScript, type Write, writeScript } from './probe.ts';
import { permitsIn } from './site.ts';

const mount = (more: Partial<Mount>): Mount => ({
  ...layoutOf(1).mounts[0],
  place: 'project',
  isFile: false,
  isShallow: false,
  ...more,
});

const codeOf = (files: Record<string, string>) => ({
  version: 1,
  isRenamed: false,
  files: new Map(
    Object.entries(files).map(([path, word]) => [path, { words: [word], isExecutable: false }]),
  ),
});

test('the layouts have each kind of mount, in each form', () => {
  const layouts = Array.from({ length: 600 }, (_, seed) => layoutOf(seed));
  const all = layouts.flatMap((one) => one.mounts);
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
  expect(all.some((one) => one.users.includes('tool'))).toBe(true);
  expect(all.some((one) => /m\d\/m\d/.test(one.source))).toBe(true);
  expect(all.some((one) => one.source === '.')).toBe(true);
  for (const trait of ['onWorker', 'hasStandby', 'hasGeneratedPassword', 'hasGit'])
    expect(new Set(layouts.map((one) => Boolean(one[trait]))).size, trait).toBe(2);
});

test('the model shows what the scripts show on a real disk', () => {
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
  const model = new Model();
  mkdirSync(join(dir, 'm1/m2'), { recursive: true });
  writeFileSync(join(dir, 'm1/m3'), '', { mode: 0o755 });
  model.data.set('/p/m1/m3', { words: [], isExecutable: true });
  const writes: [number, string, Write['action']][] = [
    [0, 'by-a', 'append'],
    [1, 'by-a', 'append'],
    [2, 'given', 'append'],
    [3, '', 'open'],
    [3, '', 'append'],
    [0, 'm2/given', 'delete'],
  ];
  for (const [step, [index, name, action]] of writes.entries()) {
    const write = { mount: mounts[index], name, action, word: `word${step}`, isAsUser: false };
    expect(run(writeScript(write))).toBe('true');
    model.write(write);
    expect(run(mounts.map(lookScript).join('\n')).split('\n')).toEqual(
      mounts.map((one) => model.look(one)),
    );
  }
});

test('what a container has changed or deleted outlasts every version of the code', () => {
  const [model, dir] = [new Model(), mount({ path: '/p' })];
  model.code = codeOf({ '/p/a': 'one', '/p/b': 'one', '/p/c': 'one', '/p/d': 'one' });
  model.write({ mount: dir, name: 'a', action: 'append', word: 'own', isAsUser: false });
  model.write({ mount: dir, name: 'b', action: 'delete', word: '', isAsUser: false });
  model.code = codeOf({ '/p/a': 'two', '/p/b': 'two', '/p/c': 'two' });
  expect(model.look(dir)).toBe('directory ./a: one own ./c: two');
});

test('the admin grants the permits that a refusal names', () => {
  expect(permitsIn("hint: flotilla permit add app path=/a 'port=*' && flotilla git sync app")).toEqual([
    'path=/a',
    'port=*',
  ]);
  expect(permitsIn('hint: flotilla --host ssh://server permit add app path=/a')).toEqual(['path=/a']);
});

import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';

function expectToPass(count: number, firstSeed = 1): void {
  const args = [`${import.meta.dirname}/main.ts`, `${count}`, `${firstSeed}`];
  const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  expect(stdout.endsWith(`${count} passed, 0 failed\n`), stdout + stderr).toBe(true);
}

test('stories of deployments end in the same way on one node and on three', { timeout: 600_000 }, () =>
  expectToPass(4),
);

test('an update whose new container waits for a failed migration is paused', { timeout: 600_000 }, () =>
  expectToPass(1, 70051),
);

test('a crash right after the stored success fails no command', { timeout: 600_000 }, () =>
  expectToPass(1, 70864),
);

test.for([80714, 80874])(
  'an update knows the former version while its crashing container moves to another node (seed %i)',
  { timeout: 600_000 },
  (seed) => expectToPass(1, seed),
);

test.for([
  ['the restart of a database with new settings undoes nothing', 100092],
  ['a container on trial stays on its node, which has its last lines', 100320],
  ['crashes while a database outside the cluster is down undo nothing', 195],
] as const)('%s', { timeout: 600_000 }, ([, seed]) => expectToPass(1, seed));

import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';

function expectToPass(count: number, ...args: string[]): void {
  const argv = [`${import.meta.dirname}/main.ts`, `--seeds=${count}`, ...args];
  const { stdout, stderr } = spawnSync(process.execPath, argv, { encoding: 'utf8' });
  expect(stdout.endsWith(`${count} passed, 0 failed\n`), stdout + stderr).toBe(true);
}

test('what runs follows from the code, the settings and the data', { timeout: 600_000 }, () => {
  expectToPass(12);
});

test.for([
  [13, "a container's writes after a move are newer than the shell's files"],
  [16, 'linked services follow a constraint, and a rollback waits for those on a failed version'],
  [105, 'a read-only path gets its files when the data in it moves'],
  [107, 'the editor keeps the files that it has not changed'],
  [114, 'a path that has another one in it is writable without root'],
  [1011, 'no service goes on to its new version after a failed migration'],
  [1032, 'a file keeps its x bit in the editor'],
  [3003, 'services that read the path of a tool move together'],
  [3034, "a shell's read-only directory follows the written path in it"],
  [3057, "a shell's directory that only a tool writes to follows the written path in it"],
  [10014, 'a shell without Git updates a file that has moved'],
  [10063, 'the own directory is writable without root'],
  [10139, 'after `down`, a checkout finds the data that the editor has begun'],
  [10381, 'a changed file above the compose file is other code, also in another checkout'],
] as const)('seed %i: %s', { timeout: 600_000 }, ([seed]) => {
  expectToPass(1, `--seed=${seed}`);
});

test.for([20004, 20007])(
  "seed %i: a shell's files go back after a move",
  { timeout: 600_000 },
  (seed) => {
    expectToPass(1, `--seed=${seed}`, '--only=shell', '--steps=edit,move,rollback,edit');
  },
);

test(
  "a move after a shell's server has grown leaves no read-only files behind",
  { timeout: 600_000 },
  () => {
    expectToPass(1, '--seed=20007', '--only=shell', '--steps=password,move');
  },
);

test('the step after a restore, a recovery or a rollback changes nothing', { timeout: 600_000 }, () => {
  expectToPass(10, '--stories=returns');
});

test('what served comes back after a crash in the middle of a command', { timeout: 600_000 }, () => {
  expectToPass(10, '--stories=mishaps');
});

import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';

test('containers see what they see on one machine, in each way to deploy', { timeout: 600_000 }, () => {
  const args = [`${import.meta.dirname}/main.ts`, '--seeds=4'];
  const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  expect(stdout.endsWith('4 passed, 0 failed\n'), stdout + stderr).toBe(true);
});

test(
  'a restore names a read-only directory of which the backup only has a part',
  { timeout: 600_000 },
  () => {
    const args = [`${import.meta.dirname}/main.ts`, '--seeds=1', '--seed=91044'];
    const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
    expect(stdout.endsWith('1 passed, 0 failed\n'), stdout + stderr).toBe(true);
  },
);

import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';

test('stories of deployments end in the same way on one node and on three', { timeout: 600_000 }, () => {
  const args = [`${import.meta.dirname}/main.ts`, '4'];
  const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  expect(stdout.endsWith('4 passed, 0 failed\n'), stdout + stderr).toBe(true);
});

import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';

test(
  'pushes, previews, edits and rollbacks keep their rules, also across an election',
  { timeout: 600_000 },
  () => {
    const args = [`${import.meta.dirname}/main.ts`, 'week', '15'];
    const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
    expect(stdout.endsWith('15 passed, 0 failed\n'), stdout + stderr).toBe(true);
  },
);

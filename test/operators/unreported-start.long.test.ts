import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';

test("a replica with its image's volume stays on a node that could not report its start", () => {
  const args = [`${import.meta.dirname}/main.ts`, '1', '70948'];
  const printed = execFileSync(process.execPath, args, { encoding: 'utf8' });
  expect(printed).toMatch(/n3 sends nothing[^]*scale app_db=3[^]*1 passed, 0 failed\n$/);
}, 120_000);

import { execFileSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { expect, test } from 'vitest';
import { labOfTest } from '../manual/follow-page.ts';
import { condaPrefix, hasMicromamba, noMicromamba } from '../programs.ts';
import { needImages } from '../product/database-images.ts';
import { checkout, ok } from './packages.ts';

test("the project's workflows pass actionlint", async ({ skip }) => {
  skip(!hasMicromamba, noMicromamba);
  const cwd = `${checkout}/.github/workflows`;
  const actionlint = `${await condaPrefix('actionlint')}/bin/actionlint`;
  expect(execFileSync(actionlint, readdirSync(cwd), { cwd }).toString()).toBe('');
}, 300_000);

test('the nightly script for the official images passes with their stand-ins', async () => {
  await needImages('mariadb');
  const [machine] = (await labOfTest(1)).machines;
  expect(
    await ok(machine, `PATH=${checkout}/bin:$PATH ${checkout}/scripts/try-official-images.sh`),
  ).toContain('have kept their rows');
}, 600_000);

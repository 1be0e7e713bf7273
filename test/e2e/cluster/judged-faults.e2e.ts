import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runProcess } from '../../run-process.ts';
import { needDebian } from '../programs.ts';
import { home } from '../product/world.ts';

const timeout = 900_000;

// Together, these events of `make lab-faults` use all five of its rules.
test('status and alarms agree with what a visitor sees', { timeout }, async () => {
  await needDebian('knotd=knot', 'nsupdate=bind9-dnsutils');
  const args = [process.env['FLOTILLA_TEST_MIRROR'] ?? '', '--only=deployment,app-hangs,blip:node2:5'];
  const start = () => spawn(process.execPath, [join(home, 'test/lab/faults.ts'), ...args]);
  const { stdout, stderr } = await runProcess(start, { timeoutMs: timeout - 10_000 });
  expect(stdout, stderr).toMatch(
    /quiet ok.*status ok, health -, message ok \(\d+ s\), fix ok, recovery ok.*4 passed, 0 failed/s,
  );
});

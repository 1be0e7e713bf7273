import { expect, test } from 'vitest';
import { play } from '../../lab/mounts/judge.ts';
import { LabMachines } from '../../lab/mounts/lab-machines.ts';
import { layoutOf } from '../../lab/mounts/layout.ts';

test('the containers of a push have its files after a rollback, also after growing to a cluster', async () => {
  const seed = 10;
  const layout = layoutOf(seed, { only: ['push'] });
  const machines = await LabMachines.open(layout, process.env['FLOTILLA_TEST_MIRROR'] ?? null);
  const steps = ['edit', 'grow', 'rollback'];
  expect((await play(machines, { seed, layout, steps })).fault).toBe(null);
}, 300_000);

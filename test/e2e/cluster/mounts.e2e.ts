import { expect, test } from 'vitest';
import { play } from '../../lab/mounts/judge.ts';
import { LabMachines } from '../../lab/mounts/lab-machines.ts';
import { layoutOf } from '../../lab/mounts/layout.ts';

test('the containers of a push see what they see on one machine, also after growing to a cluster', async () => {
  const machines = await LabMachines.open('push', process.env['FLOTILLA_TEST_MIRROR'] ?? null);
  const layout = { ...layoutOf(4391, 'push'), startsAsCluster: false };
  const steps = ['deploy', 'edit', 'grow', 'update-in-cluster'];
  expect((await play(machines, { way: 'push', layout, steps })).faults).toEqual([]);
}, 300_000);

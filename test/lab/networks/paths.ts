import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Lab } from '../lab.ts';
import { startSwarm } from '../start-swarm.ts';
import { answersOn, deployShop, untilConnected, untilShown } from './shop.ts';

export async function breakPaths(lab: Lab): Promise<void> {
  const [first, second, third] = lab.machines;
  await startSwarm(lab.machines);
  await deployShop(first);
  await untilConnected(lab.machines);
  await sleep(3000);

  lab.lose('node2', 'node3', 100);
  await sleep(5000);
  for (const one of [second, third]) assert.ok(!(await answersOn(one)).includes(''));
  await untilShown(first, 'status', /between node3 and node2/);
  await untilShown(second, 'doctor', /node3 .* does not answer/);
  assert.match(await deployShop(first), /on node node2, node3 .*does not answer/);
  lab.heal();
  await untilConnected(lab.machines);

  lab.loseLarge('node3', 1400);
  await sleep(16_000);
  for (const one of lab.machines) assert.deepEqual(await answersOn(one, 'big'), ['20000']);
  await untilShown(first, 'status', /vanish between node3 and node1, node2/);
  lab.heal();
  await untilShown(first, 'status', /No problems/);

  lab.lose('node1', 'node2', 100);
  await untilShown(first, 'status', /its machine still answers node3/);
  lab.heal();
  await untilShown(first, 'status', /No problems/);
  await untilConnected(lab.machines);

  // Without its only manager, the cluster has no leader.
  await first.powerOff();
  await sleep(5000);
  assert.deepEqual(await answersOn(second), ['on-node2', 'on-node3']);
}

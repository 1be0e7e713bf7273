import { expect, test } from 'vitest';
import { admit } from '../../lab/admit.ts';
import { beginJoin, fillLog } from '../cluster/joins.ts';
import { type ReleaseLab, upgrade, useRelease } from './release.ts';

let lab: ReleaseLab;
useRelease('9a7bd0f6', 3, (opened) => void (lab = opened));
const patiently = { timeout: 60_000, interval: 500 };

test(
  'the upgrade repairs managers that the release could not join to a used server',
  { timeout: 300_000 },
  async () => {
    const [server = expect.unreachable(), waiting = expect.unreachable(), left = expect.unreachable()] =
      lab.machines;
    const roles = async () =>
      (await server.ok(['store', 'members'])).match(/\b(voter|learner)\b/g)?.sort();
    await server.ok(['compose', '-p', 'shop', '-f', '-', 'create'], {
      input: 'services: {web: {image: busybox}}',
    });
    await fillLog(server);
    await server.ok(['swarm', 'init']);
    for (const machine of [waiting, left]) {
      await lab.oldOn(machine).ok(['info']);
      await beginJoin(server, machine);
    }
    for (const { name } of [waiting, left])
      await expect
        .poll(async () => (await server.run(['status'])).stdout, patiently)
        .toContain(`connected to the manager ${name}, but its store does not answer`);
    expect(await roles()).toEqual(['learner', 'learner', 'voter']);

    await lab.oldOn(left).ok(['swarm', 'leave', '--force']);
    for (const machine of [waiting, left]) await upgrade(machine);
    await left.ok(['run', '--rm', 'busybox', 'true']);
    await admit(server, left, 'manager');
    await expect.poll(roles, patiently).toEqual(['voter', 'voter', 'voter']);
  },
);

import { expect, test } from 'vitest';
import { admit } from '../../lab/admit.ts';
import { beginJoin, fillLog } from '../cluster/joins.ts';
import { type ReleaseLab, upgrade, useRelease } from './release.ts';

let lab: ReleaseLab;
useRelease('9a7bd0f6', 4, (opened) => void (lab = opened));
const patiently = { timeout: 60_000, interval: 500 };

test(
  'the upgrade repairs managers that the release could not join to a used server',
  { timeout: 300_000 },
  async () => {
    const [server = expect.unreachable(), waiting = expect.unreachable(), left = expect.unreachable()] =
      lab.machines;
    const roles = async () =>
      (await server.ok(['store', 'members'])).match(/\b(voter|learner)\b/g)?.sort();
    await lab.oldOn(server).ok(['compose', '-p', 'shop', '-f', '-', 'create'], {
      input: 'services: {web: {image: busybox}}',
    });
    await fillLog(server);
    // With a log of up to 100 entries, the release might give a vote to a manager that has none of them.
    server.shell(`set -e; for n in $(seq 110); do curl -fsS --unix-socket $FLOTILLA_RUN/flotilla.sock \
      http://daemon/v1/projects/shop/variables --json '{"variables": {"N": {"value": "'$n'"}}}'; done`);
    await server.ok(['swarm', 'init']);
    for (const machine of [waiting, left]) {
      await lab.oldOn(machine).ok(['info']);
      await beginJoin(server, machine);
      await expect.poll(() => machine.log(100), patiently).toMatch(/store\.members/);
    }
    await upgrade(server);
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

test('a manager of the release joins a used server that is upgraded', async () => {
  const [server, , , late = expect.unreachable()] = lab.machines;
  await lab.oldOn(late).ok(['info']);
  await admit(server, late, 'manager');
  expect(await lab.oldOn(late).ok(['env', 'ls', 'shop'])).toContain('110');
});

import { execFileSync } from 'node:child_process';
import { renameSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { admit } from '../../lab/admit.ts';
import { cutPower, type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';

const patiently = { timeout: 120_000, interval: 500 };
let lab: Lab;

beforeAll(async () => {
  lab = await openLab({ nodes: 3, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  const [first, ...others] = lab.machines;
  await first.ok(['swarm', 'init']);
  for (const one of others) await admit(first, one, 'manager');
});
afterAll(() => lab.close());

function up(machine: Machine, name: string, version: number): Promise<string> {
  const web = {
    image: 'busybox',
    command: ['sleep', `900${version}`],
    restart: 'always',
    stop_grace_period: '0s',
    deploy: { mode: 'global' },
  };
  return machine.ok(['compose', '-p', name, '-f', '-', 'up', '-d'], {
    input: JSON.stringify({ services: { web } }),
  });
}

async function managers(witness: Machine): Promise<string> {
  return (await witness.run(['node', 'ls', '--format', '{{.Hostname}} {{.Status}} {{.ManagerStatus}}']))
    .stdout;
}

test.for(['Leader', 'Reachable'])(
  'a manager that was %s changes nothing when it boots from an old disk',
  async (role) => {
    await expect
      .poll(() => managers(lab.machines[0]), patiently)
      .toMatch(/^(node\d Ready (Leader|Reachable)\n){3}$/);
    const listed = await managers(lab.machines[0]);
    const old = lab.machines.find((one) => listed.includes(`${one.name} Ready ${role}`));
    const witness = lab.machines.find((one) => one !== old);
    await up(witness, 'shop', 1);
    await up(witness, 'mailer', 1);
    const [root, copy] = [join(old.dir, 'root'), join(old.dir, `copy-${role}`)];
    old.signalDaemon('SIGSTOP');
    execFileSync('cp', ['-a', root, copy]);
    old.signalDaemon('SIGCONT');
    await up(witness, 'shop', 2);
    await witness.ok(['compose', '-p', 'mailer', 'down']);
    const history = () => witness.ok(['compose', '-p', 'shop', 'history', '--format', 'json']);
    const before = await history();
    await cutPower(lab, old);
    renameSync(root, `${copy}-replaced`);
    renameSync(copy, root);
    await expect.poll(() => managers(witness), patiently).toContain(`${old.name} Down`);
    lab.heal();
    await old.powerOn();
    // The leader knows what a follower has acknowledged, so that one needs a new store.
    if (role === 'Reachable') await old.ok(['store', 'recover', '--rejoin']);
    const containers = async () =>
      (await old.run(['ps', '-a', '--format', '{{.Names}} {{.State}} {{.Command}}'])).stdout;
    await expect.poll(containers, patiently).toMatch(/^(shop-web-\d running .*9002.*\n)+$/);
    expect(await history()).toBe(before);
    expect(await witness.ok(['compose', 'ls', '-a'])).not.toContain('mailer');
  },
);

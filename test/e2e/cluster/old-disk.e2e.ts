import { afterAll, beforeAll, expect, test } from 'vitest';
import { admit } from '../../lab/admit.ts';
import { cutPower, type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { restoreSnapshot, takeSnapshot } from '../../lab/snapshot.ts';

// The tests build on each other.
const patiently = { timeout: 120_000, interval: 500 };
let lab: Lab;
let first: Machine;
let third: Machine;

beforeAll(async () => {
  lab = await openLab({ nodes: 3, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  [first, , third] = lab.machines;
  await first.ok(['swarm', 'init']);
  for (const one of lab.machines.slice(1)) await admit(first, one, 'manager');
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

async function nodes(witness: Machine): Promise<string> {
  return (await witness.run(['node', 'ls', '--format', '{{.Hostname}} {{.Status}} {{.ManagerStatus}}']))
    .stdout;
}

async function members(witness: Machine): Promise<string> {
  const { stdout } = await witness.run(['store', 'members', '--format', 'json']);
  const all = JSON.parse(stdout || '[]').map((one) => `${one.hostname} ${one.role}`);
  return all.sort().join();
}

async function expectThreeVoters(witness: Machine): Promise<void> {
  await expect.poll(() => nodes(witness), patiently).toMatch(/^(node\d Ready (Leader|Reachable)\n){3}$/);
  await expect.poll(() => members(witness), patiently).toBe('node1 voter,node2 voter,node3 voter');
}

async function switchOff(machine: Machine): Promise<void> {
  await cutPower(lab, machine);
  lab.heal();
}

async function restore(machine: Machine, snapshot: string): Promise<void> {
  await switchOff(machine);
  restoreSnapshot(machine, snapshot);
  await machine.powerOn();
  await machine.ok(['info']);
}

async function expectVersion(machine: Machine, version: number): Promise<void> {
  const containers = async () =>
    (await machine.run(['ps', '-a', '--format', '{{.Names}} {{.State}} {{.Command}}'])).stdout;
  const only = new RegExp(`^(shop-web-\\d running .*900${version}.*\n)+$`);
  await expect.poll(containers, patiently).toMatch(only);
}

const setAside = ({ dir }: Machine): string =>
  first.shell(`find ${dir}/root -maxdepth 3 -name 'set-aside*'`);

test.for([
  ['leader', 'node1'],
  ['follower', 'node2'],
])('a manager that was the %s changes nothing when it boots from a snapshot', async ([role, leader]) => {
  const witness = lab.machines[1];
  await expectThreeVoters(witness);
  if (!(await nodes(witness)).includes(`${leader} Ready Leader`))
    await witness.ok(['store', 'members', 'transfer', leader]);
  await expect.poll(() => nodes(witness), patiently).toContain(`${leader} Ready Leader`);
  await up(witness, 'shop', 1);
  await up(witness, 'mailer', 1);
  const snapshot = takeSnapshot(first, role);
  await up(witness, 'shop', 2);
  await witness.ok(['compose', '-p', 'mailer', 'down']);
  const history = () => witness.ok(['compose', '-p', 'shop', 'history', '--format', 'json']);
  const before = await history();
  // The second time, the snapshot is of a member that has been removed.
  for (let round = 0; round < (role === 'follower' ? 2 : 1); round += 1) {
    await restore(first, snapshot);
    // The leader knows what a follower has acknowledged, so that one needs a new store.
    if (role === 'follower') await expect.poll(() => setAside(first), patiently).not.toBe('');
    await expectVersion(first, 2);
    await expectThreeVoters(first);
  }
  expect(await history()).toBe(before);
  expect(await witness.ok(['compose', 'ls', '-a'])).not.toContain('mailer');
});

test('a reinstalled manager takes the place of its former self', async () => {
  await switchOff(third);
  await expect
    .poll(async () => (await first.run(['status'])).stdout, patiently)
    .toContain('one more manager would end the quorum');
  restoreSnapshot(third, null);
  await third.powerOn();
  await admit(first, third, 'manager');
  await expectThreeVoters(first);
});

test('a worker makes room for its present containers, and a promoted one gets its vote again', async () => {
  await first.ok(['node', 'demote', 'node3']);
  await expect.poll(() => members(first), patiently).toBe('node1 voter,node2 voter');
  await expectVersion(third, 2);
  const snapshot = takeSnapshot(third, 'worker');
  // The agent has not yet written down what it runs.
  first.shell(`rm ${snapshot}/agent/objects.json`);
  await first.ok(['node', 'promote', 'node3']);
  await expectThreeVoters(first);
  await up(first, 'shop', 3);
  await restore(third, snapshot);
  await expect.poll(() => third.shell('ps -eo args'), patiently).toContain('sleep 9003');
  await expectThreeVoters(first);
});

test('one of two managers keeps its store, because the other one has no quorum without it', async () => {
  await first.ok(['node', 'demote', 'node3']);
  await expect.poll(() => members(first), patiently).toBe('node1 voter,node2 voter');
  if (!(await nodes(first)).includes('node1 Ready Leader'))
    await first.ok(['store', 'members', 'transfer', 'node1']);
  const second = lab.machines[1];
  const snapshot = takeSnapshot(second, 'pair');
  await up(first, 'shop', 4);
  await restore(second, snapshot);
  await expectVersion(second, 4);
  await up(second, 'shop', 5);
});

test('the only manager keeps its store, and says how to adopt the newer containers', async () => {
  await first.ok(['node', 'demote', 'node2']);
  await expect.poll(() => members(first), patiently).toBe('node1 voter');
  const [snapshot, before] = [takeSnapshot(first, 'only'), setAside(first)];
  await up(first, 'shop', 6);
  await restore(first, snapshot);
  const status = async () => (await first.run(['status'])).stdout;
  await expect.poll(status, patiently).toContain('flotilla store recover --yes');
  expect(setAside(first)).toBe(before);
  first.signalDaemon('SIGKILL');
  await first.ok(['store', 'recover', '--yes']);
  await expectVersion(first, 6);
  expect(await status()).not.toContain('store recover');
});

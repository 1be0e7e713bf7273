import { randomBytes } from 'node:crypto';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { admit } from '../../lab/admit.ts';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { stopDaemon } from '../releases/release.ts';
import { beginJoin, fillLog } from './joins.ts';

// The tests build on each other.
let lab: Lab;
let first: Machine;
let second: Machine;

beforeAll(async () => {
  lab = await openLab({ nodes: 2, mirror: null });
  [first = expect.unreachable(), second = expect.unreachable()] = lab.machines;
});
afterAll(() => lab.close());

const patiently = { timeout: 60_000, interval: 500 };
const nodes = (): Promise<string> =>
  first.ok(['node', 'ls', '--format', '{{.Hostname}} {{.Status}} {{.ManagerStatus}}']);

async function roles(): Promise<string[]> {
  const { members } = JSON.parse(await first.ok(['store', 'status', '--format', 'json']));
  return members.map((one: { role: string }) => one.role).sort();
}

function closePort(condition = ''): void {
  second.shell(`nft 'add table inet closed; add chain inet closed in { type filter hook input priority 0; };
    add rule inet closed in iifname eth0 tcp dport 2377 ${condition} drop'`);
}

/** The leader's check before the join passes, but no handshake of TLS does. */
async function joinWithClosedPort(): Promise<void> {
  closePort('meta length gt 200');
  await beginJoin(first, second);
  await expect.poll(nodes, patiently).toContain('node2 Ready Unreachable');
}

const openPort = (): string => second.shell('nft delete table inet closed');

async function expectTwoManagers(): Promise<void> {
  await expect.poll(roles, patiently).toEqual(['voter', 'voter']);
  await expect.poll(nodes, patiently).toMatch(/^node1 Ready \w+\nnode2 Ready (Reachable|Leader)\n$/);
  await second.ok(['env', 'set', 'shop', `B=${randomBytes(4).toString('hex')}`]);
  expect(await second.ok(['env', 'ls', 'shop'])).toContain('kept');
}

async function removeSecond(): Promise<void> {
  await second.ok(['swarm', 'leave', '--force']);
  await first.ok(['node', 'rm', 'node2']);
}

test('a manager whose port is closed is refused; if it closes later, the status names that port', async () => {
  await second.ok(['secret', 'create', 'own', '-'], { input: 'text' });
  await fillLog(first);
  await first.ok(['swarm', 'init']);
  closePort();
  await expect(admit(first, second, 'manager')).rejects.toThrow('sudo ufw allow 2377');
  expect(await nodes()).toBe('node1 Ready Leader\n');
  openPort();
  await joinWithClosedPort();
  await first.ok(['env', 'set', 'shop', 'A=kept']);
  expect(await roles()).toEqual(['learner', 'voter']);
  await expect
    .poll(async () => (await first.run(['status'])).stdout, patiently)
    .toContain(`${second.address}:2377`);
});

test('it leaves with its own store, and its next join replaces the failed one', async () => {
  await second.ok(['swarm', 'leave', '--force']);
  expect(await second.ok(['secret', 'ls', '--format', '{{.Name}}'])).toBe('own\n');
  openPort();
  await admit(first, second, 'manager');
  await expectTwoManagers();
});

test('a join can be repeated without leaving, but not with another role, or on the first manager', async () => {
  await removeSecond();
  await joinWithClosedPort();
  openPort();
  await admit(first, second, 'manager');
  await expectTwoManagers();
  await expect(admit(first, second, 'worker')).rejects.toThrow('DAEMON_IN_CLUSTER');
  await expect(admit(first, first, 'manager')).rejects.toThrow('DAEMON_IN_CLUSTER');
});

test('the only voter keeps its state when it gives up the cluster after a failed join', async () => {
  await removeSecond();
  await joinWithClosedPort();
  for (const machine of [first, second]) await machine.ok(['swarm', 'leave', '--force']);
  openPort();
  expect(await first.ok(['env', 'ls', 'shop'])).toContain('kept');
  expect(await roles()).toEqual(['voter']);
  await first.ok(['node', 'rm', 'node2']);
});

test('a worker is promoted in the next cluster, which has another address', async () => {
  await fillLog(first);
  const printed = await first.ok(['swarm', 'init', '--listen-addr', '0.0.0.0:2400']);
  await second.ok(/flotilla (swarm join .*:2400)/.exec(printed)?.[1]?.split(' ') ?? []);
  await first.ok(['node', 'promote', 'node2']);
  await expectTwoManagers();
});

test('a manager joins a restored store', async () => {
  await removeSecond();
  await first.ok(['store', 'backup', 'state']);
  await stopDaemon(first);
  await first.ok(['store', 'recover', '--rejoin']);
  await first.ok(['store', 'restore', 'state', '--wait', '1s']);
  await first.ok(['swarm', 'init', '--listen-addr', '0.0.0.0:2377']);
  await admit(first, second, 'manager');
  await expectTwoManagers();
});

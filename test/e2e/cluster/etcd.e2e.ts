import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { admit } from '../../lab/admit.ts';
import { startEtcdOn, storeArguments } from '../../lab/etcd-machines.ts';
import type { LabEtcd } from '../../lab/etcd.ts';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { eventually } from '../product/world.ts';
import { linesOf, stopDaemon } from '../releases/release.ts';

// docs/etcd.md: two managers and a worker, with etcd on a fourth machine. The tests build on each other, and no
// container may restart in any of them.
let lab: Lab;
let etcd: LabEtcd;
let password = '';
const node = (number: number): Machine => lab.machines[number - 1] ?? expect.unreachable();
const withPassword = (name?: string): readonly string[] =>
  storeArguments(etcd, { passwordFile: '-', ...(name === undefined ? {} : { name }) });

const file = `
services:
  web:
    image: busybox
    network_mode: none
    command: [sleep, "600"]
    stop_signal: KILL
    deploy: { mode: global }
`;

beforeAll(async () => {
  lab = await openLab({ nodes: 4, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  [etcd] = await Promise.all([
    startEtcdOn([node(4)]),
    node(1).ok(['compose', '-p', 'app', '-f', '-', 'up', '-d'], { input: file }),
  ]);
  password = readFileSync(etcd.files.password, 'utf8').trim();
}, 90_000);
afterAll(async () => {
  await etcd.stop();
  await lab.close();
});

/** The ID and the PID of the container on each machine. */
const started = new Map<Machine, string>();

async function containerOn(machine: Machine): Promise<string> {
  const id = await machine.ok(['ps', '-q', '--no-trunc']);
  return `${id.trim()} ${machine.shell('pgrep -f "^sleep 600" || true').trim()}`;
}

async function noteContainer(machine: Machine): Promise<void> {
  const isRunning = (found: string): boolean => /^\w{64} \d+$/.test(found);
  started.set(machine, await eventually(() => containerOn(machine), isRunning));
}

async function expectSameContainers(): Promise<void> {
  for (const [machine, before] of started) expect(await containerOn(machine)).toBe(before);
}

/** Waits until the manager answers from its store, and has all nodes ready. `roles`: w or m, for each node. */
async function settled(manager: Machine, roles: string): Promise<void> {
  const rolesIn = (text: string): string =>
    linesOf(text)
      .map((one) => (one.trim() === 'Ready' ? 'w' : /^Ready (Leader|Reachable)$/.test(one) ? 'm' : '?'))
      .join('');
  await eventually(
    () => manager.run(['node', 'ls', '--format', '{{.Status}} {{.ManagerStatus}}']),
    ({ stdout, stderr }) => stderr === '' && rolesIn(stdout) === roles,
    40_000,
  );
}

const change = (manager: Machine, value: string): Promise<string> =>
  manager.ok(['node', 'update', '--label-add', `seen=${value}`, 'node1']);
const seenBy = async (manager: Machine): Promise<string> =>
  (await manager.ok(['node', 'inspect', '--format', '{{.Spec.Labels.seen}}', 'node1'])).trim();
const keysInEtcd = async (name: string): Promise<string> =>
  (await etcd.ctl('get', '--prefix', '--keys-only', `/flotilla/${name}/`)).trim();
const hasAccess = (machine: Machine): boolean =>
  existsSync(join(machine.dir, 'root/cluster/store/etcd.json'));
const filesWith = (machine: Machine, text: string): string =>
  machine.shell(`cd ${machine.dir}/root; grep -rlF '${text}' cluster daemon.log || true`);

test('a wrong password or address is reported before anything changes', async () => {
  await noteContainer(node(1));
  const wrong = await node(1).run(['swarm', 'init', '--store', ...withPassword()], { input: 'hunter2' });
  expect(wrong.stderr).toContain('MANAGER_ETCD_LOGIN');
  expect(wrong.stderr + node(1).log(200)).not.toContain('hunter2');
  const closed = await node(1).run(['swarm', 'init', '--store', `etcd://${node(4).address}:2390`]);
  expect(closed.stderr).toContain('MANAGER_ETCD_UNREACHABLE');
  const lonely = await node(1).run(['swarm', 'init', '--store-user', 'flotilla']);
  expect(lonely.stderr).toContain('--store etcd://');
  expect(await node(1).ok(['info'])).toContain('Swarm: inactive');
  expect(await keysInEtcd('first')).toBe('');
});

test('swarm init moves the state to etcd, and the application keeps running', async () => {
  await node(1).ok(['swarm', 'init', '--store', ...storeArguments(etcd)]);
  await expectSameContainers();
  expect(await node(1).ok(['compose', 'ls'])).toContain('app');
  expect(await keysInEtcd('first')).not.toBe('');
  expect(existsSync(join(node(1).dir, 'root/store/log'))).toBe(false);
  for (const command of [['info'], ['store', 'status'], ['doctor']]) {
    const { stdout } = await node(1).run(command);
    expect(stdout).toContain(`etcd://${node(4).address}:2379/flotilla/first`);
    expect(stdout).not.toContain(password);
  }
});

test('a manager gets the settings when it joins, and a worker does not', async () => {
  await admit(node(1), node(2), 'manager');
  await admit(node(1), node(3), 'worker');
  for (const one of [node(2), node(3)]) await noteContainer(one);
  expect([1, 2, 3].map((one) => hasAccess(node(one)))).toEqual([true, true, false]);
  for (const one of [1, 2, 3]) expect(filesWith(node(one), password)).toBe('');
});

test('one manager of two is enough, and a stopped one reads the state from etcd', async () => {
  await stopDaemon(node(1));
  await change(node(2), 'alone');
  expect(await node(1).ok(['store', 'verify'])).toContain('objects: ');
  expect((await node(1).run(['store', 'recover', '--yes'])).stderr).toContain('one manager is enough');
  await settled(node(1), 'mmw');
  expect(await seenBy(node(1))).toBe('alone');
});

test('without etcd, containers keep running and commands say why they fail, also after a restart', async () => {
  await etcd.members[0]?.kill();
  const read = await eventually(
    () => node(2).run(['node', 'ls']),
    ({ stderr }) => stderr.includes('MANAGER_STORE_UNAVAILABLE'),
  );
  expect(read.stdout).toContain('node3');
  await expect(change(node(2), 'lost')).rejects.toThrow('MANAGER_STORE_UNAVAILABLE');
  node(1).signalDaemon('SIGKILL');
  expect((await node(1).run(['node', 'ls'])).stderr).toContain('MANAGER_STORE_UNAVAILABLE');
  expect((await node(1).run(['doctor'])).stdout).toContain("✘ etcd: this manager can't use its store");
  expect((await node(1).run(['swarm', 'leave'])).stderr).toContain('DAEMON_IS_MANAGER');
  await expectSameContainers();
  await etcd.members[0]?.start();
  await settled(node(1), 'mmw');
  expect(await seenBy(node(1))).toBe('alone');
}, 90_000);

/** Adds a user to etcd, and returns the command that makes managers use it. */
async function setUser(name: string): Promise<readonly string[]> {
  password = `password-of-${name}`;
  await etcd.ctl('user', 'add', `${name}:${password}`);
  await etcd.ctl('user', 'grant-role', name, 'flotilla');
  return ['swarm', 'set-store', ...withPassword(), '--store-user', name];
}

test('set-store refuses another prefix, and gives all managers new settings', async () => {
  const other = await node(1).run(['swarm', 'set-store', ...withPassword('other')], { input: password });
  expect(other.stderr).toContain('/flotilla/other is empty');
  const printed = await node(1).ok(await setUser('second'), { input: `${password}\n` });
  expect(printed).toBe('These managers use the new settings: node1, node2\n');
  await etcd.ctl('user', 'delete', 'flotilla');
  await settled(node(2), 'mmw');
  await change(node(2), 'second');
});

test('a manager that has missed new settings is named, and takes them while it is locked out', async () => {
  await stopDaemon(node(2));
  const command = await setUser('third');
  expect(await node(1).run(command, { input: password })).toMatchObject({
    code: 1,
    stdout: 'These managers use the new settings: node1\n',
    stderr: expect.stringContaining('the old settings: node2 '),
  });
  await etcd.ctl('user', 'delete', 'second');
  expect((await node(2).run(['node', 'ls'])).stderr).toContain('does not accept the password');
  expect((await node(2).run(command, { input: password })).stdout).toContain('new settings: node2');
  await settled(node(2), 'mmw');
});

test('a demoted leader loses the settings, and a promoted one is locked like the others', async () => {
  const key = /FLKEY-1-\S+/.exec(await node(1).ok(['swarm', 'update', '--autolock']))?.[0] ?? '';
  const { memberId } = JSON.parse(await node(2).ok(['store', 'status', '--format', 'json']));
  await node(1).ok(['store', 'members', 'transfer', memberId]);
  await node(1).ok(['node', 'demote', 'node2']);
  await eventually(
    async () => hasAccess(node(2)),
    (has) => !has,
  );
  await node(1).ok(['node', 'promote', 'node2']);
  await eventually(
    async () => hasAccess(node(2)) && filesWith(node(2), 'PRIVATE KEY') === '',
    (isLocked) => isLocked,
  );
  await stopDaemon(node(2));
  expect((await node(2).run(['node', 'ls'])).stderr).toContain('DAEMON_LOCKED');
  await node(2).ok(['swarm', 'unlock'], { input: key });
  await settled(node(2), 'mmw');
  await node(2).ok(['swarm', 'update', '--autolock=false']);
  await expectSameContainers();
});

/** Follows "Move a swarm to the other store". */
async function move(name: string, initFlags: readonly string[]): Promise<void> {
  const backup = join(node(1).dir, name);
  await change(node(1), name);
  await node(1).ok(['node', 'demote', 'node2']);
  await node(1).ok(['store', 'backup', backup]);
  await stopDaemon(node(1));
  await node(1).ok(['store', 'recover', '--rejoin']);
  await node(1).ok(['store', 'restore', '--wait', '10m', backup]);
  await node(1).ok(['swarm', 'init', ...initFlags], { input: password });
  await node(1).ok(['node', 'promote', 'node2']);
  await settled(node(1), 'mmw');
  await settled(node(2), 'mmw');
  expect(await seenBy(node(2))).toBe(name);
  await expectSameContainers();
}

test('a backup moves the swarm to the embedded store', async () => {
  await move('embedded', []);
  expect(await node(2).ok(['store', 'status'])).not.toContain('etcd');
  expect([hasAccess(node(1)), hasAccess(node(2))]).toEqual([false, false]);
}, 90_000);

test('a backup moves the swarm to etcd', async () => {
  await move('again', ['--store', ...withPassword('again'), '--store-user', 'third']);
  expect(await node(2).ok(['store', 'status'])).toContain('/flotilla/again');
}, 90_000);

test('a manager leaves and is removed; the last one takes the state along, and empties its prefix', async () => {
  await node(1).ok(['swarm', 'leave', '--force']);
  started.delete(node(1));
  await node(2).ok(['node', 'rm', '--force', 'node1']);
  await node(2).ok(['secret', 'create', 'kept', '-'], { input: 'text' });
  await node(2).ok(['swarm', 'leave', '--force']);
  expect(await keysInEtcd('again')).toBe('');
  expect(await node(2).ok(['secret', 'ls'])).toContain('kept');
  await expectSameContainers();
});

test("--store-tls trusts the machine's CAs, and metrics show a certificate that expires soon, and a lost etcd", async () => {
  const machine = node(4);
  machine.shell(`cd ${dirname(etcd.files.ca)}; echo '{"metrics": true}' >${machine.dir}/config.json
    openssl req -x509 -days 3 -key root.key -subj /CN=root -CA ca.pem -CAkey ca.key -out short.pem 2>&1`);
  const url = `etcd://${machine.address}/flotilla/own`;
  const flags = ['--store-tls', '--store-cert=short.pem', '--store-key=root.key'];
  await machine.ok(['swarm', 'init', '--store', url, ...flags], {
    cwd: dirname(etcd.files.ca),
    env: { SSL_CERT_FILE: etcd.files.ca },
  });
  expect((await machine.run(['store', 'status'])).stdout).toContain('certificate is only valid until');
  const metrics = () => machine.shell('curl -sm20 http://127.0.0.1:7381/metrics');
  expect(metrics()).toContain('flotilla_store_alarm{alarm="etcd-certificate"} 1');
  expect(metrics()).toContain('flotilla_store_etcd_usable 1');
  await etcd.members[0]?.kill();
  await expect.poll(metrics, { timeout: 30_000 }).toContain('flotilla_store_etcd_usable 0');
});

import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { eventually } from '../product/world.ts';

// Managers whose advertised address does not lead back to them. The second test builds on the first.
let lab: Lab;

beforeAll(async () => {
  lab = await openLab({ nodes: 5, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
});
afterAll(() => lab.close());

const node = (number: number): Machine => lab.machines[number - 1] ?? expect.unreachable();

async function runsContainers(one: Machine): Promise<void> {
  expect(await one.ok(['run', '--rm', 'busybox', 'echo', 'runs'])).toBe('runs\n');
  expect(await one.ok(['node', 'inspect', 'self', '--format', '{{.Status.State}}'])).toBe('ready\n');
}

async function restartDaemon(one: Machine): Promise<void> {
  const pid = one.shell('cat $FLOTILLA_RUN/daemon.pid').trim();
  one.signalDaemon('SIGTERM');
  await eventually(
    () => one.shell(`test -e /proc/${pid} || echo gone`),
    (said) => said !== '',
  );
}

test('a manager that listens on one address works without it, and listens when it is back', async () => {
  const [manager, worker] = [node(1), node(2)];
  const { address } = manager;
  await manager.ok(['swarm', 'init', '--listen-addr', address]);
  manager.shell(`ip address del ${address}/24 dev eth0; ip address add 198.18.0.101/24 dev eth0`);
  await runsContainers(manager);
  await restartDaemon(manager);
  await runsContainers(manager);
  expect(manager.log(100)).toContain(`until this machine has the address ${address} again`);

  manager.shell(`ip address add ${address}/24 dev eth0`);
  const token = (await manager.ok(['swarm', 'join-token', '-q', 'worker'])).trim();
  await eventually(
    () => worker.run(['swarm', 'join', '--token', token, address]),
    ({ code }) => code === 0,
  );
  expect(await manager.ok(['node', 'ls', '--format', '{{.Status}}'])).toBe('Ready\nReady\n');
}, 120_000);

test('a manager and its worker are told their new addresses, and so is one of three managers', async () => {
  const [manager, worker, third] = [node(1), node(2), node(5)];
  const common = { image: 'busybox', stop_grace_period: '0s' };
  const on = (one: Machine): object => ({ placement: { constraints: [`node.hostname==${one.name}`] } });
  const input = JSON.stringify({
    services: {
      web: { ...common, command: 'httpd -f -p 80 -h /etc', hostname: 'far', deploy: on(worker) },
      client: { ...common, command: 'sleep 3600', deploy: on(manager) },
    },
  });
  const isConnected = (): Promise<unknown> =>
    eventually(
      () => manager.run(['exec', 'app-client-1', 'timeout', '1', 'wget', '-qO-', 'http://web/hostname']),
      ({ stdout }) => stdout.trim() === 'far',
    );
  const move = (one: Machine, address: string): void =>
    void one.shell(`ip -4 address flush dev eth0; ip address add ${address}/24 dev eth0`);
  await manager.ok(['compose', '-p', 'app', '-f', '-', 'up', '-d', '--wait'], { input });
  move(manager, '198.18.0.111');
  move(worker, '198.18.0.112');
  await manager.ok(['swarm', 'set-address', '--advertise-addr', 'eth0']);
  await worker.ok(['swarm', 'set-address', '--advertise-addr', 'eth0', '198.18.0.111']);
  await isConnected();
  for (const one of [manager, worker])
    await eventually(
      () => one.ok(['info', '--format', '{{json .Swarm.RemoteManagers}}']),
      (known) => known === '[{"Addr":"198.18.0.111:2377"}]\n',
    );

  const token = (await manager.ok(['swarm', 'join-token', '-q', 'manager'])).trim();
  await third.ok(['swarm', 'join', '--token', token, '198.18.0.111']);
  const managersAre = (wanted: string): Promise<unknown> =>
    eventually(
      () => third.run(['node', 'ls', '--format', '{{.Status}} {{.ManagerStatus}}']),
      ({ stdout }) => stdout.replace('Leader', 'Reachable') === wanted,
    );
  await manager.ok(['node', 'promote', worker.name]);
  await managersAre('Ready Reachable\n'.repeat(3));
  await eventually(
    () => manager.ok(['store', 'status']),
    (status) => status.match(/voter/g)?.length === 3,
  );
  move(worker, '198.18.0.122');
  await eventually(
    () => third.run(['status']),
    ({ stdout }) => stdout.includes('set-address --advertise-addr 198.18.0.122'),
    60_000,
  );
  await worker.ok(['swarm', 'set-address', '--advertise-addr', 'eth0']);
  await eventually(
    () => third.ok(['store', 'members']),
    (members) => members.includes('198.18.0.122'),
  );
  await managersAre('Ready Reachable\n'.repeat(3));
  await isConnected();
}, 180_000);

test('managers that only others can reach at their addresses work as leader and as follower', async () => {
  const [first, second] = [node(3), node(4)];
  for (const one of [first, second])
    one.shell(
      `nft 'add table inet nat_without_hairpin; add chain inet nat_without_hairpin out ` +
        `{ type filter hook output priority 0; }; add rule inet nat_without_hairpin out ip daddr ${one.address} drop'`,
    );
  await first.ok(['swarm', 'init']);
  const token = (await first.ok(['swarm', 'join-token', '-q', 'manager'])).trim();
  await second.ok(['swarm', 'join', '--token', token, first.address]);
  const input = JSON.stringify({
    services: {
      each: {
        image: 'busybox',
        command: 'sh -c "hostname; exec sleep 3600"',
        hostname: 'on-{{.Node.Hostname}}',
        stop_grace_period: '0s',
        deploy: { mode: 'global' },
      },
    },
  });
  await second.ok(['compose', '-p', 'app', '-f', '-', 'up', '-d', '--wait'], { input });
  for (const one of [first, second]) {
    await runsContainers(one);
    await eventually(
      () => one.ok(['service', 'logs', 'app_each']),
      (logs) => logs.includes('on-node3') && logs.includes('on-node4'),
    );
  }
  await first.ok(['node', 'demote', first.name]);
  await eventually(
    () => second.run(['node', 'ls', '--format', '{{.Status}} {{.ManagerStatus}}']),
    ({ stdout }) => stdout === 'Ready \nReady Leader\n',
  );
  await runsContainers(second);
}, 120_000);

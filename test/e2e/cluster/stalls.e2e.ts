import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { eventually } from '../product/world.ts';

// A manager and a worker with a database, which stall in several ways. The tests build on each other.
let lab: Lab;

const on = (name: string): object => ({ placement: { constraints: [`node.hostname==${name}`] } });
const common = { image: 'busybox', restart: 'always', stop_grace_period: '0s' };
const input = JSON.stringify({
  services: {
    db: {
      ...common,
      command: ['sh', '-c', 'echo start >> /data/index.html; exec httpd -f -p 80 -h /data'],
      volumes: ['data:/data'],
      deploy: on('node2'),
    },
    client: { ...common, command: 'sleep 3600', deploy: on('node1') },
  },
  volumes: { data: {} },
});

beforeAll(async () => {
  lab = await openLab({ nodes: 2, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null, diskMb: 300 });
});
afterAll(() => lab.close());

const node = (number: number): Machine => lab.machines[number - 1] ?? expect.unreachable();
const statuses = (): Promise<string> => node(1).ok(['node', 'ls', '--format', '{{.Status}}']);
const period = (): Promise<string> =>
  node(1).ok(['info', '--format', '{{.Swarm.Cluster.Spec.Dispatcher.HeartbeatPeriod}}']);
const downs = (): number => node(1).log(10_000).split('manager.nodes-down').length - 1;
const stall = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** The database counts as running, answers by its name from the other node, and was started only once. */
async function serves(): Promise<void> {
  await eventually(statuses, (all) => all === 'Ready\nReady\n');
  await eventually(
    () => node(1).ok(['service', 'ls', '--format', '{{.Replicas}}']),
    (all) => all === '1/1\n1/1\n',
  );
  await eventually(
    () => node(1).run(['exec', 'app-client-1', 'timeout', '1', 'wget', '-qO-', 'http://db']),
    ({ stdout }) => stdout === 'start\n',
  );
}

test('a node can be used as soon as it has joined', async () => {
  const printed = await node(1).ok(['swarm', 'init', '--dispatcher-heartbeat', '1m30s']);
  await node(2).ok(/flotilla (swarm join .*)/.exec(printed)?.[1]?.split(' ') ?? []);
  await node(1).ok(['compose', '-p', 'app', '-f', '-', 'up', '-d', '--wait'], { input });
  await serves();
}, 120_000);

test('the heartbeat period is checked, stored and shown', async () => {
  expect(await period()).toBe('90000000000\n');
  for (const given of ['5', '0s', '-1s', '999ms', '25h']) {
    const { code, stderr } = await node(1).run(['swarm', 'update', `--dispatcher-heartbeat=${given}`]);
    expect([code, stderr]).toEqual([3, expect.stringContaining('from 1s to 24h')]);
  }
  await node(1).ok(['swarm', 'update', '--dispatcher-heartbeat', '1s']);
  expect(await node(1).ok(['info'])).toContain('Dispatcher:\n Heartbeat Period: 1 second\n');
});

test('a worker whose daemon stalls until it is down is ready when it runs again', async () => {
  node(2).signalDaemon('SIGSTOP');
  await eventually(statuses, (all) => all === 'Ready\nDown\n');
  node(2).signalDaemon('SIGCONT');
  await serves();
  await node(1).ok(['compose', '-p', 'app', '-f', '-', 'up', '-d', '--wait'], { input });
}, 90_000);

test('the only manager does not take its own stall for that of the worker', async () => {
  const before = downs();
  node(1).signalDaemon('SIGSTOP');
  await stall(5_000);
  node(1).signalDaemon('SIGCONT');
  await node(1).ok(['compose', '-p', 'app', '-f', '-', 'up', '-d', '--wait'], { input });
  await serves();
  expect(downs()).toBe(before);
}, 90_000);

test('a worker whose disk stalls while it gets a container stays ready', async () => {
  const before = downs();
  node(2).shell('mountpoint -q "$FLOTILLA_ROOT" && fsfreeze --freeze "$FLOTILLA_ROOT"');
  try {
    const where = ['--constraint', 'node.hostname==node2'];
    await node(1).ok([
      'service',
      'create',
      '-d',
      '--name',
      'late',
      ...where,
      'busybox',
      'sleep',
      '3600',
    ]);
    await stall(6_000);
  } finally {
    node(2).shell('fsfreeze --unfreeze "$FLOTILLA_ROOT"');
  }
  await eventually(
    () => node(1).ok(['service', 'ls', '--format', '{{.Replicas}}']),
    (all) => all === '1/1\n1/1\n1/1\n',
  );
  expect(downs()).toBe(before);
}, 90_000);

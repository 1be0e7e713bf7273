import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { startSwarm } from '../../lab/start-swarm.ts';
import { runProcess } from '../../run-process.ts';

// A manager and a worker serve routes on port 80. The tests build on each other.
let lab: Lab;
let manager: Machine;
let worker: Machine;
const patiently = { timeout: 30_000 };

function site(node: string, route: string, more = ''): string {
  return `
    image: busybox
    command: [sh, -c, "echo ${node} > /tmp/index.html; exec httpd -f -p 3000 -h /tmp"]
    stop_grace_period: 0s
    deploy: {placement: {constraints: [node.hostname == ${node}]}}
    x-ingress: [{${route}, port: 3000, tls: off}]
    ${more}`;
}

const shop = (host: string): string => `
services:
  web: ${site('node2', `host: ${host}`)}
  admin: ${site('node1', 'host: admin.test', 'networks: [private]')}
networks:
  private: {internal: true}
`;

const compose = (project: string, ...args: string[]) => ['compose', '-p', project, '-f', '-', ...args];

const exec = (machine: Machine, command: string[]) => runProcess(() => machine.start(command), {});

async function page(machine: Machine, host: string): Promise<string> {
  const { stdout } = await exec(machine, [
    'curl',
    '-s',
    '-m',
    '5',
    '--noproxy',
    '*',
    '-H',
    `Host: ${host}`,
    `http://${machine.address}/`,
  ]);
  return stdout.trim();
}

const proxiesOn = async (machine: Machine) => (await exec(machine, ['pgrep', '-x', 'haproxy'])).stdout;

beforeAll(async () => {
  lab = await openLab({ nodes: 2, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  [manager, worker] = lab.machines as [Machine, Machine];
  await startSwarm(lab.machines);
}, 120_000);
afterAll(() => lab.close());

test('every node serves every route, also from an internal network of another node', async () => {
  for (const machine of lab.machines) expect(await proxiesOn(machine)).toBe('');
  await manager.ok(compose('shop', 'up', '-d'), { input: shop('shop.test') });
  for (const machine of lab.machines) {
    await expect.poll(() => page(machine, 'shop.test'), patiently).toBe('node2');
    await expect.poll(() => page(machine, 'admin.test'), patiently).toBe('node1');
  }
}, 180_000);

test('a changed route is planned, deployed and rolled back with the same containers', async () => {
  const containers = () => manager.ok(['compose', '-p', 'shop', 'ps', '-q']);
  const before = await containers();
  await manager.ok(compose('shop', 'up', '-d'), { input: shop('store.test') });
  await expect.poll(() => page(worker, 'store.test'), patiently).toBe('node2');
  expect(await page(worker, 'shop.test')).toMatch(/^No route/);
  await manager.ok(['compose', '-p', 'shop', 'rollback']);
  await expect.poll(() => page(worker, 'shop.test'), patiently).toBe('node2');
  expect(await containers()).toBe(before);
}, 120_000);

test('the proxies end with the last route', async () => {
  await manager.ok(['compose', '-p', 'shop', 'down']);
  for (const machine of lab.machines) await expect.poll(() => proxiesOn(machine), patiently).toBe('');
}, 120_000);

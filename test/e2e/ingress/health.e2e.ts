import { spawn } from 'node:child_process';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { healthPath } from '../../../src/model/ingress/health-path.ts';
import { admit } from '../../lab/admit.ts';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { runProcess } from '../../run-process.ts';

// Three managers with a web server on each, and its database on the second. The tests build on each other.
let lab: Lab;
let [first, second, third]: Machine[] = [];
const patiently = { timeout: 45_000 };

const shop = `services:
  web:
    image: busybox
    command: [httpd, -f]
    environment: {DATABASE_URL: "postgres://shop@db/shop"}
    x-ingress: [{host: shop.test, port: 80, tls: off}]
    deploy: {mode: global}
  db:
    image: busybox
    command: [httpd, -f]
    deploy: {placement: {constraints: [node.hostname == node2]}}
`;

/** What a load balancer sees at each node. */
async function health(): Promise<string> {
  const curl = ['curl', '-so/dev/null', '-m2', '--noproxy', '*', '-w%{http_code}'];
  const ask = ({ address }: Machine) =>
    runProcess(
      () => spawn('nsenter', [`--net=${lab.outsideNetPath}`, ...curl, `http://${address}${healthPath}`]),
      {},
    );
  return (await Promise.all(lab.machines.map(ask))).map((one) => one.stdout).join(' ');
}

beforeAll(async () => {
  lab = await openLab({ nodes: 3, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  [first, second, third] = lab.machines;
  await first.ok(['swarm', 'init']);
  for (const one of [second, third]) await admit(first, one, 'manager');
  await first.ok(['compose', '-p', 'shop', '-f', '-', 'up', '-d', '--wait'], { input: shop });
}, 180_000);
afterAll(() => lab.close());

test('a node whose daemon hangs leaves, unless all daemons hang', async () => {
  await expect.poll(health, patiently).toBe('200 200 200');
  third.signalDaemon('SIGSTOP');
  await expect.poll(health, patiently).toBe('200 200 503');
  for (const one of [first, second]) one.signalDaemon('SIGSTOP');
  await expect.poll(health, patiently).toBe('200 200 200');
  for (const one of lab.machines) one.signalDaemon('SIGCONT');
}, 120_000);

test('if all links fail, only the node with the database stays', async () => {
  const replicas = async () => (await first.run(['service', 'ls', '--format', '{{.Replicas}}'])).stdout;
  await expect
    .poll(async () => (await replicas()).trim().split('\n').sort(), patiently)
    .toEqual(['1/1', '3/3']);
  for (const from of lab.machines)
    for (const to of lab.machines) if (from !== to) lab.lose(from.name, to.name, 100);
  await expect.poll(health, patiently).toBe('503 200 503');
  lab.heal();
  await expect.poll(health, patiently).toBe('200 200 200');
}, 150_000);

import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { startSwarm } from '../../lab/start-swarm.ts';
import { eventually } from '../product/world.ts';

// Two nodes on a network, and a third one that is behind a router with NAT from the beginning, and then moves to
// another one. The tests build on each other.
let lab: Lab;
let nodes: readonly Machine[] = [];

/** Sends a byte now and then on a connection that stays open, and counts those that come back. */
const talker = `
let count = 0;
const socket = require('net').connect(81, 'echo');
socket.on('error', () => process.exit(1));
socket.on('data', (bytes) => require('fs').writeFileSync('/tmp/count', String((count += bytes.length))));
setInterval(() => socket.write('x'), 200);
`;
const on = (name: string): object => ({ placement: { constraints: [`node.hostname==${name}`] } });
const common = { init: true, stop_grace_period: '0s' };
const input = JSON.stringify({
  services: {
    web: {
      ...common,
      image: 'busybox',
      command: ['sh', '-c', 'hostname > /tmp/index.html; exec httpd -f -p 80 -h /tmp'],
      hostname: 'on-{{.Node.Hostname}}',
      ports: ['8080:80'],
      deploy: { mode: 'global' },
    },
    echo: {
      ...common,
      image: 'node',
      command: ['node', '-e', "require('net').createServer((one) => one.pipe(one)).listen(81)"],
      deploy: on('node1'),
    },
    talker: {
      ...common,
      image: 'node',
      command: ['node', '-e', talker],
      restart: 'on-failure',
      deploy: on('node3'),
    },
  },
});

beforeAll(async () => {
  lab = await openLab({ nodes: 3, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  nodes = lab.machines;
  await lab.moveBehind('node3', 1);
  await startSwarm(nodes);
  await nodes[0]?.ok(['compose', '-p', 'app', '-f', '-', 'up', '-d', '--wait'], {
    input,
    timeoutMs: 120_000,
  });
}, 180_000);
afterAll(() => lab.close());

const node = (number: number): Machine => nodes[number - 1] ?? expect.unreachable();

/** The name of the web server on a node. */
async function containerOn(one: Machine): Promise<string> {
  const names = await one.ok(['ps', '--format', '{{.Names}}']);
  return /app-web-\d+/.exec(names)?.[0] ?? '';
}

/** What a container receives from the one on another node. */
async function ask(from: Machine, to: Machine): Promise<string> {
  const url = `http://${await containerOn(to)}/`;
  const ran = await from.run(['exec', await containerOn(from), 'timeout', '1', 'wget', '-qO-', url]);
  return ran.stdout.trim();
}

async function reachEachOther(a: Machine, b: Machine, waitMs: number): Promise<number> {
  const began = performance.now();
  await eventually(
    async () => [await ask(a, b), await ask(b, a)].join(),
    (text) => text === `on-${b.name},on-${a.name}`,
    waitMs,
  );
  return performance.now() - began;
}

test('a node behind NAT joins, and its containers and those of others reach each other', async () => {
  for (const other of [node(1), node(2)]) await reachEachOther(other, node(3), 20_000);
  // Published ports, too: the requests that node 1 receives are also served by node 3.
  expect(node(3).shell(`curl -sS -m 5 http://${node(1).address}:8080/`)).toMatch(/^on-/);
});

test('connections continue after it has moved to another network, within seconds', async () => {
  const count = async (): Promise<number> =>
    Number((await node(3).run(['exec', 'app-talker-1', 'cat', '/tmp/count'])).stdout);
  const startedAt = (): Promise<string> =>
    node(3).ok(['inspect', '-f', '{{.State.StartedAt}}', 'app-talker-1']);
  await eventually(count, (now) => now > 2);
  const started = await startedAt();
  await lab.moveBehind('node3', 2);
  const before = await count();
  const tookMs = await reachEachOther(node(1), node(3), 30_000);
  await reachEachOther(node(2), node(3), 30_000);
  process.stdout.write(`reached again after ${Math.round(tookMs)} ms\n`);
  expect(tookMs).toBeLessThan(10_000);
  await eventually(count, (now) => now > before + 10, 30_000);
  expect(await startedAt()).toBe(started);
  await eventually(
    () => node(1).ok(['node', 'ls', '--format', '{{.Hostname}} {{.Status}}']),
    (text) => text.includes('node3 Ready'),
  );
});

test('a node avoids the containers behind a broken path, and uses them again when it has healed', async () => {
  const script =
    'for n in $(seq 30); do curl -s -m 2 http://127.0.0.1:8080/ || { echo failed; break; }; done | sort -u';
  const answers = (): string => node(2).shell(script).trim().replaceAll('\n', ' ');
  // Only UDP is lost, so the leader sees nothing wrong.
  const chain = `chain input { type filter hook input priority -10; ip saddr ${node(1).address} udp dport 2377 drop; }`;
  node(2).shell(`echo 'table inet closed { ${chain}; }' | nft -f -`);
  await eventually(answers, (text) => text === 'on-node2 on-node3', 60_000);
  node(2).shell('nft delete table inet closed');
  await eventually(answers, (text) => text === 'on-node1 on-node2 on-node3', 60_000);
});

import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { clusterState, containerIp, keysOf, openNodes } from './nodes.ts';
import type { Nodes, TestNode } from './nodes.ts';

/** The release that attaches BPF programs to links. */
const release = 'a7724b7e';
const home = join(import.meta.dirname, '..', '..', '..');
const numbers = [1, 2];
const checkout = mkdtempSync(join(tmpdir(), 'flotilla-release-'));
let cluster: Nodes;

const node = (n: number): TestNode => cluster.nodes.get(n) ?? expect.unreachable();
const apply = (n: number) => node(n).apply(clusterState(n, { numbers, isEncrypted: () => false }));
const linksWithPrograms = (n: number): string[] =>
  node(n)
    .run('tc qdisc show')
    .match(/(?<=clsact \S+ dev )\S+/g) ?? [];

beforeAll(() => {
  execFileSync(
    'sh',
    ['-c', `git archive ${release} package.json src test/e2e/net | tar -xC "$0"`, checkout],
    { cwd: home },
  );
  symlinkSync(join(home, 'node_modules'), join(checkout, 'node_modules'));
  cluster = openNodes(numbers);
});
afterAll(async () => {
  await cluster.clean();
  rmSync(checkout, { recursive: true });
});

test('an upgraded node removes the programs of the release, and its connections continue', async () => {
  for (const n of numbers) {
    node(n).install(checkout);
    await apply(n);
  }
  const client = await cluster.lab.peer(node(1).containerPath('a1'));
  const server = await cluster.lab.peer(node(2).containerPath('a2'));
  await server.do({ op: 'listenEcho', host: '::', port: 81 });
  const target = { host: containerIp('a', 2), port: 81 };
  const talked = client.do({ op: 'talk', ...target, fromPort: 41_000 });
  // The link between nodes, and that of the container whose connection the programs forward.
  for (const n of numbers)
    await expect.poll(() => linksWithPrograms(n), { timeout: 60_000 }).toHaveLength(2);
  node(1).run('tc qdisc add dev eth0 clsact');

  for (const n of numbers) {
    await node(n).stop();
    expect(linksWithPrograms(n).filter((link) => link.startsWith('fl'))).toHaveLength(2);
    node(n).install();
    await apply(n);
    expect(linksWithPrograms(n)).toEqual(n === 1 ? ['eth0'] : []);
    expect(await client.do({ op: 'echo', ...target, bytes: 1e6, timeoutMs: 20_000 })).toBe('1000000');
  }

  await client.do({ op: 'hangUp', fromPort: 41_000 });
  expect(await talked).toMatch(/^\d+$/);
});

test('an encrypted network connects a node of the release, also during and after its upgrade', async () => {
  await node(2).stop();
  node(2).install(checkout);
  const options = { numbers, isEncrypted: () => true, keys: await keysOf(cluster) };
  expect(await node(2).ask({ op: 'support' })).not.toHaveProperty('acceptsDirect');
  for (const n of numbers) await node(n).apply(clusterState(n, { ...options, vxlanOnly: [2] }));
  const client = await cluster.lab.peer(node(1).containerPath('a1'));
  const target = { host: containerIp('a', 2), port: 81 };
  const echo = () => client.do({ op: 'echo', ...target, bytes: 1e6, timeoutMs: 20_000 });
  expect(await echo()).toBe('1000000');
  const talked = client.do({ op: 'talk', ...target, fromPort: 41_001 });

  await node(2).stop();
  node(2).install();
  expect(await node(2).ask({ op: 'support' })).toHaveProperty('acceptsDirect', true);
  for (const n of [2, 1]) {
    await node(n).apply(clusterState(n, options));
    expect(await echo()).toBe('1000000');
  }
  await client.do({ op: 'hangUp', fromPort: 41_001 });
  expect(await talked).toMatch(/^\d+$/);
});

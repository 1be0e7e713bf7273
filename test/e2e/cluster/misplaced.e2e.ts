import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { startSwarm } from '../../lab/start-swarm.ts';
import { eventually } from '../product/world.ts';

// Containers that only work on one of three nodes, and a machine with a copy of another one's files.
let lab: Lab;
let [first, second, third, copy]: Machine[] = [];

beforeAll(async () => {
  lab = await openLab({ nodes: 4, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  [first, second, third, copy] = lab.machines;
  await startSwarm([first, second, third]);
});
afterAll(() => lab.close());

async function up(project: string, service: string, image: string = 'busybox'): Promise<void> {
  const common = 'network_mode: none, restart: always, stop_grace_period: 0s';
  const input = `services: {one: {image: "${image}", ${common}, ${service}}}\n`;
  await first?.ok(['compose', '-p', project, '-f', '-', 'up', '-d'], { input, timeoutMs: 60_000 });
}

async function placeOf(project: string): Promise<string> {
  const format = '{{.Node}} {{.CurrentState}}';
  const rows = await first?.ok(['service', 'ps', '--format', format, `${project}_one`]);
  return /^(\w+ Running)/m.exec(rows ?? '')?.[1] ?? '';
}

test('a container that keeps failing moves until it finds a node where it works', async () => {
  // Nodes with fewer containers are tried first.
  await up(
    'early',
    'command: [sleep, "7299"], deploy: {placement: {constraints: [node.hostname==node3]}}',
  );
  const script = 'test $$WHERE = node3 || exit 1; exec sleep 7300';
  await up('picky', `environment: {WHERE: "{{.Node.Hostname}}"}, command: [sh, -c, "${script}"]`);
  await eventually(
    () => placeOf('picky'),
    (place) => place === 'node3 Running',
    60_000,
  );
  const why = await first?.ok(['why', 'picky_one']);
  expect(why).toMatch(/was moved away from node node\d, which it avoids .*: it failed 5 times/);
}, 90_000);

test('a container with a device runs on the node that has it', async () => {
  const dir = '/mnt/flotilla-test-devices';
  for (const machine of [first, second, third])
    machine?.shell(`mkdir -p ${dir} && mount -t tmpfs devices ${dir}`);
  // The others have no containers yet, so they are tried first.
  third?.shell(`mknod ${dir}/key c 1 3`);
  await up('device', `devices: ["${dir}/key:/dev/key"], command: [sleep, "7301"]`);
  expect(await placeOf('device')).toBe('node3 Running');
  expect(await first?.ok(['why', 'device_one'])).toContain(`${dir}/key`);
});

test('a container runs on the node with the fewest, even if only another one has its image', async () => {
  await up(
    'filler',
    'command: [sleep, "7302"], deploy: {placement: {constraints: [node.hostname==node1]}}',
  );
  await first?.ok(['tag', 'busybox', 'built-here:1']);
  await up('local', 'command: [sleep, "7303"]', 'built-here:1');
  expect(await placeOf('local')).toBe('node2 Running');
}, 60_000);

test('a machine with a copy of the files of another one is noticed and rejected', async () => {
  const id = (await first?.ok(['node', 'inspect', '-f', '{{.ID}}', 'node3']))?.trim() ?? '';
  const [from, to] = [third, copy].map((one) => join(one?.dir ?? '', 'root'));
  rmSync(to ?? '', { recursive: true, force: true });
  cpSync(from ?? '', to ?? '', {
    recursive: true,
    filter: (path) => !path.includes('/engine/') && !path.endsWith('.sock'),
  });
  await copy?.ok(['info']);
  const message = await eventually(
    async () => (await first?.ok(['node', 'inspect', '--pretty', id])) ?? '',
    (text) => text.includes('copy of its data directory'),
  );
  expect(message).toMatch(/State:\s+Ready/);
  await eventually(
    async () => (await first?.run(['status']))?.stdout ?? '',
    (text) => text.includes(`refuse the machine at ${copy?.address} as node3`),
    60_000,
  );
  expect(await placeOf('device')).toBe('node3 Running');
});

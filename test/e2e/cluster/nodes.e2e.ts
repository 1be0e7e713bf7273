import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { startSwarm } from '../../lab/start-swarm.ts';
import { eventually } from '../product/world.ts';

// What happens to containers when nodes fail and return. The tests build on each other.
let lab: Lab;
let machines: readonly Machine[] = [];

const file = `services:
  web:
    image: busybox
    command: [sleep, "7100"]
    network_mode: none
    stop_grace_period: 0s
    restart: always
    healthcheck: {test: [CMD, "true"], interval: 200ms}
    deploy: {replicas: 3}
  db:
    image: busybox
    command: [sleep, "7101"]
    network_mode: none
    stop_grace_period: 0s
    restart: always
    volumes: [data:/data]
    deploy: {placement: {constraints: [node.hostname==node2]}}
volumes: {data: {}}
`;

beforeAll(async () => {
  lab = await openLab({ nodes: 3, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  machines = lab.machines;
  await startSwarm(machines);
  await machines[0]?.ok(['compose', '-p', 'app', '-f', '-', 'up', '-d', '--wait'], { input: file });
});
afterAll(() => lab.close());

/** The rows printed by the first manager, sorted. */
async function rowsOf(...words: readonly string[]): Promise<readonly string[]> {
  const text = (await machines[0]?.ok(words)) ?? '';
  return text
    .split('\n')
    .filter((row) => row !== '')
    .sort();
}

const isReplaced = (row: string): boolean => / Rejected .*nosuch/.test(row) && row.startsWith(' \\_ ');

const nodes = (): Promise<readonly string[]> =>
  rowsOf('node', 'ls', '--format', '{{.Hostname}} {{.Status}} {{.Availability}}');

/** `node1 app_web.1 Running` for each task on these nodes, except for those that were replaced. */
async function tasksOn(...names: readonly string[]): Promise<readonly string[]> {
  const states = ['running', 'ready', 'remove'].flatMap((one) => ['-f', `desired-state=${one}`]);
  const format = '{{.Node}} {{.Name}} {{.CurrentState}}';
  const rows = await rowsOf('node', 'ps', ...names, ...states, '--format', format);
  return rows.map((row) => row.split(' ').slice(0, 3).join(' '));
}

async function sleepsOn(machine: Machine | undefined, seconds: string): Promise<number> {
  return Number(machine?.shell(`pgrep -fc "^sleep ${seconds}" || true`).trim());
}

test('containers are distributed, and constraints are respected', async () => {
  expect(await nodes()).toEqual(['node1 Ready Active', 'node2 Ready Active', 'node3 Ready Active']);
  const rows = await tasksOn('node1', 'node2', 'node3');
  expect(rows.filter((row) => !row.startsWith('node2')).length).toBeGreaterThan(1);
  expect(rows).toContain('node2 app_db.1 Running');
  expect(rows.length).toBe(4);
  expect((await rowsOf('compose', 'ls')).join('\n')).toMatch(/^app +running\(4\)/m);
});

test('`service ps` shows why an update failed that was rolled back', async () => {
  // Only the node that creates a container finds out that its image has no such user.
  await machines[0]?.ok(['service', 'update', '--user', 'nosuch', '--detach', 'app_web']);
  const columns = ['--no-trunc', '--format', 'table {{.Name}} {{.Image}} {{.CurrentState}} {{.Error}}'];
  const rows = await eventually(
    () => rowsOf('service', 'ps', ...columns, 'app_web'),
    // Until the rollback has replaced it, the rejected task is the current one of its slot.
    (now) => now.filter((row) => / busybox Running /.test(row)).length === 3 && now.some(isReplaced),
  );
  expect(rows.find(isReplaced)).toContain('busybox Rejected');
});

test('containers on a node without power are replaced, except for those with data there', async () => {
  const beganMs = performance.now();
  await machines[1]?.powerOff();
  const running = await eventually(
    () => tasksOn('node1', 'node3'),
    (rows) => rows.filter((row) => row.endsWith('Running')).length === 3,
  );
  process.stdout.write(`replaced after ${Math.round(performance.now() - beganMs)} ms\n`);
  expect(running.length).toBe(3);
  expect(await nodes()).toContain('node2 Down Active');
  expect(
    await rowsOf('node', 'ps', 'node2', '--no-trunc', '--format', '{{.Name}} {{.Error}}'),
  ).toContain(
    'app_db.1 "app-db-1 waits for node node2, which is down: the data of its volume app_data is there"',
  );
});

test('`up` fails while a container with data waits for its node', async () => {
  const words = ['compose', '-p', 'app', '-f', '-', 'up', '-d', '--wait'];
  const ran = await machines[0]?.run(words, { input: file });
  expect(ran).toMatchObject({ code: 1, stderr: expect.stringContaining('CLUSTER_NODE_DOWN') });
  expect(ran?.stderr).not.toContain('Container app-db-1  Running');
  expect((await rowsOf('compose', 'ls')).join('\n')).toMatch(/^app +node down\(1\), running\(3\)/m);
});

test('only its containers with data continue when it returns', async () => {
  await machines[1]?.powerOn();
  // Like the service manager at boot, a command starts the daemon.
  await machines[1]?.ok(['info']);
  const rows = await eventually(
    () => tasksOn('node2'),
    (now) => now.length === 1 && now[0]?.endsWith('Running') === true,
  );
  expect(rows).toEqual(['node2 app_db.1 Running']);
  expect(await sleepsOn(machines[1], '7100')).toBe(0);
});

test('`up --wait` notices that a node has just lost power', async () => {
  await machines[1]?.powerOff();
  const words = ['compose', '-p', 'app', '-f', '-', 'up', '-d', '--wait'];
  expect(await machines[0]?.run(words, { input: file })).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('app-db-1 waits for node node2, which is down'),
  });
  await machines[1]?.powerOn();
  await machines[1]?.ok(['info']);
  await machines[0]?.ok(words, { input: file });
}, 30_000);

test('an isolated node keeps its containers running, and stops replaced ones when it returns', async () => {
  const before = await sleepsOn(machines[2], '7100');
  expect(before).toBeGreaterThan(0);
  lab.isolate('node3');
  await eventually(
    () => tasksOn('node1', 'node2'),
    (rows) => rows.filter((row) => row.endsWith('Running')).length === 4,
  );
  // A node that returns before the replacements are healthy keeps its containers.
  await machines[0]?.ok(['compose', '-p', 'app', '-f', '-', 'up', '-d', '--wait'], { input: file });
  expect(await sleepsOn(machines[2], '7100')).toBe(before);
  lab.heal();
  expect(
    await eventually(
      () => sleepsOn(machines[2], '7100'),
      (count) => count === 0,
    ),
  ).toBe(0);
});

test('a drained node loses its containers, and keeps those with data', async () => {
  await machines[0]?.ok(['node', 'update', '--availability', 'drain', 'node2']);
  expect(
    await eventually(
      () => tasksOn('node2'),
      (rows) => rows.length === 1,
    ),
  ).toEqual(['node2 app_db.1 Running']);
  expect((await tasksOn('node1', 'node3')).length).toBe(3);
});

test('a manager removes a volume on another node with its data', async () => {
  await machines[0]?.ok(['compose', '-p', 'app', 'down']);
  const volumes = async (): Promise<string> =>
    machines[1]?.shell(`find ${machines[1].dir}/root -name "app_*" -path "*/volumes/*" -prune`) ?? '';
  expect(await volumes()).toContain('app_data');
  await machines[0]?.ok(['volume', 'rm', 'app_data']);
  await eventually(volumes, (names) => !names.includes('app_data'));
});

test('`down -v` does not wait for a lost node, and `up` continues with a new volume elsewhere', async () => {
  const compose = (...words: readonly string[]) =>
    machines[0]?.run(['compose', '-p', 'app', '-f', '-', ...words], { input: global });
  const global = file.replace('{replicas: 3}', '{mode: global}');
  await machines[0]?.ok(['node', 'update', '--availability', 'active', 'node2']);
  expect(await compose('up', '-d', '--wait')).toMatchObject({ code: 0 });
  await machines[1]?.powerOff();
  await eventually(nodes, (rows) => rows.includes('node2 Down Active'));
  expect(await compose('down', '-v')).toMatchObject({
    code: 0,
    stderr: expect.stringContaining(
      'node node2 is down; when it is back, it removes 2 containers and 1 volume of app',
    ),
  });
  expect((await rowsOf('compose', 'ls', '-a')).join('\n')).toMatch(
    /^app +removed when its node is back\(2\)/m,
  );
  const elsewhere = global.replace('node.hostname==node2', 'node.hostname!=node2');
  const words = ['compose', '-p', 'app', '-f', '-', 'up', '-d', '--wait'];
  await machines[0]?.ok(words, { input: elsewhere });
  await machines[1]?.powerOn();
  await machines[1]?.ok(['info']);
  const left = (): string =>
    machines[1]?.shell(`find ${machines[1].dir}/root -name "app_*" -path "*/volumes/*" -prune`) ?? '';
  await eventually(left, (names) => !names.includes('app_data'));
  expect(
    await eventually(
      () => tasksOn('node2'),
      (rows) => rows.length === 1 && rows[0]?.endsWith('Running') === true,
    ),
  ).toEqual([expect.stringMatching(/^node2 app_web\.\d Running$/)]);
}, 60_000);

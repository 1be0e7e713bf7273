import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { startSwarm } from '../../lab/start-swarm.ts';
import { type Ran, runProcess } from '../../run-process.ts';
import { eventually } from '../product/world.ts';
import { execIn, patiently, writeFiles } from '../../lab/apps/application.ts';
import { sentinel } from '../../lab/apps/sentinel.ts';

// Two managers and a worker, each with its own /srv. The tests build on each other.
let lab: Lab;
let [first, second, worker]: Machine[] = [];

/** Each start adds its version to a file in /data, and prints that file. */
function file(mount: string, constraint: string): string {
  return `
services:
  db:
    image: busybox
    init: true
    network_mode: none
    command: [sh, -c, 'echo -n "\${V}" >>/data/log; cat /data/log; echo; exec sleep 900']
    volumes: ["${mount}"]
    deploy: { placement: { constraints: ["${constraint}"] } }
volumes: { data: {} }
`;
}

function sh(machine: Machine | undefined, command: string): Promise<Ran> {
  if (machine === undefined) throw new Error('there is no such machine');
  return runProcess(() => machine.start(['sh', '-c', command]), {});
}

/** Deploys version `V` of the stack `name` from a directory of this machine. */
function deploy(
  machine: Machine | undefined,
  {
    name,
    V,
    mount,
    dir = `/srv/${name}`,
    constraint = 'node.id!=none',
    command = '',
  }: Record<string, string>,
): Promise<Ran> {
  const text = file(mount ?? '', constraint);
  const up = command || `stack deploy --detach=false -c compose.yaml ${name}`;
  return sh(
    machine,
    `mkdir -p ${dir}; cd ${dir}; cat >compose.yaml <<'END'${text}END\nV=${V} flotilla ${up}`,
  );
}

async function expectHistory(name: string, versions: string): Promise<void> {
  const logs = async (): Promise<string> =>
    (await first?.ok(['service', 'logs', '--raw', `${name}_db`])) ?? '';
  expect(await eventually(logs, (text) => text.includes(versions.slice(-1)))).toBe(`${versions}\n`);
}

beforeAll(async () => {
  lab = await openLab({ nodes: 3, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  [first, second, worker] = lab.machines;
  for (const one of lab.machines) one.shell('mount -t tmpfs srv /srv');
  await startSwarm([first, worker]);
  const token = (await first?.ok(['swarm', 'join-token', '-q', 'manager']))?.trim() ?? '';
  await second?.ok(['swarm', 'join', '--token', token, `${first?.address}:2377`]);
}, 120_000);
afterAll(() => lab.close());

test('Redis Sentinel knows each server once, and keeps its data and host name through a move', async () => {
  const [env, exec] = [writeFiles(sentinel, first), execIn(first, sentinel)];
  await first.ok(['compose', 'up', '-d'], { env });
  await patiently(() => sentinel.write(exec, 'word'), 60_000);
  const hostname = await exec('two', 'hostname');
  const node = await first.ok(['service', 'ps', '--format', '{{.Node}}', 'sentinel_two']);
  await first.ok(['volume', 'move', 'sentinel_two', node.includes('node3') ? 'node2' : 'node3']);
  expect(await exec('two', 'hostname')).toBe(hostname);
  expect(await patiently(() => sentinel.read(exec), 60_000)).toBe('word\n');
  await first.ok(['compose', 'down', '-v', '-t', '0'], { env });
  // The files that the move has kept would count as data of their node in later tests.
  const [kept] = /sentinel_two\.moved\S+/.exec(
    await first.ok(['node', 'inspect', '--pretty', 'node1', 'node2', 'node3']),
  );
  await first.ok(['volume', 'rm', kept]);
}, 240_000);

test.for([
  ['path', '/srv/db:/data'],
  ['anonymous', '/data'],
  ['volume', 'data:/data'],
])(
  'a service with a mount of kind %s keeps its data in an update, and when scaled to 0',
  async ([name = '', mount = '']) => {
    // The worker gets all of them, so the scheduler would take another node next time.
    expect(await deploy(first, { name, mount, V: '1', constraint: 'node.role==worker' })).toMatchObject({
      code: 0,
    });
    await expectHistory(name, '1');
    expect(await deploy(second, { name, mount, V: '2' })).toMatchObject({ code: 0 });
    await expectHistory(name, '12');
    await first?.ok(['service', 'scale', `${name}_db=0`]);
    await first?.ok(['service', 'scale', `${name}_db=1`]);
    await expectHistory(name, '122');
  },
);

test('a constraint does not separate a service from its data, until the data is forgotten', async () => {
  const moved = { name: 'path', mount: '/srv/db:/data', V: '3', constraint: 'node.hostname==node1' };
  const plan = await deploy(first, { ...moved, command: 'compose up --plan' });
  expect(plan.stdout).toContain('data: /srv/db on node3');
  expect(plan.stdout).toMatch(/would fail: .*node1: its files in \/srv\/db are on node3/);
  const refused = await deploy(first, moved);
  expect(refused.code).toBe(1);
  expect(refused.stderr).toContain('flotilla node update --forget-data /srv/db node3');
  await first?.ok(['service', 'scale', 'path_db=0']);
  await first?.ok(['node', 'update', '--forget-data', '/srv/db', 'node3']);
  await first?.ok(['service', 'scale', 'path_db=1']);
  await expectHistory('path', '3');
  expect(worker?.shell('cat /srv/db/log')).toBe('122');
});

test('a path in the project stays on the manager that deployed it first', async () => {
  const stack = { name: 'near', mount: './data:/data' };
  expect(await deploy(second, { ...stack, V: '1' })).toMatchObject({ code: 0 });
  await expectHistory('near', '1');
  const other = await deploy(first, { ...stack, V: '2' });
  expect(other).toMatchObject({ code: 0 });
  await expectHistory('near', '12');
});

test('a deployment from another directory is rejected until that has the data', async () => {
  const stack = { name: 'near', mount: './data:/data', V: '3', dir: '/srv/next' };
  second?.shell('mkdir -p /srv/next/data; touch /srv/next/data/.gitkeep');
  const refused = await deploy(second, stack);
  expect(refused.code).toBe(1);
  expect(refused.stderr).toContain(
    'service db has its data in /srv/near/data on node2, but would get /srv/next/data on node2, which lacks the latest log',
  );
  second?.shell('cp /srv/near/data/log /srv/next/data');
  expect(await deploy(second, stack)).toMatchObject({ code: 0 });
  await expectHistory('near', '123');
});

test('a job only has data if it has written to its anonymous volume', async () => {
  const job = ['service', 'create', '--mode', 'replicated-job', '--mount', 'type=volume,target=/data'];
  const onSecond = ['--constraint', 'node.hostname==node2', 'busybox'];
  await first?.ok([...job, '--name', 'writer', ...onSecond, 'touch', '/data/file']);
  await first?.ok([...job, '--name', 'idler', ...onSecond, 'true']);
  const state = async (): Promise<string> =>
    `${await first?.ok(['service', 'ps', 'writer', 'idler'])}${await first?.ok(['node', 'inspect', '--pretty', 'node2'])}`;
  const isSettled = (text: string): boolean =>
    !/Running|Starting|Preparing/.test(text) && !text.includes('of idler');
  expect(await eventually(state, isSettled)).toContain('anonymous volumes of writer');
});

test('a node with data is only removed with --force, also after its applications', async () => {
  const drained = await first?.run(['node', 'update', '--availability', 'drain', 'node3']);
  expect(drained?.stderr).toContain('volume volume_data, anonymous volumes of anonymous_db');
  await first?.ok(['stack', 'rm', 'volume']);
  expect(await first?.ok(['node', 'inspect', '--pretty', 'node3'])).toContain(
    'Data:\n - volume volume_data\n',
  );
  await worker?.powerOff();
  await eventually(
    async () => (await first?.ok(['node', 'inspect', '-f', '{{.Status.State}}', 'node3'])) ?? '',
    (state) => state === 'down\n',
  );
  expect(await first?.run(['node', 'rm', 'node3'])).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/CLUSTER_NODE_NEEDED.*volume volume_data/),
  });
  await first?.ok(['node', 'rm', '--force', 'node3']);
  expect(await deploy(first, { name: 'volume', mount: 'data:/data', V: '3' })).toMatchObject({
    code: 0,
  });
  await expectHistory('volume', '3');
});

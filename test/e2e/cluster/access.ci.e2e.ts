import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { startSwarm } from '../../lab/start-swarm.ts';
import { eventually } from '../product/world.ts';

// A manager and two workers, and a user on the first worker. The tests build on each other.
let lab: Lab;
let [manager, worker, other]: Machine[] = [];

beforeAll(async () => {
  lab = await openLab({ nodes: 3, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  [manager, worker, other] = lab.machines;
  await startSwarm(lab.machines);
});
afterAll(() => lab.close());

async function accessFor(permission: string): Promise<Record<string, string>> {
  const token = await manager?.ok(['swarm', 'access-token', '-q', '--permission', permission]);
  return { FLOTILLA_ACCESS_TOKEN: token?.trim() ?? '' };
}

const input = `
services:
  one:
    image: busybox
    network_mode: none
    command: [sh, -c, "echo hello; exec sleep 600"]
    stop_grace_period: 0s
    deploy: {replicas: 3}
`;

test('a worker refuses commands for the cluster without an access token', async () => {
  const compose = ['compose', '-p', 'app'];
  for (const words of [
    ['node', 'ls'],
    [...compose, 'ps'],
    [...compose, 'exec', '-T', 'one', 'hostname'],
    [...compose, 'stats', '--no-stream'],
  ]) {
    const ran = await worker?.run(words);
    expect(ran).toMatchObject({ code: 1, stderr: expect.stringContaining('DAEMON_NOT_MANAGER') });
    expect(ran?.stderr).toContain('flotilla swarm access-token');
  }
});

test('with one, a user deploys, lists and removes applications from a worker', async () => {
  const env = await accessFor('change');
  await worker?.ok(['compose', '-p', 'app', '-f', '-', 'up', '-d'], { input, env });
  const rows = await worker?.ok(['service', 'ps', '--format', '{{.Node}}', 'app_one'], { env });
  expect(rows?.trim().split('\n').sort()).toEqual(['node1', 'node2', 'node3']);
  expect(await worker?.ok(['service', 'logs', 'app_one'], { env })).toContain('hello');
  // It runs on another node.
  const name = await other?.ok(['ps', '--format', '{{.Names}}']);
  expect(await worker?.ok(['exec', name?.trim() ?? '', 'hostname'], { env })).toMatch(/^\w+\n$/);
  const project = ['compose', '-p', 'app'];
  const names = await worker?.ok([...project, 'ps', '--format', '{{.Names}}'], { env });
  expect(names?.trim().split('\n').sort()).toEqual(['app-one-1', 'app-one-2', 'app-one-3']);
  expect(await worker?.ok([...project, 'logs', '--no-log-prefix'], { env })).toBe('hello\n'.repeat(3));
  await worker?.ok(['kill', '-s', 'URG', name?.trim() ?? ''], { env });
  await worker?.ok(['network', 'create', 'side'], { env });
  const connect = ['network', 'connect', 'side', name?.trim() ?? ''];
  expect((await worker?.run(connect, { env }))?.stderr).toContain('private (none) mode');
  await worker?.ok(['network', 'rm', 'side'], { env });
  await worker?.ok([...project, 'stop'], { env });
  expect(await other?.ok(['ps', '-q'])).toBe('');
  const run = ['run', 'busybox', 'true'];
  expect((await worker?.run(run, { env }))?.stderr).toContain('DAEMON_NOT_MANAGER');
  const refused = await worker?.run(['swarm', 'join-token', 'manager'], { env });
  expect(refused?.stderr).toContain('DAEMON_NOT_PERMITTED');
  await worker?.ok(['compose', '-p', 'app', 'down'], { env });
});

test('an image that a user builds on a worker reaches the node that runs it', async () => {
  const env = await accessFor('change');
  const cwd = join(worker?.dir ?? '', 'built');
  mkdirSync(cwd);
  const built = `
services:
  web:
    build: {dockerfile_inline: "FROM busybox\\nRUN echo built > /page"}
    network_mode: none
    command: [sh, -c, "cat /page; exec sleep 600"]
    stop_grace_period: 0s
    deploy: {placement: {constraints: [node.hostname==node3]}}
`;
  const compose = ['compose', '-p', 'built', '-f', '-'];
  const ran = await worker?.run([...compose, 'up', '-d'], { input: built, env, cwd });
  expect(ran?.code, ran?.stderr).toBe(0);
  expect(ran?.stderr).toContain('Image built-web on node1 Copied');
  await eventually(
    () => worker?.ok(['compose', '-p', 'built', 'logs', '--no-log-prefix'], { env }),
    (printed) => printed === 'built\n',
  );
  await worker?.ok(['compose', '-p', 'built', 'down'], { env });
});

test('a token only permits what it was created for, until it is revoked', async () => {
  const env = await accessFor('read');
  expect(await worker?.ok(['node', 'ls', '-q'], { env })).toHaveLength(3 * 26);
  // It would tell whether a guessed secret is right.
  const plan = ['compose', '-p', 'app', '-f', '-', 'up', '--plan'];
  expect((await worker?.run(plan, { input, env }))?.stderr).toContain('DAEMON_NOT_PERMITTED');
  const change = ['node', 'update', '--label-add', 'a=b', 'node1'];
  expect((await worker?.run(change, { env }))?.stderr).toContain('DAEMON_NOT_PERMITTED');
  for (const node of [manager, worker]) {
    await node?.ok(['images'], { env });
    expect((await node?.run(['image', 'prune', '-f'], { env }))?.stderr).toContain(
      'DAEMON_NOT_PERMITTED',
    );
  }
  await manager?.ok(['swarm', 'access-token', '--rotate']);
  await eventually(
    () => worker?.run(['node', 'ls', '-q'], { env }),
    (ran) => ran?.stderr.includes('DAEMON_NOT_PERMITTED') === true,
  );
});

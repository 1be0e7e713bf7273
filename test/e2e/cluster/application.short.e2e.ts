import { afterAll, beforeAll, expect, test } from 'vitest';
import { admit } from '../../lab/admit.ts';
import { type Lab, openLab } from '../../lab/lab.ts';
import { flotilla, type Machine } from '../../lab/machine.ts';
import { eventually } from '../product/world.ts';

// Two managers and a worker run one application. The tests build on each other.
let lab: Lab;
let [first, second, worker]: Machine[] = [];
const file = `
services:
  web:
    image: busybox
    network_mode: none
    command: [sh, -c, "echo hello from $$(hostname); exec sleep 600"]
    stop_grace_period: 0s
    deploy: { replicas: 2 }
  jobs:
    image: busybox
    network_mode: none
    command: [sh, -c, "echo working; exec sleep 600"]
    stop_grace_period: 0s
`;

beforeAll(async () => {
  lab = await openLab({ nodes: 3, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  [first, second, worker] = lab.machines;
  await first?.ok(['swarm', 'init']);
  await admit(first, second, 'manager');
  await admit(first, worker, 'worker');
}, 120_000);
afterAll(() => lab.close());

async function namesOn(machine: Machine | undefined): Promise<readonly string[]> {
  const text = (await machine?.ok(['ps', '--format', '{{.Names}}'])) ?? '';
  return text.split('\n').filter((name) => name !== '');
}

async function runningIn(machine: Machine | undefined): Promise<number> {
  const text = (await machine?.ok(['compose', '-p', 'app', 'ps', '-q'])) ?? '';
  return text.split('\n').filter((id) => id !== '').length;
}

/** `compose logs -f`, until `end`. */
function follow(machine: Machine | undefined): {
  readonly printed: () => string;
  readonly end: () => void;
} {
  const child = machine?.start([flotilla, 'compose', '-p', 'app', 'logs', '-f', '--no-color']);
  let text = '';
  for (const output of [child?.stdout, child?.stderr])
    output?.on('data', (chunk: Buffer) => void (text += chunk.toString()));
  return { printed: () => text, end: () => void child?.kill() };
}

test('services without a common network are distributed over the nodes', async () => {
  await second?.ok(['compose', '-p', 'app', '-f', '-', 'up', '-d'], { input: file });
  for (const machine of lab.machines) expect(await namesOn(machine)).toHaveLength(1);
});

test('every manager can list, inspect and exec into containers on all nodes', async () => {
  const [name = ''] = await namesOn(worker);
  for (const manager of [first, second]) {
    expect(await runningIn(manager)).toBe(3);
    expect(await manager?.ok(['logs', name])).toMatch(/hello from|working/);
    expect(await manager?.ok(['exec', '-i', name, 'cat'], { input: 'there and back' })).toBe(
      'there and back',
    );
  }
});

test('every manager can copy files, list processes and pause containers on all nodes', async () => {
  const [name = ''] = await namesOn(worker);
  for (const manager of [first, second]) {
    expect(await manager?.ok(['top', name])).toContain('sleep 600');
    expect(await manager?.ok(['stats', '--no-stream', '--format', '{{.PIDs}}', name])).toMatch(
      /^\d+\n$/,
    );
    await manager?.ok(['exec', name, 'sh', '-c', 'echo there > /tmp/file']);
    await manager?.ok(['cp', `${name}:/tmp/file`, `${manager.dir}/file`]);
    await manager?.ok(['cp', `${manager.dir}/file`, `${name}:/tmp/back`]);
    expect(await manager?.ok(['exec', name, 'cat', '/tmp/back'])).toBe('there\n');
    await manager?.ok(['pause', name]);
    expect(await worker?.ok(['ps', '--format', '{{.Status}}'])).toContain('Paused');
    await manager?.ok(['unpause', name]);
  }
});

test('every manager can stop, start and remove containers on all nodes, and run its own', async () => {
  const other = 'loner';
  for (const manager of [first, second]) {
    await manager?.ok(['run', '-d', '--name', other, '--network', 'none', 'busybox', 'sleep', '600']);
    expect(await namesOn(manager)).toContain(other);
    const third = manager === first ? second : first;
    await third?.ok(['stop', '-t', '0', other]);
    expect(await namesOn(manager)).not.toContain(other);
    await third?.ok(['start', other]);
    expect(await namesOn(manager)).toContain(other);
    await third?.ok(['rm', '-f', other]);
    expect(await manager?.ok(['ps', '-aq', '--filter', `name=${other}`])).toBe('');
  }
});

test('`update` refuses a memory limit that a container on another node exceeds', async () => {
  await second?.ok(['run', '-d', '--name', 'big', '--network', 'none', 'busybox', 'sleep', '600']);
  await second?.ok(['exec', 'big', 'dd', 'if=/dev/zero', 'of=/dev/shm/held', 'bs=1M', 'count=30']);
  const update = (limit: string) =>
    first?.run(['update', '--memory', limit, '--memory-swap', limit, 'big']);
  const state = () => second?.ok(['inspect', '-f', '{{.State.Pid}} {{.HostConfig.Memory}}', 'big']);
  const before = await state();
  expect(await update('10m')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('unable to set memory limit to 10485760'),
  });
  expect(await state()).toBe(before);
  expect(await update('64m')).toMatchObject({ code: 0, stderr: '' });
  await expect.poll(state).toBe(before?.replace(/ 0\n/, ' 67108864\n'));
  await second?.ok(['rm', '-f', 'big']);
});

test('every manager can send signals to containers on all nodes, and attach to them', async () => {
  const waits = 'trap "echo caught" HUP; while true; do sleep 0.1; done';
  const talks = 'echo ready; while read line; do [ $line = end ] && exit; echo "got $line"; done';
  for (const manager of [first, second]) {
    const other = manager === first ? second : first;
    const run = (name: string, script: string) =>
      other?.ok(['run', '-di', '--name', name, '--network', 'none', 'busybox', 'sh', '-c', script]);
    await Promise.all([run('waits', waits), run('talks', talks)]);
    await manager?.ok(['kill', '-s', 'HUP', 'waits']);
    await eventually(
      async () => (await manager?.ok(['logs', 'waits'])) ?? '',
      (text) => text.includes('caught'),
    );
    expect(await manager?.ok(['attach', 'talks'], { input: 'one\ntwo\nend\n' })).toBe(
      'got one\ngot two\n',
    );
    const again = await manager?.ok(['start', '-ai', 'talks'], { input: 'three\nend\n' });
    expect(again).toBe('ready\ngot three\n');
    await manager?.ok(['rm', '-f', 'waits', 'talks']);
  }
});

test('`compose run` attaches to its container, whichever nodes have fewer containers', async () => {
  for (const manager of [first, second]) {
    const args = ['compose', '-p', 'app', '-f', '-', 'run', '--rm', '-T', 'jobs', 'echo', 'ran'];
    expect(await manager?.ok(args, { input: file })).toBe('ran\n');
  }
});

test('`compose logs` has the output of all nodes, whether the manager leads or not', async () => {
  for (const manager of [first, second]) {
    const text = (await manager?.ok(['compose', '-p', 'app', 'logs', '--no-color'])) ?? '';
    expect(text.trimEnd().split('\n').sort()).toEqual([
      expect.stringMatching(/^jobs-1 +\| working$/),
      expect.stringMatching(/^web-1 +\| hello from /),
      expect.stringMatching(/^web-2 +\| hello from /),
    ]);
  }
});

test('when a worker is lost, `logs -f` names it, and its containers are replaced on another node', async () => {
  const { printed, end } = follow(second);
  await eventually(printed, (text) => text.includes('working') && text.includes('web-2'));
  await worker?.powerOff();
  await eventually(printed, (text) => text.includes(`node ${worker?.name} can't be reached`));
  // What runs in its place is followed, too.
  await eventually(printed, (text) => text.match(/hello|working/g)?.length === 4, 30_000);
  end();
  const counts = async (): Promise<number> =>
    (await namesOn(first)).length + (await namesOn(second)).length;
  expect(await eventually(counts, (count) => count === 3, 30_000)).toBe(3);
});

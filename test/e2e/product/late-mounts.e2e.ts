import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { filesOn } from '../docker/docker-machine.ts';

// The tests build on each other.
let lab: Lab;
let machine: Machine;
let cwd: string;
const patiently = { timeout: 60_000, interval: 500 };

const file = `
x-app: &app {image: busybox, restart: always, command: [sleep, "999"], stop_grace_period: 0s, network_mode: none}
services:
  point: {<<: *app, volumes: ["../nas:/m:ro"]}
  below: {<<: *app, volumes: ["../nas/files:/m"]}
  bound: {<<: *app, volumes: ["bound:/m"]}
  after: {<<: *app, volumes: ["./data:/m"], depends_on: [below]}
volumes: {bound: {driver: local, driver_opts: {type: none, o: bind, device: ../nas}}}
`;

const compose = (line: string) => machine.run(['compose', ...line.split(' ')], { cwd });
const shell = (line: string): string => machine.shell(`cd ${machine.dir} && ${line}`).trim();
const status = async () => (await machine.run(['status'])).stdout;
const mount = () => shell('mount --bind server nas');
const expectRunning = () => expect.poll(status, patiently).toMatch(/ok +4\/4[^]*No problems/);
const expectWaiting = () =>
  expect
    .poll(
      async () =>
        (await status()).match(/^ +app-\w+-1 waits for its files in \S+: nothing is mounted/gm),
      patiently,
    )
    .toHaveLength(3);

beforeAll(async () => {
  lab = await openLab({ nodes: 1, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  [machine] = lab.machines;
  cwd = filesOn(machine, 'app', { 'compose.yaml': file });
  shell('mkdir -p nas server/files && echo saved >server/files/f');
  mount();
  expect(await compose('up -d')).toMatchObject({ code: 0 });
}, 120_000);
afterAll(() => lab?.close());

test('after a boot, services wait for their mount, and start by themselves', async () => {
  await machine.powerOff();
  await machine.powerOn();
  await expectWaiting();
  expect(shell('ls nas')).toBe('');
  mount();
  await expectRunning();
  expect((await compose('exec below cat /m/f')).stdout).toBe('saved\n');
  for (const name of ['point', 'bound'])
    expect((await compose(`exec ${name} cat /m/files/f`)).stdout).toBe('saved\n');
});

test('a directory that was deleted on purpose is created again', async () => {
  for (const line of ['down', 'stop']) {
    await compose(line);
    shell('rm -r app/data');
    expect(await compose('up -d')).toMatchObject({ code: 0 });
  }
});

test('the new containers of an update wait, too', async () => {
  shell('umount -l nas');
  expect(await compose('up -d --force-recreate')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('waits for its files'),
  });
  expect(shell('ls nas')).toBe('');
  mount();
  await expect
    .poll(async () => (await compose('exec below cat /m/f')).stdout, patiently)
    .toBe('saved\n');
});

test('after `down` and `up` they wait until the command in `status` gives the data up', async () => {
  await compose('down');
  shell('umount nas');
  expect(await compose('up -d')).toMatchObject({ code: 1 });
  await expectWaiting();
  expect(shell('ls nas')).toBe('');
  for (const line of new Set((await status()).match(/(?<=`flotilla )node update [^`]*/g)))
    await machine.ok(line.split(' '));
  await expectRunning();
  expect(shell('ls nas')).toBe('files');
});

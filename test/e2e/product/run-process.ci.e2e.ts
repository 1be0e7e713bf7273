import { randomBytes } from 'node:crypto';
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { allPids, readOfProcess } from '../../processes.ts';
import { useWorld } from './use-world.ts';
import { eventually, type World } from './world.ts';

// The jailed process that loads and deploys the files of a run.
let world: World;
useWorld((made) => void (world = made), 180_000);

const nameOf = (pid) => readOfProcess(pid, 'comm').trim();

/** Starts a deployment, and waits until its process has reached the build, which doesn't end. */
async function startRun(name) {
  const cwd = world.project({
    'compose.yaml': 'services: {web: {build: .}}',
    Dockerfile: 'FROM busybox\nRUN ["sleep", "7654"]',
  });
  const isBuilding = () =>
    allPids().some((pid) => readOfProcess(pid, 'cmdline').split('\0')[1] === '7654');
  await expect.poll(isBuilding, { timeout: 60_000 }).toBe(false);
  const ended = world.run(['deploy', '-p', name], { cwd });
  await eventually(async () => isBuilding(), Boolean, 60_000);
  const parent = `PPid:\t${await world.daemonPid()}\n`;
  const pid = allPids().find(
    (one) => nameOf(one) === 'flotilla-source' && readOfProcess(one, 'status').includes(parent),
  );
  return { pid, ended };
}

test('a project can have empty files in a large mount, and name /dev/null', async () => {
  const cwd = world.project({
    'compose.yaml': `services:
  web:
    image: busybox
    command: sleep 1d
    stop_signal: KILL
    env_file: [/dev/null, nothing]
    volumes: ['./code:/code:ro', './data:/data', '/dev/null:/etc/masked:ro']`,
    'code/model': randomBytes(9e6),
    'code/.gitkeep': '',
    'data/model': randomBytes(9e6),
    'data/.gitkeep': '',
  });
  symlinkSync('/dev/null', join(cwd, 'nothing'));
  await world.ok(['deploy', '-p', 'empty', '--grant'], { cwd });
  const { stdout } = await world.ok(
    'exec empty-web-1 stat -c %s,%t /code/.gitkeep /data/.gitkeep /code/model /etc/masked'.split(' '),
  );
  expect(stdout).toBe('0,0\n0,0\n9000000,0\n0,1\n');
}, 120_000);

test('a compose file above the limit is refused', async () => {
  const cwd = world.project({
    'compose.yaml': `services: {web: {image: busybox}}\nx-list: [${'a,'.repeat(4e6)}]`,
  });
  const { code, stdout, stderr } = await world.run(['deploy', '-p', 'large'], { cwd });
  expect([code, stdout + stderr]).toEqual([1, expect.stringContaining('SPEC_FILE_TOO_LARGE')]);
}, 120_000);

test('the processes have names, and a run says how its process has died', async () => {
  const { pid, ended } = await startRun('killed');
  const ours = allPids().filter((one) => /\/dist\/[\w-]+\.c?js/.test(readOfProcess(one, 'cmdline')));
  expect(ours.map(nameOf)).toEqual(
    expect.arrayContaining(['flotilla', 'flotilla-daemon', 'flotilla-dns']),
  );
  process.kill(pid, 'SIGKILL');
  const { code, stdout, stderr } = await ended;
  expect([code, stdout + stderr]).toEqual([1, expect.stringContaining('was killed by SIGKILL')]);
}, 120_000);

test.for(['cancelled', 'orphaned'])(
  "a process that doesn't answer ends when it is %s",
  { timeout: 120_000 },
  async (how) => {
    const { pid, ended } = await startRun(how);
    process.kill(pid, 'SIGSTOP');
    const cancel = () => world.ok(['git', 'cancel', how]);
    await (how === 'cancelled' ? cancel() : world.killDaemon());
    await expect.poll(() => readOfProcess(pid, 'cmdline'), { timeout: 30_000 }).toBe('');
    if (how === 'orphaned') await cancel();
    expect((await ended).code).not.toBe(0);
  },
);

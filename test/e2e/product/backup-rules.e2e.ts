import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { needDebian } from '../programs.ts';
import { eventually, makeWorld, type World } from './world.ts';

// The rules of docs/backup.md on two machines that share a repository. The tests build on each other.
let production: World, staging: World;
let repository: string;
const timeout = 180_000;
const rarely = ['--cron', '0 0 29 2 *', '--keep', '1'];

const compose = (volume: string): Record<string, string> => ({
  'compose.yaml': `
name: app
services:
  db: {image: busybox, command: sleep 1d, stop_grace_period: 0s, network_mode: none, volumes: ["${volume}:/data"]}
volumes: {${volume}: {}}`,
});
const inDb = async (world: World, command: string): Promise<string> =>
  (await world.ok(['exec', 'app-db-1', 'sh', '-c', command])).stdout.trim();
const snapshotCount = (): number => readdirSync(join(repository, 'snapshots')).length;
const runSchedule = async (world: World, name = 'data'): Promise<string> =>
  (await world.ok(['backup', 'run', name])).stdout;

beforeAll(async () => {
  await needDebian('restic=restic');
  [production, staging] = [await makeWorld(), await makeWorld()];
  repository = join(production.dir, 'repository');
  for (const world of [staging, production]) {
    world.setEnv('RESTIC_REPOSITORY', repository);
    world.setEnv('RESTIC_PASSWORD', 'correct-horse');

    await world.ok(['compose', 'up', '-d'], { cwd: world.project(compose('data')) });
    await world.ok(['backup', 'schedule', 'data', ...rarely, '--volume', 'app_data', '--init']);
  }
}, timeout);
afterAll(async () => {
  for (const world of [production, staging]) {
    await world.run(['compose', '-p', 'app', 'down', '-v']);
    await world.close();
  }
}, timeout);

test('an installation neither removes nor restores the snapshots of another', { timeout }, async () => {
  await inDb(production, 'echo production > /data/f');
  await inDb(staging, 'echo staging > /data/f');
  for (const world of [production, staging]) await runSchedule(world);
  expect(snapshotCount()).toBe(2);
  const { stderr } = await production.ok(['volume', 'restore', 'app_data']);
  expect(stderr).toContain('another installation has a newer snapshot');
  expect(await inDb(production, 'cat /data/f')).toBe('production');
  const dir = join(production.dir, 'states');
  mkdirSync(dir);
  for (const world of [production, staging]) {
    await world.ok(['backup', 'schedule', 'state', ...rarely, '--store', dir]);
    for (const _ of [1, 2]) await runSchedule(world, 'state');
  }
  expect(readdirSync(dir)).toHaveLength(2);
});

test('the snapshots of a volume that was replaced or has shrunk are kept', { timeout }, async () => {
  await inDb(production, 'seq 1000 > /data/rows');
  expect(await runSchedule(production)).toContain(
    'kept 1 older snapshot, because volume app_data was replaced',
  );
  await inDb(production, 'rm /data/rows');
  expect(await runSchedule(production)).toContain(
    'kept 1 older snapshot, because volume app_data has shrunk',
  );
  expect(snapshotCount()).toBe(4);
  const events = await production.ok(['events', '--since', '10m', '--until', '0s']);
  expect(events.stdout).toMatch(/volume backup app_data .*schedule=data/);
});

test.for(['cat /missing | gzip; echo', 'cat /missing; echo stale'])(
  'the failed dump `%s` leaves no snapshot',
  { timeout },
  async (dump) => {
    const failed = await production.run(['volume', 'backup', '--dump', dump, 'app_data']);
    expect(failed).toMatchObject({ code: 1, stderr: expect.stringContaining("can't open '/missing'") });
    expect(snapshotCount()).toBe(4);
  },
);

test('a load never sees the end of an incomplete dump', { timeout }, async () => {
  await production.ok(['volume', 'backup', '--dump', 'seq 500000', 'app_data']);
  const load =
    'cat | { touch /tmp/begun; until [ -e /tmp/go ]; do sleep 0.1; done; wc -l > /tmp/n; mv /tmp/n /tmp/rows; }';
  const begin = async () => {
    const child = production.start(['volume', 'restore', '--load', load, 'app_data']);
    await eventually(() => inDb(production, 'rm /tmp/begun && echo yes; true'), Boolean, 60_000);
    return child;
  };
  const interrupted = await begin();
  interrupted.kill('SIGINT');
  await once(interrupted, 'exit');
  await eventually(
    () => inDb(production, 'ps | grep -c "[b]egun"; true'),
    (count) => count === '0',
    30_000,
  );
  expect(await inDb(production, 'ls /tmp')).toBe('');
  await begin();
  await production.killDaemon();
  await inDb(production, 'touch /tmp/go');
  expect(await eventually(() => inDb(production, 'cat /tmp/rows; true'), Boolean, 30_000)).toBe(
    '500000',
  );
});

test('a backup ends after its longest pause, and the container starts', { timeout }, async () => {
  await inDb(production, 'truncate -s 200G /data/large');
  const late = await production.run(['volume', 'backup', '--stop', '--max-pause', '1s', 'app_data']);
  expect(late).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('needs a longer pause than 1s'),
  });
  await eventually(
    () => production.run(['exec', 'app-db-1', 'rm', '/data/large']),
    ({ code }) => code === 0,
    30_000,
  );
});

test('a restore that does not fit is refused before it writes', { timeout }, async () => {
  await production.ok(['volume', 'backup', '--dump', 'head -c 3000000 /dev/urandom', 'app_data']);
  const found = await production.ok(['volume', 'inspect', '--format', '{{.Mountpoint}}', 'app_data']);
  const incoming = join(found.stdout.trim(), '..', '..', '.incoming');
  mkdirSync(incoming, { recursive: true });
  execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=1m', 'tmpfs', incoming]);
  const refused = await production
    .run(['volume', 'restore', '--load', 'cat', 'app_data'])
    .finally(() => execFileSync('umount', [incoming]));
  expect(refused).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('free, and the snapshot needs 3MB'),
  });
});

test('up and a run warn when no service mounts the volume of a schedule', { timeout }, async () => {
  const renamed = { cwd: staging.project(compose('other')) };
  for (const flag of ['--plan', '-d']) {
    const { stdout, stderr } = await staging.run(['compose', 'up', flag], renamed);
    expect(stdout + stderr).toContain('schedule data still backs it up');
  }
  expect(await runSchedule(staging)).toContain('no service mounts volume app_data');
});

test('the schedules of a restored store are paused until they are resumed', { timeout }, async () => {
  const file = join(staging.dir, 'store.backup');
  await staging.ok(['store', 'backup', file]);
  await staging.killDaemon();
  await staging.ok(['store', 'recover', '--rejoin']);
  await staging.ok(['store', 'restore', file]);
  await staging.ok(['backup', 'resume', 'state']);
  const { stdout } = await staging.ok(['backup', 'ls', '--format', '{{.Name}} {{.Next}}']);
  expect(stdout).toMatch(/^data paused\nstate in /);
});

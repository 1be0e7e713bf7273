import { once } from 'node:events';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { processId } from '../../../src/os/process-handle.ts';
import { needDebian } from '../programs.ts';
import { eventually, makeWorld, type World } from './world.ts';

// PostgreSQL is PID 1. If it collects a process that was killed, it recovers from a crash, and empties unlogged tables.
let world: World;
let cwd: string;
const timeout = 180_000;

const hang = '(sleep 777 &); touch /tmp/begun; sleep 777 | cat';
const hangIf = (file: string): string =>
  `if rm /tmp/${file} 2>/dev/null; then ${hang}; touch /tmp/next; fi`;
const compose = `
name: app
services:
  db:
    image: postgres:15
    network_mode: none
    environment: {POSTGRES_PASSWORD: example, POSTGRES_INITDB_ARGS: --no-sync}
    volumes: ["data:/var/lib/postgresql/data"]
    stop_grace_period: 3s
    healthcheck: {test: "${hangIf('check')}", interval: 1s, timeout: 3s, retries: 1}
    post_start: [{command: [sh, -c, "${hangIf('start')}"]}]
    pre_stop: [{command: [sh, -c, "${hangIf('stop')}"]}]
volumes: {data: {}}`;

/** Repeats the command until it succeeds. */
async function inDb(command: string): Promise<string> {
  const run = (): ReturnType<World['run']> => world.run(['exec', 'app-db-1', 'sh', '-c', command]);
  return (await eventually(run, ({ code }) => code === 0, 90_000)).stdout.trim();
}
const sql = (query: string): Promise<string> => inDb(`psql -h 127.0.0.1 -U postgres -Atc '${query}'`);

async function stopDaemon(): Promise<void> {
  const pid = await world.daemonPid();
  process.kill(pid, 'SIGTERM');
  await expect.poll(() => processId(pid), { timeout }).toBeNull();
}

async function interrupt(args: readonly string[], by: string): Promise<void> {
  const child = world.start(args, { cwd });
  const ended = once(child, 'exit');
  await inDb('rm /tmp/begun');
  await sql('select 1');
  if (by === 'Ctrl-C') child.kill('SIGINT');
  else await stopDaemon();
  await ended;
}

beforeAll(async () => {
  await needDebian('restic=restic');
  world = await makeWorld();
  world.setEnv('RESTIC_REPOSITORY', join(world.dir, 'repository'));
  world.setEnv('RESTIC_PASSWORD', 'correct-horse');
  cwd = world.project({ 'compose.yaml': compose });
  await world.ok(['compose', 'up', '-d'], { cwd });
  await sql('create table kept as select 1');
  await world.ok(['volume', 'backup', '--init', '--dump', 'echo "delete from kept;"', 'app_data']);
}, timeout);

afterEach(async () => {
  await inDb('! grep -qE "^(sleep|psql|pg_dump)$" /proc/[0-9]*/comm');
  expect(await sql('select count(*) from kept')).toBe('1');
  expect(await inDb('ls /tmp; rm -f /tmp/*')).not.toContain('next');
  const { stdout, stderr } = await world.ok(['logs', 'app-db-1']);
  expect(stdout + stderr).not.toMatch(/terminated by signal|terminating any other/);
}, timeout);

afterAll(async () => expect(await world.close()).toEqual([]), timeout);

test('a health check that hangs fails, and the next one runs', { timeout }, async () => {
  await inDb('touch /tmp/check');
  await eventually(
    () => world.ok(['events', '--since', '10m', '--until', '0s']),
    ({ stdout }) => /health_status: unhealthy.*health_status: healthy/s.test(stdout),
  );
});

test('a daemon that stops ends a health check', { timeout }, async () => {
  await inDb('touch /tmp/check; until [ -e /tmp/begun ]; do sleep 0.1; done');
  await stopDaemon();
});

test.for(['Ctrl-C', 'a daemon that stops'])('%s ends a dump', { timeout }, async (by) => {
  await interrupt(
    ['volume', 'backup', '--dump', `pg_dump -U postgres | { cat; ${hang}; }`, 'app_data'],
    by,
  );
});

test.for(['Ctrl-C', 'a daemon that stops'])(
  '%s ends a load, which commits nothing',
  { timeout },
  async (by) => {
    const load = `{ cat; ${hang}; } | psql -U postgres -1 -f -; touch /tmp/next`;
    await interrupt(['volume', 'restore', '--load', load, 'app_data'], by);
  },
);

test('hooks are ended at their time limit, and by a daemon that stops', { timeout }, async () => {
  await inDb('touch /tmp/stop /tmp/start');
  await world.ok(['compose', 'stop'], { cwd });
  const started = world.run(['compose', 'start'], { cwd });
  await inDb('test ! -e /tmp/start');
  await sql('select 1');
  await stopDaemon();
  await started;
});

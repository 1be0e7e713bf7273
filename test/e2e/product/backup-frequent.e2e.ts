import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test, vi } from 'vitest';
import { needDebian } from '../programs.ts';
import { useWorld } from './use-world.ts';
import type { World } from './world.ts';

let world: World;
let cwd: string;
useWorld((made) => void (world = made));
afterAll(() => ok('compose down -v'));
vi.setConfig({ testTimeout: 400_000 });

// While /tmp/slow exists, a dump keeps its lock on the table, as a large one would.
const fileWith = (migration: string) => `name: shop
x-common: &common {image: "postgres:15", stop_grace_period: 0s, environment: {POSTGRES_HOST_AUTH_METHOD: trust, PGUSER: postgres}}
services:
  db: {<<: *common, healthcheck: {test: pg_isready -h 127.0.0.1}, volumes: [data:/var/lib/postgresql/data]}
  migrate:
    <<: *common
    entrypoint: [psql, -h, db, -c, "set lock_timeout = '20s'; ${migration}"]
    tmpfs: [/var/lib/postgresql/data]
    depends_on: {db: {condition: service_healthy}}
  web:
    build: .
    command: sleep 1d
    stop_grace_period: 0s
    volumes: [uploads:/uploads]
    depends_on: {migrate: {condition: service_completed_successfully}}
volumes:
  uploads: {}
  data:
    x-backup:
      dump: if rm /tmp/slow 2>/dev/null; then (echo 'begin; select * from orders;'; sleep 1d) | psql; fi; pg_dump --clean --if-exists
      load: psql -q`;
const env = () => ({ RESTIC_REPOSITORY: join(world.dir, 'restic'), RESTIC_PASSWORD: 'correct-horse' });
const ok = async (line: string, ...more: string[]) =>
  (await world.ok([...line.split(' '), ...more], { cwd, env: env(), timeoutMs: 300_000 })).stdout;
const sql = (text: string, project = 'shop') => ok(`exec ${project}-db-1 psql -Atc`, text);
const patiently = { timeout: 120_000, interval: 1_000 };

test('a frequent schedule begins by itself, and status says what a loss would cost', async () => {
  await needDebian('restic=restic', 'rsync=rsync');
  cwd = world.project({
    'compose.yaml': fileWith('create table if not exists orders (id int)'),
    Dockerfile: 'FROM busybox\nCOPY Dockerfile /\n',
  });
  await ok('compose up -d');
  await sql('insert into orders values (1)');
  await ok('backup schedule shop -p shop --every 30m --init --cron', '0 0 29 2 *');
  await expect
    .poll(() => ok('status shop'), patiently)
    .toMatch(/would lose: .* of writes .*runs every 30 minutes/);
  await ok('backup run shop');
});

test.for(['up -d', 'run --rm -T migrate'])(
  'the migration of `compose %s` cancels a dump',
  async (command) => {
    await ok('exec shop-db-1 touch /tmp/slow');
    const backup = ok('backup run shop');
    await expect
      .poll(() => sql('select state from pg_stat_activity'), patiently)
      .toContain('idle in transaction');
    writeFileSync(join(cwd, 'compose.yaml'), fileWith('alter table orders add if not exists note text'));
    await ok(`compose ${command}`);
    expect(await backup).toContain('cancelled the backup, which began again');
  },
);

test('--at rescues deleted rows from a backup that shares its image, and the copy leaves nothing', async () => {
  await sql('insert into orders values (2)');
  await ok('backup run shop');
  const time = new Date().toISOString();
  await sql('delete from orders');
  await ok('backup run shop');
  const restic = (...args: string[]) =>
    String(execFileSync('restic', ['--no-cache', ...args], { env: { ...process.env, ...env() } }));
  const snapshots = JSON.parse(restic('snapshots', '--json'));
  expect(snapshots.filter(({ paths }) => paths[0] === '/image')).toHaveLength(2);
  // The two backups that have saved the image go, and a daily run removes what nothing needs.
  const first = snapshots.filter(({ tags }) => tags.includes('manifest')).slice(0, 2);
  restic('forget', ...first.map(({ id }) => id));
  await ok('backup schedule shop --keep 3');
  await ok('backup run shop');
  await ok('backup restore -p rescue --from shop --isolated --at', time);
  expect(await sql('select id from orders', 'rescue')).toBe('1\n2\n');
  expect(await ok('app rm -p rescue --force')).toContain('Kept for a week');
  await expect(ok('backup restore -p shop --at 2h')).rejects.toThrow('its oldest one is from');
  await ok('backup rm shop');
});

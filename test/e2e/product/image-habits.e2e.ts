import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { laptopOf } from './laptop.ts';
import { useWorld } from './use-world.ts';
import type { World } from './world.ts';

// Deployments that would end well, although a habit of the image takes data or code away.
let world: World;
useWorld((made) => void (world = made), 180_000);
afterEach(() => world.run('compose -p app down -v -t 0'.split(' ')));

test('Redis only gets --appendonly once it has a log with its keys', async () => {
  const fileWith = (flags: string) => ({
    'compose.yaml': `services:
  queue: {image: 'redis:8', command: redis-server ${flags}, healthcheck: {test: redis-cli ping, interval: 1s}}`,
  });
  const app = laptopOf(world, 'app', fileWith(''));
  await app.ok('deploy');
  await app.ok('exec -p app queue redis-cli set order teapot');
  app.write(fileWith('--appendonly yes'));
  const { code, output } = await app.run('deploy');
  expect(code).toBe(1);
  await app.ok(/exec -p .* yes/.exec(output)[0]);
  await app.ok('deploy');
  expect(await app.ok('exec -p app queue redis-cli get order')).toContain('teapot');
});

test('a Redis that a rollback has spared keeps its keys through new settings while it is stopped', async () => {
  const fileWith = (flags: string) => ({
    'compose.yaml': `services:
  web: {image: busybox, command: sleep 1d, stop_signal: KILL, environment: {V: '${flags}\${MORE:-}'}}
  queue: {image: 'redis:8', command: redis-server ${flags}, healthcheck: {test: redis-cli ping, interval: 1s}}`,
  });
  const app = laptopOf(world, 'app', fileWith('--appendonly yes'));
  await app.ok('deploy');
  app.write(fileWith(''));
  await app.ok('deploy');
  await app.ok('exec -p app queue redis-cli set order teapot');
  await app.ok('rollback -p app');
  await app.ok('compose -p app stop queue');
  await app.ok('env set -p app MORE=x');
  await app.ok('env apply -p app');
  await app.ok('compose -p app start queue');
  await expect.poll(() => app.ok('exec -p app queue redis-cli get order')).toContain('teapot');
});

test('a run says when an anonymous volume hides files of its build', async () => {
  const app = laptopOf(world, 'app', {
    'compose.yaml': 'services: {web: {build: ., stop_signal: KILL, volumes: [/modules]}}',
    Dockerfile: 'FROM busybox\nCOPY library /modules/\nCOPY page /\nCMD ["sleep", "1d"]',
    library: 'one',
    page: 'one',
  });
  await app.ok('deploy');
  app.write({ page: 'second' });
  expect(await app.ok('deploy')).not.toContain('/modules, but');
  app.write({ library: 'second' });
  expect(await app.ok('deploy')).toContain('has changed files in /modules, but');
  app.write({ 'compose.yaml': 'services: {web: {build: ., stop_signal: KILL}}' });
  await app.ok('deploy');
  expect(await app.ok('exec -p app web cat /modules/library')).toContain('second');
});

test('a run says when the volume of `volume add` hides a change of the same size', async () => {
  const app = laptopOf(world, 'shop', {
    'compose.yaml': 'services: {web: {build: ., stop_signal: KILL}}',
    Dockerfile: 'FROM busybox\nCOPY page /\nCOPY price /data/\nCMD ["sleep", "1d"]',
    price: '10',
    page: 'one',
  });
  await app.ok('deploy');
  await app.ok('volume add /data');
  app.write({ page: 'second' });
  expect(await app.ok('deploy')).not.toContain('/data, but');
  app.write({ price: '20' });
  expect(await app.ok('deploy')).toContain('has changed files in /data, but');
});

test('after a rollback, a new service with the name of a built image runs the code that serves', async () => {
  const app = laptopOf(world, 'app', {
    'compose.yaml': `services:
  web: {build: ., stop_signal: KILL}
  tool: {image: app-web, profiles: [tools], command: cat /page}`,
    Dockerfile: 'FROM busybox\nCOPY page /\nCMD ["sleep", "1d"]',
    page: 'good',
  });
  await app.ok('deploy');
  app.write({ page: 'bad' });
  await app.ok('deploy');
  await app.ok('rollback');
  rmSync(join(app.dir, 'compose.yaml'));
  expect(await app.ok('compose -p app run --rm -T tool')).toContain('good');
});

test('a run shows the mistake in an initial script that a restart has skipped', async () => {
  const app = laptopOf(world, 'app', {
    'compose.yaml': `services:
  db:
    image: postgres:17
    restart: unless-stopped
    environment: {POSTGRES_PASSWORD: x}
    volumes: ['./init.sql:/docker-entrypoint-initdb.d/init.sql:ro']
    healthcheck: {test: pg_isready -h 127.0.0.1, interval: 1s, start_period: 1m}`,
    'init.sql': 'create tabel orders(i int);',
  });
  expect(await app.ok('deploy')).toMatch(/exited during its first start[^]*tabel/);
});

test('a run says when a volume stays in the former working directory', async () => {
  const imageIn = (dir) => ({
    Dockerfile: `FROM busybox\nWORKDIR ${dir}\nSTOPSIGNAL KILL\nCMD ["sleep", "1d"]`,
  });
  const app = laptopOf(world, 'app', imageIn('/app'));
  await app.ok('deploy --volume /app/uploads');
  app.write(imageIn('/srv'));
  expect(await app.ok('deploy')).toMatch(/stays at \/app\/uploads.* \/srv\/uploads/);
});

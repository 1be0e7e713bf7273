import { afterAll, expect, test } from 'vitest';
import { laptopOf } from './laptop.ts';
import { useWorld } from './use-world.ts';
import type { World } from './world.ts';

// A laptop deploys three versions, of which the last fails its trial, and rolls back. The tests build on each other.
let world: World, laptop: ReturnType<typeof laptopOf>;
useWorld((made) => void (world = made), 180_000);
afterAll(() => world.run('compose -p shop down -v -t 0'.split(' ')), 60_000);

const compose = `
services:
  web: {build: ., restart: always, stop_signal: KILL, ports: ['18456:80']}
  db: {image: busybox, command: httpd -f -h /data, stop_signal: KILL, volumes: [data:/data]}
volumes: {data: {}}`;
const imageOf = (version: string, script = 'exec httpd -f -h /www') => ({
  Dockerfile: `FROM busybox\nCOPY version /www/\nCMD ${script}\n`,
  version,
});
const patiently = { timeout: 90_000 };
const served = async () => (await fetch('http://127.0.0.1:18456/version')).text();

test('`deploy` builds and runs each version', async () => {
  laptop = laptopOf(world, 'shop', { 'compose.yaml': compose, ...imageOf('one') });
  await laptop.ok('deploy --grant');
  await expect.poll(served).toBe('one');
  laptop.write(imageOf('two'));
  await laptop.ok('deploy');
  await expect.poll(served).toBe('two');
});

test('a version that crashes after its deployment is taken back, also after an unchanged `deploy`', async () => {
  const crashAtOrder = 'httpd -h /www; until wget -qO- db/order; do sleep 0.2; done; exit 3';
  laptop.write(imageOf('three', crashAtOrder));
  expect(await laptop.ok('deploy')).toContain('On trial');
  await expect.poll(served).toBe('three');
  laptop.write({ README: 'Shop' });
  expect(await laptop.ok('deploy')).toContain('The trial of this version goes on');
  await world.ok(['exec', 'shop-db-1', 'sh', '-c', 'echo teapot >/data/order']);
  await expect.poll(served, patiently).toBe('two');
  await expect
    .poll(async () => (await laptop.run('status')).output, patiently)
    .toContain('revision 3 has failed its trial');
});

test('`rollback` returns to the first version, which reads the newest data', async () => {
  await laptop.ok('rollback 1');
  await expect.poll(served).toBe('one');
  expect(await laptop.ok('compose exec -T web wget -qO- db/order')).toContain('teapot');
});

import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { laptopOf } from './laptop.ts';
import { usePrivateRegistry } from './private-registry.ts';
import { useWorld } from './use-world.ts';
import { type World } from './world.ts';

// Each input of `deploy` arrives, or is named. The tests build on each other.
let world: World, registry: string, laptop: ReturnType<typeof laptopOf>;
useWorld((made) => void (world = made), 180_000);
usePrivateRegistry(
  () => world.dir,
  (host) => void (registry = host),
);
afterAll(() => world.run('compose -p shop down -v -t 0'.split(' ')), 60_000);

const ok = async (line: string, options = {}) =>
  (await world.ok(line.split(' '), options)).stdout.trim();
const read = (service: string, path: string) => ok(`exec shop-${service}-1 cat ${path}`);
const dockerfile = (more = '') => ({
  Dockerfile: `FROM ${registry}/base\nRUN cat /proc/sys/kernel/random/uuid >/built\n${more}`,
});

/** Moves tags in the registry, and leaves no such name on the server. */
async function publish(version: string, ...names: string[]) {
  await ok(`build -t made:${version} .`, {
    cwd: world.project({ Dockerfile: 'FROM busybox\nCOPY version /', version }),
  });
  for (const name of names.map((one) => `${registry}/${one}`))
    for (const line of [`tag made:${version} ${name}`, `push ${name}`, `rmi ${name}`]) await ok(line);
}

test('variables and files that reach nothing are named', async () => {
  world.setEnv('DOCKER_CONFIG', join(world.dir, 'docker'));
  await ok(`login -u me -p secret ${registry}`);
  await publish('one', 'base', 'api', 'redis');
  const common = {
    command: 'sleep 1d',
    stop_signal: 'KILL',
    healthcheck: { test: 'true', interval: '1s' },
  };
  const services = {
    web: { ...common, build: '.', volumes: ['./dist:/www:ro', './conf:/conf:ro'] },
    api: { ...common, image: `${registry}/api:\${TAG:-latest}` },
    redis: {
      ...common,
      image: `${registry}/redis`,
      'x-generate': ['PASSWORD'],
      volumes: ['data:/data'],
    },
  };
  world.setEnv('TAG', 'v2');
  laptop = laptopOf(world, 'shop', {
    ...dockerfile(),
    'compose.yaml': JSON.stringify({ services, volumes: { data: {} } }),
    '.gitignore': 'dist',
    'dist/page': 'hello',
    'conf/a': '',
    'conf/dist/b': '',
  });
  await ok('env set shop KEY=1');
  const output = await laptop.ok('deploy');
  for (const text of ['stored variables: KEY', '--var TAG', '--include dist', '--include conf/dist'])
    expect(output).toContain(text);
  await ok('env rm shop KEY');
}, 180_000);

test('an included path is remembered, and its mount is not emptied', async () => {
  await laptop.ok('deploy --include dist --include conf/dist');
  const again = await laptop.ok('deploy --var TAG=latest');
  expect(again).toContain('Nothing has changed');
  expect(again).not.toContain('warning');
  expect(await laptop.run('deploy --include=')).toEqual({
    code: 1,
    output: expect.stringContaining('would lose'),
  });
  expect(await read('web', '/www/page')).toBe('hello');
}, 180_000);

test('a tag belongs to its revision', async () => {
  await publish('two', 'api:v2');
  expect(await laptop.ok('deploy --dry-run --var TAG --include dist')).toMatch(
    /variable TAG[^]*dist\/page/,
  );
  await laptop.ok('deploy --var TAG --include dist');
  expect(await read('api', '/version')).toBe('two');
  await laptop.ok('rollback');
  expect(await read('api', '/version')).toBe('one');
}, 180_000);

test('--pull renews all but the added database, moves no tag of a base, and a failed run keeps the former base', async () => {
  await publish('two', 'base', 'api', 'redis');
  await ok(`tag made:one ${registry}/base`);
  await ok(`pull ${registry}/redis`);
  laptop.write(dockerfile('RUN grep one /version'));
  expect(await laptop.run('deploy --pull')).toEqual({
    code: 1,
    output: expect.stringContaining('grep one'),
  });
  await laptop.ok('deploy');
  laptop.write(dockerfile());
  await laptop.ok('deploy --pull');
  const built = await read('web', '/built');
  await laptop.ok('deploy --no-cache');
  expect(await read('web', '/built')).not.toBe(built);
  expect(await Promise.all(['web', 'api', 'redis'].map((one) => read(one, '/version')))).toEqual([
    'two',
    'two',
    'one',
  ]);
  expect(await ok(`run --rm ${registry}/base cat /version`)).toBe('one');
}, 180_000);

import { execFileSync } from 'node:child_process';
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
afterAll(async () => {
  for (const name of ['shop', 'site', 'modes', 'local', 'checked'])
    await world.run(`compose -p ${name} down -v -t 0`.split(' '));
}, 60_000);

const ok = async (line: string, options = {}) =>
  (await world.ok(line.split(' '), options)).stdout.trim();
const read = (service: string, path: string) => ok(`exec shop-${service}-1 cat ${path}`);
const idle = {
  image: 'busybox',
  command: 'sleep 1d',
  stop_signal: 'KILL',
  healthcheck: { test: 'true', interval: '1s' },
};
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
    web: {
      ...common,
      build: '.',
      volumes: ['./dist:/www:ro', './conf:/conf:ro'],
      environment: { CODE: '${CODE:-}' },
    },
    api: { ...common, image: `${registry}/api:\${TAG:-latest}` },
    redis: {
      ...common,
      image: `${registry}/redis`,
      'x-generate': ['PASSWORD'],
      volumes: ['data:/data'],
    },
  };
  world.setEnv('TAG', 'v2');
  world.setEnv('CODE', 'hush');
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
  expect(output).toMatch(/^(?![^]*--var CODE)[^]*--secret.*env set .*CODE=VALUE/);
  for (const text of ['stored variables: KEY', '--var TAG', '--include dist', '--include conf/dist'])
    expect(output).toContain(text);
  // The warning comes after the build, whose output would bury it.
  expect(output).toMatch(/RUN cat[^]*stored variables: KEY/);
  await ok('env rm shop KEY');
}, 180_000);

test('an included path is remembered, and its mount is not emptied', async () => {
  await laptop.ok('deploy --include dist');
  await laptop.ok('deploy --include conf/dist');
  const again = await laptop.ok('deploy --var TAG=latest --var CODE=');
  expect(again).toContain('Nothing has changed');
  expect(again).not.toContain('warning');
  expect(await laptop.run('deploy --include=')).toEqual({
    code: 1,
    output: expect.stringContaining('would lose'),
  });
  expect(await read('web', '/www/page')).toBe('hello');
}, 180_000);

test("a remembered path doesn't send the ignored files of a colleague who has not named it", async () => {
  const files = { 'compose.yaml': JSON.stringify({ services: { web: idle } }), '.gitignore': 'dist' };
  const own = laptopOf(world, 'site', { ...files, 'dist/page': '' });
  await own.ok('deploy --include dist');
  const other = laptopOf(world, 'site', { ...files, 'dist/dump.sql': '' }, { seenAt: '/media' });
  expect(await other.run('deploy -p site')).toEqual({
    code: 1,
    output: expect.stringMatching(/^(?![^]*Sending)[^]*of yours: dist\/dump.sql[^]*--include dist/),
  });
  await other.ok('deploy -p site --include dist');
  await other.ok('deploy -p site --include=');
}, 180_000);

test('a mount may become empty on purpose, but not because Git ignores its files', async () => {
  const web = { ...idle, volumes: ['./www:/www:ro', './conf:/conf:ro'] };
  const files = {
    'compose.yaml': JSON.stringify({ services: { web } }),
    'www/a.html': '',
    'conf/a': '',
    'conf/cache/a.pyc': '',
    '.gitignore': 'conf/*\n!conf/a',
  };
  const site = laptopOf(world, 'site', files);
  await site.ok('deploy');
  site.write({ 'conf/a': null });
  expect(await site.ok('deploy')).toContain('no files in ./conf');
  site.write({ 'www/.gitkeep': '', '.git/info/exclude': '*.html' });
  execFileSync('git', ['rm', '-qf', '--cached', 'www/a.html'], { cwd: site.dir });
  expect(await site.run('deploy')).toEqual({ code: 1, output: expect.stringContaining('would lose') });
  site.write({ 'www/a.html': null });
  expect(await site.ok('deploy')).toContain('no files in ./www');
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

test('a rollback names a variable that has been stored since, and its hint restores that too', async () => {
  const files = (code) => ({
    'compose.yaml': JSON.stringify({
      services: { web: { ...idle, environment: { MODE: '${MODE}', CODE_VERSION: code } } },
    }),
  });
  const values = async () =>
    (await ok('compose -p modes exec -T web env')).match(/^(?:MODE|CODE_VERSION)=.*/gm).sort();
  const modes = laptopOf(world, 'modes', files('1'));
  await modes.ok('deploy --var MODE=given');
  await ok('env set modes MODE=stored');
  modes.write(files('2'));
  await modes.ok('deploy');
  expect(await modes.ok('rollback')).toMatch(/don't get its values back: MODE .* -p modes rollback 1\)/);
  expect(await values()).toEqual(['CODE_VERSION=1', 'MODE=stored']);
  await ok('compose -p modes rollback 1');
  expect(await values()).toEqual(['CODE_VERSION=1', 'MODE=given']);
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
  expect(await read('api', '/version')).toBe('one');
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

test('a pulled image that has failed holds up no later deployment', async () => {
  const api = {
    ...idle,
    image: `${registry}/checked`,
    command: 'sh -c "grep good /version && sleep 1d"',
  };
  const fileWith = (environment) => ({
    'compose.yaml': JSON.stringify({ services: { api: { ...api, environment } } }),
  });
  await publish('good', 'checked');
  const checked = laptopOf(world, 'checked', fileWith({}));
  await checked.ok('deploy');
  await publish('bad', 'checked');
  expect(await checked.run('deploy --pull')).toMatchObject({ code: 1 });
  checked.write(fileWith({ FIX: '1' }));
  await checked.ok('deploy');
  expect(await ok('exec checked-api-1 cat /version')).toBe('good');
}, 180_000);

test("a base that --pull has chosen is named, and gives way when the server's tag is moved", async () => {
  expect(await laptop.ok('deploy')).toMatch(/base:latest stays at .*@sha256/);
  await ok(`build -t ${registry}/base .`, {
    cwd: world.project({ Dockerfile: 'FROM busybox\nCOPY version /', version: 'three' }),
  });
  expect(await laptop.ok('deploy')).toContain('has changed since the last --pull');
  expect(await read('web', '/version')).toBe('three');
}, 180_000);

test('--pull keeps the images that only the server has', async () => {
  const image = `${registry}/unpublished`;
  await ok(`build -t ${image} .`, { cwd: world.project({ Dockerfile: 'FROM busybox\nENV OWN=1' }) });
  const services = { web: { ...idle, image: undefined, build: '.' }, api: { ...idle, image } };
  const files = { 'compose.yaml': JSON.stringify({ services }), Dockerfile: `FROM ${image}` };
  const output = await laptopOf(world, 'local', files).ok('deploy --pull');
  expect(output.match(/stays as it was made on the server/g)).toHaveLength(2);
}, 180_000);

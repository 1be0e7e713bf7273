import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import type { ContainerMount, ContainerSpec } from '../../../src/model/container-spec.ts';
import { settledLeaks, takeTraces } from '../leak-check.ts';
import type { Traces } from '../leak-check.ts';
import { dropRoots, newId, newRoots, openTestEngine, specOf } from './setup.ts';
import type { TestRoots } from './setup.ts';

// Containers are created before their dependencies are ready. Here, each is created before the container that
// creates its files has run.
type Opened = Awaited<ReturnType<typeof openTestEngine>>;
let roots: TestRoots;
let engine: Opened;
let before: Traces;

beforeAll(async () => {
  roots = newRoots();
  engine = await openTestEngine(roots);
  await runToEnd({ command: ['true'] });
  for (const one of engine.containers.list())
    await engine.containers.remove(one.id, { force: true, volumes: true });
  before = takeTraces([roots.dataRoot, roots.cgroupParent]);
});
afterEach(async () => {
  for (const one of engine.containers.list())
    await engine.containers.remove(one.id, { force: true, volumes: true });
  for (const one of await engine.volumes.list()) await engine.volumes.remove(one.name);
  expect(await settledLeaks(before, [roots.dataRoot, roots.cgroupParent])).toEqual([]);
});
afterAll(async () => {
  await engine.containers.close();
  dropRoots(roots);
});

const volume = (
  target: string,
  more: Partial<Extract<ContainerMount, { kind: 'volume' }>> = {},
): ContainerMount => ({
  kind: 'volume',
  volumeName: 'shared',
  target,
  readOnly: false,
  noCopy: false,
  subpath: null,
  ...more,
});
const bind = (source: string, target: string, createHostPath: boolean = true): ContainerMount => ({
  kind: 'bind',
  source,
  target,
  readOnly: false,
  createHostPath,
  isRecursive: true,
  propagation: '',
});

async function create(more: Partial<ContainerSpec>): Promise<string> {
  const id = newId();
  await engine.containers.create(id, specOf(more));
  return id;
}
async function startToEnd(
  id: string,
): Promise<{ readonly out: string; readonly exitCode: number | null }> {
  await engine.containers.start(id);
  let out = '';
  for await (const line of engine.containers.logs(id, {
    follow: true,
    tailLines: null,
    sinceMs: null,
    untilMs: null,
  }))
    out += `${line.text}\n`;
  return { out: out.trimEnd(), exitCode: engine.containers.get(id)?.exitCode ?? null };
}
async function runToEnd(more: Partial<ContainerSpec>): Promise<void> {
  expect((await startToEnd(await create(more))).exitCode).toBe(0);
}

test('a subpath of a volume is resolved at the start, after the dependencies that create it', async () => {
  const late = await create({
    mounts: [volume('/sub', { subpath: 'inner' })],
    command: ['cat', '/sub/seeded'],
  });
  await runToEnd({
    mounts: [volume('/data')],
    command: ['sh', '-c', 'mkdir /data/inner && echo yes > /data/inner/seeded'],
  });
  expect(await startToEnd(late)).toEqual({ out: 'yes', exitCode: 0 });
});

test('a missing subpath is an error at each start; the container is kept, and starts once the subpath exists', async () => {
  const late = await create({ mounts: [volume('/sub', { subpath: 'inner' })], command: ['true'] });
  for (let time = 0; time < 2; time += 1)
    await expect(engine.containers.start(late)).rejects.toMatchObject({ code: 'ENGINE_MOUNT_SOURCE' });
  expect(engine.containers.get(late)).toMatchObject({ state: 'created', pid: null });
  await runToEnd({ mounts: [volume('/data')], command: ['mkdir', '/data/inner'] });
  expect((await startToEnd(late)).exitCode).toBe(0);
});

test('a subpath that was replaced with a link out of the volume leads nowhere', async () => {
  const secret = join(roots.dataRoot, 'secret');
  mkdirSync(secret, { recursive: true });
  writeFileSync(join(secret, 'key'), 'of the host');
  const late = await create({
    mounts: [volume('/sub', { subpath: 'inner' })],
    command: ['cat', '/sub/key'],
  });
  await runToEnd({ mounts: [volume('/data')], command: ['ln', '-s', secret, '/data/inner'] });
  await expect(engine.containers.start(late)).rejects.toMatchObject({ code: 'ENGINE_MOUNT_SOURCE' });
});

test("files that a dependency has written into a volume are not mixed with the image's files", async () => {
  const late = await create({ mounts: [volume('/data')], command: ['ls', '/data'] });
  await runToEnd({ mounts: [volume('/seed')], command: ['touch', '/seed/mine'] });
  expect(await startToEnd(late)).toEqual({ out: 'mine', exitCode: 0 });
});

test('an empty volume is filled from the image even if other containers use it, and keeps changes to the directory', async () => {
  const watcher = await create({
    mounts: [volume('/seen')],
    command: [
      'sh',
      '-c',
      'chown 7:8 /seen; while [ ! -e /seen/file.txt ]; do sleep 0.02; done; cat /seen/file.txt',
    ],
  });
  await engine.containers.start(watcher);
  const { mountpoint } = (await engine.volumes.get('shared')) ?? { mountpoint: '' };
  await until(() => statSync(mountpoint).uid === 7);
  const late = await create({ mounts: [volume('/data')], command: ['ls', '/data'] });
  expect(await startToEnd(late)).toEqual({ out: 'file.txt\nlink\nsub', exitCode: 0 });
  expect(statSync(mountpoint).uid).toBe(7);
  expect(statSync(join(mountpoint, 'file.txt')).uid).toBe(1000);
  expect(await logsOf(watcher)).toBe('from the image');
});

test('only the first start fills a volume: if it is emptied, it stays empty at the next start', async () => {
  const id = await create({
    mounts: [volume('/data')],
    command: ['sh', '-c', 'ls /data | wc -l; rm -rf /data/*'],
  });
  expect((await startToEnd(id)).out).toBe('3');
  expect((await startToEnd(id)).out).toBe('3\n0');
});

test('a copy that was interrupted by a crash is finished when the engine opens', async () => {
  await engine.volumes.create({ name: 'shared', driver: 'local', labels: {}, options: {} });
  const { mountpoint } = (await engine.volumes.get('shared')) ?? { mountpoint: '' };
  const fill = join(mountpoint, '..', '_data.fill');
  mkdirSync(fill);
  writeFileSync(join(mountpoint, 'moved'), 'first');
  writeFileSync(join(fill, 'rest'), 'second');
  await engine.containers.close();
  engine = await openTestEngine(roots);
  expect([
    readFileSync(join(mountpoint, 'moved'), 'utf8'),
    readFileSync(join(mountpoint, 'rest'), 'utf8'),
    existsSync(fill),
  ]).toEqual(['first', 'second', false]);
});

test('the source of a bind mount is only created at the start, so a dependency can create it as a file', async () => {
  const work = join(roots.dataRoot, 'work');
  mkdirSync(work, { recursive: true });
  const late = await create({ mounts: [bind(join(work, 'out'), '/in')], command: ['cat', '/in'] });
  expect(existsSync(join(work, 'out'))).toBe(false);
  await runToEnd({ mounts: [bind(work, '/shop')], command: ['sh', '-c', 'echo made > /shop/out'] });
  expect(await startToEnd(late)).toEqual({ out: 'made', exitCode: 0 });
});

test('if a bound directory is recreated before the start, the new one is mounted', async () => {
  const work = join(roots.dataRoot, 'again');
  mkdirSync(join(work, 'dir'), { recursive: true });
  const late = await create({ mounts: [bind(join(work, 'dir'), '/in', false)], command: ['ls', '/in'] });
  await runToEnd({
    mounts: [bind(work, '/shop')],
    command: ['sh', '-c', 'rm -r /shop/dir; mkdir /shop/dir; touch /shop/dir/new'],
  });
  expect(await startToEnd(late)).toEqual({ out: 'new', exitCode: 0 });
});

test('a container that shares namespaces can be created before the other one runs, and joins it at the start', async () => {
  const other = await create({ command: ['sleep', '1000'] });
  const late = await create({
    namespaces: { ...specOf().namespaces, pid: { kind: 'container', containerId: other } },
    command: ['sh', '-c', 'ps | grep -c "[s]leep 1000"'],
  });
  await engine.containers.start(other);
  expect(await startToEnd(late)).toEqual({ out: '1', exitCode: 0 });
});

test('a container is launched before its start, unless a restore could still replace its volume', async () => {
  const isLaunched = (id: string): boolean => existsSync(join(roots.runRoot, 'bundles', id, 'pid'));
  expect(isLaunched(await create({}))).toBe(true);
  expect(isLaunched(await create({ mounts: [volume('/own', { volumeName: '' })] }))).toBe(false);
});

test("a container that can't be created leaves no volume behind, and no volume in use", async () => {
  const id = newId();
  await expect(
    engine.containers.create(
      id,
      specOf({
        mounts: [volume('/own', { volumeName: '' }), volume('/', { volumeName: '' })],
      }),
    ),
  ).rejects.toMatchObject({ code: 'ENGINE_MOUNT_TARGET' });
  expect(await engine.volumes.list()).toEqual([]);
});

async function logsOf(id: string): Promise<string> {
  let out = '';
  for await (const line of engine.containers.logs(id, {
    follow: true,
    tailLines: null,
    sinceMs: null,
    untilMs: null,
  }))
    out += line.text;
  return out;
}
async function until(isSo: () => boolean): Promise<void> {
  const end = performance.now() + 5000;
  while (!isSo()) {
    if (performance.now() > end) throw new Error('not in time');
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
}

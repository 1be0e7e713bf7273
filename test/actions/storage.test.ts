import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { freeSpaceOfNodes } from '../../src/actions/storage/cluster-images.ts';
import { listFiles, readContent } from '../../src/actions/storage/volume-files.ts';
import { listImages, removeImage } from '../../src/api/images.ts';
import { AppError } from '../../src/base/app-error.ts';
import { viewWith } from '../fakes/view-with.ts';

const dir = mkdtempSync(join(tmpdir(), 'volume-files-'));
afterAll(() => rmSync(dir, { recursive: true }));
const mountpoint = join(dir, 'data');
mkdirSync(join(mountpoint, 'süß'), { recursive: true });
writeFileSync(join(dir, 'outside'), 'not of the volume');
writeFileSync(join(mountpoint, 'süß', 'note'), 'x'.repeat(600_000) + 'end');
symlinkSync(join(dir, 'outside'), join(mountpoint, 'link'));
symlinkSync('..', join(mountpoint, 'up'));
execFileSync('mkfifo', [join(mountpoint, 'pipe')]);

const volumes = { data: { mountpoint, options: {} }, nfs: { mountpoint, options: { device: ':/a' } } };
const context = { engine: { volumes: { get: async (name) => volumes[name] ?? null } } };
const read = async (path, name = 'data') =>
  Buffer.concat(await Array.fromAsync(readContent(context, { name, path })));

test('a volume lists its entries, and gives a file as it is', async () => {
  const { entries } = await listFiles(context, { name: 'data' });
  expect(entries.map(({ name, kind, target }) => [name, kind, target])).toEqual([
    ['link', 'symlink', join(dir, 'outside')],
    ['pipe', 'other', undefined],
    ['süß', 'dir', undefined],
    ['up', 'symlink', '..'],
  ]);
  expect(String(await read('/süß/note'))).toBe('x'.repeat(600_000) + 'end');
});

test('the archive of a volume has links as links', async () => {
  const input = await read('');
  expect(execFileSync('tar', ['-tv'], { input, encoding: 'utf8' })).toContain('data/up -> ..');
  expect(input.includes('not of the volume')).toBe(false);
});

test.for([
  'link',
  'up',
  'up/outside',
  '../outside',
  'süß/../../outside',
  'pipe',
  'a\0',
  'x'.repeat(300),
])('the path %j is neither read nor listed', async (path) => {
  const code = expect.stringMatching(/^DAEMON_BAD_REQUEST$|^ENGINE_PATH_MISSING$/);
  await expect(read(path)).rejects.toMatchObject({ code });
  await expect(listFiles(context, { name: 'data', path })).rejects.toMatchObject({ code });
});

test('a volume that mounts other storage is not shown as empty', async () => {
  await expect(read('', 'nfs')).rejects.toThrow('mounts other storage');
});

test('only images that were chosen, and that nothing needs, are removed', async () => {
  const ids = ['chosen', 'other', 'used', 'kept'];
  const items = ids.map((id) => ({ id, uniqueBytes: 1, containerCount: Number(id === 'used') }));
  const removed = [];
  const call = async (operation, { name }) => {
    if (operation === removeImage) return removed.push(name);
    if (operation === listImages) return ids.map((id) => ({ id, tags: [`${id}:1`, `${id}:2`] }));
    return { images: { items }, buildCache: {} };
  };
  const manager = {
    queries: {
      node: (id) => ({ id }),
      view: viewWith({ kind: 'definition', id: 'd', projectName: 'app', image: { id: 'kept' } }),
    },
    node: () => ({ hostname: 'node2', call }),
  };
  const choice = { node: 'n2', images: ['chosen', 'used', 'kept'], withCache: false };
  const events = await Array.fromAsync(
    freeSpaceOfNodes(manager, [choice], new AbortController().signal),
  );
  expect(removed).toEqual(['chosen:1', 'chosen:2']);
  expect(events.filter((one) => one.kind === 'warning')).toHaveLength(2);
});

test('a node that fails does not keep the others from freeing their space', async () => {
  const call = (id) => async (operation) => {
    if (id !== 'b') throw new AppError({ code: 'OS_DISK_FAILED', message: 'the disk is broken' });
    return operation === listImages ? [] : { images: { items: [] }, buildCache: {} };
  };
  const manager = {
    queries: { node: (id) => ({ id }), view: viewWith() },
    node: (id) => ({ hostname: id, call: call(id) }),
  };
  const choices = ['a', 'b', 'c'].map((node) => ({ node, images: [], withCache: true }));
  const ends = [];
  const run = async () => {
    for await (const { id, status } of freeSpaceOfNodes(manager, choices, new AbortController().signal))
      if (status !== 'working') ends.push(`${id} ${status}`);
  };
  await expect(run()).rejects.toThrow('Node a: the disk is broken\nNode c: the disk is broken');
  expect(ends).toEqual(['Node a error', 'Node b done', 'Node c error']);
});

import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { Images } from '../../../src/engine/image/open-images.ts';
import { addImage, types } from '../../fakes/registry.ts';
import type { FakeRegistry } from '../../fakes/registry.ts';
import { code, noise, tar, useImageStore } from './image-store.ts';

let dir = '';
let registry: FakeRegistry;
let images: Images;
const { reopen, names } = useImageStore((opened) => void ({ dir, registry, images } = opened));

describe('names', () => {
  test('an image can be found by name, digest, ID and ID prefix', async () => {
    const made = addImage(registry, 'library/app', 'latest', [tar('a')]);
    await images.pull({ reference: 'app' });
    for (const text of [
      'app',
      'app:latest',
      'docker.io/library/app',
      `app@${made.manifestDigest}`,
      made.id,
      made.id.slice(7),
      made.id.slice(7, 19),
    ])
      expect((await images.get(text))?.id).toBe(made.id);
    for (const text of ['app:other', 'other', 'ffffffffffff', `app@sha256:${'0'.repeat(64)}`])
      expect(await images.get(text)).toBe(null);
  });

  test('tags are additional names; the image is removed with the last one', async () => {
    const made = addImage(registry, 'library/app', 'latest', [tar('a')]);
    await images.pull({ reference: 'app' });
    await images.tag('app', 'mine:1');
    await reopen();
    expect((await images.get('mine:1'))?.tags).toEqual(['app:latest', 'mine:1']);
    expect(await code(images.remove(made.id, { force: false }))).toBe('ENGINE_IMAGE_IN_USE');
    expect(await images.remove('app', { force: false })).toEqual({
      untagged: ['app:latest'],
      deleted: [],
    });
    expect((await images.remove('mine:1', { force: false })).deleted).toEqual([made.id]);
    expect([await images.list(), names('layers'), names('blobs')]).toEqual([[], [], []]);
    expect(await code(images.remove('app', { force: false }))).toBe('ENGINE_IMAGE_MISSING');
  });

  test("an image that a container uses can't be removed; it can lose a name, and all of them with force", async () => {
    const made = addImage(registry, 'library/app', 'latest', [tar('a')]);
    await reopen({ usersOf: (id) => (id === made.id ? ['web-1'] : []) });
    await images.pull({ reference: 'app' });
    await images.tag('app', 'app:2');
    await expect(images.remove(made.id, { force: false })).rejects.toMatchObject({
      code: 'ENGINE_IMAGE_IN_USE',
      message: expect.stringContaining('web-1'),
    });
    expect(await images.remove('app:2', { force: false })).toEqual({ untagged: ['app:2'], deleted: [] });
    expect(await images.remove('app', { force: true })).toEqual({
      untagged: ['app:latest'],
      deleted: [],
    });
    expect((await images.get(made.id))?.tags).toEqual([]);
  });

  test('an invalid name is rejected with the reason', async () => {
    for (const text of ['UPPER', 'a b', '', 'x'.repeat(5000), `app@sha256:12`])
      expect(await code(images.pull({ reference: text }))).toBe('ENGINE_IMAGE_NAME');
    expect(registry.requests).toEqual([]);
  });
});

describe('after a crash', () => {
  test('partial downloads are continued, partial layers are removed, and unused data is deleted (I9)', async () => {
    const layer = tar('a', noise(50_000));
    const made = addImage(registry, 'library/app', 'latest', [layer]);
    const hex = (made.layerDigests[0] ?? '').slice(7);
    const blob = registry.blobs.get(made.layerDigests[0] ?? '') ?? Buffer.alloc(0);
    writeFileSync(join(dir, 'images', 'ingest', hex), blob.subarray(0, 20_000));
    mkdirSync(join(dir, 'images', 'staging', 'half', 'files', 'x'), { recursive: true });
    mkdirSync(join(dir, 'images', 'layers', 'f'.repeat(64), 'files'), { recursive: true });
    writeFileSync(join(dir, 'images', 'blobs', 'e'.repeat(64)), 'orphan');
    await reopen();
    expect([names('staging'), names('layers'), names('blobs'), names('trash'), names('ingest')]).toEqual(
      [[], [], [], [], [hex]],
    );
    await images.pull({ reference: 'app' });
    expect(registry.headersSeen.flatMap((one) => (one.range === undefined ? [] : [one.range]))).toEqual([
      'bytes=20000-',
    ]);
  });

  test('a damaged partial download is restarted from the beginning (I9)', async () => {
    const made = addImage(registry, 'library/app', 'latest', [tar('a', noise(50_000))]);
    writeFileSync(
      join(dir, 'images', 'ingest', (made.layerDigests[0] ?? '').slice(7)),
      Buffer.alloc(30_000),
    );
    expect((await images.pull({ reference: 'app' })).id).toBe(made.id);
  });

  test('a layer that a container uses is kept, even if its image has been removed', async () => {
    const made = addImage(registry, 'library/app', 'latest', [tar('a')]);
    await images.pull({ reference: 'app' });
    const [layer = ''] = images.layersOf(made.id);
    await reopen({ pinnedLayers: async () => new Set([layer]) });
    await images.remove('app', { force: false });
    expect(readFileSync(join(layer, 'a'), 'utf8')).toBe('a');
    await reopen();
    expect(names('layers')).toEqual([]);
  });
});

describe('partial downloads', () => {
  test('`image prune` removes them, and counts their bytes', async () => {
    writeFileSync(join(dir, 'images', 'ingest', 'f'.repeat(64)), noise(30_000));
    const { reclaimedBytes } = await images.prune(
      { areAll: false, untilMs: null, labels: [], withoutLabels: [] },
      new Set(),
    );
    expect([reclaimedBytes, names('ingest')]).toEqual([30_000, []]);
  });

  test('a pull that fills the disk removes what it has downloaded', async () => {
    const made = addImage(registry, 'library/app', 'latest', [tar('a', noise(50_000)), tar('b')]);
    const [first = '', second = ''] = made.layerDigests.map((digest) => digest.slice(7));
    symlinkSync('/dev/full', join(dir, 'images', 'ingest', first));
    writeFileSync(join(dir, 'images', 'ingest', second), noise(10));
    expect(await code(images.pull({ reference: 'app' }))).toBe('ENGINE_DISK_FULL');
    expect([names('ingest'), names('layers'), names('blobs')]).toEqual([[], [], []]);
  });

  test('nothing is downloaded if the disk is too small', async () => {
    const digest = `sha256:${'a'.repeat(64)}`;
    const layer = { mediaType: types.gzip, digest, size: 2 ** 45 };
    addImage(registry, 'library/app', 'latest', [tar('a')], { manifest: { layers: [layer] } });
    await expect(images.pull({ reference: 'app' })).rejects.toMatchObject({
      code: 'ENGINE_DISK_FULL',
      message: expect.stringContaining('app:latest needs at least 70.37TB'),
    });
    expect(registry.requests.join()).not.toContain(digest);
  });
});

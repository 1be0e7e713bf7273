import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { Images } from '../../../src/engine/image/open-images.ts';
import { addImage, addManifest, sha256, types } from '../../fakes/registry.ts';
import type { FakeRegistry } from '../../fakes/registry.ts';
import { code, noise, tar, useImageStore } from './image-store.ts';
import { makeTar } from './tar-maker.ts';

let dir = '';
let registry: FakeRegistry;
let images: Images;
const { reopen, names, isClean } = useImageStore((opened) => void ({ dir, registry, images } = opened));

describe("a registry that can't be trusted", () => {
  test('a layer that does not match its digest is rejected, and leaves nothing behind (I7)', async () => {
    const made = addImage(registry, 'library/app', 'latest', [tar('good'), tar('bad', noise(5000))]);
    const digest = made.layerDigests[1] ?? '';
    const flipped = Buffer.from(registry.blobs.get(digest) ?? '');
    flipped[3000] = (flipped[3000] ?? 0) ^ 1;
    registry.blobs.set(digest, flipped);
    expect(await code(images.pull({ reference: 'app' }))).toBe('ENGINE_DIGEST_MISMATCH');
    expect(await images.list()).toEqual([]);
    await reopen();
    expect([
      names('layers'),
      names('blobs'),
      names('staging'),
      names('ingest').includes(digest.slice(7)),
    ]).toEqual([[], [], [], false]);
  });

  test('a layer whose content does not match the configuration is rejected (I7)', async () => {
    addImage(registry, 'library/app', 'latest', [tar('a')], { diffIds: [sha256(Buffer.from('other'))] });
    expect(await code(images.pull({ reference: 'app' }))).toBe('ENGINE_DIGEST_MISMATCH');
  });

  test('a layer that is longer or shorter than stated is rejected (I7)', async () => {
    const made = addImage(registry, 'library/app', 'latest', [tar('a', noise(3000))]);
    const digest = made.layerDigests[0] ?? '';
    const whole = registry.blobs.get(digest) ?? Buffer.alloc(0);
    registry.blobs.set(digest, Buffer.concat([whole, Buffer.from('more')]));
    expect(await code(images.pull({ reference: 'app' }))).toBe('ENGINE_DIGEST_MISMATCH');
    registry.blobs.set(digest, whole);
    expect((await images.pull({ reference: 'app' })).id).toBe(made.id);
  });

  const manifestRows: readonly (readonly [string, string, object])[] = [
    ['both an index and an image (R1)', types.manifest, { manifests: [] }],
    ['sent as another type than it states (R1)', types.manifest, { mediaType: types.dockerManifest }],
    ['with a type that is not an image', 'text/html', {}],
    [
      'of the old schema 1',
      'application/vnd.docker.distribution.manifest.v1+prettyjws',
      { schemaVersion: 1 },
    ],
    [
      'with a configuration that is not one of an image',
      types.manifest,
      {
        config: {
          mediaType: 'application/vnd.cncf.helm.config.v1+json',
          digest: sha256(Buffer.from('x')),
          size: 1,
        },
      },
    ],
    [
      'with a foreign layer (R2)',
      types.manifest,
      {
        layers: [
          {
            mediaType: 'application/vnd.docker.image.rootfs.foreign.diff.tar.gzip',
            digest: sha256(Buffer.from('x')),
            size: 1,
            urls: ['http://127.0.0.1:1/x'],
          },
        ],
      },
    ],
    [
      'with a digest that is a path',
      types.manifest,
      { layers: [{ mediaType: types.gzip, digest: 'sha256:../../../../etc/passwd', size: 1 }] },
    ],
    [
      'with a negative size',
      types.manifest,
      { layers: [{ mediaType: types.gzip, digest: sha256(Buffer.from('x')), size: -1 }] },
    ],
    ['with more layers than its configuration', types.manifest, { layers: [] }],
  ];
  test.for(manifestRows)('a manifest %s is rejected', async ([, type, change]) => {
    const made = addImage(registry, 'library/app', 'good', [tar('a')]);
    const body = Buffer.from(
      JSON.stringify({
        ...JSON.parse(
          (registry.manifests.get(`library/app:${made.manifestDigest}`)?.body ?? '').toString(),
        ),
        ...change,
      }),
    );
    addManifest(registry, 'library/app', 'latest', type, body);
    expect(await code(images.pull({ reference: 'app' }))).toBe('ENGINE_IMAGE_INVALID');
    expect(isClean()).toBe(true);
  });

  test('an endless manifest or token is truncated at its limit', async () => {
    registry.fault = (request, response) => {
      if (request.method === 'HEAD') return false;
      response.writeHead(200, { 'content-type': types.manifest });
      const more = (): void => {
        while (!response.destroyed && response.write(Buffer.alloc(65_536)));
      };
      response.on('drain', more);
      more();
      return true;
    };
    expect(await code(images.pull({ reference: 'app' }))).toBe('ENGINE_REGISTRY_ANSWER');
  });

  test('a malicious archive is rejected by name, and does not affect other images (I1)', async () => {
    addImage(registry, 'library/good', 'latest', [tar('a')]);
    await images.pull({ reference: 'good' });
    addImage(registry, 'library/app', 'latest', [
      tar('b'),
      makeTar([{ name: '../../../escape', content: 'x' }]),
    ]);
    expect(await code(images.pull({ reference: 'app' }))).toBe('ENGINE_LAYER_INVALID');
    expect((await images.list()).map((one) => one.tags)).toEqual([['good:latest']]);
    expect(existsSync(join(dir, 'escape'))).toBe(false);
  });
});

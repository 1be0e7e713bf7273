import { mkdirSync, readdirSync, readFileSync, readlinkSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test, vi } from 'vitest';
import { imageLayout } from '../../../src/engine/image/image-layout.ts';
import type { Images } from '../../../src/engine/image/open-images.ts';
import { sha256 } from '../../fakes/registry.ts';
import { code, noise, openTestImages, useImageStore } from './image-store.ts';
import { makeTar } from './tar-maker.ts';

let dir = '';
let images: Images;
let there: Images;
useImageStore((opened) => ({ dir, images } = opened));
beforeEach(async () => {
  mkdirSync(join(dir, 'there'));
  there = await openTestImages(join(dir, 'there'));
  return () => there.close();
});

const { signal } = new AbortController();
// Their files end at all kinds of places in the pieces that are compressed.
const layers = ['first', 'second'].map((name) =>
  makeTar(
    [700_001, 0, 262_144, 13, 1_500_000].map((size) => ({
      name: `${name}${size}`,
      content: noise(size),
    })),
  ),
);
const diffIds = layers.map(sha256);
const config = Buffer.from(
  JSON.stringify({
    os: 'linux',
    architecture: 'amd64',
    config: {},
    rootfs: { type: 'layers', diff_ids: diffIds },
  }),
);
const id = sha256(config);

const layout = () => imageLayout(join(dir, 'images'));
const send = () => images.send(id, { without: new Set(), signal });
const receive = (pieces: AsyncIterable<Uint8Array>) =>
  Array.fromAsync(there.load(pieces, { as: null, only: { id, names: [] }, signal }));

// Like built layers, uncompressed ones have no blob.
beforeEach(async () => {
  const archive = makeTar([
    ...layers.map((content, index) => ({ name: `${index}.tar`, content })),
    { name: 'config', content: config },
    {
      name: 'manifest.json',
      content: JSON.stringify([{ Config: 'config', Layers: ['0.tar', '1.tar'] }]),
    },
  ]);
  await Array.fromAsync(images.load(ReadableStream.from([archive]), { as: null, signal }));
});

function openFiles(): string[] {
  return readdirSync('/proc/self/fd').flatMap((fd) => {
    try {
      const path = readlinkSync(`/proc/self/fd/${fd}`);
      return path.startsWith(join(dir, 'images/layers')) ? path : [];
    } catch {
      return [];
    }
  });
}

test('layers without a blob arrive with their digests', async () => {
  expect(await receive(send())).toEqual([{ id, names: [] }]);
  expect([...(await there.layerIds())].sort()).toEqual(diffIds.toSorted());
});

test('a copy that breaks off leaves no image and no open file, and can be repeated', async () => {
  const cutOff = async function* () {
    let sentBytes = 0;
    for await (const piece of send()) {
      if ((sentBytes += piece.length) > 1_200_000) throw new Error('the connection was lost');
      yield piece;
    }
  };
  await expect(receive(cutOff())).rejects.toThrow('the connection was lost');
  expect(await there.get(id)).toBeNull();
  expect(readdirSync(join(dir, 'there/staging'))).toEqual([]);
  await vi.waitFor(() => expect(openFiles()).toEqual([]));
  expect(await receive(send())).toEqual([{ id, names: [] }]);
});

test('a file that is missing in a layer ends the stream with an error', async () => {
  rmSync(join(layout().layerFiles(diffIds[1]!), 'second1500000'));
  expect(await code(Array.fromAsync(send()))).toBe('ENGINE_LAYER_DAMAGED');
});

test('a huge layer is compressed before the first byte, because later pauses count as silence', async () => {
  const path = join(layout().layer(diffIds[1]!), 'layer.json');
  const record = () => JSON.parse(readFileSync(path, 'utf8'));
  writeFileSync(path, JSON.stringify({ ...record(), sizeBytes: 2 * 1024 ** 3 }));
  for await (const _ of send()) {
    expect(record().blob).toMatch(/^sha256:/);
    break;
  }
  expect(await receive(send())).toEqual([{ id, names: [] }]);
});

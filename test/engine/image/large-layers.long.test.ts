import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { zstdCompressSync } from 'node:zlib';
import { expect, onTestFinished, test, vi } from 'vitest';
import { isBomb } from '../../../src/engine/image/layer-rules.ts';
import { unpackLayer } from '../../../src/engine/image/unpack-layer.ts';
import { makeTar } from './tar-maker.ts';

const mib = 1024 * 1024;
vi.mock('../../../src/os/files.ts', async (original) => ({
  ...(await original()),
  freeBytes: async () => 2 ** 30,
}));

/** Unpacks a layer with one file, on a disk with 1 GiB free. Returns the file's path. */
async function unpacked(content: Uint8Array): Promise<string> {
  const dir = mkdtempSync(join(tmpdir(), 'flotilla-large-'));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  const blob = zstdCompressSync(makeTar([{ name: 'file', content }]));
  const [blobPath, targetDir] = [join(dir, 'blob'), join(dir, 'files')];
  writeFileSync(blobPath, blob);
  mkdirSync(targetDir);
  await unpackLayer(
    {
      blobPath,
      targetDir,
      blobOffset: 0,
      digest: null,
      diffId: null,
      sizeBytes: blob.length,
      isRoot: false,
      skeletonPath: null,
    },
    {
      available: () => ({ availableBytes: blob.length, isWhole: true, isCancelled: false }),
      wait: async () => undefined,
      onProgress: () => undefined,
    },
  );
  return join(targetDir, 'file');
}

test('zeros become holes, and the content stays the same', async () => {
  const content = Buffer.alloc(8 * mib);
  for (const at of [1 * mib, 3 * mib - 1, 3 * mib + 700_001]) content[at] = 7;
  const path = await unpacked(content);
  expect(readFileSync(path).equals(content)).toBe(true);
  expect(statSync(path).blocks * 512).toBeLessThan(2 * mib);
});

test('the lastlog of a high user ID is no bomb', { timeout: 60_000 }, async () => {
  expect(statSync(await unpacked(Buffer.alloc(292 * 1_000_001))).size).toBe(292 * 1_000_001);
});

test('a decompression bomb stops at its limit', { timeout: 60_000 }, async () => {
  await expect(unpacked(Buffer.alloc(280 * mib, 1))).rejects.toMatchObject({
    code: 'ENGINE_LAYER_LIMIT',
  });
});

test('a bomb exceeds the ratio, the minimum and a quarter of the free space', () => {
  const rows = [
    [300, 1, 1000],
    [300, 2, 1000],
    [256, 1, 0],
    [300, 1, 1200],
  ] as const;
  expect(rows.map(([out, read, free]) => isBomb(out * mib, read * mib, free * mib))).toEqual([
    true,
    false,
    false,
    false,
  ]);
});

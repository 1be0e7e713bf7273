import { randomBytes } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { expect, onTestFinished, test } from 'vitest';
import { openLayerPool } from '../../../src/engine/image/layer-pool.ts';
import { realClock } from '../../../src/os/real-clock.ts';
import { peakMb } from '../../bench/harness.ts';
import { makeTar } from './tar-maker.ts';

test('a large layer needs little more memory than a small one', { timeout: 120_000 }, async () => {
  const dir = mkdtempSync(join(tmpdir(), 'flotilla-pool-'));
  const pool = openLayerPool(realClock);
  onTestFinished(() => {
    pool.close();
    rmSync(dir, { recursive: true, force: true });
  });
  const [small, large] = [1e6, 120e6].map((bytes) => {
    const content = randomBytes(bytes / 2).toString('hex');
    return gzipSync(makeTar([{ name: 'file', content }]), { level: 1 });
  });
  const peakAfter = async (blob: Buffer) => {
    const [blobPath, targetDir] = [join(dir, 'blob'), join(dir, `${blob.length}`)];
    writeFileSync(blobPath, blob);
    mkdirSync(targetDir);
    const unchecked = { digest: null, diffId: null, skeletonPath: null, isRoot: false };
    const { grow, done } = await pool.unpack(
      { ...unchecked, blobPath, targetDir, blobOffset: 0, sizeBytes: blob.length },
      { signal: new AbortController().signal, onProgress: () => undefined },
    );
    grow(blob.length, true);
    await done;
    return peakMb(Number(readFileSync('/proc/thread-self/children', 'utf8')));
  };
  const before = await peakAfter(small);
  expect((await peakAfter(large)) - before).toBeLessThan(30);
});

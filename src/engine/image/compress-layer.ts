import { createHash } from 'node:crypto';
import { AppError } from '../../base/app-error.ts';
import { fdFiles } from '../../os/fd-files.ts';
import { errorName } from '../../os/libc.ts';
import type { CompressFacts, CompressJob } from './layer-job.ts';
import { ParallelGzip } from './parallel-gzip.ts';
import { readSkeleton } from './tar-skeleton.ts';
import { freeSpaceHint } from './layer-error.ts';

const progressEveryBytes = 4 * 1024 * 1024;

/**
 * Compresses the archive of a layer that was created here as a gzip blob, and checks that it matches the
 * digest in the image's configuration. The caller syncs the blob to disk. Errors: ENGINE_LAYER_DAMAGED,
 * ENGINE_DISK_FULL.
 */
export async function compressLayer(
  job: CompressJob,
  onProgress: (readBytes: number) => void,
): Promise<CompressFacts> {
  const target = fdFiles.create(job.targetPath);
  try {
    const archive = createHash('sha256');
    const blob = createHash('sha256');
    let sizeBytes = 0;
    const gzip = new ParallelGzip((bytes) => {
      blob.update(bytes);
      fdFiles.writeAll(target, bytes);
      sizeBytes += bytes.length;
    });
    let read = 0;
    let shown = 0;
    for (const piece of readSkeleton(job.skeletonPath, job.filesDir)) {
      archive.update(piece);
      await gzip.write(piece);
      read += piece.length;
      if (read - shown >= progressEveryBytes) onProgress((shown = read));
    }
    await gzip.end();
    const diffId = `sha256:${archive.digest('hex')}`;
    if (diffId !== job.diffId)
      throw new AppError({
        code: 'ENGINE_LAYER_DAMAGED',
        message: `the layer ${job.diffId} was modified on disk after it was unpacked`,
        hint: 'remove the image, then load or build it again',
      });
    return { digest: `sha256:${blob.digest('hex')}`, sizeBytes };
  } catch (error) {
    const name = errorName(error);
    if (name !== 'ENOSPC' && name !== 'EDQUOT') throw error;
    throw new AppError({
      code: 'ENGINE_DISK_FULL',
      message: `the disk is full while compressing the layer ${job.diffId}`,
      hint: freeSpaceHint,
      cause: error,
    });
  } finally {
    fdFiles.close(target);
  }
}

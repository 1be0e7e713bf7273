import { fdFiles } from '../../os/fd-files.ts';
import { removeFile } from '../../os/files.ts';
import type { ImageCore } from './image-core.ts';
import { loadLayer } from './load-layer.ts';
import { readSkeleton } from './tar-skeleton.ts';
import { temporaryPath } from './temporary-path.ts';

/**
 * Adds a copy of a container's changes as a layer, and returns its diff ID. In: the upper directory of its overlay,
 * which stays as it is; nobody may write to it meanwhile. Call it while the store is held.
 * Errors: ENGINE_LAYER_INVALID, ENGINE_LAYER_LIMIT.
 */
export async function copyLayer(core: ImageCore, dir: string, signal: AbortSignal): Promise<string> {
  const skeletonPath = temporaryPath(core, 'commit-skeleton');
  const archivePath = temporaryPath(core, 'commit');
  try {
    const { diffId } = await core.pool.pack(
      { dir, skeletonPath, modifiedMaxSeconds: null, isInUse: true },
      { signal, onProgress: () => undefined },
    );
    const sizeBytes = await writeArchive(archivePath, readSkeleton(skeletonPath, dir), signal);
    return await loadLayer(core, archivePath, { offset: 0, sizeBytes }, { diffId, signal });
  } finally {
    await removeFile(skeletonPath);
    await removeFile(archivePath);
  }
}

/** Returns its size in bytes. Other work can run between the pieces. */
async function writeArchive(
  path: string,
  pieces: Iterable<Uint8Array>,
  signal: AbortSignal,
): Promise<number> {
  const fd = fdFiles.create(path);
  try {
    let sizeBytes = 0;
    for (const piece of pieces) {
      fdFiles.writeAll(fd, piece);
      sizeBytes += piece.length;
      await new Promise<void>((resolve) => void setImmediate(resolve));
      signal.throwIfAborted();
    }
    return sizeBytes;
  } finally {
    fdFiles.close(fd);
  }
}

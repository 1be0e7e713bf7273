import { join } from 'node:path';
import { isAppError } from '../../base/app-error.ts';
import {
  copyRange,
  ensureDir,
  pathExists,
  removeFile,
  removeTree,
  renameDurable,
  setMode,
} from '../../os/files.ts';
import { takeLayer } from './add-image.ts';
import type { ArchivedFile } from './image-archive.ts';
import type { ImageCore } from './image-core.ts';
import type { UnpackFacts } from './layer-job.ts';
import type { Unpacking } from './layer-pool.ts';
import { temporaryPath } from './temporary-path.ts';

type Wanted = {
  /** null: any. */
  readonly diffId: string | null;
  readonly signal: AbortSignal;
  /** For a file that is still arriving. `follow` gets the function that reports its growth. */
  readonly arrival?: {
    readonly whole: Promise<void>;
    readonly follow: (grow: Unpacking['grow']) => void;
  };
};

/**
 * Unpacks a layer from a file, unless it exists. The blob of a compressed layer is kept;
 * for an uncompressed one, the skeleton is sufficient (decision 0313).
 */
export async function loadLayer(
  core: ImageCore,
  path: string,
  file: ArchivedFile,
  wanted: Wanted,
): Promise<string> {
  const { layout } = core;
  if (wanted.diffId !== null && (await pathExists(layout.layer(wanted.diffId)))) return wanted.diffId;
  const dir = join(layout.staging, Buffer.from(core.random.bytes(12)).toString('hex'));
  const files = join(dir, 'files');
  await ensureDir(files);
  await setMode(files, 0o755);
  try {
    const skeletonPath = join(dir, 'skeleton');
    const job = {
      blobPath: path,
      blobOffset: file.offset,
      sizeBytes: file.sizeBytes,
      digest: null,
      diffId: wanted.diffId,
      targetDir: files,
      isRoot: core.isRoot,
      skeletonPath,
    };
    const unpacking = await core.pool.unpack(job, {
      signal: wanted.signal,
      onProgress: () => undefined,
      ...(wanted.arrival && { whole: wanted.arrival.whole }),
    });
    if (wanted.arrival === undefined) unpacking.grow(file.sizeBytes, true);
    else wanted.arrival.follow(unpacking.grow);
    const facts = await unpacking.done;
    const blob = facts.hasSkeleton ? null : await keepBlob(core, path, file, facts);
    if (!facts.hasSkeleton) await removeFile(skeletonPath);
    await takeLayer(
      layout,
      { dir, diffId: facts.diffId, entries: facts.entries, sizeBytes: facts.unpackedBytes, blob },
      core.clock.nowMs(),
    );
    return facts.diffId;
  } catch (error) {
    if (isAppError(error) && wanted.signal.aborted) throw wanted.signal.reason;
    throw error;
  } finally {
    await removeTree(dir);
  }
}

async function keepBlob(
  core: ImageCore,
  path: string,
  file: ArchivedFile,
  facts: UnpackFacts,
): Promise<string> {
  const copy = temporaryPath(core, 'blob');
  try {
    await copyRange(path, file, copy);
    await renameDurable(copy, core.layout.blob(facts.digest));
    return facts.digest;
  } finally {
    await removeFile(copy);
  }
}

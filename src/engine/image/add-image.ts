import { createHash } from 'node:crypto';
import { AppError } from '../../base/app-error.ts';
import { pathExists, syncDir, writeFileDurable } from '../../os/files.ts';
import { renamePathSync } from '../../os/sync-files.ts';
import { parseImageDocument } from './image-config.ts';
import type { ImageRecord } from './image-index.ts';
import type { ImageLayout } from './image-layout.ts';
import { readLayerRecord, writeLayerRecord } from './layer-record.ts';

/**
 * A layer that was created on this node: a directory with `files`, and `skeleton` beside it
 * (tar-skeleton.ts). Both are durable. A layer that was loaded from a compressed archive has its blob in the
 * content store instead.
 */
export type MadeLayer = {
  readonly dir: string;
  readonly diffId: string;
  readonly entries: number;
  readonly sizeBytes: number;
  readonly blob?: string | null;
};

/**
 * Moves the layer's directory into the store; nobody may write to it afterwards. Returns false if the same
 * layer already exists: then that one is used. Nothing else runs between the move and `onMoved`.
 */
export async function takeLayer(
  layout: ImageLayout,
  layer: MadeLayer,
  nowMs: number,
  onMoved?: () => void,
): Promise<boolean> {
  const target = layout.layer(layer.diffId);
  if (await pathExists(target)) return false;
  await writeLayerRecord(layer.dir, { ...layer, blob: layer.blob ?? null, createdMs: nowMs });
  try {
    renamePathSync(layer.dir, target);
  } catch (error) {
    if (!(await pathExists(target))) throw error;
    return false;
  }
  onMoved?.();
  await syncDir(layout.layers);
  return true;
}

/**
 * The record of an image whose layers all exist. In: its configuration, which determines its ID. Errors:
 * ENGINE_IMAGE_INVALID.
 */
export async function recordMadeImage(layout: ImageLayout, body: Uint8Array): Promise<ImageRecord> {
  const id = `sha256:${createHash('sha256').update(body).digest('hex')}`;
  const document = parseImageDocument(body, id);
  let sizeBytes = 0;
  for (const diffId of document.diffIds) {
    const layer = await readLayerRecord(layout, diffId);
    if (layer === null)
      throw new AppError({
        code: 'ENGINE_IMAGE_INVALID',
        message: `the layer ${diffId} of ${id} is not on this node`,
      });
    sizeBytes += layer.sizeBytes;
  }
  await writeFileDurable(layout.blob(id), body);
  const { os, architecture, config, createdMs, diffIds } = document;
  return { id, repoDigests: [], diffIds, blobs: [id], sizeBytes, createdMs, os, architecture, config };
}

import { AppError } from '../../base/app-error.ts';
import {
  familiarText,
  parsePullReference,
  referenceName,
  referenceText,
} from '../../base/image-reference.ts';
import type { ImageReference } from '../../base/image-reference.ts';
import { limits } from '../../base/limits.ts';
import type { PullProgress } from '../../model/container.ts';
import { writeFileDurable } from '../../os/files.ts';
import { checkSpace } from './disk-space.ts';
import { fetchLayer, shortDigest } from './fetch-layer.ts';
import type { LayerFetcher } from './fetch-layer.ts';
import type { ImageDocument } from './image-config.ts';
import type { ImageRecord } from './image-index.ts';
import { inParallel } from '../../base/in-parallel.ts';
import { readLayerRecord } from './layer-record.ts';
import type { Descriptor } from './manifest.ts';
import { platformText } from './platform.ts';
import type { Platform } from './platform.ts';
import { resolveImage } from './resolve-image.ts';
import type { SharedWork } from '../../base/shared-work.ts';

export type PullContext = LayerFetcher & { readonly layers: SharedWork<void, PullProgress> };
export type PulledImage = { readonly record: ImageRecord; readonly reference: ImageReference };

export function readPullReference(text: string): ImageReference {
  const parsed = parsePullReference(text);
  if (!parsed.ok)
    throw new AppError({
      code: 'ENGINE_IMAGE_NAME',
      message: parsed.message,
      fact: parsed.fact,
      hint: 'write it as name:tag, registry/name:tag or name@sha256:…',
    });
  return parsed.value;
}

/**
 * Pulls the missing parts of an image: manifest, configuration, then its layers, several at a time and shared
 * with other pulls. The tag is only resolved once; after that, only digests are used, so the parts of an
 * image always match.
 */
export async function pullImage(
  context: PullContext,
  reference: ImageReference,
  platform: { readonly wanted: Platform; readonly isExplicit: boolean },
  signal: AbortSignal,
  onProgress: (progress: PullProgress) => void,
): Promise<PulledImage> {
  const name = familiarText(reference);
  onProgress({ id: name, status: 'resolving' });
  const { documents, manifest, document } = await resolveImage(context, reference, platform, signal);
  const { config, layers } = manifest;
  for (const one of documents) await writeFileDurable(context.layout.blob(one.digest), one.body);
  for (const layer of layers)
    onProgress({ id: shortDigest(layer.digest), status: 'waiting', totalBytes: layer.sizeBytes });
  await fetchLayers(context, reference, layers, document, signal, onProgress);
  onProgress({ id: name, status: 'pulled' });
  return {
    reference,
    record: {
      id: config.digest,
      repoDigests: [`${referenceName(reference)}@${documents[0]?.digest}`],
      diffIds: document.diffIds,
      blobs: [...new Set([...documents.map((one) => one.digest), ...layers.map((one) => one.digest)])],
      sizeBytes: await sizeOf(context, document.diffIds),
      createdMs: document.createdMs,
      os: document.os,
      architecture: document.architecture,
      config: document.config,
    },
  };
}

async function fetchLayers(
  context: PullContext,
  reference: ImageReference,
  layers: readonly Descriptor[],
  document: ImageDocument,
  signal: AbortSignal,
  onProgress: (progress: PullProgress) => void,
): Promise<void> {
  const work = layers.map((blob, index) => ({ reference, blob, diffId: document.diffIds[index] ?? '' }));
  await checkSpace(context.layout, familiarText(reference), work);
  await inParallel(work, { atOnce: limits.pullLayersAtOnce, signal }, async (layer, stopped) => {
    await context.layers.run(`${layer.blob.digest} ${layer.diffId}`, {
      signal: stopped,
      onProgress,
      work: (shared, report) => fetchLayer(context, layer, shared, report),
    });
  });
}

async function sizeOf(context: PullContext, diffIds: readonly string[]): Promise<number> {
  let total = 0;
  for (const diffId of diffIds) total += (await readLayerRecord(context.layout, diffId))?.sizeBytes ?? 0;
  return total;
}

/** Pulls with the same key share their work. */
export function pullKey(reference: ImageReference, platform: Platform): string {
  return `${referenceText(reference)} ${platformText(platform)}`;
}

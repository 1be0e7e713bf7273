import { join } from 'node:path';
import type { DiskUsage } from '../../model/disk-usage.ts';
import type { HistoryEntry, InspectedImage } from '../../model/image-facts.ts';
import { fileFacts, listDir, readFileIfThere } from '../../os/files.ts';
import { parseImageDocument } from './image-config.ts';
import type { ImageCore } from './image-core.ts';
import type { ImageRecord } from './image-index.ts';
import { isRecord, listIn, recordIn, parseJson, textIn } from '../../base/record.ts';
import type { JsonRecord } from '../../base/record.ts';
import { readLayerRecord } from './layer-record.ts';

/** The history of an image, the newest step first; a step has a layer, or only changed the configuration. */
export async function imageHistory(
  core: ImageCore,
  image: ImageRecord,
): Promise<readonly HistoryEntry[]> {
  const document = await documentOf(core, image);
  const steps = (listIn(document, 'history') ?? []).filter(isRecord);
  const sizes = await Promise.all(
    image.diffIds.map(async (diffId) => (await readLayerRecord(core.layout, diffId))?.sizeBytes ?? 0),
  );
  let layer = 0;
  const entries = steps.map((step): HistoryEntry => {
    const isEmpty = step['empty_layer'] === true;
    const sizeBytes = isEmpty ? 0 : (sizes[layer] ?? 0);
    if (!isEmpty) layer += 1;
    return {
      createdMs: timeIn(step, 'created'),
      createdBy: textIn(step, 'created_by'),
      comment: textIn(step, 'comment'),
      sizeBytes,
    };
  });
  // Some builders write an incomplete history, or none.
  const rest = sizes.slice(layer).map((sizeBytes): HistoryEntry => ({
    createdMs: image.createdMs,
    createdBy: '',
    comment: '',
    sizeBytes,
  }));
  return [...entries, ...rest].reverse();
}

export async function inspectImage(core: ImageCore, image: ImageRecord): Promise<InspectedImage> {
  const document = await documentOf(core, image);
  const { variant } = parseImageDocument(Buffer.from(JSON.stringify(document)), image.id);
  const steps = (listIn(document, 'history') ?? []).filter(isRecord);
  return {
    comment: textIn(steps.at(-1) ?? {}, 'comment'),
    author: textIn(document, 'author'),
    parent: textIn(document, 'parent'),
    created: textIn(document, 'created'),
    variant,
    config: recordIn(document, 'config') ?? {},
    diffIds: image.diffIds,
  };
}

async function documentOf(core: ImageCore, image: ImageRecord): Promise<JsonRecord> {
  const value = parseJson((await readFileIfThere(core.layout.blob(image.id)))?.toString('utf8') ?? '');
  return isRecord(value) ? value : {};
}

function timeIn(from: JsonRecord, key: string): number {
  const ms = Date.parse(textIn(from, key));
  return Number.isFinite(ms) ? ms : 0;
}

/**
 * The disk usage of images: unpacked layers, and the compressed blobs that are needed to push or repair them.
 * Shared ones are counted once. `reclaimableBytes`: the size of those that no used or kept image needs.
 */
export async function imageDiskUsage(
  core: ImageCore,
  usersOf: (imageId: string) => readonly string[],
  keptIds: ReadonlySet<string>,
): Promise<DiskUsage['images']> {
  const images = [...core.index.state().images.values()];
  const used = images.filter((image) => usersOf(image.id).length > 0);
  const all = await partsOf(core, images);
  const kept = await partsOf(core, [...used, ...images.filter(({ id }) => keptIds.has(id))]);
  const usersOfLayer = new Map<string, number>();
  for (const diffId of images.flatMap(({ diffIds }) => [...new Set(diffIds)]))
    usersOfLayer.set(diffId, (usersOfLayer.get(diffId) ?? 0) + 1);
  return {
    totalCount: images.length,
    activeCount: used.length,
    sizeBytes: sumOf(all),
    reclaimableBytes: sumOf(all) - sumOf(kept),
    items: images.map(({ id, diffIds }) => {
      const layers = [...new Set(diffIds)];
      const isShared = (diffId: string): boolean => (usersOfLayer.get(diffId) ?? 0) > 1;
      const sizeOf = (some: readonly string[]): number =>
        some.reduce((total, diffId) => total + (all.get(`layer ${diffId}`) ?? 0), 0);
      return {
        id,
        sharedBytes: sizeOf(layers.filter(isShared)),
        uniqueBytes: sizeOf(layers.filter((diffId) => !isShared(diffId))),
        containerCount: usersOf(id).length,
      };
    }),
  };
}

/** Layers and blobs that images need, with their sizes. */
async function partsOf(
  core: ImageCore,
  images: readonly ImageRecord[],
): Promise<ReadonlyMap<string, number>> {
  const sizes = new Map<string, number>();
  const blobs = new Set(images.flatMap((image) => image.blobs));
  for (const diffId of new Set(images.flatMap((image) => image.diffIds))) {
    const layer = await readLayerRecord(core.layout, diffId);
    sizes.set(`layer ${diffId}`, layer?.sizeBytes ?? 0);
    if (layer !== null && layer.blob !== null) blobs.add(layer.blob);
  }
  for (const digest of blobs)
    sizes.set(digest, (await fileFacts(core.layout.blob(digest)))?.sizeBytes ?? 0);
  return sizes;
}

function sumOf(sizes: ReadonlyMap<string, number>): number {
  return [...sizes.values()].reduce((total, one) => total + one, 0);
}

/** Everything in the store, whether it is needed or not. */
export async function storedBytes({ layout }: ImageCore): Promise<number> {
  let total = 0;
  for (const hex of await listDir(layout.layers))
    total += (await readLayerRecord(layout, `sha256:${hex}`))?.sizeBytes ?? 0;
  for (const hex of await listDir(layout.blobs))
    total += (await fileFacts(layout.blob(`sha256:${hex}`)))?.sizeBytes ?? 0;
  for (const name of await listDir(layout.ingest))
    total += (await fileFacts(join(layout.ingest, name)))?.sizeBytes ?? 0;
  return total;
}

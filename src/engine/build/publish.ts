import { dirname, join } from 'node:path';
import type { ImageInfo } from '../../model/container.ts';
import type { BuildParts, BuildRequest } from './build-context.ts';
import type { BuiltLayer } from './build-store.ts';
import { cacheDocument, cacheField, stepsBelow } from './cache-image.ts';
import type { Chain } from './chain.ts';
import type { FileProcess } from './file-process.ts';
import { imageDocument } from './image-document.ts';

export type PublishOptions = BuildParts & {
  readonly request: BuildRequest;
  readonly files: FileProcess;
  /** Layers that are being added to the image store: two builds may have created the same one. */
  readonly publishing: Map<string, Promise<void>>;
};

/**
 * Creates an image from the result of the last stage: each layer is moved to the image store, and the
 * configuration describes the rest. The same layers and settings give the same ID, so a fully cached build
 * changes nothing.
 */
export async function publish(options: PublishOptions, chain: Chain): Promise<ImageInfo> {
  const { images, request, store } = options;
  const layers = chain.steps.filter((layer) => layer !== null);
  await publishLayers(options, layers);
  const diffIds = [...chain.below, ...layers.flatMap((layer) => layer.diffId ?? [])];
  const document = imageDocument(request.plan.image, {
    diffIds,
    steps: chain.steps,
    timesMs: chain.timesMs,
    epochSeconds: request.epochSeconds,
  });
  const cache = request.hasInlineCache ? cacheField(stepsBelow(store.records(), [chain.key])) : {};
  return await images.add(Buffer.from(JSON.stringify({ ...document, ...cache })), request.references);
}

/** Creates the images that only carry cached steps. `keys`: the last step of each stage; the target's first. */
export async function publishCache(options: PublishOptions, keys: readonly string[]): Promise<void> {
  const { images, request, store } = options;
  for (const { reference, hasAllStages } of request.cacheImages) {
    const steps = stepsBelow(store.records(), hasAllStages ? keys : keys.slice(0, 1));
    await publishLayers(
      options,
      steps.flatMap((one) => one.layer ?? []),
    );
    await images.add(Buffer.from(JSON.stringify(cacheDocument(steps))), [reference]);
  }
}

/** Moves layers to the image store, unless they are there. */
async function publishLayers(options: PublishOptions, layers: readonly BuiltLayer[]): Promise<void> {
  const { publishing } = options;
  const fresh = [...new Set(layers)].filter((one) => one.diffId === null);
  const claimed = fresh.filter((one) => !publishing.has(one.id));
  if (claimed.length > 0) {
    const work = takeIn(options, claimed).finally(() =>
      claimed.forEach((one) => publishing.delete(one.id)),
    );
    for (const one of claimed) publishing.set(one.id, work);
  }
  await Promise.all(fresh.map((one) => publishing.get(one.id)));
}

/** All layers are synced to disk together, because that is slow. */
async function takeIn(
  { files, images, request, store }: PublishOptions,
  layers: readonly BuiltLayer[],
): Promise<void> {
  const packed: {
    readonly layer: BuiltLayer;
    readonly dir: string;
    readonly diffId: string;
    readonly entries: number;
    readonly sizeBytes: number;
  }[] = [];
  for (const layer of layers) {
    const dir = store.layerDir(layer);
    const { digest, entries, sizeBytes } = await files.ask({
      kind: 'pack',
      layer: layer.id,
      dir: join(dir, 'files'),
      skeletonPath: join(dir, 'skeleton'),
      modifiedMaxSeconds: request.epochSeconds,
    });
    packed.push({ layer, dir, diffId: digest, entries, sizeBytes });
  }
  await store.settle(async () => void (await files.ask({ kind: 'sync', path: packed[0]?.dir ?? '/' })));
  for (const { layer, ...facts } of packed) {
    const forward = (): void => store.forward(layer, dirname(images.layerFiles(facts.diffId)));
    const isTaken = await images.takeLayer(facts, forward);
    // The same layer already existed. Ours may still be mounted, so it is only moved out of the way.
    if (!isTaken) {
      store.setAside(layer);
      forward();
    }
    store.published(layer, facts);
  }
}

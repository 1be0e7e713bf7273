import { geteuid } from 'node:process';
import { AppError } from '../../base/app-error.ts';
import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import type { Random } from '../../base/random.ts';
import type { ImageInfo } from '../../model/container.ts';
import { ensureDir, readFileIfThere } from '../../os/files.ts';
import type { CredentialSource } from '../../os/registry-credentials.ts';
import type { ImageStore } from '../engine.ts';
import { recordMadeImage, takeLayer } from './add-image.ts';
import type { MadeLayer } from './add-image.ts';
import { copyLayer } from './copy-layer.ts';
import { imageCleanup, removeUnused } from './image-cleanup.ts';
import type { ImageCleanup } from './image-cleanup.ts';
import type { ImageCore } from './image-core.ts';
import { openImageIndex } from './image-index.ts';
import type { ImageIndex, ImageRecord } from './image-index.ts';
import { imageLayout } from './image-layout.ts';
import {
  canonicalTag,
  familiarName,
  findImage,
  imageMissing,
  infoOf,
  isTag,
  withEntry,
  withoutRemoved,
} from './image-records.ts';
import { imageTransfers } from './image-transfers.ts';
import { openLayerPool } from './layer-pool.ts';
import type { PullContext } from './pull.ts';
import { Pulls } from './pulls.ts';
import { refusedMirrors } from './registry-endpoints.ts';
import type { RegistrySettings } from './registry-endpoints.ts';
import { registryQueries } from './registry-queries.ts';
import { planRemoval } from './remove-image.ts';
import { SharedWork } from '../../base/shared-work.ts';

export type ImagesOptions = {
  /** Created if it is missing; nobody else may write there. */
  readonly root: string;
  readonly registries: RegistrySettings;
  readonly credentials: CredentialSource;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  /** Names of the containers that were created from an image, running or not. */
  readonly usersOf: (imageId: string) => readonly string[];
  /**
   * Directories of layers (as returned by `layersOf`) that containers use: they are kept even if no image has
   * them.
   */
  readonly pinnedLayers: () => Promise<ReadonlySet<string>>;
};

export type Images = ImageStore &
  MadeImages & {
    /** Directories of the image's layers, the lowest first, for overlayfs. Errors: ENGINE_IMAGE_MISSING. */
    readonly layersOf: (imageId: string) => readonly string[];
    readonly close: () => Promise<void>;
  };

/** Opens the image store of a node. Removes what a crash has left incomplete, unless it can be continued. */
export async function openImages(options: ImagesOptions): Promise<Images> {
  const layout = imageLayout(options.root);
  for (const dir of [
    layout.root,
    layout.blobs,
    layout.ingest,
    layout.layers,
    layout.staging,
    layout.trash,
  ])
    await ensureDir(dir);
  for (const mirror of refusedMirrors(options.registries))
    options.log.warn('engine.mirror-refused', {
      mirror,
      why: 'plain HTTP is only allowed for loopback and for hosts in registries.insecure',
    });
  const index = await openImageIndex(layout.indexFile, options.clock.nowMs);
  const registry = { ...options, settings: options.registries };
  const pool = openLayerPool(options.clock);
  const context: Omit<PullContext, 'client'> = {
    pool,
    layout,
    isRoot: geteuid?.() === 0,
    random: options.random,
    nowMs: options.clock.nowMs,
    layers: new SharedWork(),
  };
  const cleanup = imageCleanup(
    async ({ partials }) => await removeUnused(layout, index.state(), { ...options, partials }),
  );
  await cleanup.sweep();

  const need = (text: string): ImageRecord => {
    const found = findImage(index.state(), text);
    if (found === null) throw imageMissing(text);
    return found;
  };
  const core: ImageCore = {
    layout,
    pool,
    random: options.random,
    blobs: new SharedWork(),
    index,
    clock: options.clock,
    isRoot: context.isRoot,
    need,
    hold: cleanup.hold,
  };
  const pulls = new Pulls({ context, registry, index, cleanup });
  const made = madeImages(core, cleanup);
  const remove: ImageStore['remove'] = async (text, { force }) =>
    await removeImage({ index, cleanup, usersOf: options.usersOf }, text, force);
  return {
    pull: async (request) => await pulls.pull(request),
    probe: async (request) => await pulls.probe(request),
    pin: async (request) => await pulls.pin(request),
    list: async () =>
      [...index.state().images.values()]
        .map((one) => infoOf(index.state(), one))
        .sort((a, b) => b.createdMs - a.createdMs || (a.id < b.id ? -1 : 1)),
    get: async (text) => {
      const found = findImage(index.state(), text);
      return found === null ? null : infoOf(index.state(), found);
    },
    remove,
    namedMs: (text) => (isTag(text) ? index.namedMs(canonicalTag(text)) : null),
    tag: async (source, target, atMs) => {
      const image = need(source);
      if (/^sha256(?::|$)/.test(target))
        throw new AppError({
          code: 'ENGINE_IMAGE_NAME',
          message: 'refusing to create an ambiguous tag using digest algorithm as name',
          hint: 'choose a name that does not look like the ID of an image',
        });
      const reference = canonicalTag(target);
      await index.change(
        (state) => ({
          images: state.images,
          references: withEntry(state.references, reference, image.id),
        }),
        { references: [reference], atMs },
      );
    },
    layersOf: (imageId) => need(imageId).diffIds.map((diffId) => layout.layerFiles(diffId)),
    ...made,
    ...registryQueries(registry),
    ...imageTransfers(core, {
      requests: registry,
      usersOf: options.usersOf,
      add: made.add,
      remove,
      sweep: cleanup.sweep,
    }),
    close: async () => {
      await pulls.close();
      await context.layers.close();
      await core.blobs.close();
      pool.close();
    },
  };
}

type RemovalContext = {
  readonly index: ImageIndex;
  readonly cleanup: ImageCleanup;
  readonly usersOf: ImagesOptions['usersOf'];
};

async function removeImage(
  { index, cleanup, usersOf }: RemovalContext,
  text: string,
  isForced: boolean,
): ReturnType<ImageStore['remove']> {
  const image = findImage(index.state(), text);
  if (image === null)
    throw new AppError({
      code: 'ENGINE_IMAGE_MISSING',
      message: `the image ${text} is not on this node`,
      fact: { kind: 'image-missing', name: text },
      hint: 'flotilla images lists the local images',
    });
  const removal = planRemoval(index.state(), image, text, {
    force: isForced,
    users: usersOf(image.id),
  });
  await index.change((state) => withoutRemoved(state, removal));
  await cleanup.sweep();
  return { untagged: removal.untagged.map(familiarName), deleted: removal.deletes ? [image.id] : [] };
}

/** The part of the image store for images that are created on this node. */
export type MadeImages = {
  /** The diff IDs of an image's layers, the lowest first. Errors: ENGINE_IMAGE_MISSING. */
  readonly diffIds: (reference: string) => Promise<readonly string[]>;
  /** The directory with the files of a layer, if it exists. */
  readonly layerFiles: (diffId: string) => string;
  /** The unchanged bytes of the image's configuration. Errors: ENGINE_IMAGE_MISSING. */
  readonly document: (imageId: string) => Promise<Uint8Array>;
  readonly takeLayer: (layer: MadeLayer, onMoved?: () => void) => Promise<boolean>;
  /** Adds a copy of the upper directory of an overlay, and returns its diff ID. Errors: see copy-layer.ts. */
  readonly copyLayer: (dir: string, signal: AbortSignal) => Promise<string>;
  /** Keeps all layers until the returned function is called, even if images are removed. */
  readonly hold: () => Promise<() => void>;
  /** Removes unused layers. */
  readonly sweep: () => Promise<void>;
  /** Diff IDs of all images' layers. */
  readonly layersOfImages: () => ReadonlySet<string>;
  /**
   * Adds an image that was created here, with its names. In: its configuration; its layers have been added
   * before.
   */
  readonly add: (document: Uint8Array, references: readonly string[]) => Promise<ImageInfo>;
};

function madeImages(core: ImageCore, cleanup: ImageCleanup): MadeImages {
  const { layout, index, clock, need } = core;
  return {
    hold: cleanup.hold,
    sweep: cleanup.sweep,
    layersOfImages: () => new Set([...index.state().images.values()].flatMap((image) => image.diffIds)),
    diffIds: async (reference) => need(reference).diffIds,
    layerFiles: (diffId) => layout.layerFiles(diffId),
    document: async (imageId) => {
      const { id } = need(imageId);
      const document = await readFileIfThere(layout.blob(id));
      if (document === null) throw imageMissing(imageId);
      return document;
    },
    copyLayer: async (dir, signal) => await copyLayer(core, dir, signal),
    takeLayer: async (layer, onMoved) => await takeLayer(layout, layer, clock.nowMs(), onMoved),
    add: async (document, references) => {
      const names = references.map(canonicalTag);
      const record = await cleanup.holdDuring(async () => {
        const made = await recordMadeImage(layout, document);
        await index.change(
          (state) => ({
            images: withEntry(state.images, made.id, { ...made, ...state.images.get(made.id) }),
            references: new Map([
              ...state.references,
              ...names.map((name): [string, string] => [name, made.id]),
            ]),
          }),
          { references: names },
        );
        return made;
      });
      return infoOf(index.state(), record);
    },
  };
}

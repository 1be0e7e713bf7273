import { AppError } from '../../base/app-error.ts';
import { parseImageName, referenceName, referenceText } from '../../base/image-reference.ts';
import type { ImageReference } from '../../base/image-reference.ts';
import { limits } from '../../base/limits.ts';
import type { PushProgress } from '../../model/container.ts';
import type { ImageStore } from '../engine.ts';
import { shortDigest } from './fetch-layer.ts';
import type { ImageCore } from './image-core.ts';
import type { ImageIndexState, ImageRecord } from './image-index.ts';
import { sendableImage } from './image-manifest.ts';
import type { SendableImage } from './image-manifest.ts';
import { inParallel } from '../../base/in-parallel.ts';
import type { BlobStore } from './layer-blob.ts';
import type { Descriptor } from './manifest.ts';
import { firstOf } from '../../os/registry-credentials.ts';
import { openRegistryPusher } from './registry-push.ts';
import type { RegistryPusher } from './registry-push.ts';
import type { RequestOptions } from './registry-requests.ts';

type PushOptions = {
  readonly reference: ImageReference & { readonly tag: string };
  readonly image: ImageRecord;
  /** All images on this node: their repositories may already have a layer. */
  readonly known: readonly ImageRecord[];
  readonly signal: AbortSignal;
  readonly onProgress: (progress: PushProgress) => void;
};

/**
 * Pushes an image: first the blobs that the registry does not have, several at a time, then the
 * configuration, then the manifest with its tag. So an interrupted push leaves nothing that could be pulled,
 * and the next one only sends the rest.
 * Errors: ENGINE_PUSH_*, ENGINE_REGISTRY_*, ENGINE_LAYER_DAMAGED.
 */
async function pushImage(
  requests: RequestOptions,
  blobStore: BlobStore,
  options: PushOptions,
): Promise<SendableImage> {
  const { reference, image, signal, onProgress } = options;
  const pusher = await openRegistryPusher(requests, reference, signal);
  try {
    for (const diffId of image.diffIds) onProgress({ id: shortDigest(diffId), status: 'preparing' });
    const sendable = await sendableImage(blobStore, image, signal, (diffId, currentBytes) =>
      onProgress({ id: shortDigest(diffId), status: 'compressing', currentBytes }),
    );
    await pushLayers(pusher, blobStore, sendable, options);
    const { config } = sendable.manifest;
    await pusher.blob(
      { ...config, path: blobStore.layout.blob(config.digest) },
      { mountFrom: null, signal, onProgress: () => undefined },
    );
    await pusher.manifest(reference.tag, sendable, signal);
    await sendable.stored;
    return sendable;
  } finally {
    pusher.close();
  }
}

/** Each layer once, even if the image contains it twice. */
async function pushLayers(
  pusher: RegistryPusher,
  blobStore: BlobStore,
  sendable: SendableImage,
  options: PushOptions,
): Promise<void> {
  const names = new Map(
    sendable.manifest.layers.map((layer, index) => [
      layer.digest,
      shortDigest(options.image.diffIds[index] ?? layer.digest),
    ]),
  );
  const work = [...new Map(sendable.manifest.layers.map((layer) => [layer.digest, layer])).values()];
  await inParallel(work, { atOnce: limits.pushLayersAtOnce, signal: options.signal }, (layer, signal) =>
    pushLayer(pusher, blobStore, layer, {
      ...options,
      signal,
      id: names.get(layer.digest) ?? shortDigest(layer.digest),
    }),
  );
}

async function pushLayer(
  pusher: RegistryPusher,
  blobStore: BlobStore,
  layer: Descriptor,
  options: PushOptions & { readonly id: string },
): Promise<void> {
  const { id, signal, onProgress } = options;
  const mountFrom = otherRepository(options.known, options.reference, layer.digest);
  const outcome = await pusher.blob(
    { ...layer, path: blobStore.layout.blob(layer.digest) },
    {
      mountFrom,
      signal,
      onProgress: (currentBytes) =>
        onProgress({ id, status: 'pushing', currentBytes, totalBytes: layer.sizeBytes }),
    },
  );
  onProgress({
    id,
    status: outcome,
    ...(outcome === 'mounted' && mountFrom !== null ? { from: mountFrom } : {}),
  });
}

/** A repository in the same registry that this node pulled the blob from, or pushed it to. */
function otherRepository(
  known: readonly ImageRecord[],
  target: ImageReference,
  digest: string,
): string | null {
  for (const image of known) {
    if (!image.blobs.includes(digest)) continue;
    for (const text of image.repoDigests) {
      const name = parseImageName(text);
      if (name.ok && name.value.domain === target.domain && name.value.path !== target.path)
        return name.value.path;
    }
  }
  return null;
}

/** Implements `push` of the image store. */
export function pushes(requests: RequestOptions, core: ImageCore): ImageStore['push'] {
  return async ({ reference: text, onProgress, credentials, signal: given }) => {
    const reference = readPushReference(text);
    const image = core.index
      .state()
      .images.get(core.index.state().references.get(referenceText(reference)) ?? '');
    if (image === undefined)
      throw new AppError({
        code: 'ENGINE_IMAGE_MISSING',
        message: `there is no image named ${text} on this node`,
        hint: 'build it, or give an image this name: flotilla tag IMAGE NAME',
      });
    const signal = given ?? new AbortController().signal;
    const release = await core.hold();
    try {
      const own =
        credentials === undefined
          ? requests
          : { ...requests, credentials: firstOf(credentials, requests.credentials) };
      const sent = await pushImage(own, core, {
        reference,
        image,
        known: [...core.index.state().images.values()],
        signal,
        onProgress: onProgress ?? ((): void => undefined),
      });
      await core.index.change((state) => withPushed(state, image.id, reference, sent));
      return { digest: sent.digest, sizeBytes: sent.body.length };
    } catch (error) {
      if (signal.aborted)
        throw new AppError({
          code: 'ENGINE_PUSH_CANCELLED',
          message: `the push of ${text} was cancelled`,
          hint: 'push again to resume',
          cause: error,
        });
      throw error;
    } finally {
      release();
    }
  };
}

/** Records the digest of the pushed image, and keeps its blobs. */
function withPushed(
  state: ImageIndexState,
  imageId: string,
  reference: ImageReference,
  sent: SendableImage,
): ImageIndexState {
  const image = state.images.get(imageId);
  if (image === undefined) return state;
  const repoDigests = [
    ...new Set([...image.repoDigests, `${referenceName(reference)}@${sent.digest}`]),
  ].sort();
  const blobs = [
    ...new Set([...image.blobs, sent.digest, ...sent.manifest.layers.map((layer) => layer.digest)]),
  ];
  return { ...state, images: new Map([...state.images, [imageId, { ...image, repoDigests, blobs }]]) };
}

/** Parses the name to push, with its tag. Errors: ENGINE_IMAGE_NAME. */
function readPushReference(text: string): ImageReference & { readonly tag: string } {
  const name = parseImageName(text);
  if (!name.ok)
    throw new AppError({
      code: 'ENGINE_IMAGE_NAME',
      message: name.message,
      fact: name.fact,
      hint: 'write it as registry/name:tag',
    });
  if (name.value.digest !== undefined)
    throw new AppError({
      code: 'ENGINE_IMAGE_NAME',
      message: `cannot push ${text}: a digest is not a tag`,
      hint: 'give the image a tag, and push that',
    });
  return { ...name.value, tag: name.value.tag ?? 'latest' };
}

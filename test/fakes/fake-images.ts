import { AppError } from '../../src/base/app-error.ts';
import { sha256Hex } from '../../src/base/sha256.ts';
import type { ImageStore } from '../../src/engine/engine.ts';
import type { ImageConfig, ImageInfo } from '../../src/model/container.ts';
import { emptyImage } from '../engine/plain-spec.ts';

type FakeImagesOptions = {
  readonly nowMs: () => number;
  /** The images that registries have. */
  readonly pullable: readonly string[];
  /** More of them, by tag or digest. Their tags may move. */
  readonly registry: ReadonlyMap<string, ImageInfo>;
  /** Whether a container uses the image of this name. */
  readonly isUsed: (tag: string) => boolean;
  readonly calls: string[];
  readonly failIfAsked: (call: string) => void;
};

/** The image store of a fake engine: images only have a name and a configuration. */
export function fakeImages({
  nowMs,
  pullable,
  registry,
  isUsed,
  calls,
  failIfAsked,
}: FakeImagesOptions): ImageStore & {
  readonly addImage: (reference: string, config?: Partial<ImageConfig>) => ImageInfo;
  readonly findImage: (name: string) => ImageInfo | undefined;
} {
  const images = new Map<string, ImageInfo>();
  const namedMs = new Map<string, number>();
  const findImage = (name: string): ImageInfo | undefined =>
    images.get(familiar(name)) ?? [...images.values()].find((one) => one.id === name);
  const addImage = (reference: string, config: Partial<ImageConfig> = {}): ImageInfo => {
    const image: ImageInfo = {
      id: `sha256:${familiar(reference)}`,
      tags: [familiar(reference)],
      repoDigests: [],
      createdMs: nowMs(),
      sizeBytes: 1,
      os: 'linux',
      architecture: 'amd64',
      config: { ...emptyImage, ...config },
    };
    images.set(familiar(reference), image);
    namedMs.set(familiar(reference), nowMs());
    return image;
  };
  /** What a registry has with this name or digest. */
  const publishedAs = (reference: string): ImageInfo | undefined => {
    const name = pullable.find((one) => reference.endsWith(`@sha256:${sha256Hex(one)}`));
    return (
      registry.get(reference) ?? (name === undefined ? undefined : (findImage(name) ?? addImage(name)))
    );
  };
  const probe: ImageStore['probe'] = async ({ reference }) => {
    calls.push(`probe ${reference}`);
    failIfAsked('probe');
    const id = registry.get(reference)?.id;
    if (id !== undefined) return { id, digest: id };
    if (!pullable.includes(reference))
      throw new AppError({ code: 'ENGINE_PULL_NOT_FOUND', message: `no registry has ${reference}` });
    return { id: `sha256:${familiar(reference)}`, digest: `sha256:${sha256Hex(reference)}` };
  };
  return {
    pull: async ({ reference, onProgress }) => {
      calls.push(`pull ${reference}`);
      failIfAsked('pull');
      const published = publishedAs(reference);
      // An image stays when its tag moves on.
      if (published !== undefined) images.set(reference, published).set(published.id, published);
      namedMs.set(familiar(reference), nowMs());
      const found = findImage(reference);
      if (found === undefined && !pullable.includes(reference))
        throw new AppError({ code: 'ENGINE_PULL_NOT_FOUND', message: `no registry has ${reference}` });
      onProgress?.({ id: reference, status: 'pulled' });
      return found ?? addImage(reference);
    },
    push: async ({ reference }) => {
      calls.push(`push ${reference}`);
      const found = findImage(reference);
      if (found === undefined)
        throw new AppError({
          code: 'ENGINE_IMAGE_MISSING',
          message: `the image ${reference} is not on this node`,
        });
      return { digest: found.id, sizeBytes: 1 };
    },
    // Its archives only contain the names of the images.
    save: async function* (references) {
      yield Buffer.from(references.join('\n'));
    },
    send: async function* (reference) {
      yield Buffer.from(reference);
    },
    load: async function* (stream, options) {
      const parts: Uint8Array[] = [];
      for await (const part of stream) parts.push(part);
      for (const name of Buffer.concat(parts).toString('utf8').split('\n')) {
        const published = [...registry.values()].find((one) => one.id === name);
        // As in the real store, a copy doesn't know its registry.
        if (published !== undefined) {
          const tags = options?.only?.names.map(familiar) ?? [];
          const copy = findImage(name) ?? { ...published, tags, repoDigests: [] };
          for (const one of [name, ...tags]) images.set(one, copy);
        }
        yield { id: (published ?? addImage(name)).id, names: [familiar(name)] };
      }
    },
    import: async (stream, { references }) => {
      for await (const _ of stream);
      return addImage(references[0] ?? 'imported');
    },
    history: async () => [{ createdMs: nowMs(), createdBy: 'fake', comment: '', sizeBytes: 1 }],
    inspect: async () => ({
      comment: '',
      author: '',
      created: new Date(nowMs()).toISOString(),
      variant: '',
      parent: '',
      config: {},
      diffIds: [],
    }),
    inspectRemote: async () => ({
      mediaType: '',
      digest: '',
      sizeBytes: 0,
      manifest: '',
      platforms: [],
    }),
    remoteTags: async () => [],
    search: async () => [],
    checkLogin: async () => undefined,
    layerIds: async () => new Set(),
    usage: async () => ({
      totalCount: images.size,
      activeCount: 0,
      sizeBytes: images.size,
      reclaimableBytes: images.size,
      items: [],
    }),
    prune: async () => ({ untagged: [], deleted: [], kept: [], reclaimedBytes: 0 }),
    probe,
    namedMs: (reference) => namedMs.get(familiar(reference)) ?? null,
    pin: async ({ reference }) => {
      failIfAsked('probe');
      const found = registry.get(reference) ?? findImage(reference);
      if (found === undefined)
        throw new AppError({ code: 'ENGINE_PULL_NOT_FOUND', message: `no registry has ${reference}` });
      return `${reference}@${found.id}`;
    },
    list: async () => [...new Set(images.values())],
    get: async (reference) => findImage(reference) ?? null,
    remove: async (reference) => {
      const tag = familiar(reference);
      if (isUsed(tag)) throw new AppError({ code: 'ENGINE_IMAGE_IN_USE', message: `${tag} is in use` });
      const id = images.get(tag)?.id;
      images.delete(tag);
      return { untagged: [tag], deleted: id === undefined ? [] : [id] };
    },
    tag: async (source, target, atMs = nowMs()) => {
      namedMs.set(familiar(target), atMs);
      const found = findImage(source);
      if (found === undefined)
        throw new AppError({ code: 'ENGINE_IMAGE_MISSING', message: `there is no image ${source}` });
      images.set(familiar(target), { ...found, tags: [...found.tags, familiar(target)] });
    },
    addImage,
    findImage,
  };
}

export function familiar(reference: string): string {
  return reference.includes(':') ? reference : `${reference}:latest`;
}

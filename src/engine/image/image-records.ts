import { AppError } from '../../base/app-error.ts';
import {
  familiarText,
  parseAnyReference,
  parseImageName,
  referenceText,
} from '../../base/image-reference.ts';
import type { ImageInfo } from '../../model/container.ts';
import type { ImageIndexState, ImageRecord } from './image-index.ts';
import type { PulledImage } from './pull.ts';
import type { Removal } from './remove-image.ts';

/** By name, digest, ID, or the beginning of an ID. Errors: ENGINE_IMAGE_AMBIGUOUS. */
export function findImage(state: ImageIndexState, text: string): ImageRecord | null {
  const name = parseAnyReference(text);
  if (name.ok && 'path' in name.value) {
    const reference = name.value;
    const { domain, path, digest } = reference;
    const pinned = digest === undefined ? null : referenceText({ domain, path, digest });
    const byDigest =
      pinned === null
        ? undefined
        : [...state.images.values()].find((one) => one.repoDigests.includes(pinned));
    const id = state.references.get(referenceText({ ...reference, tag: reference.tag ?? 'latest' }));
    const found = byDigest ?? (id === undefined ? undefined : state.images.get(id));
    if (found !== undefined) return found;
  }
  const hex = text.startsWith('sha256:') ? text.slice('sha256:'.length) : text;
  if (!/^[0-9a-f]{1,64}$/.test(hex)) return null;
  const fitting = [...state.images.values()].filter((one) => one.id.startsWith(`sha256:${hex}`));
  if (fitting.length > 1)
    throw new AppError({
      code: 'ENGINE_IMAGE_AMBIGUOUS',
      message: `${text} matches the IDs of ${fitting.length} images`,
      hint: 'use a longer prefix',
    });
  return fitting[0] ?? null;
}

export function infoOf(state: ImageIndexState, record: ImageRecord): ImageInfo {
  const tags = [...state.references]
    .flatMap(([reference, id]) => (id === record.id ? [familiarName(reference)] : []))
    .sort();
  return {
    id: record.id,
    tags,
    repoDigests: record.repoDigests.map(familiarName),
    createdMs: record.createdMs,
    sizeBytes: record.sizeBytes,
    os: record.os,
    architecture: record.architecture,
    config: record.config,
    ...(record.isCopy === true ? { isCopy: true } : {}),
  };
}

export function withImage(
  state: ImageIndexState,
  pulled: PulledImage,
  isUntagged: boolean,
): ImageIndexState {
  const { record, reference } = pulled;
  const known = state.images.get(record.id);
  const merged = {
    ...record,
    repoDigests: [...new Set([...(known?.repoDigests ?? []), ...record.repoDigests])].sort(),
    blobs: [...new Set([...(known?.blobs ?? []), ...record.blobs])],
  };
  const images = withEntry(state.images, record.id, merged);
  return {
    images,
    references:
      isUntagged || reference.tag === undefined
        ? state.references
        : withEntry(state.references, referenceText(reference), record.id),
  };
}

/** Without the names that a removal takes away, and without the image if it is deleted. */
export function withoutRemoved(state: ImageIndexState, removal: Removal): ImageIndexState {
  const { image, untagged, deletes } = removal;
  return {
    images: deletes
      ? without(state.images, [image.id])
      : withEntry(state.images, image.id, {
          ...image,
          repoDigests: image.repoDigests.filter((one) => !untagged.includes(one)),
        }),
    references: without(state.references, untagged),
  };
}

export function isTag(text: string): boolean {
  const name = parseImageName(text);
  return name.ok && name.value.digest === undefined;
}

/** The canonical form of a new name for an image. Errors: ENGINE_IMAGE_NAME. */
export function canonicalTag(target: string): string {
  const name = parseImageName(target);
  if (!name.ok || name.value.digest !== undefined)
    throw new AppError({
      code: 'ENGINE_IMAGE_NAME',
      message: name.ok ? `a tag can't name a digest: ${target}` : name.message,
      fact: name.ok ? undefined : name.fact,
    });
  return referenceText({ ...name.value, tag: name.value.tag ?? 'latest' });
}

/** A name as users write it: `nginx:1.22`, not `docker.io/library/nginx:1.22`. */
export function familiarName(canonical: string): string {
  const name = parseImageName(canonical);
  return name.ok ? familiarText(name.value) : canonical;
}

export function imageMissing(text: string): AppError {
  return new AppError({
    code: 'ENGINE_IMAGE_MISSING',
    message: `the image ${text} is not on this node`,
    fact: { kind: 'image-missing', name: text },
    hint: `flotilla pull ${text}`,
  });
}

export function withEntry<K, V>(map: ReadonlyMap<K, V>, key: K, value: V): ReadonlyMap<K, V> {
  return new Map([...map, [key, value]]);
}

function without<V>(map: ReadonlyMap<string, V>, keys: readonly string[]): ReadonlyMap<string, V> {
  return new Map([...map].filter(([key]) => !keys.includes(key)));
}

import { AppError } from '../../base/app-error.ts';
import { parseImageName, referenceName, referenceText } from '../../base/image-reference.ts';
import { readPieces } from '../../os/files.ts';
import type { ImageCore } from './image-core.ts';
import type { ImageIndexState, ImageRecord } from './image-index.ts';
import { sendableImage } from './image-manifest.ts';
import type { SendableImage } from './image-manifest.ts';
import { familiarName } from './image-records.ts';
import { ociIndex } from './manifest.ts';
import { encodeTarHeader, tarEnd, tarPadding } from '../../os/tar-header.ts';

/** An image in an archive, with its canonical names. */
type Saved = { readonly image: ImageRecord; readonly names: string[] };

/**
 * Writes images to a tar archive that Docker, Podman, skopeo and `load` can read: an OCI layout with Docker's
 * `manifest.json`. It has the same blobs, manifests and digests as a push. A name without a tag saves all its
 * tags.
 * Errors: before the first byte, ENGINE_IMAGE_MISSING, ENGINE_LAYER_DAMAGED, ENGINE_DISK_FULL.
 * Source: OCI image-spec, image-layout.md; Docker's image specification v1.2.
 */
export async function* saveImages(
  core: ImageCore,
  references: readonly string[],
  signal: AbortSignal,
): AsyncGenerator<Uint8Array, void, undefined> {
  const release = await core.hold();
  try {
    yield* archive(core, chooseImages(core, references), signal);
  } finally {
    release();
  }
}

async function* archive(
  core: ImageCore,
  saved: readonly Saved[],
  signal: AbortSignal,
): AsyncGenerator<Uint8Array, void, undefined> {
  const sendable = new Map<string, SendableImage>();
  for (const { image } of saved)
    sendable.set(image.id, await sendableImage(core, image, signal, () => undefined));
  await Promise.all([...sendable.values()].map((one) => one.stored));
  yield* directory('blobs/');
  yield* directory('blobs/sha256/');
  const written = new Set<string>();
  for (const one of sendable.values()) {
    const { config, layers } = one.manifest;
    for (const blob of [config, ...layers]) {
      if (written.has(blob.digest)) continue;
      written.add(blob.digest);
      signal.throwIfAborted();
      yield* archivedFile(
        blobPath(blob.digest),
        blob.sizeBytes,
        readPieces(core.layout.blob(blob.digest), { offset: 0, sizeBytes: blob.sizeBytes }),
      );
    }
    if (!written.has(one.digest)) yield* archivedText(blobPath(one.digest), one.body);
    written.add(one.digest);
  }
  yield* archivedText('index.json', indexText(saved, sendable));
  yield* archivedText('manifest.json', manifestText(saved, sendable));
  yield* archivedText('oci-layout', '{"imageLayoutVersion":"1.0.0"}');
  yield tarEnd;
}

function chooseImages(core: ImageCore, references: readonly string[]): readonly Saved[] {
  const chosen = new Map<string, Saved>();
  const choose = (image: ImageRecord, names: readonly string[]): void => {
    const one = chosen.get(image.id) ?? { image, names: [] };
    chosen.set(image.id, one);
    for (const name of names) if (!one.names.includes(name)) one.names.push(name);
  };
  for (const text of references) {
    const tags = tagsOf(core.index.state(), text);
    for (const tag of tags) choose(core.need(tag), [tag]);
    if (tags.length === 0) choose(core.need(text), []);
  }
  return [...chosen.values()];
}

/** The canonical names for a reference; none for an ID or a digest. */
function tagsOf(state: ImageIndexState, text: string): readonly string[] {
  const name = parseImageName(text);
  if (!name.ok || name.value.digest !== undefined) return [];
  if (name.value.tag !== undefined)
    return state.references.has(referenceText(name.value)) ? [referenceText(name.value)] : [];
  const repository = referenceName(name.value);
  return [...state.references.keys()]
    .filter((one) => one.slice(0, one.lastIndexOf(':')) === repository)
    .sort();
}

function indexText(saved: readonly Saved[], sendable: ReadonlyMap<string, SendableImage>): string {
  const manifests = saved.flatMap(({ image, names }) => {
    const { mediaType, digest, body } = needed(sendable, image);
    const descriptor = {
      mediaType,
      digest,
      size: body.length,
      platform: { architecture: image.architecture, os: image.os },
    };
    if (names.length === 0) return [descriptor];
    return names.map((name) => ({
      ...descriptor,
      annotations: {
        'io.containerd.image.name': name,
        'org.opencontainers.image.ref.name': name.slice(name.lastIndexOf(':') + 1),
      },
    }));
  });
  return JSON.stringify({ schemaVersion: 2, mediaType: ociIndex, manifests });
}

function manifestText(saved: readonly Saved[], sendable: ReadonlyMap<string, SendableImage>): string {
  const images = saved.map(({ image, names }) => {
    const { config, layers } = needed(sendable, image).manifest;
    return {
      Config: blobPath(config.digest),
      RepoTags: names.length === 0 ? null : names.map(familiarName),
      Layers: layers.map((layer) => blobPath(layer.digest)),
    };
  });
  return JSON.stringify(images);
}

function needed(sendable: ReadonlyMap<string, SendableImage>, image: ImageRecord): SendableImage {
  const found = sendable.get(image.id);
  if (found === undefined)
    throw new AppError({
      code: 'ENGINE_IMAGE_MISSING',
      message: `the image ${image.id} no longer exists`,
    });
  return found;
}

export function blobPath(digest: string): string {
  return `blobs/${digest.replace(':', '/')}`;
}

function header(kind: 'file' | 'dir', path: string, sizeBytes: number): Buffer {
  const none = new Uint8Array();
  const mode = kind === 'dir' ? 0o755 : 0o644;
  return encodeTarHeader({
    kind,
    path: Buffer.from(path),
    linkTarget: none,
    mode,
    uid: 0,
    gid: 0,
    sizeBytes,
    modified: { seconds: 0, nanoseconds: 0 },
    device: { major: 0, minor: 0 },
    xattrs: new Map(),
  });
}

function* directory(path: string): Generator<Uint8Array, void, undefined> {
  yield header('dir', path, 0);
}

export function* archivedText(
  path: string,
  content: string | Uint8Array,
): Generator<Uint8Array, void, undefined> {
  const bytes = Buffer.from(content);
  yield Buffer.concat([header('file', path, bytes.length), bytes, tarPadding(bytes.length)]);
}

export async function* archivedFile(
  path: string,
  sizeBytes: number,
  pieces: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array, void, undefined> {
  yield header('file', path, sizeBytes);
  yield* pieces;
  yield tarPadding(sizeBytes);
}

import { AppError } from '../../base/app-error.ts';
import { digestProblem, parseImageName, referenceText } from '../../base/image-reference.ts';
import { limits } from '../../base/limits.ts';
import { pathExists, removeFile, writeFileDurable } from '../../os/files.ts';
import type { LoadedImage } from '../../model/image-facts.ts';
import type { LoadOptions } from '../engine.ts';
import { recordMadeImage } from './add-image.ts';
import { ArrivingLayers } from './arriving-layers.ts';
import { sha256 } from './fetch-blob.ts';
import { invalidArchive, receiveArchive } from './image-archive.ts';
import type { ImageArchive } from './image-archive.ts';
import { parseImageDocument } from './image-config.ts';
import type { ImageCore } from './image-core.ts';
import type { ImageRecord } from './image-index.ts';
import { isRecord, listIn, recordIn, parseJson, textIn, textsIn } from '../../base/record.ts';
import { counted } from '../../base/units.ts';
import { familiarName } from './image-records.ts';
import { loadLayer } from './load-layer.ts';
import { ociManifest, parseManifest } from './manifest.ts';
import { choosePlatform, hostPlatform } from './platform.ts';
import { blobPath } from './save-images.ts';
import { temporaryPath } from './temporary-path.ts';

/** An image as described by an archive. The names in `layers` and `config` are those in the archive. */
type ArchivedImage = {
  readonly config: string;
  readonly layers: readonly string[];
  readonly names: readonly string[];
};

/**
 * Loads archives from `save`, Docker's archives of all versions, and OCI layouts. Yields each image once it
 * can be used. Archives are untrusted, like registries: layers are unpacked like pulled ones, and their
 * digests are verified.
 * Errors: ENGINE_ARCHIVE_INVALID, ENGINE_ARCHIVE_LIMIT, ENGINE_DISK_FULL; for layers, those of a pull.
 */
export async function* loadImages(
  core: ImageCore,
  stream: AsyncIterable<Uint8Array>,
  { as, only, checkNames, signal }: LoadOptions,
): AsyncGenerator<LoadedImage, void, undefined> {
  const path = temporaryPath(core, 'archive');
  const release = await core.hold();
  const arriving = only && new ArrivingLayers(core, (archive) => layersOfOnly(archive, only.id), signal);
  try {
    const archive = await receiveArchive(stream, path, arriving?.onGrown);
    await arriving?.finish();
    const images = (await dockerImages(archive)) ?? (await ociImages(archive));
    if (images === null) throw invalidArchive('it has neither a manifest.json nor an index.json');
    // NOTE: otherwise the caller would think that it has the image.
    if (only !== undefined && images.length === 0) throw invalidArchive('it contains no image');
    const id = only?.id ?? null;
    // NOTE: from a node that is not trusted, the manifest could name blobs that belong to other images.
    const manifests = only === undefined ? await manifestsOf(archive) : new Map<string, Buffer>();
    const namesOf = (image: (typeof images)[number], index: number): readonly string[] =>
      only?.names ?? (as === null ? image.names : [`${as}-${index}`]);
    checkNames?.(images.flatMap(namesOf));
    for (const [index, image] of images.entries()) {
      const names = namesOf(image, index);
      yield await loadImage(core, archive, { image: { ...image, names }, id, manifests, signal });
    }
  } finally {
    await arriving?.close();
    await removeFile(path);
    release();
  }
}

/** The diff IDs of an image by the names of its layers in an archive; none unless its configuration has arrived. */
async function layersOfOnly(archive: ImageArchive, id: string): Promise<ReadonlyMap<string, string>> {
  const [image] = (await dockerImages(archive)) ?? [];
  const body = image && (await archive.bytes(image.config));
  if (image === undefined || body == null || sha256(body) !== id) return new Map();
  const { diffIds } = parseImageDocument(body, id);
  return new Map(
    diffIds.slice(0, limits.imageLayersMax).map((one, index) => [image.layers[index] ?? '', one]),
  );
}

/** Source: Docker's image specification v1.2, `manifest.json`. */
async function dockerImages(archive: ImageArchive): Promise<readonly ArchivedImage[] | null> {
  const body = await archive.bytes('manifest.json');
  if (body === null) return null;
  const list = parseJson(body.toString('utf8'), "the archive's manifest.json");
  if (!Array.isArray(list) || !list.every(isRecord))
    throw invalidArchive('its manifest.json is not a list of images');
  if (list.length > limits.archiveImagesMax)
    throw invalidArchive(`it contains ${list.length} images; the limit is ${limits.archiveImagesMax}`);
  return list.map((one) => ({
    config: textIn(one, 'Config'),
    layers: textsIn(one, 'Layers'),
    names: textsIn(one, 'RepoTags'),
  }));
}

type Listed = { readonly digest: string; readonly names: readonly string[] };

/** Source: OCI image-spec, image-layout.md. If there is an index, the image for this machine is selected. */
async function ociImages(archive: ImageArchive): Promise<readonly ArchivedImage[] | null> {
  const index = await archive.bytes('index.json');
  if (index === null) return null;
  const value = parseJson(index.toString('utf8'), "the archive's index.json");
  const listed = isRecord(value) ? (listIn(value, 'manifests') ?? []).filter(isRecord) : [];
  if (listed.length > limits.archiveImagesMax)
    throw invalidArchive(`it contains ${listed.length} images; the limit is ${limits.archiveImagesMax}`);
  const byDigest = new Map<string, Listed>();
  for (const one of listed) {
    const digest = textIn(one, 'digest');
    const names = nameIn(recordIn(one, 'annotations') ?? {});
    byDigest.set(digest, { digest, names: [...(byDigest.get(digest)?.names ?? []), ...names] });
  }
  return await Promise.all([...byDigest.values()].map((one) => ociImage(archive, one)));
}

/**
 * Docker stores the full name in an annotation of containerd; others use the standard one, for the name or
 * only the tag.
 */
function nameIn(annotations: Readonly<Record<string, unknown>>): readonly string[] {
  const name =
    textIn(annotations, 'io.containerd.image.name') ||
    textIn(annotations, 'org.opencontainers.image.ref.name');
  return /[/:]/.test(name) ? [name] : [];
}

async function ociImage(
  archive: ImageArchive,
  { digest, names }: Listed,
  depth: number = 0,
): Promise<ArchivedImage> {
  const body = await blobOf(archive, digest);
  const value = parseJson(body.toString('utf8'), "the archive's manifest");
  const type = isRecord(value)
    ? textIn(value, 'mediaType') ||
      (value['manifests'] === undefined ? ociManifest : 'application/vnd.oci.image.index.v1+json')
    : '';
  const manifest = parseManifest(body, type, names[0] ?? digest);
  if (manifest.kind === 'image')
    return {
      config: blobPath(manifest.config.digest),
      layers: manifest.layers.map((layer) => blobPath(layer.digest)),
      names,
    };
  const chosen = choosePlatform(manifest.manifests, hostPlatform());
  if (chosen === null || depth > 2)
    throw new AppError({
      code: 'ENGINE_IMAGE_PLATFORM',
      message: `${names[0] ?? digest} is not in the archive for this machine's platform`,
    });
  return await ociImage(archive, { digest: chosen.digest, names }, depth + 1);
}

async function blobOf(archive: ImageArchive, digest: string): Promise<Buffer> {
  const body = digestProblem(digest) === undefined ? await archive.bytes(blobPath(digest)) : null;
  if (body === null) throw invalidArchive(`it refers to ${digest.slice(0, 80)}, which is missing`);
  if (sha256(body) !== digest)
    throw new AppError({
      code: 'ENGINE_DIGEST_MISMATCH',
      message: `the content of ${digest} in the archive does not match this digest`,
      hint: 'the archive is damaged: copy or create it again',
    });
  return body;
}

/** Manifests by the configuration that they refer to: a later push keeps the original digest of the image. */
async function manifestsOf(archive: ImageArchive): Promise<ReadonlyMap<string, Buffer>> {
  const found = new Map<string, Buffer>();
  const index = parseJson(
    (await archive.bytes('index.json'))?.toString('utf8') ?? '',
    "the archive's index.json",
  );
  for (const one of isRecord(index)
    ? (listIn(index, 'manifests') ?? []).slice(0, limits.archiveImagesMax)
    : []) {
    const digest = isRecord(one) ? textIn(one, 'digest') : '';
    const body = digestProblem(digest) === undefined ? await archive.bytes(blobPath(digest)) : null;
    const value = body === null ? null : parseJson(body.toString('utf8'), "the archive's manifest");
    const config = isRecord(value) ? textIn(recordIn(value, 'config') ?? {}, 'digest') : '';
    if (body !== null && config !== '' && sha256(body) === digest) found.set(config, body);
  }
  return found;
}

type Load = {
  readonly image: ArchivedImage;
  /** The only accepted ID; null: any. */
  readonly id: string | null;
  readonly manifests: ReadonlyMap<string, Buffer>;
  readonly signal: AbortSignal;
};

async function loadImage(
  core: ImageCore,
  archive: ImageArchive,
  { image, id, manifests, signal }: Load,
): Promise<LoadedImage> {
  const title = image.names[0] ?? image.config;
  const body = await archive.bytes(image.config);
  if (body === null) throw invalidArchive(`the configuration of ${title} is missing`);
  if (id !== null && sha256(body) !== id)
    throw invalidArchive(`it contains the image ${sha256(body)} instead of ${id}`);
  const document = parseImageDocument(body, title);
  if (document.os !== 'linux')
    throw new AppError({
      code: 'ENGINE_IMAGE_PLATFORM',
      message: `${title} is for ${document.os}, not for linux`,
    });
  if (document.diffIds.length !== image.layers.length || image.layers.length > limits.imageLayersMax)
    throw invalidArchive(
      `${title} has ${counted(image.layers.length, 'layer')}, but its configuration lists ${document.diffIds.length}`,
    );
  for (const [index, diffId] of document.diffIds.entries()) {
    const name = image.layers[index] ?? '';
    const file = archive.find(name);
    if (file === null && !(await pathExists(core.layout.layer(diffId))))
      throw invalidArchive(`the layer ${name} of ${title} is missing`);
    if (file !== null) await loadLayer(core, archive.path, file, { diffId, signal });
  }
  // Only copies between nodes name the ID.
  const record = {
    ...(await recordMadeImage(core.layout, body)),
    ...(id === null ? {} : { isCopy: true }),
  };
  const manifest = manifests.get(record.id);
  if (manifest !== undefined) await writeFileDurable(core.layout.blob(sha256(manifest)), manifest);
  const names = image.names.map(canonicalName);
  await list(
    core,
    manifest === undefined
      ? record
      : { ...record, blobs: [sha256(manifest), ...record.blobs, ...layersOf(manifest)] },
    names,
  );
  return { id: record.id, names: names.map(familiarName) };
}

function layersOf(manifest: Buffer): readonly string[] {
  const value = parseJson(manifest.toString('utf8'), "the archive's manifest");
  const layers = isRecord(value) ? (listIn(value, 'layers') ?? []).filter(isRecord) : [];
  return layers
    .map((layer) => textIn(layer, 'digest'))
    .filter((digest) => digestProblem(digest) === undefined);
}

async function list(core: ImageCore, record: ImageRecord, names: readonly string[]): Promise<void> {
  await core.index.change(
    (state) => {
      const known = state.images.get(record.id);
      const merged =
        known === undefined
          ? record
          : { ...known, blobs: [...new Set([...known.blobs, ...record.blobs])] };
      return {
        images: new Map([...state.images, [record.id, merged]]),
        references: new Map([
          ...state.references,
          ...names.map((name): [string, string] => [name, record.id]),
        ]),
      };
    },
    { references: names },
  );
}

function canonicalName(text: string): string {
  const name = parseImageName(text);
  if (!name.ok || name.value.digest !== undefined)
    throw invalidArchive(`${JSON.stringify(text.slice(0, 100))} is not a valid image name`);
  return referenceText({ ...name.value, tag: name.value.tag ?? 'latest' });
}

import { AppError } from '../../base/app-error.ts';
import { digestProblem } from '../../base/image-reference.ts';
import { limits } from '../../base/limits.ts';
import { isRecord, listIn, numberIn, recordIn, parseJson, textIn } from '../../base/record.ts';
import type { JsonRecord } from '../../base/record.ts';
import type { Platform } from './platform.ts';
import { isZstd } from './zstd-frames.ts';

export type Descriptor = {
  readonly mediaType: string;
  readonly digest: string;
  readonly sizeBytes: number;
};
export type Manifest = {
  readonly kind: 'image';
  readonly config: Descriptor;
  readonly layers: readonly Descriptor[];
};
export type Index = {
  readonly kind: 'index';
  readonly manifests: readonly (Descriptor & { readonly platform: Platform | null })[];
};

export const ociManifest = 'application/vnd.oci.image.manifest.v1+json';
export const ociIndex = 'application/vnd.oci.image.index.v1+json';
const dockerManifest = 'application/vnd.docker.distribution.manifest.v2+json';
const dockerList = 'application/vnd.docker.distribution.manifest.list.v2+json';

export const acceptedManifests: readonly string[] = [ociIndex, dockerList, ociManifest, dockerManifest];
export const ociConfig = 'application/vnd.oci.image.config.v1+json';
const configTypes: readonly string[] = [ociConfig, 'application/vnd.docker.container.image.v1+json'];
const layerTypes: readonly string[] = [
  'application/vnd.oci.image.layer.v1.tar',
  'application/vnd.oci.image.layer.v1.tar+gzip',
  'application/vnd.oci.image.layer.v1.tar+zstd',
  'application/vnd.docker.image.rootfs.diff.tar',
  'application/vnd.docker.image.rootfs.diff.tar.gzip',
  'application/vnd.docker.image.rootfs.diff.tar.zstd',
];

/** The media type of a layer, by the first bytes of its blob. */
export function layerMediaType(beginning: Uint8Array): string {
  const isGzip = beginning[0] === 0x1f && beginning[1] === 0x8b;
  return `application/vnd.oci.image.layer.v1.tar${isGzip ? '+gzip' : isZstd(beginning) ? '+zstd' : ''}`;
}

/** Creates the manifest of an image that was created here. The same parts give the same bytes. */
export function encodeManifest(config: Descriptor, layers: readonly Descriptor[]): Buffer {
  const plain = ({ mediaType, digest, sizeBytes }: Descriptor): object => ({
    mediaType,
    digest,
    size: sizeBytes,
  });
  return Buffer.from(
    JSON.stringify({
      schemaVersion: 2,
      mediaType: ociManifest,
      config: plain(config),
      layers: layers.map(plain),
    }),
  );
}

/**
 * Parses a manifest or an index with the type that the registry reported. Rejects ambiguous documents: those
 * that are both, or whose own type differs from the reported one (CVE-2021-41190).
 * Source: OCI image-spec manifest.md, image-index.md; distribution image manifest v2 schema 2.
 */
export function parseManifest(body: Uint8Array, contentType: string, name: string): Manifest | Index {
  const type = contentType.split(';')[0]?.trim().toLowerCase() ?? '';
  const value = parseJson(Buffer.from(body).toString('utf8'), `the manifest of ${name}`);
  if (!isRecord(value)) throw invalid(name, 'its manifest is not a JSON object');
  if (
    type.includes('manifest.v1+prettyjws') ||
    (type.endsWith('manifest.v1+json') && !acceptedManifests.includes(type)) ||
    value['schemaVersion'] === 1
  ) {
    throw invalid(
      name,
      'its manifest uses the obsolete schema 1',
      'its publisher must push it again with a current tool',
    );
  }
  if (!acceptedManifests.includes(type))
    throw invalid(name, `its manifest has the type '${type}', which is not an image type`);
  if (value['schemaVersion'] !== 2) throw invalid(name, 'its manifest does not have schemaVersion 2');
  const declared = value['mediaType'];
  if (declared !== undefined && declared !== type)
    throw invalid(
      name,
      `its manifest was sent as '${type}' but declares the type '${String(declared).slice(0, 100)}'`,
    );
  const isIndex = type === ociIndex || type === dockerList;
  if (
    isIndex
      ? value['layers'] !== undefined || value['config'] !== undefined
      : value['manifests'] !== undefined
  )
    throw invalid(name, 'its manifest is both an index and an image');
  return isIndex ? parseIndex(value, name) : parseImage(value, name);
}

function parseImage(value: JsonRecord, name: string): Manifest {
  const config = recordIn(value, 'config');
  const layers = listIn(value, 'layers');
  if (config === null || layers === null) throw invalid(name, 'its manifest has no config or no layers');
  if (layers.length > limits.imageLayersMax)
    throw invalid(name, `it has ${layers.length} layers; the limit is ${limits.imageLayersMax}`);
  const configDescriptor = descriptor(config, name);
  if (!configTypes.includes(configDescriptor.mediaType))
    throw invalid(name, `it is not a container image but contains '${configDescriptor.mediaType}'`);
  if (configDescriptor.sizeBytes > limits.manifestBytesMax)
    throw invalid(name, 'its configuration is too large');
  return {
    kind: 'image',
    config: configDescriptor,
    layers: layers.map((one) => layerDescriptor(one, name)),
  };
}

function layerDescriptor(value: unknown, name: string): Descriptor {
  if (!isRecord(value)) throw invalid(name, 'one of its layers is not an object');
  const found = descriptor(value, name);
  if (found.mediaType.includes('foreign') || found.mediaType.includes('nondistributable')) {
    throw invalid(
      name,
      'it has a foreign layer, which is not supported',
      'such images are made for Windows; use another one',
    );
  }
  if (!layerTypes.includes(found.mediaType))
    throw invalid(name, `one of its layers has the unknown type '${found.mediaType}'`);
  return found;
}

function parseIndex(value: JsonRecord, name: string): Index {
  const manifests = listIn(value, 'manifests');
  if (manifests === null) throw invalid(name, 'its index lists no manifests');
  return {
    kind: 'index',
    manifests: manifests.filter(isRecord).map((one) => {
      const platform = recordIn(one, 'platform');
      return {
        ...descriptor(one, name),
        platform:
          platform === null
            ? null
            : {
                os: textIn(platform, 'os'),
                architecture: textIn(platform, 'architecture'),
                variant: textIn(platform, 'variant'),
              },
      };
    }),
  };
}

function descriptor(value: JsonRecord, name: string): Descriptor {
  const digest = textIn(value, 'digest');
  const sizeBytes = numberIn(value, 'size');
  const problem = digestProblem(digest);
  if (problem !== undefined || !digest.startsWith('sha256:'))
    throw invalid(name, `a digest of its manifest can't be used: ${problem ?? digest.slice(0, 20)}`);
  if (!Number.isSafeInteger(sizeBytes) || sizeBytes < 0)
    throw invalid(name, 'a size in its manifest is invalid');
  return { mediaType: textIn(value, 'mediaType'), digest, sizeBytes };
}

function invalid(name: string, what: string, hint?: string): AppError {
  return new AppError({ code: 'ENGINE_IMAGE_INVALID', message: `${name} can't be used: ${what}`, hint });
}

import { createHash } from 'node:crypto';
import { createServer } from 'node:http';
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { gzipSync } from 'node:zlib';

/** A registry in memory that can simulate faults: `fault` can respond to each request first. */
export type FakeRegistry = {
  readonly url: string;
  readonly host: string;
  /** `METHOD /path` of all requests. */
  readonly requests: string[];
  readonly headersSeen: IncomingMessage['headers'][];
  readonly blobs: Map<string, Buffer>;
  readonly manifests: Map<string, { readonly type: string; readonly body: Buffer }>;
  fault: (request: IncomingMessage, response: ServerResponse) => boolean;
  /** Responds after `fault`: how a certain registry differs from the specification (registry-profiles.ts). */
  profile: (request: IncomingMessage, response: ServerResponse) => boolean;
  /** With 204, the response has no headers either. */
  patchStatus: number;
  readonly close: () => Promise<void>;
};

export const types = {
  manifest: 'application/vnd.oci.image.manifest.v1+json',
  index: 'application/vnd.oci.image.index.v1+json',
  config: 'application/vnd.oci.image.config.v1+json',
  gzip: 'application/vnd.oci.image.layer.v1.tar+gzip',
  dockerManifest: 'application/vnd.docker.distribution.manifest.v2+json',
} as const;

export function sha256(body: Uint8Array): string {
  return `sha256:${createHash('sha256').update(body).digest('hex')}`;
}

/** Uses TLS if there are a key and a certificate. */
export async function startFakeRegistry(tls?: {
  readonly key: Buffer;
  readonly cert: Buffer;
}): Promise<FakeRegistry> {
  const answer = (request: IncomingMessage, response: ServerResponse): void => {
    registry.requests.push(`${request.method} ${request.url}`);
    registry.headersSeen.push(request.headers);
    if (!registry.fault(request, response) && !registry.profile(request, response))
      serve(registry, request, response);
  };
  const server = tls === undefined ? createServer(answer) : createTlsServer(tls, answer);
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const host = `127.0.0.1:${portOf(server)}`;
  const registry: FakeRegistry = {
    url: `http${tls === undefined ? '' : 's'}://${host}`,
    host,
    requests: [],
    headersSeen: [],
    blobs: new Map(),
    manifests: new Map(),
    fault: () => false,
    profile: () => false,
    patchStatus: 202,
    close: async () => {
      server.closeAllConnections();
      await new Promise<void>((resolve) => server.close(() => resolve()));
    },
  };
  return registry;
}

function portOf(server: Server): number {
  const address = server.address();
  return typeof address === 'object' && address !== null ? address.port : 0;
}

function serve(registry: FakeRegistry, request: IncomingMessage, response: ServerResponse): void {
  if (request.url === '/v2/') response.writeHead(200).end('{}');
  else if (['GET', 'HEAD'].includes(request.method ?? '') && !(request.url ?? '').includes('/uploads/'))
    answerRead(registry, request, response);
  else void answerPush(registry, request, response);
}

/** Uploads by their ID, with what has arrived of each, including interrupted ones. */
const uploads = new WeakMap<FakeRegistry, Map<string, Buffer>>();

/** Source: OCI distribution-spec, "Push". */
async function answerPush(
  registry: FakeRegistry,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const url = new URL(request.url ?? '', registry.url);
  const open = uploads.get(registry) ?? new Map<string, Buffer>();
  uploads.set(registry, open);
  const [, name = '', kind = '', target = ''] =
    /^\/v2\/(.+)\/(manifests|blobs\/uploads)\/([^/]*)$/.exec(url.pathname) ?? [];
  const keep = (part: Buffer): void => {
    if (request.method === 'PATCH')
      open.set(target, Buffer.concat([open.get(target) ?? Buffer.alloc(0), part]));
  };
  const parts: Buffer[] = [];
  try {
    for await (const part of request) {
      parts.push(Buffer.from(part));
      keep(Buffer.from(part));
    }
  } catch {
    return;
  }
  const place = (id: string): Record<string, string> => ({
    location: `/v2/${name}/blobs/uploads/${id}?state=1`,
    range: `0-${Math.max(0, (open.get(id)?.length ?? 0) - 1)}`,
  });
  if (kind === 'manifests') {
    const body = Buffer.concat(parts);
    addManifest(registry, name, target, request.headers['content-type'] ?? '', body);
    response.writeHead(201, { 'docker-content-digest': sha256(body) }).end();
  } else if (request.method === 'POST') {
    const mounted = url.searchParams.get('mount');
    if (mounted !== null && registry.blobs.has(mounted)) return void response.writeHead(201).end();
    const id = `upload-${open.size}`;
    open.set(id, Buffer.alloc(0));
    response.writeHead(202, place(id)).end();
  } else if (request.method === 'GET') response.writeHead(204, place(target)).end();
  else if (request.method === 'PATCH')
    response.writeHead(registry.patchStatus, registry.patchStatus === 204 ? {} : place(target)).end();
  else {
    const blob = open.get(target) ?? Buffer.alloc(0);
    const isRight = sha256(blob) === url.searchParams.get('digest');
    if (isRight) registry.blobs.set(sha256(blob), blob);
    response.writeHead(isRight ? 201 : 400).end(isRight ? '' : '{"errors":[{"code":"DIGEST_INVALID"}]}');
  }
}

function answerRead(registry: FakeRegistry, request: IncomingMessage, response: ServerResponse): void {
  const [, name = '', kind = '', target = ''] =
    /^\/v2\/(.+)\/(manifests|blobs)\/([^/]+)$/.exec(request.url ?? '') ?? [];
  const manifest = kind === 'manifests' ? registry.manifests.get(`${name}:${target}`) : undefined;
  const blob = kind === 'blobs' ? registry.blobs.get(target) : undefined;
  if (manifest !== undefined)
    response
      .writeHead(200, {
        'content-type': manifest.type,
        'content-length': manifest.body.length,
        'docker-content-digest': sha256(manifest.body),
      })
      .end(manifest.body);
  else if (blob !== undefined) {
    const from = Number(/^bytes=(\d+)-/.exec(request.headers.range ?? '')?.[1] ?? 0);
    if (from > 0)
      response
        .writeHead(206, { 'content-range': `bytes ${from}-${blob.length - 1}/${blob.length}` })
        .end(blob.subarray(from));
    else response.writeHead(200, { 'content-length': blob.length }).end(blob);
  } else response.writeHead(404).end('{"errors":[{"code":"NAME_UNKNOWN"}]}');
}

export type MadeImage = {
  readonly id: string;
  readonly manifestDigest: string;
  readonly layerDigests: readonly string[];
};

/** Stores an image with these layers (tar archives) under a name and a tag. */
export function addImage(
  registry: FakeRegistry,
  name: string,
  tag: string,
  layers: readonly Buffer[],
  options: {
    readonly config?: object | null;
    readonly diffIds?: readonly string[];
    readonly pack?: (tar: Buffer) => Buffer;
    readonly architecture?: string;
    readonly manifest?: object;
  } = {},
): MadeImage {
  const packed = layers.map((tar) => (options.pack ?? gzipSync)(tar));
  for (const blob of packed) registry.blobs.set(sha256(blob), blob);
  const architecture = options.architecture ?? (process.arch === 'arm64' ? 'arm64' : 'amd64');
  const config = Buffer.from(
    JSON.stringify({
      os: 'linux',
      architecture,
      created: '2025-01-01T00:00:00Z',
      config: options.config === undefined ? { Cmd: ['sh'] } : options.config,
      rootfs: { type: 'layers', diff_ids: options.diffIds ?? layers.map(sha256) },
    }),
  );
  registry.blobs.set(sha256(config), config);
  const body = Buffer.from(
    JSON.stringify({
      schemaVersion: 2,
      mediaType: types.manifest,
      config: { mediaType: types.config, digest: sha256(config), size: config.length },
      layers: packed.map((blob) => ({ mediaType: types.gzip, digest: sha256(blob), size: blob.length })),
      ...options.manifest,
    }),
  );
  addManifest(registry, name, tag, types.manifest, body);
  return { id: sha256(config), manifestDigest: sha256(body), layerDigests: packed.map(sha256) };
}

export function addManifest(
  registry: FakeRegistry,
  name: string,
  tag: string,
  type: string,
  body: Buffer,
): void {
  registry.manifests.set(`${name}:${tag}`, { type, body });
  registry.manifests.set(`${name}:${sha256(body)}`, { type, body });
}

/** Stores an index of images with their architectures (null: no platform), and returns its digest. */
export function addIndex(
  registry: FakeRegistry,
  name: string,
  tag: string,
  entries: readonly (readonly [MadeImage, string | null])[],
): string {
  const manifests = entries.map(([image, architecture]) => ({
    mediaType: types.manifest,
    digest: image.manifestDigest,
    size: registry.manifests.get(`${name}:${image.manifestDigest}`)?.body.length,
    ...(architecture === null ? {} : { platform: { os: 'linux', architecture } }),
  }));
  const body = Buffer.from(JSON.stringify({ schemaVersion: 2, mediaType: types.index, manifests }));
  addManifest(registry, name, tag, types.index, body);
  return sha256(body);
}

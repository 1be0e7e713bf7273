import { AppError, isAppError, nullIfRefused } from '../../base/app-error.ts';
import { familiarName } from '../../base/image-reference.ts';
import type { ImageReference } from '../../base/image-reference.ts';
import { readPieces } from '../../os/files.ts';
import type { RegistryAccess } from './registry-auth.ts';
import type { Endpoint } from './registry-endpoints.ts';
import { isBusy, isSuccess, isTemporary, readReason, withReason } from './registry-http.ts';
import type { RegistryResponse, RegistryRequest } from './registry-http.ts';
import { openRegistryRequests, reachableEndpoint } from './registry-requests.ts';
import type { RequestOptions } from './registry-requests.ts';

/** A blob on this node, in a file or in memory. */
export type StoredBlob = { readonly digest: string; readonly sizeBytes: number } & (
  | { readonly path: string }
  | { readonly body: Uint8Array }
);
export type BlobOutcome = 'exists' | 'mounted' | 'pushed';

/** Pushes to one repository. Errors: ENGINE_PUSH_*, ENGINE_REGISTRY_*. */
export type RegistryPusher = {
  /**
   * Uploads a blob unless the repository has it. `mountFrom`: another repository in this registry that may
   * have it.
   */
  readonly blob: (
    blob: StoredBlob,
    options: {
      readonly mountFrom: string | null;
      readonly signal: AbortSignal;
      readonly onProgress: (sentBytes: number) => void;
    },
  ) => Promise<BlobOutcome>;
  /** `target` is a tag or a digest. */
  readonly manifest: (
    target: string,
    manifest: { readonly mediaType: string; readonly digest: string; readonly body: Uint8Array },
    signal: AbortSignal,
  ) => Promise<void>;
  readonly close: () => void;
};

/** Consecutive failures without any progress before a push fails. */
const attemptsMax = 5;
/** A registry may copy a blob to its final location before it responds. */
const commitSilenceMs = 15 * 60_000;

/**
 * Prepares a push to the registry of `reference`, never to a mirror.
 * Source: OCI distribution-spec, "Push".
 */
export async function openRegistryPusher(
  options: RequestOptions,
  reference: ImageReference,
  signal: AbortSignal,
): Promise<RegistryPusher> {
  const requests = openRegistryRequests(options);
  try {
    const { endpoint, response } = await reachableEndpoint(
      requests,
      options.settings,
      reference.domain,
      {
        access: { repository: reference.path, isPush: true },
        signal,
      },
    );
    response.body.resume();
    const destination: Destination = {
      requests,
      endpoint,
      repository: reference.path,
      name: familiarName(reference),
    };
    return {
      blob: async (blob, given) => await pushBlob(destination, blob, given),
      manifest: async (target, manifest, stop) =>
        await pushManifest(destination, target, manifest, stop),
      close: () => requests.close(),
    };
  } catch (error) {
    requests.close();
    throw error;
  }
}

type Destination = {
  readonly requests: ReturnType<typeof openRegistryRequests>;
  readonly endpoint: Endpoint;
  readonly repository: string;
  readonly name: string;
};

async function pushBlob(
  destination: Destination,
  blob: StoredBlob,
  options: {
    readonly mountFrom: string | null;
    readonly signal: AbortSignal;
    readonly onProgress: (sentBytes: number) => void;
  },
): Promise<BlobOutcome> {
  const { signal } = options;
  if (await hasBlob(destination, blob.digest, signal)) return 'exists';
  const begun = await beginUpload(destination, blob.digest, options.mountFrom, signal);
  if (begun === 'mounted') return 'mounted';
  let upload = { location: begun, sentBytes: 0, isResumed: false };
  let canResume = true;
  let reachedBytes = 0;
  for (let attempt = 0; ; attempt += 1) {
    try {
      await sendBlob(destination, blob, upload, options);
      return 'pushed';
    } catch (error) {
      signal.throwIfAborted();
      // NOTE: ECR reports a stale position; GHCR and Artifact Registry refuse the rest of an upload.
      if (upload.isResumed && isAppError(error, 'ENGINE_PUSH_REFUSED')) canResume = false;
      else if (!isAppError(error, 'ENGINE_REGISTRY_DOWN') && !isTemporary(error))
        throw isAppError(error) ? error : destination.requests.unreachable(destination.endpoint, error);
      await destination.requests.pause(attempt, signal);
      // The blob may have arrived although the last response was lost.
      if (await hasBlob(destination, blob.digest, signal)) return 'pushed';
      const resumed = canResume ? await resumeUpload(destination, upload.location, blob, signal) : null;
      if (resumed !== null && resumed.sentBytes > reachedBytes)
        [attempt, reachedBytes] = [0, resumed.sentBytes];
      if (attempt + 1 >= attemptsMax)
        throw isAppError(error) ? error : destination.requests.unreachable(destination.endpoint, error);
      upload = resumed ?? {
        location: await startUpload(destination, signal),
        sentBytes: 0,
        isResumed: false,
      };
    }
  }
}

/** After a refusal, the upload is tried: a response to HEAD has no reason, and an account may only push. */
async function hasBlob(destination: Destination, digest: string, signal: AbortSignal): Promise<boolean> {
  const response = await requestWithRetries(destination, {
    method: 'HEAD',
    what: `blobs/${digest}`,
    headers: {},
    signal,
  });
  response.body.resume();
  if (!isBusy(response)) return response.status === 200;
  throw await refusal(destination, response, { what: `checking ${digest}`, signal });
}

/** Returns the upload URL, or that the registry has mounted the blob from the other repository. */
async function beginUpload(
  destination: Destination,
  digest: string,
  mountFrom: string | null,
  signal: AbortSignal,
): Promise<URL | 'mounted'> {
  if (mountFrom === null || mountFrom === destination.repository)
    return await startUpload(destination, signal);
  const query = new URLSearchParams({ mount: digest, from: mountFrom });
  const response = await requestWithRetries(destination, {
    method: 'POST',
    what: `blobs/uploads/?${query.toString()}`,
    headers: { 'content-length': '0' },
    mountFrom,
    signal,
  }).catch(nullIfRefused);
  response?.body.resume();
  if (response?.status === 201) return 'mounted';
  if (response?.status === 202) return locationOf(destination, response);
  // The account may have no access to the other repository, or the registry can't mount at all.
  return await startUpload(destination, signal);
}

async function startUpload(destination: Destination, signal: AbortSignal): Promise<URL> {
  const response = await requestWithRetries(destination, {
    method: 'POST',
    what: 'blobs/uploads/',
    headers: { 'content-length': '0' },
    signal,
  });
  if (!isSuccess(response))
    throw await refusal(destination, response, { what: 'starting an upload', signal });
  return locationOf(destination, response);
}

/** Sends the missing part in one request, then completes the upload with the digest. */
async function sendBlob(
  destination: Destination,
  blob: StoredBlob,
  upload: { location: URL; sentBytes: number },
  options: { readonly signal: AbortSignal; readonly onProgress: (sentBytes: number) => void },
): Promise<void> {
  const { signal } = options;
  if (upload.sentBytes < blob.sizeBytes || blob.sizeBytes === 0) {
    const offset = upload.sentBytes;
    const range = offset === 0 ? {} : { 'content-range': `${offset}-${blob.sizeBytes - 1}` };
    const body = {
      sizeBytes: blob.sizeBytes - offset,
      open: () =>
        counted(
          'body' in blob
            ? [blob.body.subarray(offset)]
            : readPieces(blob.path, { offset, sizeBytes: blob.sizeBytes - offset }),
          offset,
          options.onProgress,
        ),
    };
    const response = await requestFrom(destination, {
      method: 'PATCH',
      url: upload.location,
      headers: { 'content-type': 'application/octet-stream', ...range },
      body,
      signal,
      silenceMs: commitSilenceMs,
    });
    if (!isSuccess(response))
      throw await refusal(destination, response, { what: `uploading ${blob.digest}`, signal });
    upload.location = locationOf(destination, response, upload.location);
    upload.sentBytes = blob.sizeBytes;
  }
  const commit = new URL(upload.location);
  commit.searchParams.set('digest', blob.digest);
  const response = await requestFrom(destination, {
    method: 'PUT',
    url: commit,
    headers: { 'content-type': 'application/octet-stream', 'content-length': '0' },
    signal,
    silenceMs: commitSilenceMs,
  });
  if (!isSuccess(response))
    throw await refusal(destination, response, { what: `committing ${blob.digest}`, signal });
  response.body.resume();
}

async function* counted(
  pieces: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  offset: number,
  onProgress: (sentBytes: number) => void,
): AsyncGenerator<Uint8Array, void, undefined> {
  let sent = offset;
  for await (const piece of pieces) {
    yield piece;
    sent += piece.length;
    onProgress(sent);
  }
}

/** How much of an interrupted upload the registry has; null if it has to start again. */
async function resumeUpload(
  destination: Destination,
  location: URL,
  blob: StoredBlob,
  signal: AbortSignal,
): Promise<{ location: URL; sentBytes: number; isResumed: true } | null> {
  // Whatever prevents this request is reported by the one that starts a new upload.
  const response = await requestFrom(destination, {
    method: 'GET',
    url: location,
    headers: {},
    signal,
  }).catch(() => null);
  if (response === null) return null;
  response.body.resume();
  const last = Number(
    /^(?:bytes=)?0-(\d+)$/.exec(String(response.headers['range'] ?? ''))?.[1] ?? Number.NaN,
  );
  if (response.status !== 204 || !Number.isSafeInteger(last) || last >= blob.sizeBytes) return null;
  // NOTE: `0-0` may mean zero bytes or one.
  return {
    location: locationOf(destination, response, location),
    sentBytes: last === 0 ? 0 : last + 1,
    isResumed: true,
  };
}

async function pushManifest(
  destination: Destination,
  target: string,
  manifest: { readonly mediaType: string; readonly digest: string; readonly body: Uint8Array },
  signal: AbortSignal,
): Promise<void> {
  const response = await requestWithRetries(destination, {
    method: 'PUT',
    what: `manifests/${target}`,
    headers: { 'content-type': manifest.mediaType, 'content-length': String(manifest.body.length) },
    body: manifest.body,
    signal,
  });
  if (!isSuccess(response))
    throw await refusal(destination, response, { what: `storing the manifest of ${target}`, signal });
  response.body.resume();
  const declared = response.headers['docker-content-digest'];
  if (typeof declared === 'string' && declared !== manifest.digest)
    throw new AppError({
      code: 'ENGINE_DIGEST_MISMATCH',
      message:
        `${destination.endpoint.base.host} stored the manifest of ${destination.name}:${target} as ` +
        `${declared}, not as ${manifest.digest}`,
      hint: 'something between this node and the registry modifies the data',
    });
}

type SmallRequest = {
  readonly method: RegistryRequest['method'];
  readonly what: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
  readonly mountFrom?: string;
  readonly signal: AbortSignal;
};

/** For requests that can be repeated: retries after lost connections, and if the registry is busy. */
async function requestWithRetries(
  destination: Destination,
  request: SmallRequest,
): Promise<RegistryResponse> {
  const { what, mountFrom, ...rest } = request;
  const url = new URL(`v2/${destination.repository}/${what}`, destination.endpoint.base);
  for (let attempt = 0; ; attempt += 1) {
    const isLast = attempt + 1 >= attemptsMax;
    try {
      const response = await requestFrom(
        destination,
        { ...rest, url, silenceMs: commitSilenceMs },
        mountFrom,
      );
      if (isLast || !isBusy(response)) return response;
      response.body.resume();
    } catch (error) {
      request.signal.throwIfAborted();
      if (isLast || !(isAppError(error, 'ENGINE_REGISTRY_DOWN') || isTemporary(error)))
        throw isAppError(error) ? error : destination.requests.unreachable(destination.endpoint, error);
    }
    await destination.requests.pause(attempt, request.signal);
  }
}

async function requestFrom(
  destination: Destination,
  request: RegistryRequest,
  mountFrom?: string,
): Promise<RegistryResponse> {
  return await destination.requests.send(
    destination.endpoint,
    accessOf(destination, mountFrom),
    request,
  );
}

function accessOf(destination: Destination, mountFrom?: string): RegistryAccess {
  return {
    repository: destination.repository,
    isPush: true,
    ...(mountFrom === undefined ? {} : { mountFrom }),
  };
}

/**
 * The URL to continue the upload, which may be on another host, but never changes from HTTPS to plain HTTP.
 */
function locationOf(destination: Destination, response: RegistryResponse, former?: URL): URL {
  response.body.resume();
  const text = response.headers.location ?? former?.href ?? '';
  const url = text !== '' && URL.canParse(text, response.url.href) ? new URL(text, response.url) : null;
  if (
    url !== null &&
    (url.protocol === 'https:' ||
      (url.protocol === 'http:' && destination.endpoint.base.protocol === 'http:'))
  )
    return url;
  throw new AppError({
    code: 'ENGINE_REGISTRY_ANSWER',
    message: `${destination.endpoint.base.host} did not return an upload URL for ${destination.name}`,
    hint:
      url === null
        ? undefined
        : 'it returned a plain HTTP URL although it uses HTTPS: check the external URL in its configuration',
  });
}

async function refusal(
  destination: Destination,
  response: RegistryResponse,
  { what, signal }: { readonly what: string; readonly signal: AbortSignal },
): Promise<AppError> {
  const { host } = destination.endpoint.base;
  const said = await readReason(response);
  const reason = withReason(`status ${response.status} while ${what}`, said);
  if (response.status === 403)
    return await destination.requests.denied(destination.endpoint, accessOf(destination), said, signal);
  if (isBusy(response))
    return new AppError({
      code: 'ENGINE_REGISTRY_DOWN',
      message: `${host} returned ${reason}`,
      hint: 'push again later to resume',
    });
  return new AppError({
    code: 'ENGINE_PUSH_REFUSED',
    message: `${host} rejected ${destination.name} with ${reason}`,
  });
}

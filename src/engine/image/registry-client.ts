import type { ImageReference } from '../../base/image-reference.ts';
import { familiarText, referenceText } from '../../base/image-reference.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import { retryAfterMs } from '../../base/failure.ts';
import { limits } from '../../base/limits.ts';
import type { Log } from '../../base/log.ts';
import { acceptedManifests } from './manifest.ts';
import type { Descriptor } from './manifest.ts';
import { errorName } from '../../os/libc.ts';
import { endpointsOf } from './registry-endpoints.ts';
import type { Endpoint } from './registry-endpoints.ts';
import { isBusy, isSuccess, isTemporary, readBody, readReason, withReason } from './registry-http.ts';
import type { RegistryRequest, RegistryResponse } from './registry-http.ts';
import { openRegistryRequests, type RequestOptions } from './registry-requests.ts';

export type ManifestResponse = {
  readonly body: Buffer;
  readonly contentType: string;
  readonly statedDigest: string;
};

/** The content of a blob from `offset` on, which is 0 if the server ignored the requested position. */
export type BlobResponse = {
  readonly offset: number;
  readonly stream: AsyncIterable<Uint8Array>;
  readonly destroy: () => void;
};

export type RegistryClient = {
  /** The digest of a manifest, by a HEAD request, which Docker Hub does not count as a pull; null if it states none. */
  readonly digest: (
    reference: ImageReference,
    target: string,
    signal: AbortSignal,
  ) => Promise<string | null>;
  readonly manifest: (
    reference: ImageReference,
    target: string,
    signal: AbortSignal,
  ) => Promise<ManifestResponse>;
  readonly blob: (
    reference: ImageReference,
    blob: Descriptor,
    offset: number,
    signal: AbortSignal,
  ) => Promise<BlobResponse>;
  /** A small response. `what`: its path below the repository. `link`: that header. */
  readonly document: (
    reference: ImageReference,
    what: string,
    signal: AbortSignal,
  ) => Promise<{ readonly body: Buffer; readonly link: string }>;
  /** Waits before the next attempt; the delay increases with each attempt, with jitter. */
  readonly pause: (attempt: number, signal: AbortSignal) => Promise<void>;
  readonly close: () => void;
};

export type RegistryOptions = RequestOptions & { readonly log: Log };

/** `what` is the path below the repository. */
type Read = Omit<RegistryRequest, 'url'> & { readonly what: string };

const retryAfterMaxMs = 60_000;
const manifestHeaders = { accept: acceptedManifests.join(', ') };

/** A client for one registry and its mirrors. Tries them in order until one has the content. */
export function openRegistryClient(options: RegistryOptions): RegistryClient {
  const requests = openRegistryRequests(options);
  const { pause } = requests;
  const requestOnce = async (
    endpoint: Endpoint,
    repository: string,
    read: Read,
  ): Promise<RegistryResponse> => {
    const url = new URL(`v2/${repository}/${read.what}`, endpoint.base);
    const response = await requests.send(endpoint, { repository, isPush: false }, { ...read, url });
    if (read.method === 'GET' || isSuccess(response) || isBusy(response)) return response;
    // Not every registry supports HEAD, and only the response to a GET has the reason for a refusal.
    response.body.resume();
    return await requestOnce(endpoint, repository, { ...read, method: 'GET' });
  };

  /** Tries one endpoint until it gives a final answer. */
  const requestFrom = async (
    endpoint: Endpoint,
    repository: string,
    read: Read,
  ): Promise<RegistryResponse> => {
    const { what, signal } = read;
    for (let attempt = 0; ; attempt += 1) {
      const isLast = attempt + 1 >= endpoint.attemptsMax;
      let waitMs = 0;
      try {
        const response = await requestOnce(endpoint, repository, read);
        if (response.status === 200 || response.status === 206) return response;
        const reason = await readReason(response);
        if (response.status === 403)
          throw await requests.denied(endpoint, { repository, isPush: false }, reason, signal);
        if (!isBusy(response) || isLast)
          throw statusError(endpoint, repository, what, response.status, reason);
        waitMs = retryAfterMs(response.headers['retry-after'], options.clock.nowMs());
      } catch (error) {
        signal.throwIfAborted();
        const mayPass = isAppError(error) ? error.code === 'ENGINE_REGISTRY_DOWN' : isTemporary(error);
        if (isLast || !mayPass) throw isAppError(error) ? error : requests.unreachable(endpoint, error);
      }
      options.log.debug('engine.registry-retry', { host: endpoint.base.host, what, attempt });
      if (waitMs > 0) await options.clock.sleep(Math.min(waitMs, retryAfterMaxMs), signal);
      else await pause(attempt, signal);
    }
  };

  const fetchFrom = async (reference: ImageReference, read: Read): Promise<RegistryResponse> => {
    const failures: AppError[] = [];
    for (const endpoint of endpointsOf(reference.domain, options.settings)) {
      try {
        return await requestFrom(endpoint, reference.path, read);
      } catch (error) {
        if (!isAppError(error)) throw error;
        const isPlainNext = !endpoint.isMirror && !endpoint.checksCertificate;
        if (!isPlainNext || errorName(error.cause) !== 'EPROTO') failures.push(error);
        // After a response over HTTPS, the registry is not tried without TLS.
        if (!endpoint.isMirror && error.code !== 'ENGINE_REGISTRY_DOWN') break;
      }
    }
    throw worst(failures, reference);
  };

  return {
    digest: async (reference, target, signal) => {
      const read = { what: `manifests/${target}`, headers: manifestHeaders, signal };
      const response = await fetchFrom(reference, { ...read, method: 'HEAD' });
      await readBody(response, limits.manifestBytesMax);
      const stated = String(response.headers['docker-content-digest']);
      return /^sha256:[0-9a-f]{64}$/.test(stated) ? stated : null;
    },
    manifest: async (reference, target, signal) => {
      const read = { what: `manifests/${target}`, headers: manifestHeaders, signal };
      const response = await fetchFrom(reference, { ...read, method: 'GET' });
      const declared = response.headers['docker-content-digest'];
      return {
        body: await readBody(response, limits.manifestBytesMax),
        contentType: response.headers['content-type'] ?? '',
        statedDigest: typeof declared === 'string' ? declared : '',
      };
    },
    blob: async (reference, blob, offset, signal) => {
      const headers = offset > 0 ? { range: `bytes=${offset}-` } : {};
      const response = await fetchFrom(reference, {
        method: 'GET',
        what: `blobs/${blob.digest}`,
        headers,
        signal,
      });
      return {
        offset: beginOf(response, blob.digest, offset),
        stream: response.body,
        destroy: () => response.body.destroy(),
      };
    },
    document: async (reference, what, signal) => {
      const response = await fetchFrom(reference, { method: 'GET', what, headers: {}, signal });
      const link = String(response.headers['link'] ?? '');
      return { body: await readBody(response, limits.manifestBytesMax), link };
    },
    pause,
    close: () => requests.close(),
  };
}

/**
 * Where the content of a response starts: at the requested offset, or at 0 if the server does not support
 * ranges.
 */
function beginOf(response: RegistryResponse, digest: string, offset: number): number {
  const begun =
    response.status === 206
      ? Number(/^bytes (\d+)-/.exec(response.headers['content-range'] ?? '')?.[1] ?? Number.NaN)
      : 0;
  if (begun === 0 || begun === offset) return begun;
  response.body.destroy();
  throw new AppError({
    code: 'ENGINE_REGISTRY_ANSWER',
    message: `${response.url.host} returned another part of ${digest} than requested`,
  });
}

function statusError(
  endpoint: Endpoint,
  repository: string,
  what: string,
  status: number,
  reason: string,
): AppError {
  const host = endpoint.base.host;
  if (status === 404)
    return new AppError({
      code: 'ENGINE_PULL_NOT_FOUND',
      message: `${host} has no ${subjectOf(repository, what)}`,
      fact: what.startsWith('manifests/') ? { kind: 'manifest-missing' } : undefined,
    });
  if (status === 429)
    return new AppError({
      code: 'ENGINE_PULL_RATE_LIMITED',
      message: withReason(`${host} has reached its pull rate limit`, reason),
      hint: `log in (flotilla login ${endpoint.credentialsOf}), or configure a mirror`,
    });
  if (status >= 500)
    return new AppError({
      code: 'ENGINE_REGISTRY_DOWN',
      message: `${host} returned status ${status}`,
      hint: 'try again later, or configure a mirror',
    });
  return new AppError({
    code: 'ENGINE_REGISTRY_ANSWER',
    message: withReason(`${host} returned status ${status} for ${subjectOf(repository, what)}`, reason),
  });
}

/** `manifests/1` of `library/app` is the image library/app:1. */
function subjectOf(repository: string, what: string): string {
  const [kind = '', id = ''] = what.split('/', 2);
  if (kind === 'tags') return `repository ${repository}`;
  return kind === 'manifests'
    ? `image ${repository}${id.includes(':') ? '@' : ':'}${id}`
    : `layer ${id} of image ${repository}`;
}

/**
 * The error to report if all endpoints failed: a rejection says more than "not found", and that more than
 * "unreachable".
 */
function worst(failures: readonly AppError[], reference: ImageReference): AppError {
  const order = [
    'ENGINE_PULL_DENIED',
    'ENGINE_PULL_RATE_LIMITED',
    'ENGINE_PROXY_FAILED',
    'ENGINE_PULL_NOT_FOUND',
    'ENGINE_REGISTRY_ANSWER',
    'ENGINE_REGISTRY_DOWN',
  ];
  const [first] = [...failures].sort((a, b) => order.indexOf(a.code) - order.indexOf(b.code));
  if (first === undefined)
    throw new AppError({
      code: 'ENGINE_REGISTRY_DOWN',
      message: `no registry is available for ${referenceText(reference)}`,
    });
  const all = [...new Set(failures.map((one) => one.message))].join('; ');
  return new AppError({
    code: first.code,
    message: `${familiarText(reference)} can't be pulled: ${all}`,
    fact:
      failures[0]?.fact?.kind === 'manifest-missing'
        ? { kind: 'not-in-registry', name: familiarText(reference), reason: all }
        : undefined,
    hint: first.hint ?? 'check the name and the tag',
    cause: first,
  });
}

import { Agent as HttpAgent, request as httpRequest } from 'node:http';
import type { ClientRequest, IncomingMessage } from 'node:http';
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https';
import { getCACertificates } from 'node:tls';
import { AppError } from '../../base/app-error.ts';
import { isTemporaryStatus } from '../../base/failure.ts';
import { isRecord, listIn, parseJson, textIn } from '../../base/record.ts';
import { errorName } from '../../os/libc.ts';
import { noProxies, type Proxy, proxyFor, type ProxySettings } from '../../os/outbound/proxy-rules.ts';
import {
  areSystemAuthoritiesTrusted,
  isUnknownAuthority,
  readRegistryCertificates,
  trustSystemAuthorities,
} from '../../os/registry-certificates.ts';
import type { RegistryCertificates } from '../../os/registry-certificates.ts';
import type { Endpoint } from './registry-endpoints.ts';

export type RegistryResponse = {
  readonly status: number;
  readonly headers: IncomingMessage['headers'];
  readonly body: IncomingMessage;
  readonly url: URL;
};

export type RegistryRequest = {
  readonly method: 'GET' | 'HEAD' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';
  readonly url: URL;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array | StreamedBody;
  readonly signal: AbortSignal;
  /** How long the registry may be silent; 30 s by default. */
  readonly silenceMs?: number;
};

/** A body that is read while it is sent, from its beginning for each attempt. */
export type StreamedBody = {
  readonly sizeBytes: number;
  readonly open: () => AsyncIterable<Uint8Array>;
};

/** A connection is closed after this time without data. */
const silenceMs = 30_000;
const redirectsMax = 10;
const reasonBytesMax = 64 * 1024;
const failedUrls = new WeakMap<object, URL>();

export type RegistryHttp = {
  /**
   * Follows redirects. `Authorization` is only sent to the host that it is for. As in Docker, the endpoint's TLS
   * settings also apply to its token service and its storage.
   * Errors: those of the system (`ECONNREFUSED`), Node's `ERR_PROXY_TUNNEL`; ENGINE_REGISTRY_ANSWER for
   * invalid redirects, ENGINE_PROXY_FAILED for a proxy that fails or rejects the credentials.
   */
  readonly send: (endpoint: Endpoint, request: RegistryRequest) => Promise<RegistryResponse>;
  /** The proxy for a URL; null: none. */
  readonly proxyFor: (url: URL) => Proxy | null;
  readonly close: () => void;
};

const dockerCertificatesDir = '/etc/docker/certs.d';

export function openRegistryHttp(
  proxies: ProxySettings = noProxies,
  certificatesDir: string = dockerCertificatesDir,
): RegistryHttp {
  const direct = openAgents(null);
  // Connections through a proxy are reused, like direct ones.
  const throughProxy = new Map<string, Agents>();
  const agentsFor = (proxy: Proxy | null): Agents => {
    if (proxy === null) return direct;
    if (proxy.url === null)
      throw new AppError({
        code: 'ENGINE_PROXY_FAILED',
        message: `the proxy for registries can't be used: ${proxy.name}`,
        hint: 'use http://host:port or https://host:port; percent-encode a user name and password in it',
      });
    const url = proxy.url.reveal();
    const agents = throughProxy.get(url) ?? openAgents(url);
    throughProxy.set(url, agents);
    return agents;
  };
  const certificates = new Map<string, TlsOptions>();
  const tlsFor = (endpoint: Endpoint, url: URL): TlsOptions => {
    const hosts = [...new Set([url.host, endpoint.base.host])];
    const known =
      certificates.get(hosts.join()) ??
      tlsOptions(hosts.map((host) => readRegistryCertificates(certificatesDir, host)));
    certificates.set(hosts.join(), known);
    return known;
  };
  const once = async (endpoint: Endpoint, request: RegistryRequest): Promise<RegistryResponse> => {
    const proxy = proxyFor(request.url, proxies);
    const agents = agentsFor(proxy);
    const https = endpoint.checksCertificate ? agents.checked : agents.unchecked;
    const response =
      request.url.protocol === 'http:'
        ? await send(request, agents.plain, {})
        : await withKnownAuthorities(() => send(request, https, tlsFor(endpoint, request.url)));
    if (response.status !== 407 || proxy === null) return response;
    response.body.destroy();
    throw proxyRefusal(proxy, request.url, `status ${response.status}`);
  };
  return {
    proxyFor: (url) => proxyFor(url, proxies),
    send: async (endpoint, first) => {
      let request = first;
      for (let redirectCount = 0; ; redirectCount += 1) {
        const response = await once(endpoint, request);
        const location = response.headers.location;
        if (
          response.status < 300 ||
          response.status >= 400 ||
          response.status === 304 ||
          location === undefined
        )
          return response;
        response.body.resume();
        request = redirected(request, location, redirectCount);
      }
    },
    close: () => {
      for (const { plain, checked, unchecked } of [direct, ...throughProxy.values()])
        for (const agent of [plain, checked, unchecked]) agent.destroy();
    },
  };
}

type TlsOptions = { readonly ca?: string[]; readonly cert?: string; readonly key?: string };

/** NOTE: a list of certificate authorities replaces the default one, so it has to include it. */
function tlsOptions(found: readonly RegistryCertificates[]): TlsOptions {
  const authorities = found.flatMap((one) => one.authorities);
  const client = found.find((one) => one.client !== null)?.client ?? null;
  return {
    ...(authorities.length === 0 ? {} : { ca: [...getCACertificates('default'), ...authorities] }),
    ...(client === null ? {} : { cert: client.certificate, key: client.key }),
  };
}

/** If the certificate authority is unknown, tries again once with those of this machine. */
async function withKnownAuthorities<T>(work: () => Promise<T>): Promise<T> {
  const wasComplete = areSystemAuthoritiesTrusted();
  try {
    return await work();
  } catch (error) {
    if (wasComplete || !isUnknownAuthority(error)) throw error;
    trustSystemAuthorities();
    return await work();
  }
}

type Agents = {
  readonly plain: HttpAgent;
  readonly checked: HttpsAgent;
  readonly unchecked: HttpsAgent;
};

/** NOTE: this code decides which requests use a proxy, because Node does not support networks in NO_PROXY. */
function openAgents(proxyUrl: string | null): Agents {
  const options = {
    keepAlive: true,
    maxSockets: 16,
    maxFreeSockets: 4,
    timeout: silenceMs,
    ...(proxyUrl === null ? {} : { proxyEnv: { http_proxy: proxyUrl, https_proxy: proxyUrl } }),
  };
  return {
    plain: new HttpAgent(options),
    checked: new HttpsAgent(options),
    unchecked: new HttpsAgent({ ...options, rejectUnauthorized: false }),
  };
}

/** Node's error message contains the proxy's complete URL, so it is not used. */
export function proxyRefusal(proxy: Proxy, url: URL, reason: string): AppError {
  return new AppError({
    code: 'ENGINE_PROXY_FAILED',
    message: `the proxy ${proxy.name} refused the connection to ${url.host}: ${reason}`,
    hint:
      'check the proxy and its credentials in HTTPS_PROXY and HTTP_PROXY (docs/configuration.md), ' +
      'or name the registry in NO_PROXY',
  });
}

function redirected(request: RegistryRequest, location: string, redirectCount: number): RegistryRequest {
  if (redirectCount >= redirectsMax || !URL.canParse(location, request.url.href))
    throw badRedirect(request.url, redirectCount >= redirectsMax ? 'in circles' : 'to an invalid URL');
  const url = new URL(location, request.url);
  if (url.protocol !== 'https:' && !(url.protocol === 'http:' && request.url.protocol === 'http:'))
    throw badRedirect(request.url, `to ${url.protocol}, which is not encrypted`);
  // NOTE: a token for one host must never be sent to another one, or to another port (CVE-2020-15157).
  const headers =
    url.origin === request.url.origin
      ? request.headers
      : Object.fromEntries(
          Object.entries(request.headers).filter(([name]) => name.toLowerCase() !== 'authorization'),
        );
  return { ...request, url, headers };
}

function badRedirect(url: URL, where: string): AppError {
  return new AppError({
    code: 'ENGINE_REGISTRY_ANSWER',
    message: `the registry ${url.host} redirects ${where}`,
  });
}

function send(
  message: RegistryRequest,
  agent: HttpAgent | HttpsAgent,
  tls: TlsOptions,
): Promise<RegistryResponse> {
  return new Promise((resolve, reject) => {
    const { body } = message;
    const isStreamed = typeof body === 'object' && 'open' in body;
    const headers = {
      'user-agent': 'flotilla',
      ...(isStreamed ? { 'content-length': String(body.sizeBytes) } : {}),
      ...message.headers,
    };
    const timeoutMs = message.silenceMs ?? silenceMs;
    const options = {
      ...tls,
      method: message.method,
      headers,
      agent,
      signal: message.signal,
      timeout: timeoutMs,
    };
    const onResponse = (response: IncomingMessage): void =>
      resolve({
        status: response.statusCode ?? 0,
        headers: response.headers,
        body: response,
        url: message.url,
      });
    const request =
      message.url.protocol === 'http:'
        ? httpRequest(message.url, options, onResponse)
        : httpsRequest(message.url, options, onResponse);
    request.on('timeout', () =>
      request.destroy(
        Object.assign(new Error(`no data for ${timeoutMs / 1000} s`), { code: 'ETIMEDOUT' }),
      ),
    );
    request.on('error', (error) => {
      failedUrls.set(error, message.url);
      reject(error);
    });
    if (isStreamed)
      sendStream(request, body).catch((error: unknown) =>
        request.destroy(error instanceof Error ? error : new Error(String(error))),
      );
    else request.end(body);
  });
}

/**
 * Stops if the response arrives before everything is sent: that is a rejection, and the connection can't be
 * reused.
 */
async function sendStream(request: ClientRequest, body: StreamedBody): Promise<void> {
  let isAnswered = false;
  request.once('response', (response: IncomingMessage) => {
    isAnswered = true;
    response.once('end', () => {
      if (!request.writableEnded) request.destroy();
    });
  });
  for await (const piece of body.open()) {
    if (isAnswered || request.destroyed) return;
    if (!request.write(piece)) await drained(request);
  }
  if (!isAnswered) request.end();
}

function drained(request: ClientRequest): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      for (const event of ['drain', 'close', 'response']) request.off(event, done);
      resolve();
    };
    for (const event of ['drain', 'close', 'response']) request.once(event, done);
  });
}

/** Reads the whole body; fails if it exceeds the limit. */
export async function readBody(response: RegistryResponse, bytesMax: number): Promise<Buffer> {
  const parts: Buffer[] = [];
  let size = 0;
  for await (const part of response.body) {
    const chunk = Buffer.from(part);
    size += chunk.length;
    if (size > bytesMax) {
      response.body.destroy();
      throw new AppError({
        code: 'ENGINE_REGISTRY_ANSWER',
        message:
          `the registry ${response.url.host} returned more than ${bytesMax} bytes instead of a ` +
          'small document',
      });
    }
    parts.push(chunk);
  }
  return Buffer.concat(parts);
}

/** What a registry says about a refusal, as one short printable line. Source: distribution-spec, "Error Codes". */
export async function readReason(response: RegistryResponse): Promise<string> {
  // The status is the answer; a body that is too large or incomplete only explains nothing.
  const text = await readBody(response, reasonBytesMax).then(String, () => '');
  const value = parseJson(text);
  const messages = (isRecord(value) ? (listIn(value, 'errors') ?? []) : [])
    .filter(isRecord)
    .map((one) => textIn(one, 'message') || textIn(one, 'code'));
  return (messages.join('; ') || (isRecord(value) && textIn(value, 'details')) || text)
    .replace(/[^\x21-\x7e]+/g, ' ')
    .slice(0, 400)
    .trim();
}

/** `text`, followed by the registry's reason if it gave one. */
export function withReason(text: string, reason: string): string {
  return reason === '' ? text : `${text}: ${reason}`;
}

export function isSuccess({ status }: RegistryResponse): boolean {
  return status >= 200 && status < 300;
}

/** Whether the same request may succeed later. */
export function isBusy({ status }: RegistryResponse): boolean {
  return isTemporaryStatus(status);
}

/** The URL whose request failed with a system error: after a redirect or a challenge, it is on another host. */
export function failedUrl(error: unknown): URL | undefined {
  return error instanceof Error ? failedUrls.get(error) : undefined;
}

/** Whether another attempt may help: the connection was interrupted, or DNS failed temporarily. */
export function isTemporary(error: unknown): boolean {
  const name = errorName(error) ?? '';
  if (name === 'ERR_PROXY_TUNNEL') return (tunnelStatus(error) ?? 500) >= 500;
  return [
    'ECONNREFUSED',
    'ECONNRESET',
    'EPIPE',
    'ETIMEDOUT',
    'EAI_AGAIN',
    'ENETUNREACH',
    'EHOSTUNREACH',
    'ECONNABORTED',
    'ERR_STREAM_PREMATURE_CLOSE',
  ].includes(name);
}

/** The status with which a proxy rejected the connection; null for other errors. */
export function tunnelStatus(error: unknown): number | null {
  return error instanceof Error && 'statusCode' in error && typeof error.statusCode === 'number'
    ? error.statusCode
    : null;
}

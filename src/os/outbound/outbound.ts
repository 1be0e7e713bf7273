import { once } from 'node:events';
import { Agent as HttpAgent, type IncomingMessage, request as httpRequest } from 'node:http';
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https';
import { buffer } from 'node:stream/consumers';
import type { Secret } from '../../base/secret.ts';
import { trustSystemAuthorities } from '../registry-certificates.ts';
import { proxyFor, type ProxySettings } from './proxy-rules.ts';

/** Connects through the proxy, if there is one. Without `ca`, it trusts the certificate authorities of this machine. */
export function httpsAgent(proxy: Secret | null, roots: { readonly ca?: string } = {}): HttpsAgent {
  if (roots.ca === undefined) trustSystemAuthorities();
  return new HttpsAgent({ ...roots, ...agentOptionsOf(proxy) });
}

function agentOptionsOf(proxy: Secret | null): { proxyEnv?: Record<string, string> } {
  return proxy === null ? {} : { proxyEnv: { http_proxy: proxy.reveal(), https_proxy: proxy.reveal() } };
}

/**
 * Like `fetch`, with the daemon's proxies and this machine's certificate authorities. It follows no redirects.
 * With `reasonBytesMax`, it only reads the beginning of a body, and only that of a refusal.
 */
export async function fetchOutside(
  proxies: ProxySettings,
  url: string,
  { reasonBytesMax, ...init }: RequestInit & { readonly reasonBytesMax?: number } = {},
): Promise<Response> {
  const given = new Request(url, init);
  const proxy = proxyFor(new URL(url), proxies);
  if (proxy?.url === null) throw new Error(`the proxy can't be used: ${proxy.name}`);
  const [isTls, via] = [given.url.startsWith('https:'), proxy?.url ?? null];
  const body = Buffer.from(await given.arrayBuffer());
  const request = (isTls ? httpsRequest : httpRequest)(url, {
    method: given.method,
    headers: Object.fromEntries(given.headers),
    agent: isTls ? httpsAgent(via) : new HttpAgent(agentOptionsOf(via)),
    signal: init.signal ?? undefined,
  });
  // NOTE: an error after the response has begun also ends its body.
  const [response] = (await once(request.on('error', () => undefined).end(body), 'response')) as [
    IncomingMessage,
  ];
  const content = await (reasonBytesMax === undefined
    ? buffer(response)
    : readReason(response, reasonBytesMax));
  const headers = Object.entries(response.headersDistinct).flatMap(([name, values = []]) =>
    values.map((value): [string, string] => [name, value]),
  );
  return new Response(content.length === 0 ? null : content, {
    status: response.statusCode ?? 502,
    headers,
  });
}

/** The status alone decides, even if the body breaks off or never ends. */
async function readReason(response: IncomingMessage, bytesMax: number): Promise<Buffer<ArrayBuffer>> {
  let body = Buffer.alloc(0);
  try {
    if ((response.statusCode ?? 0) >= 400)
      for await (const chunk of response) {
        body = Buffer.concat([body, chunk]);
        if (body.length >= bytesMax) break;
      }
  } catch {
    // The reason is what has arrived so far.
  }
  response.destroy();
  return body;
}

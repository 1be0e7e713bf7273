import { isTemporaryStatus, retryAfterMs } from '../../base/failure.ts';
import { isRecord, parseJson } from '../../base/record.ts';
import { type KeptName, recordTtlSeconds, recordTypeOf } from '../../model/dns-records/kept-name.ts';
import { fetchOutside } from '../../os/outbound/outbound.ts';
import type { NodeParts } from '../context.ts';
import { aliasError, plainIp, wildcardOf, type Zone, zoneError } from './zone.ts';

// Source: Cloudflare's API reference, "Zones", "DNS Records" and "Rate limits".

type Parts = Pick<NodeParts, 'clock' | 'proxies'>;
type Wanted = Pick<KeptName, 'credentials'> & { readonly name: string; readonly apiUrl?: string };
type Item = Readonly<Record<string, unknown>>;
type Call = { readonly method: string; readonly path: string; readonly body?: object };
type Send = (call: Call, signal: AbortSignal) => Promise<Item>;
type Found = {
  readonly id: string;
  readonly ip: string;
  readonly ttl: number;
  readonly isProxied: boolean;
};

/** The list of zones allows no more. */
const pageSize = 50;
const pagesMax = 20;
/** The TTL of a record behind Cloudflare's proxy. It is also the default, and then means five minutes. */
const automaticTtl = 1;
const automaticTtlSeconds = 300;

export function cloudflareZone(parts: Parts, wanted: Wanted): Zone {
  const { name, credentials, apiUrl = 'https://api.cloudflare.com/client/v4' } = wanted;
  const tokenFor = (use: string): string | undefined =>
    credentials[`CLOUDFLARE_${use}_API_TOKEN`] || credentials[`CF_${use}_API_TOKEN`];
  const dnsToken = tokenFor('DNS') ?? '';
  const send = sender(parts, apiUrl, dnsToken);
  let zoneId: string | undefined;
  const recordsPath = async (signal: AbortSignal): Promise<string> => {
    zoneId ??= await findZone(sender(parts, apiUrl, tokenFor('ZONE') || dnsToken), name, signal);
    return `/zones/${encodeURIComponent(zoneId)}/dns_records`;
  };
  const recordsOf = async (owner: string, signal: AbortSignal): Promise<Item[]> =>
    (await listAll(send, `${await recordsPath(signal)}?name.exact=${owner}`, signal)).filter(
      (one) => one['name'] === owner,
    );
  const find = async (signal: AbortSignal): Promise<Found[]> =>
    addressesIn(await recordsOf(name, signal), name);
  return {
    read: async (signal) =>
      (await find(signal)).map(({ ip, ttl, isProxied }) => ({
        ip,
        ttlSeconds: isProxied ? null : ttl === automaticTtl ? automaticTtlSeconds : ttl,
      })),
    isCoveredByWildcard: async (signal) =>
      (await recordsOf(name, signal)).length === 0 &&
      (await recordsOf(wildcardOf(name), signal)).length > 0,
    edit: async ({ put, remove }, signal) => {
      const path = await recordsPath(signal);
      const present = await find(signal);
      const pathOf = ({ id }: Found): string => `${path}/${encodeURIComponent(id)}`;
      // NOTE: a batch deletes first, and doesn't reach the name servers at once. So each record gets a call.
      for (const ip of put) {
        const known = present.find((one) => one.ip === ip);
        const proxied = known?.isProxied ?? present.some((one) => one.isProxied);
        const ttl = proxied ? automaticTtl : recordTtlSeconds;
        const call =
          known === undefined
            ? { method: 'POST', path, body: { type: recordTypeOf(ip), name, content: ip, ttl, proxied } }
            : { method: 'PATCH', path: pathOf(known), body: { type: recordTypeOf(ip), name, ttl } };
        await send(call, signal);
      }
      for (const one of present.filter(({ ip }) => remove.includes(ip)))
        await send({ method: 'DELETE', path: pathOf(one) }, signal);
    },
  };
}

/** The zone with the longest name that this name ends with. */
async function findZone(send: Send, name: string, signal: AbortSignal): Promise<string> {
  const labels = name.split('.');
  for (let first = 0; first < labels.length - 1; first += 1) {
    const zones = await listAll(send, `/zones?name=${labels.slice(first).join('.')}`, signal);
    // Another account may have begun to add the same domain.
    const zone = zones.find((one) => one['status'] === 'active') ?? zones[0];
    if (zone !== undefined) return String(zone['id']);
  }
  throw zoneError(`the token has no zone for ${name}`, tokenHint);
}

async function listAll(send: Send, path: string, signal: AbortSignal): Promise<Item[]> {
  const items: Item[] = [];
  for (let page = 1; page <= pagesMax; page += 1) {
    const answer = await send(
      { method: 'GET', path: `${path}&per_page=${pageSize}&page=${page}` },
      signal,
    );
    const info = answer['result_info'];
    items.push(...itemsOf(answer['result']));
    if (!isRecord(info) || !(page < Number(info['total_pages']))) return items;
  }
  throw zoneError(`a list has more than ${pagesMax} pages`, 'keep a name with fewer records');
}

function addressesIn(own: readonly Item[], name: string): Found[] {
  const alias = own.find((one) => one['type'] === 'CNAME');
  if (alias !== undefined) throw aliasError(name, String(alias['content']));
  return own
    .filter((one) => one['type'] === 'A' || one['type'] === 'AAAA')
    .map((one) => ({
      id: String(one['id']),
      ip: plainIp(String(one['content'])),
      ttl: Number(one['ttl']),
      isProxied: one['proxied'] === true,
    }));
}

const tokenHint = 'use an API token with the permissions Zone:Read and DNS:Edit for this zone';

function sender({ clock, proxies }: Parts, apiUrl: string, token: string): Send {
  return async ({ method, path, body }, signal) => {
    const response = await fetchOutside(proxies, `${apiUrl}${path}`, {
      method,
      headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
      signal,
    });
    const json = parseJson(await response.text());
    if (response.ok && isRecord(json) && json['success'] !== false) return json;
    const reasons = itemsOf(isRecord(json) ? json['errors'] : []).map((one) => String(one['message']));
    throw zoneError(
      [`status ${response.status}`, ...reasons].join(': '),
      isTemporaryStatus(response.status) ? 'try again later' : tokenHint,
      retryAfterMs(response.headers.get('retry-after'), clock.nowMs()),
    );
  };
}

function itemsOf(list: unknown): Item[] {
  return Array.isArray(list) ? list.filter(isRecord) : [];
}

import { once } from 'node:events';
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { cloudflareZone } from '../../src/actions/dns-records/cloudflare.ts';
import { realClock } from '../../src/os/real-clock.ts';
import { noProxies } from '../../src/os/outbound/proxy-rules.ts';

const name = 'shop.example.co.uk';
const { signal } = new AbortController();
const address = (content, more = {}) => ({ type: 'A', name, content, ttl: 1, proxied: false, ...more });

/** A server that follows Cloudflare's API reference. `refusals` are its next responses. */
async function cloudflare(given, credentials = { CF_DNS_API_TOKEN: 'token' }) {
  let ids = 0;
  const records = given.map((one) => ({ ...one, id: `r${(ids += 1)}` }));
  const refusals = [];
  const countsAfterCalls = [];
  const refuse = (status, code, message) => [
    status,
    { success: false, errors: [{ code, message }], result: null },
  ];
  const accept = (result, more = {}) => [
    200,
    { success: true, errors: [], messages: [], result, ...more },
  ];
  const paged = (all, query) => {
    const [page, size] = [Number(query.get('page') ?? 1), Number(query.get('per_page') ?? 20)];
    const result_info = {
      page,
      per_page: size,
      total_count: all.length,
      total_pages: Math.ceil(all.length / size),
    };
    return accept(all.slice((page - 1) * size, page * size), { result_info });
  };
  const answer = async (request) => {
    const { pathname, searchParams: query } = new URL(request.url, 'http://localhost');
    if (refusals.length > 0) return refusals.shift();
    if (request.headers.authorization !== 'Bearer token')
      return refuse(403, 10000, 'Authentication error');
    if (pathname === '/zones') {
      const zones = ['pending', 'active'].map((status) => ({
        id: status,
        status,
        name: 'example.co.uk',
      }));
      return paged(
        zones.filter((one) => one.name === query.get('name')),
        query,
      );
    }
    const [, zone, id] = /^\/zones\/(\w+)\/dns_records\/?(\w*)$/.exec(pathname) ?? [];
    if (zone !== 'active') return refuse(404, 7003, 'Could not route to this path');
    if (request.method === 'GET')
      return paged(
        records.filter((one) => one.name === query.get('name.exact')),
        query,
      );
    const index = records.findIndex((one) => one.id === id);
    if (request.method !== 'POST' && index < 0) return refuse(404, 81044, 'Record does not exist.');
    if (request.method === 'DELETE') return accept({ id: records.splice(index, 1)[0].id });
    const body = await json(request);
    if (body.ttl !== 1 && body.ttl < 60) return refuse(400, 9021, 'Invalid TTL.');
    if (request.method === 'PATCH') return accept(Object.assign(records[index], body));
    if (records.some((one) => one.name === body.name && one.content === body.content))
      return refuse(400, 81058, 'An identical record already exists.');
    records.push({ ...body, id: `r${(ids += 1)}` });
    return accept(records.at(-1));
  };
  const respond = async (request, response) => {
    const [status, body, headers = {}] = await answer(request);
    countsAfterCalls.push(records.length);
    response.writeHead(status, headers).end(typeof body === 'string' ? body : JSON.stringify(body));
  };
  const server = createServer((...pair) => void respond(...pair)).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  const apiUrl = `http://127.0.0.1:${server.address().port}`;
  const open = (wanted = name) =>
    cloudflareZone({ clock: realClock, proxies: noProxies }, { name: wanted, credentials, apiUrl });
  return { records, refusals, countsAfterCalls, refuse, open };
}

test('a wildcard only covers a name without any record', async () => {
  const wildcard = address('192.0.2.1', { name: name.replace(/^[^.]+/, '*') });
  const isCovered = async (records) => (await cloudflare(records)).open().isCoveredByWildcard(signal);
  expect(await isCovered([wildcard])).toBe(true);
  expect(await isCovered([wildcard, address('text', { type: 'TXT' })])).toBe(false);
  expect(await isCovered([])).toBe(false);
});

test('the addresses of a name are read from all pages of the active zone', async () => {
  const texts = Array.from({ length: 110 }, (_, index) => ({ type: 'TXT', name, content: `${index}` }));
  const { open } = await cloudflare([
    address('192.0.2.1'),
    address('192.0.2.9', { name: `www.${name}` }),
    ...texts,
    address('2001:0DB8:0::1', { type: 'AAAA', ttl: 3600 }),
  ]);
  expect(await open().read(signal)).toEqual([
    { ip: '192.0.2.1', ttlSeconds: 300 },
    { ip: '2001:db8::1', ttlSeconds: 3600 },
  ]);
});

test('an edit adds before it removes, and can be repeated', async () => {
  const { open, records, countsAfterCalls } = await cloudflare([address('192.0.2.1')]);
  const edit = { put: ['192.0.2.2', '2001:db8::2'], remove: ['192.0.2.1'] };
  await open().edit(edit, signal);
  await open().edit(edit, signal);
  expect(records).toMatchObject([
    { type: 'A', content: '192.0.2.2', ttl: 60, proxied: false },
    { type: 'AAAA', content: '2001:db8::2', ttl: 60, proxied: false },
  ]);
  expect(countsAfterCalls).not.toContain(0);
});

test("a name behind Cloudflare's proxy stays behind it, and a record keeps its comment", async () => {
  const { open, records } = await cloudflare([
    address('192.0.2.1', { proxied: true, comment: 'first' }),
  ]);
  await open().edit({ put: ['192.0.2.1', '192.0.2.2'], remove: [] }, signal);
  expect(records).toMatchObject([
    { proxied: true, ttl: 1, comment: 'first' },
    { proxied: true, ttl: 1 },
  ]);
  expect((await open().read(signal)).map((one) => one.ttlSeconds)).toEqual([null, null]);
});

test('a rate limit asks for its pause, and other failures say what to do', async () => {
  const { open, refusals, refuse } = await cloudflare([]);
  refusals.push(
    [...refuse(429, 971, 'Please wait'), { 'retry-after': '300' }],
    [502, '<html>Bad gateway</html>'],
  );
  await expect(open().read(signal)).rejects.toMatchObject({
    message: 'status 429: Please wait',
    retryAfterMs: 300_000,
  });
  await expect(open().read(signal)).rejects.toMatchObject({
    message: 'status 502',
    hint: 'try again later',
  });
  refusals.push(refuse(200, 1000, 'Unknown error'));
  await expect(open().read(signal)).rejects.toThrow('status 200: Unknown error');
  await expect(open('shop.example.org').read(signal)).rejects.toThrow(
    'the token has no zone for shop.example.org',
  );
});

test('a wrong token and an alias are refused with their fixes', async () => {
  const wrong = await cloudflare([], { CLOUDFLARE_DNS_API_TOKEN: 'old' });
  await expect(wrong.open().read(signal)).rejects.toMatchObject({
    message: 'status 403: Authentication error',
    hint: expect.stringContaining('DNS:Edit'),
  });
  const alias = await cloudflare([{ type: 'CNAME', name, content: 'example.co.uk' }]);
  await expect(alias.open().read(signal)).rejects.toMatchObject({
    hint: expect.stringContaining('keep example.co.uk'),
  });
});

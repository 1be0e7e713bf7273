import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import * as http from 'node:http';
import * as http2 from 'node:http2';
import * as https from 'node:https';
import { expect, test } from 'vitest';
import { WebSocket } from 'ws';
import { buildConfig } from '../../../src/ingress/haproxy-config.ts';
import { findHaproxy } from '../../../src/ingress/requirements.ts';
import { ingressDefaults } from '../../../src/model/ingress/ingress.ts';
import { oddRoute, routed, server, withFiles } from '../../ingress/routed.ts';
import { fc } from '../../property.ts';
import {
  a,
  apply,
  ask,
  b,
  ca,
  dir,
  get,
  grpc,
  held,
  httpsPort,
  listen,
  namesOf,
  patiently,
  plain,
  proxy,
  secure,
  subjectFor,
  workerPid,
} from './proxy-fixture.ts';

// Which container gets a request. The tests build on each other.

test('host and longest path choose the service', async () => {
  await apply(
    routed(
      'web',
      [
        { host: 'shop.test', redirect_from: ['www.shop.test'] },
        { host: '*.any.test', tls: 'internal' },
      ],
      [server('a', a)],
    ),
    routed(
      'api',
      [
        { host: 'shop.test', path: '/api', strip_path: true },
        { host: 'own.any.test', path: '/v1' },
      ],
      [server('b', b)],
    ),
    routed('tls', [{ host: 'shop.test', path: '/api/old', protocol: 'https' }], [server('s', secure)]),
    routed('none', plain, []),
  );
  for (const [url, seen] of Object.entries({
    'https://shop.test/': { name: 'a', url: '/' },
    'https://shop.test:8443/apix': { name: 'a', url: '/apix' },
    'https://shop.test/api': { name: 'b', url: '/', 'x-forwarded-prefix': '/api' },
    'https://shop.test/api/x/y?z=/api': { name: 'b', url: '/x/y?z=/api' },
    'https://shop.test/api/old/1': { name: 'secure', url: '/api/old/1' },
    'https://team.any.test/v1': { name: 'a' },
    'https://own.any.test/v1': { name: 'b', url: '/v1' },
  }))
    expect((await get(url)).seen, url).toMatchObject(seen);
  expect((await get('https://shop.test', { headers: { host: 'SHOP.test.' } })).seen.name).toBe('a');
  expect((await get('https://shop.test', { headers: { host: 'shop.test/api' } })).status).toBeOneOf([
    400, 404,
  ]);
  for (const url of ['https://own.any.test/v2', 'http://a.b.any.test', 'http://other.test'])
    expect((await get(url)).status, url).toBe(404);
  expect(await subjectFor('broken.test')).toBe('default.invalid');
});

test('HTTP is redirected to HTTPS, except for the challenges of ACME', async () => {
  const location = `https://shop.test:${httpsPort}/api/x?y=1`;
  for (const url of [
    'http://shop.test:81/api/x?y=1',
    'http://www.shop.test/api/x?y=1',
    'https://www.shop.test/api/x?y=1',
  ])
    expect(await get(url), url).toMatchObject({ status: 308, headers: { location } });
  const challenge = '/.well-known/acme-challenge/to-ken_1';
  for (const host of ['shop.test', 'www.shop.test'])
    expect((await get(`http://${host}${challenge}`)).text).toBe('to-ken_1.thumb-print_1');
  expect((await get(`http://shop.test${challenge}%3Cb%3E`)).status).toBe(308);
  expect((await get(`http://team.any.test${challenge}`)).status).toBe(308);
  expect((await get(`http://other.test${challenge}`)).status).toBe(404);
});

test('containers come and go without a reload, and a cookie keeps a client with its own', async () => {
  const sticky = [{ ...plain[0], sticky: true }];
  await apply(routed('web', sticky, [server('a', a), server('b', b, { state: 'running' })]));
  const pid = await workerPid();
  expect(await namesOf('http://plain.test')).toEqual(['a']);
  await apply(routed('web', sticky, [server('a', a, { state: 'leaving' }), server('c', b)]));
  const cookie = (await get('http://plain.test')).headers['set-cookie']?.[0]?.split(';')[0];
  expect(await namesOf('http://plain.test')).toEqual(['b']);
  await apply(routed('web', sticky, [server('d', a), server('c', b)]));
  expect(await namesOf('http://plain.test')).toEqual(['a', 'b']);
  expect(await namesOf('http://plain.test', { headers: { cookie } })).toEqual(['b']);
  await apply(routed('web', sticky, [server('d', a)]));
  expect(await namesOf('http://plain.test', { headers: { cookie } })).toEqual(['a']);
  await expect.poll(() => proxy.command('@1 show servers state'), patiently).not.toMatch(/ [abc] 127/);
  expect(await workerPid()).toBe(pid);
});

test('WebSockets, streams and gRPC pass in both directions, and outlast a reload', async () => {
  const services = [
    routed('web', [{ host: 'shop.test' }], [server('a', a)]),
    routed('rpc', [{ host: 'shop.test', path: '/shop.Cart', protocol: 'grpc' }], [server('g', grpc)]),
  ];
  await apply(...services);
  const origin = `127.0.0.1:${httpsPort}`;
  const identity = { ca, servername: 'shop.test' };
  const socket = new WebSocket(`wss://${origin}/`, { ...identity, headers: { host: 'shop.test' } });
  await once(socket, 'open');
  const stream = await ask('https://shop.test/stream');
  expect(String((await once(stream, 'data'))[0])).toBe('first');
  const session = http2.connect(`https://${origin}`, identity);
  const call = session.request({
    ':authority': 'shop.test',
    ':method': 'POST',
    ':path': '/shop.Cart/Add',
    te: 'trailers',
  });
  call.write('one');
  expect(String((await once(call, 'data'))[0])).toBe('one');

  const pid = await workerPid();
  await apply(...services, routed('more', plain, [server('b', b)]));
  expect(await workerPid()).not.toBe(pid);
  socket.send('still there');
  expect(String((await once(socket, 'message'))[0])).toBe('still there');
  held.pop()?.end('last');
  expect(String((await once(stream, 'data'))[0])).toBe('last');
  expect((await once(call.end(), 'trailers'))[0]['grpc-status']).toBe('0');
  socket.close();
  session.close();
});

test('a former worker passes requests on a kept connection to the current one, with their scheme', async () => {
  const agent = new https.Agent({ keepAlive: true, maxSockets: 1 });
  await apply(routed('web', [{ host: 'shop.test' }], [server('a', a)]));
  expect((await get('https://shop.test/', { agent })).seen.name).toBe('a');
  await apply(routed('web', [{ host: 'shop.test' }, ...plain], [server('b', b)]));
  expect((await get('https://shop.test/', { agent })).seen).toMatchObject({
    name: 'b',
    'x-forwarded-proto': 'https',
    'x-forwarded-for': '127.0.0.1',
  });
});

test('HAProxy accepts the configuration of any valid routes', async () => {
  const odd = `${dir}/odd`;
  mkdirSync(odd);
  const services = (await fc.sample(oddRoute, { numRuns: 1_000, seed: 23 })).map((one, index) => {
    const own = { path: '/p', ...one, host: `n${index}.${one.host}` };
    const service = routed(`s${index}`, [own, { host: own.host, tls: own.tls }], [server('a', a)]);
    return withFiles(
      service,
      index % 5 === 0 ? { maintenance: { allow: index % 2 ? [] : ['::1/128'] } } : {},
    );
  });
  expect(services.filter((one) => one.routes.length > 1).length).toBeGreaterThan(200);
  const settings = { ...ingressDefaults, trustedProxies: ['10.0.0.0/8'], syslog: '[::1]:514' };
  const host = {
    dir: odd,
    settings,
    addresses: ['0.0.0.0', '::'],
    user: { uid: 1, gid: 1 },
    threads: 1,
  };
  const { files } = buildConfig(services, { certificates: [], acmeThumbprint: 'x' }, host);
  for (const [name, text] of Object.entries(files)) writeFileSync(`${odd}/${name}`, text);
  expect(Object.values(files).join('')).not.toContain('injected');
  const { status, stderr } = spawnSync(await findHaproxy(), ['-c', '-f', 'haproxy.cfg'], {
    cwd: odd,
    encoding: 'utf8',
  });
  const complaints = stderr
    .split('\n')
    .filter((one) => /^\[(ALERT|WARNING)/.test(one) && !one.includes('no SSL certificate'));
  expect([status, complaints]).toEqual([0, []]);
});

test('while a route has two versions, a static file comes from the one that has it', async () => {
  const asked: string[] = [];
  const [v1, v2] = await Promise.all(
    ['v1', 'v2'].map((name) =>
      listen(
        http.createServer(({ url = '', headers }, response) => {
          asked.push(url);
          if (url.includes(name)) response.end(JSON.stringify({ name, ...headers }));
          else
            response
              .writeHead(url.startsWith('/spa') ? 200 : 404, { 'content-type': 'text/html' })
              .end('page');
        }),
      ),
    ),
  );
  const old = ['a', 'b', 'c', 'd', 'e', 'f'].map((id) => server(id, v1));
  const site = (...servers: typeof old) => routed('web', [{ host: 'shop.test' }], servers);
  const attempts = async (path: string, options = {}) => {
    asked.length = 0;
    expect(await get(`https://shop.test${path}`, options)).toMatchObject({ status: 404, text: 'page' });
    return asked.length;
  };
  await apply(site(...old));
  const pid = await workerPid();
  const next = server('n', v2, { specHash: 'v2' });
  await apply(site(...old, next));
  for (const name of ['v1', 'v2'])
    for (const path of [`/app-${name}.js?a=1`, `/spa/${name}.css`])
      expect(await namesOf(`https://shop.test${path}`)).toEqual([name]);
  expect((await get('https://shop.test/v2.js')).seen).toMatchObject({
    'x-forwarded-for': '127.0.0.1',
    'x-forwarded-proto': 'https',
  });
  expect(await attempts('/none.js')).toBe(3);
  expect(await attempts('/none.js', { method: 'POST' })).toBe(1);
  expect(await attempts('/orders/1')).toBe(1);
  await apply(site(server('a', v1, { state: 'leaving' }), next));
  expect(await namesOf('https://shop.test/v1/v2')).toEqual(['v2']);
  await expect.poll(() => attempts('/none.js'), patiently).toBe(1);
  expect(await workerPid()).toBe(pid);
  await apply(routed('web', [{ host: 'shop.test', rate_limit: '2/h' }], [...old, next]));
  expect([await attempts('/once.js'), await attempts('/once.js')]).toEqual([3, 3]);
  expect((await get('https://shop.test/once.js')).status).toBe(429);
  const logged = async () => (await Array.fromAsync(proxy.accessLog(null))).flat().join('\n');
  await expect.poll(logged, patiently).toMatch(/ 429 .*once.js/);
  expect((await logged()).match(/once.js/g)).toHaveLength(3);
});

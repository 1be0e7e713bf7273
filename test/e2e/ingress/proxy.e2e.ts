import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import * as http from 'node:http';
import * as http2 from 'node:http2';
import * as https from 'node:https';
import { type AddressInfo, createServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { silentLog } from '../../../src/base/log.ts';
import { buildConfig } from '../../../src/ingress/haproxy-config.ts';
import { proxyOnDemand } from '../../../src/ingress/on-demand.ts';
import type { Proxy } from '../../../src/ingress/proxy.ts';
import { findHaproxy } from '../../../src/ingress/requirements.ts';
import {
  type IngressCertificates,
  ingressDefaults,
  type RoutedService,
} from '../../../src/model/ingress.ts';
import { realClock } from '../../../src/os/real-clock.ts';
import { oddRoute, routed, server } from '../../ingress/routed.ts';
import { fc } from '../../property.ts';
import { freePorts } from '../free-ports.ts';

// The real HAProxy, with servers of this process in place of containers.
const dir = mkdtempSync(`${tmpdir()}/flotilla-proxy-`);
const patiently = { timeout: 30_000 };
const servers: Server[] = [];
const held: http.ServerResponse[] = [];
let [httpPort, httpsPort, a, b, grpc, secure] = [0, 0, 0, 0, 0, 0];
let proxy: Proxy;
let tls: IngressCertificates;
let ca = '';

function open(more = {}): Proxy {
  const settings = { ...ingressDefaults, address: '127.0.0.1', httpPort, httpsPort, ...more };
  return proxyOnDemand({ dir: `${dir}/the proxy`, settings, clock: realClock, log: silentLog });
}

async function listen(one: Server, port = 0): Promise<number> {
  servers.push(one);
  await once(one.listen(port, '127.0.0.1'), 'listening');
  return (one.address() as AddressInfo).port;
}

function echo(name: string): http.RequestListener {
  return (request, response) => {
    if (request.url !== '/stream')
      return void response.end(JSON.stringify({ name, url: request.url, ...request.headers }));
    response.write('first');
    held.push(response);
  };
}

function ask(url: string, options: https.RequestOptions = {}): Promise<http.IncomingMessage> {
  const { protocol, host, hostname, pathname, search } = new URL(url);
  const [client, port] = protocol === 'https:' ? [https, httpsPort] : [http, httpPort];
  const target = {
    host: '127.0.0.1',
    port,
    path: pathname + search,
    servername: hostname,
    ca,
    agent: false,
  };
  const request = client.get({
    ...target,
    ...options,
    headers: { host, ...(options.headers as object) },
  });
  return once(request, 'response').then(([response]) => response);
}

async function get(url: string, options: https.RequestOptions = {}) {
  const response = await ask(url, options);
  const text = (await response.setEncoding('utf8').toArray()).join('');
  return {
    status: response.statusCode,
    headers: response.headers,
    text,
    seen: text[0] === '{' ? JSON.parse(text) : {},
  };
}

async function apply(...services: RoutedService[]): Promise<void> {
  await proxy.apply({ services, tls });
  expect(await proxy.status()).toEqual({ isRunning: true, error: null });
}

const workerPid = async () => Number(/^Pid: (\d+)/m.exec(await proxy.command('@1 show info'))?.[1]);
const namesOf = async (url: string, options = {}) => {
  const answers = await Promise.all(Array.from({ length: 8 }, () => get(url, options)));
  return [...new Set<string>(answers.map((one) => one.seen.name))].sort();
};
const plain = [{ host: 'plain.test', tls: 'off' }];

beforeAll(async () => {
  httpPort = await freePorts(2);
  httpsPort = httpPort + 1;
  const request = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key -out cert -subj /CN=test`;
  const names = 'subjectAltName=DNS:shop.test,DNS:www.shop.test,DNS:*.any.test';
  execFileSync('openssl', [...request.split(' '), '-addext', names], { cwd: dir, stdio: 'ignore' });
  ca = readFileSync(`${dir}/cert`, 'utf8');
  const pem = ca + readFileSync(`${dir}/key`, 'utf8');
  const certificates = [
    { id: 'one', hosts: ['shop.test', 'www.shop.test', '*.any.test'], pem },
    { id: 'without a key', hosts: ['broken.test'], pem: ca },
  ];
  tls = { certificates, acmeThumbprint: 'thumb-print_1' };
  const first = http.createServer(echo('a'));
  new WebSocketServer({ server: first }).on('connection', (one) =>
    one.on('message', (data) => one.send(data)),
  );
  a = await listen(first);
  b = await listen(http.createServer(echo('b')));
  secure = await listen(https.createServer({ cert: pem, key: pem }, echo('secure')));
  grpc = await listen(
    http2.createServer().on('stream', (stream: http2.ServerHttp2Stream) => {
      stream.respond({ 'content-type': 'application/grpc' }, { waitForTrailers: true });
      stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' })).pipe(stream);
    }),
  );
  proxy = open();
});

afterAll(async () => {
  await proxy.remove();
  await proxy.close();
  for (const one of servers) one.close();
  rmSync(dir, { recursive: true });
});

test('a taken port is reported with its program, and the proxy starts when it is free', async () => {
  const other = createServer();
  await listen(other, httpsPort);
  await proxy.apply({ services: [routed('web', plain, [server('a', a)])], tls: null });
  expect((await proxy.status()).error?.message).toMatch(
    new RegExp(`port ${httpsPort}, .*pid ${process.pid}`),
  );
  other.close();
  await expect.poll(() => proxy.status(), patiently).toEqual({ isRunning: true, error: null });
  expect(await namesOf('http://plain.test')).toEqual(['a']);
  expect(readFileSync(`/proc/${await workerPid()}/status`, 'utf8')).toMatch(
    /^Uid:\s+[1-9][^]*^CapEff:\s+0+$/m,
  );
});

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
  await expect(get('https://broken.test', { rejectUnauthorized: false })).rejects.toThrow(
    /unrecognized name/,
  );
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

const forged = {
  'x-forwarded-for': '192.0.2.1, 192.0.2.9',
  x_forwarded_for: '1',
  'X-Real-IP': '1',
  forwarded: 'for=1',
  'x-forwarded-proto': 'https',
};

test("the container learns the client's address, which only a trusted proxy can change", async () => {
  const services = [
    routed(
      'web',
      [...plain, { host: 'shop.test', allow: ['127.0.0.7', '192.0.2.9'] }],
      [server('a', a)],
    ),
  ];
  await apply(...services);
  expect((await get('http://plain.test', { headers: forged, localAddress: '127.0.0.7' })).seen).toEqual({
    name: 'a',
    url: '/',
    host: 'plain.test',
    'x-forwarded-host': 'plain.test',
    'x-forwarded-for': '127.0.0.7',
    'x-real-ip': '127.0.0.7',
    'x-forwarded-proto': 'http',
  });
  expect((await get('https://shop.test', { headers: forged })).status).toBe(403);
  expect((await get('https://shop.test', { localAddress: '127.0.0.7' })).seen['x-forwarded-proto']).toBe(
    'https',
  );
  await proxy.close();
  proxy = open({ trustedProxies: ['127.0.0.8/32'] });
  await apply(...services);
  expect((await get('http://shop.test', { headers: forged })).status).toBe(403);
  expect(
    (await get('http://shop.test', { headers: forged, localAddress: '127.0.0.8' })).seen,
  ).toMatchObject({
    'x-forwarded-for': '192.0.2.9',
    'x-forwarded-proto': 'https',
  });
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

test('the access log has no queries, and goes on across reloads', async () => {
  const lines: string[] = [];
  const end = new AbortController();
  await get('http://plain.test/before?token=secret');
  const reading = (async () => {
    for await (const some of proxy.accessLog(end.signal)) lines.push(...some);
  })();
  const paths = () =>
    lines.flatMap((one) => / (\/before|\/after)\S* HTTP\/1.1 plain.test$/.exec(one)?.[1] ?? []);
  await expect.poll(paths, patiently).toEqual(['/before']);
  await apply(routed('web', [...plain, { host: 'shop.test' }], [server('a', a)]));
  await get('http://plain.test/after');
  await expect.poll(paths, patiently).toEqual(['/before', '/after']);
  end.abort();
  await reading;
  const all = (await Array.fromAsync(proxy.accessLog(null))).flat().join('\n');
  expect(all).toMatch(/127.0.0.1 r_\w+ b 200 .* GET \/before [^]* GET \/after /);
  expect(all).not.toContain('secret');
});

test('a new daemon adopts the proxy with its certificates, and starts it again if it dies', async () => {
  const pid = await workerPid();
  await proxy.close();
  expect(await namesOf('https://shop.test')).toEqual(['a']);
  proxy = open({ trustedProxies: ['127.0.0.8/32'] });
  await proxy.apply({
    services: [routed('web', [...plain, { host: 'shop.test' }], [server('b', b)])],
    tls: null,
  });
  expect(await workerPid()).toBe(pid);
  for (const victim of [
    async () => pid,
    async () => Number(readFileSync(`${dir}/the proxy/haproxy.pid`, 'utf8')),
  ]) {
    const before = await workerPid();
    process.kill(await victim(), 'SIGKILL');
    await expect.poll(async () => (await workerPid()) || before, patiently).not.toBe(before);
    expect(await namesOf('https://shop.test')).toEqual(['b']);
  }
});

test('without routes, nothing is left', async () => {
  await proxy.apply({ services: [], tls });
  await expect(get('http://plain.test')).rejects.toThrow('ECONNREFUSED');
  expect(existsSync(`${dir}/the proxy`)).toBe(false);
});

test('HAProxy accepts the configuration of any valid routes', async () => {
  const odd = `${dir}/odd`;
  mkdirSync(odd);
  const services = fc.sample(oddRoute, { numRuns: 1_000, seed: 23 }).map((one, index) => {
    const own = { ...one, host: `n${index}.${one.host}` };
    return routed(`s${index}`, [own], [server('a', a)]);
  });
  expect(services.filter((one) => one.routes.length > 0).length).toBeGreaterThan(200);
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
  execFileSync(await findHaproxy(), ['-c', '-f', 'haproxy.cfg'], { cwd: odd, stdio: 'pipe' });
});

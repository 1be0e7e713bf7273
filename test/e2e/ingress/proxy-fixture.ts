import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import * as http from 'node:http';
import * as http2 from 'node:http2';
import * as https from 'node:https';
import type { AddressInfo, Server } from 'node:net';
import { tmpdir } from 'node:os';
import { connect as connectTls } from 'node:tls';
import { afterAll, beforeAll, expect } from 'vitest';
import { WebSocketServer } from 'ws';
import { silentLog } from '../../../src/base/log.ts';
import { proxyOnDemand } from '../../../src/ingress/on-demand.ts';
import type { Proxy } from '../../../src/ingress/proxy.ts';
import {
  type IngressCertificates,
  ingressDefaults,
  type RoutedService,
} from '../../../src/model/ingress/ingress.ts';
import { realClock } from '../../../src/os/real-clock.ts';
import { realRandom } from '../../../src/os/real-random.ts';
import { untrustedPem } from '../../../src/trust/internal-ca.ts';

// The real HAProxy, with servers of this process in place of containers. A file that imports this has its own.
export const dir = mkdtempSync(`${tmpdir()}/flotilla-proxy-`);
export const patiently = { timeout: 30_000 };
const servers: Server[] = [];
export const held: http.ServerResponse[] = [];
export const [httpPort, httpsPort] = [21_030, 21_031];
export let [a, b, grpc, secure] = [0, 0, 0, 0];
export let proxy: Proxy;
export let tls: IngressCertificates;
export let ca = '';

export const now = { nowMs: Date.now(), random: realRandom };
const selfSigned = async (host: string) => untrustedPem(host, now);
export const large = { maxHeaderSize: 1024 * 1024 };

function open(more = {}): Proxy {
  const settings = { ...ingressDefaults, address: '127.0.0.1', httpPort, httpsPort, ...more };
  return proxyOnDemand({
    dir: `${dir}/the proxy`,
    settings,
    selfSigned,
    clock: realClock,
    log: silentLog,
  });
}

/** As a new daemon does, with these settings. */
export async function reopen(settings = {}): Promise<void> {
  await proxy.close();
  proxy = open(settings);
}

export async function listen(one: Server, port = 0): Promise<number> {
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

export function ask(url: string, options: https.RequestOptions = {}): Promise<http.IncomingMessage> {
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

export async function get(url: string, options: https.RequestOptions = {}) {
  const response = await ask(url, options);
  const text = (await response.setEncoding('utf8').toArray()).join('');
  return {
    status: response.statusCode,
    headers: response.headers,
    text,
    seen: text[0] === '{' ? JSON.parse(text) : {},
  };
}

export async function apply(...services: RoutedService[]): Promise<void> {
  await proxy.apply({ services, tls });
  expect(await proxy.status()).toEqual({ isRunning: true, error: null });
}

export async function subjectFor(servername: string): Promise<unknown> {
  const socket = connectTls({
    host: '127.0.0.1',
    port: httpsPort,
    servername,
    rejectUnauthorized: false,
  });
  await once(socket, 'secureConnect');
  const { CN } = socket.getPeerCertificate().subject;
  socket.destroy();
  return CN;
}

export const workerPid = async () =>
  Number(/^Pid: (\d+)/m.exec(await proxy.command('@1 show info'))?.[1]);
export const namesOf = async (url: string, options = {}) => {
  const answers = await Promise.all(Array.from({ length: 8 }, () => get(url, options)));
  return [...new Set<string>(answers.map((one) => one.seen.name))].sort();
};
export const plain = [{ host: 'plain.test', tls: 'off' }];

beforeAll(async () => {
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

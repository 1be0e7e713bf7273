import { execFileSync } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { type AddressInfo, createServer, type Server } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { createServer as createTlsServer } from 'node:tls';
import { gunzipSync } from 'node:zlib';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { needDebian } from '../programs.ts';
import { useWorld } from './use-world.ts';
import { eventually, type World } from './world.ts';

// Receivers on loopback. The cluster's tests have a real journald.
let world: World;
useWorld((made) => void (world = made));
beforeAll(
  () => needDebian('/usr/lib/python3/dist-packages/msgpack=python3-msgpack', 'openssl=openssl'),
  300_000,
);

async function udpReceiver() {
  const socket = createSocket('udp4').bind(0, '127.0.0.1');
  const packets: Buffer[] = [];
  socket.on('message', (packet) => packets.push(packet));
  await once(socket, 'listening');
  onTestFinished(() => void socket.close());
  return { address: `udp://127.0.0.1:${socket.address().port}`, packets };
}

async function streamReceiver(make: (take: Parameters<Server['on']>[1]) => Server, path?: string) {
  let bytes = Buffer.alloc(0);
  const server = make((socket) =>
    socket
      .on('error', () => undefined)
      .on('data', (chunk: Buffer) => {
        bytes = Buffer.concat([bytes, chunk]);
        // A request for an acknowledgement ends with its ID.
        if (chunk.includes('chunk'))
          socket.write(Buffer.concat([Buffer.from('\x81\xa3ack\xb8', 'latin1'), bytes.subarray(-24)]));
      }),
  );
  await once(server.listen(path ?? { host: '127.0.0.1', port: 0 }), 'listening');
  onTestFinished(() => void server.close());
  return { port: (server.address() as AddressInfo).port, bytes: () => bytes };
}

function logged(
  driver: string,
  options: Record<string, string>,
  line: string,
  more: string[] = ['--rm'],
) {
  const flags = Object.entries(options).flatMap((one) => ['--log-opt', one.join('=')]);
  const container = ['--name', 'talker', '-l', 'team=red', '--log-driver', driver, ...flags, ...more];
  return world.ok(['run', ...container, 'busybox', 'sh', '-c', line]);
}

const daemonLog = async () => readFileSync(join(world.dir, 'root', 'daemon.log'), 'utf8');

test('syslog gets both streams over UDP, even of a container that is removed at once', async () => {
  const { address, packets } = await udpReceiver();
  await logged(
    'syslog',
    { 'syslog-address': address, 'syslog-facility': 'local0', tag: 'x-{{.Name}}' },
    'echo out; printf err >&2',
  );
  await eventually(
    async () => packets.length,
    (count) => count === 2,
  );
  expect(packets.map(String).sort()).toEqual([
    expect.stringMatching(/^<131>\w{3} [ \d]\d \d\d:\d\d:\d\d x-talker\[\d+\]: err\n$/),
    expect.stringMatching(/^<134>.* x-talker\[\d+\]: out\n$/),
  ]);
});

test('syslog over TLS checks the certificate, and puts its length before a message', async () => {
  const [key, cert] = [join(world.dir, 'key.pem'), join(world.dir, 'cert.pem')];
  const request =
    'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=logs -addext subjectAltName=IP:127.0.0.1';
  execFileSync('openssl', [...request.split(' '), '-keyout', key, '-out', cert], { stdio: 'ignore' });
  const { port, bytes } = await streamReceiver((take) =>
    createTlsServer({ key: readFileSync(key), cert: readFileSync(cert) }, take),
  );
  const options = {
    'syslog-address': `tcp+tls://127.0.0.1:${port}`,
    'syslog-format': 'rfc5424micro',
    tag: 't',
  };
  await logged('syslog', options, 'echo untrusted');
  await eventually(
    daemonLog,
    (text) => text.includes('self-signed') && text.includes('engine.log-lines-lost'),
  );
  await logged('syslog', { ...options, 'syslog-tls-ca-cert': cert }, 'echo grüß');
  const text = await eventually(
    async () => String(bytes()),
    (all) => all.endsWith('\n'),
  );
  const [, length, message = ''] = /^(\d+) (<30>1 \S+\.\d{6}\S+ \S+ t \d+ t - grüß\n)$/.exec(text) ?? [];
  expect(Number(length)).toBe(Buffer.byteLength(message));
  // This variable names the authorities of the machine.
  world.setEnv('SSL_CERT_FILE', cert);
  await world.killDaemon();
  await logged('syslog', options, 'echo office');
  await eventually(
    async () => String(bytes()),
    (all) => all.includes('office\n'),
  );
});

test('gelf gets compressed messages, and long ones in chunks', async () => {
  const { address, packets } = await udpReceiver();
  await logged(
    'gelf',
    { 'gelf-address': address, labels: 'team' },
    'head -c 3000 /dev/urandom | base64 | tr -d "\\n"; echo',
  );
  await eventually(
    async () => packets.length,
    (count) => count === packets[0]?.[11],
  );
  expect(packets.map((one) => [one.readUInt16BE(0), one[10]])).toEqual(
    [0, 1, 2].map((index) => [0x1e0f, index]),
  );
  expect(
    JSON.parse(String(gunzipSync(Buffer.concat(packets.map((one) => one.subarray(12)))))),
  ).toMatchObject({
    version: '1.1',
    short_message: expect.stringMatching(/^.{4000}$/),
    level: 6,
    _container_name: 'talker',
    _team: 'red',
  });
});

test('fluentd gets MessagePack', async () => {
  const { port, bytes } = await streamReceiver(createServer);
  const options = {
    'fluentd-address': `127.0.0.1:${port}`,
    'fluentd-request-ack': 'true',
    'fluentd-sub-second-precision': 'true',
  };
  await logged('fluentd', { ...options, tag: 'shop.web' }, 'echo grüß');
  await eventually(async () => bytes().includes('chunk'), Boolean);
  const decode = `import json, msgpack, sys
time = lambda code, data: [code, int.from_bytes(data[:4], 'big')]
print(json.dumps(msgpack.unpackb(sys.stdin.buffer.read(), ext_hook=time)))`;
  const [tag, [[[code, seconds], record]]] = JSON.parse(
    String(execFileSync('/usr/bin/python3', ['-c', decode], { input: bytes() })),
  );
  expect([tag, code, record]).toEqual([
    'shop.web',
    0,
    { container_id: expect.any(String), container_name: '/talker', source: 'stdout', log: 'grüß' },
  ]);
  expect(Math.abs(seconds - Date.now() / 1000)).toBeLessThan(3600);
});

test('a missing receiver and a dead daemon neither stop a container nor lose its lines, and `logs` works', async () => {
  const dir = world.project({});
  const path = join(world.dir, 'late.sock');
  const line =
    'seq 1 5000; until [ -e /out/go ]; do sleep 0.1; done; seq 5001 6000; touch /out/done; sleep 900';
  await logged('syslog', { 'syslog-address': `unix://${path}` }, line, ['-d', '-v', `${dir}:/out`]);
  await eventually(
    () => world.ok(['logs', '--tail', '1', 'talker']),
    ({ stdout }) => stdout === '5000\n',
  );
  await eventually(daemonLog, (text) => /receiver-unreachable.*late\.sock/.test(text));
  const { bytes } = await streamReceiver(createServer, path);
  const numbers = async () => [...new Set(String(bytes()).match(/\d+$/gm))].map(Number);
  await eventually(numbers, (all) => all.length === 5000);
  await world.killDaemon();
  writeFileSync(join(dir, 'go'), '');
  await eventually(async () => execFileSync('ls', [dir]).includes('done'), Boolean);
  await world.ok(['ps']);
  expect(await eventually(numbers, (all) => all.length >= 6000)).toEqual(
    Array.from({ length: 6000 }, (_, index) => index + 1),
  );
  // At most the last batch is sent twice.
  expect(String(bytes()).split('\n').length).toBeLessThan(6500);
  await world.ok(['rm', '-f', 'talker']);
});

test('lines that no longer fit into the log are reported as missing', async () => {
  const path = join(world.dir, 'gap.sock');
  const options = { 'syslog-address': `unix://${path}`, 'cache-max-size': '20k', 'cache-max-file': '2' };
  const dir = world.project({});
  const line = 'echo first; until [ -e /out/go ]; do sleep 0.1; done; seq 1 20000; sleep 900';
  await logged('syslog', options, line, ['-d', '-v', `${dir}:/out`]);
  await eventually(daemonLog, (text) => /receiver-unreachable.*gap\.sock/.test(text));
  writeFileSync(join(dir, 'go'), '');
  await eventually(
    () => world.ok(['logs', '--tail', '1', 'talker']),
    ({ stdout }) => stdout === '20000\n',
  );
  const { bytes } = await streamReceiver(createServer, path);
  const text = await eventually(
    async () => String(bytes()),
    (all) => all.includes(': 20000\n'),
  );
  expect(text).toMatch(/: first\n[^]*flotilla: lines may be missing/);
  await world.ok(['rm', '-f', 'talker']);
});

test('loki gets streams with labels, again after it was busy', async () => {
  const requests: unknown[] = [];
  const server = createHttpServer((request, response) => {
    void json(request).then((body) => {
      requests.push([request.url, request.headers.authorization, body]);
      response.writeHead(requests.length === 1 ? 429 : 204).end();
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const url = `http://me:pw@127.0.0.1:${(server.address() as AddressInfo).port}/loki/api/v1/push`;
  await logged('loki', { 'loki-url': url, labels: 'team' }, 'echo hello');
  await eventually(
    async () => requests.length,
    (count) => count === 2,
  );
  const stream = { container_name: 'talker', team: 'red', host: expect.any(String), source: 'stdout' };
  const streams = [{ stream, values: [[expect.stringMatching(/^\d{19}$/), 'hello']] }];
  expect(requests[1]).toEqual(['/loki/api/v1/push', `Basic ${btoa('me:pw')}`, { streams }]);
});

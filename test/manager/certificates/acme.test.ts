import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer as createHttpServer, type ServerResponse } from 'node:http';
import { createServer } from 'node:https';
import { type AddressInfo, connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Secret } from '../../../src/base/secret.ts';
import { openAcme } from '../../../src/manager/certificates/acme.ts';
import { fetchAnswer, probeHost } from '../../../src/manager/certificates/probe.ts';
import { createKeyPair } from '../../../src/trust/certificate.ts';
import { dayMs, hostCertificate } from '../../fakes/host-certificates.ts';
import { ManualClock } from '../../fakes/manual-clock.ts';

// What pebble never does. test/e2e/ingress/certificates.e2e.ts has whole orders.
const { certificate: cert, key, root } = hostCertificate('localhost');
const clock = new ManualClock();

/** A CA on loopback that registers every account, and answers orders with `refuse`. */
async function localCa(refuse: (response: ServerResponse) => void, isKnown = false) {
  const dir = mkdtempSync(join(tmpdir(), 'acme-'));
  const rootFile = join(dir, 'root.pem');
  writeFileSync(rootFile, root);
  const paths: string[] = [];
  const server = createServer({ cert, key }, ({ url = '', headers }, response) => {
    const at = (path: string) => `https://${headers.host}/${path}`;
    paths.push(url);
    response.setHeader('replay-nonce', 'nonce').setHeader('content-type', 'application/json');
    if (url === '/order') return refuse(response);
    response.writeHead(url === '/account' && !isKnown ? 201 : 200, { location: at('account/1') });
    response.end(
      JSON.stringify({ newNonce: at('nonce'), newAccount: at('account'), newOrder: at('order') }),
    );
  });
  await once(server.listen(0, 'localhost'), 'listening');
  onTestFinished(() => {
    server.close().closeAllConnections();
    rmSync(dir, { recursive: true });
  });
  const { port } = server.address() as AddressInfo;
  const open = (settings = {}, proxy: Secret | null = null) =>
    openAcme(
      {
        settings: {
          directory: `https://localhost:${port}/directory`,
          email: null,
          rootFile,
          ...settings,
        },
        accountKey: createKeyPair().privateKey,
        proxy,
      },
      clock,
    );
  return { open, paths, port, dir };
}

const limited = JSON.stringify({
  type: 'urn:ietf:params:acme:error:rateLimited',
  detail: 'too\nmany\u001b[2J',
});

test.for([
  [
    429,
    '3600',
    limited,
    { kind: 'rateLimited', detail: 'too many [2J', notBeforeMs: clock.nowMs() + 3_600_000 },
  ],
  [429, new Date(dayMs).toUTCString(), limited, { notBeforeMs: dayMs }],
  [429, '9'.repeat(30), limited, { notBeforeMs: clock.nowMs() + 8 * dayMs }],
  [503, 'soon', '<html>', { kind: 'serverInternal', detail: 'HTTP status 503', notBeforeMs: null }],
] as const)(
  'status %i with Retry-After %s is reported, and not repeated',
  async ([status, after, body, problem]) => {
    const ca = await localCa((response) =>
      response.writeHead(status, { 'retry-after': after }).end(body),
    );
    await expect((await ca.open()).begin('shop.test')).rejects.toMatchObject({ problem });
    expect(ca.paths.filter((one) => one === '/order')).toHaveLength(1);
  },
);

test('a directory with an unknown root is not trusted, and a missing file is named', async () => {
  const ca = await localCa(() => undefined);
  await expect(ca.open({ rootFile: null })).rejects.toMatchObject({
    problem: { kind: 'unreachable', detail: expect.stringContaining('certificate') },
  });
  await expect(ca.open({ rootFile: join(ca.dir, 'none') })).rejects.toThrow(
    /acme\.rootFile: .* does not exist/,
  );
  expect(ca.paths).toEqual([]);
});

test("the daemon's proxy is used", async () => {
  const ca = await localCa(() => undefined);
  const targets = new Set<string>();
  const proxy = createHttpServer().on('connect', ({ url = '' }, near) => {
    targets.add(url);
    const far = connect(ca.port, 'localhost', () => near.write('HTTP/1.1 200 OK\r\n\r\n'));
    for (const [from, to] of [
      [near, far],
      [far, near],
    ] as const)
      from.on('error', () => to.destroy()).pipe(to);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void proxy.close());
  await ca.open({}, new Secret(`http://127.0.0.1:${(proxy.address() as AddressInfo).port}`));
  expect([...targets]).toEqual([`localhost:${ca.port}`]);
});

test('without an e-mail address, an existing account is only looked up', async () => {
  const ca = await localCa(() => undefined, true);
  await ca.open();
  expect(ca.paths.filter((one) => one.startsWith('/account'))).toEqual(['/account']);
});

test('an invalid order is final, whatever its error is', async () => {
  const order = {
    status: 'invalid',
    authorizations: [],
    error: { type: 'urn:ietf:params:acme:error:serverInternal' },
  };
  const ca = await localCa((response) => response.end(JSON.stringify(order)));
  const stored = {
    url: `https://localhost:${ca.port}/order`,
    host: 'shop.test',
    privateKey: new Secret(''),
  };
  await expect((await ca.open()).finish(stored)).rejects.toMatchObject({
    problem: { kind: 'serverInternal', isFinal: true },
  });
});

test.for([
  [200, 'flotilla-probe.print', null],
  [200, 'flotilla-probe.other', true],
  [404, 'x'.repeat(100_000), true],
  [301, '', false],
] as const)('a probe that gets status %i (case %#)', async ([status, body, isCertain]) => {
  const server = createHttpServer((_, response) => response.writeHead(status).end(body));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const own = {
    port: (server.address() as AddressInfo).port,
    addresses: [{ address: '127.0.0.1', family: 4 }],
  };
  const miss = await probeHost(
    'shop.test',
    { thumbprint: 'print', clock },
    {
      resolve: async () => [{ address: '192.0.2.1', family: 4 }],
      fetch: ({ host }, signal) => fetchAnswer({ host, ...own }, signal),
    },
  );
  expect(miss).toEqual(isCertain === null ? null : { detail: 'another server answers', isCertain });
});

test('a probe leaves out loopback and link-local addresses', async () => {
  const local = ['127.0.1.1', '0.0.0.0', '169.254.1.2', '::1', '::', 'fe80::1', '::ffff:127.0.0.1'];
  const fetched: string[][] = [];
  const probe = (addresses: string[]) =>
    probeHost(
      'shop.test',
      { thumbprint: 'print', clock },
      {
        resolve: async () =>
          addresses.map((address) => ({ address, family: address.includes(':') ? 6 : 4 })),
        fetch: async (target) => {
          fetched.push(target.addresses.map((one) => one.address));
          return { status: 200, body: 'flotilla-probe.print' };
        },
      },
    );
  expect(await probe(local)).toMatchObject({ isCertain: false });
  expect(await probe([...local, '192.0.2.1', '2001:db8::1'])).toBeNull();
  expect(fetched).toEqual([['192.0.2.1', '2001:db8::1']]);
});

test.for([false, true])('a name without a DNS record, behind a proxy: %s', async (hasProxy) => {
  const unknown = () => Promise.reject(Object.assign(new Error('unknown'), { code: 'ENOTFOUND' }));
  const miss = await probeHost(
    'shop.test',
    { thumbprint: '', clock, hasProxy },
    { resolve: unknown, fetch: unknown },
  );
  expect(miss).toEqual({ detail: 'it has no DNS record', isCertain: !hasProxy });
});

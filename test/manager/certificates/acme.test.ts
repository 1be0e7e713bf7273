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
import { createKeyPair } from '../../../src/trust/certificate.ts';
import { dayMs, hostCertificate } from '../../fakes/host-certificates.ts';
import { ManualClock } from '../../fakes/manual-clock.ts';

// What pebble never does. test/e2e/ingress/certificates.e2e.ts has whole orders.
const { certificate: cert, key, root } = hostCertificate('localhost');
const clock = new ManualClock();

/** A CA on loopback that registers every account, and answers orders with `refuse`. */
async function localCa(refuse: (response: ServerResponse) => void) {
  const dir = mkdtempSync(join(tmpdir(), 'acme-'));
  const rootFile = join(dir, 'root.pem');
  writeFileSync(rootFile, root);
  const paths: string[] = [];
  const server = createServer({ cert, key }, ({ url = '', headers }, response) => {
    const at = (path: string) => `https://${headers.host}/${path}`;
    paths.push(url);
    response.setHeader('replay-nonce', 'nonce').setHeader('content-type', 'application/json');
    if (url === '/order') return refuse(response);
    response.writeHead(url === '/account' ? 201 : 200, { location: at('account/1') });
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
  await expect(ca.open({ rootFile: null })).rejects.toMatchObject({ problem: { kind: 'unreachable' } });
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

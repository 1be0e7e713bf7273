import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { type IncomingHttpHeaders, request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { Caller } from '../../src/actions/caller.ts';
import { silentLog } from '../../src/base/log.ts';
import { noProxies } from '../../src/os/outbound/proxy-rules.ts';
import { realRandom } from '../../src/os/real-random.ts';
import { identityOf } from '../../src/server/web/oidc-claims.ts';
import { checkOrigin } from '../../src/server/web/browser-rules.ts';
import { type WebOptions, WebServer } from '../../src/server/web/web-server.ts';
import { hashOf } from '../../src/trust/join-token.ts';
import { swarmToken } from '../fakes/access-tokens.ts';
import { ManualClock } from '../fakes/manual-clock.ts';

const userToken = `FLTKU-1-0123456789-${'s'.repeat(25)}`;
const readToken = swarmToken('read').reveal();
const reader = { name: '(swarm token)', role: 'read', projects: null } as const;
const ci = { name: 'ci', role: 'deployer', projects: ['shop'] } as const;

let dir: string;
let clock: ManualClock;
let web: WebServer;
let origin: string;
let callers: Caller[];
let tokens: Record<string, typeof ci | typeof reader>;

async function open(more: Partial<WebOptions> = {}): Promise<void> {
  web = await WebServer.open({
    proxies: noProxies,
    settings: { port: 0, network: null },
    stateFile: join(dir, 'ui.json'),
    nodeId: 'n1',
    clock,
    random: realRandom,
    log: silentLog,
    isLimited: () => false,
    holderOf: (id) => {
      const [, user] = Object.entries(tokens).find(([token]) => token.split('-')[2] === id) ?? [];
      return user === undefined
        ? null
        : { user, known: { id, secretHash: hashOf('s'.repeat(25)), expiresMs: 0 } };
    },
    acceptsTokens: () => true,
    audit: { note: () => undefined },
    dispatch: async (operation, _read, caller) => {
      callers.push(caller);
      if (operation.response.kind !== 'events') return [];
      return { [Symbol.asyncIterator]: () => ({ next: () => new Promise(() => undefined) }) };
    },
    ...more,
  });
}

beforeEach(async () => {
  dir = mkdtempSync(join(tmpdir(), 'flotilla-web-'));
  [clock, callers, tokens] = [new ManualClock(), [], { [readToken]: reader }];
  await open();
  await newCode();
});
afterEach(() => {
  web.close();
  rmSync(dir, { recursive: true });
});

async function newCode(): Promise<string> {
  const url = new URL((await web.createLink(null, () => undefined)).url);
  origin = url.origin;
  return url.hash.slice('#code='.length);
}

type Reply = { status: number; headers: IncomingHttpHeaders; text: string };

function send(path: string, headers: Record<string, string> = {}, body?: unknown): Promise<Reply> {
  return new Promise((resolve, reject) => {
    const method = body === undefined ? 'GET' : 'POST';
    request(origin, { path, method, headers, agent: false }, (response) => {
      const { statusCode: status = 0 } = response;
      response
        .toArray()
        .then(
          (all) => resolve({ status, headers: response.headers, text: Buffer.concat(all).toString() }),
          reject,
        );
    })
      .on('upgrade', ({ headers: given }, socket) => {
        socket.destroy();
        resolve({ status: 101, headers: given, text: '' });
      })
      .on('error', reject)
      .end(JSON.stringify(body));
  });
}

async function signIn(proof?: object) {
  const reply = await send('/auth/session', {}, proof ?? { code: await newCode() });
  const cookie = reply.headers['set-cookie']?.[0]?.split(';')[0] ?? '';
  return { cookie, 'flotilla-session': JSON.parse(reply.text).key as string };
}

const status = async (headers: Record<string, string>) => (await send('/v1/services', headers)).status;

test('a link signs in once, with a cookie that scripts and other sites do not get', async () => {
  const code = await newCode();
  const { headers } = await send('/auth/session', {}, { code });
  expect(headers['set-cookie']?.[0]).toMatch(/; HttpOnly; SameSite=Strict/);
  expect((await send('/auth/session', {}, { code })).status).toBe(401);
});

test('links end after ten minutes, and sessions after a day', async () => {
  const [session, code] = [await signIn(), await newCode()];
  await clock.advance(10 * 60_000);
  expect((await send('/auth/session', {}, { code })).status).toBe(401);
  expect(await status(session)).toBe(200);
  await clock.advance(24 * 60 * 60_000);
  expect(await status(session)).toBe(401);
});

test('only the cookie and the key of one session together reach the dispatcher', async () => {
  const [one, other] = [await signIn(), await signIn()];
  for (const headers of [
    {},
    { cookie: one.cookie },
    { ...one, cookie: '' },
    { ...one, cookie: other.cookie },
  ])
    expect(await status(headers)).toBe(401);
  expect(callers).toEqual([]);
  expect(await status({ ...one, cookie: `${other.cookie}; ${one.cookie}` })).toBe(200);
  expect(callers).toMatchObject([{ via: 'socket', user: { role: 'admin' }, token: null }]);
});

test('other host names and other origins are refused, also for WebSockets', async () => {
  const session = await signIn();
  const socket = {
    cookie: session.cookie,
    connection: 'Upgrade',
    upgrade: 'websocket',
    'sec-websocket-version': '13',
    'sec-websocket-key': 'dGhlIHNhbXBsZSBub25jZQ==',
    'sec-websocket-protocol': `flotilla, ${session['flotilla-session']}`,
  };
  const upgrade = async (more: object) =>
    (await send('/v1/containers/a/exec', { ...socket, ...more })).status;
  for (const wrong of [
    { host: 'example.com' },
    { host: '127.0.0.1.example.com' },
    { origin: 'http://127.0.0.1:1' },
    { origin: 'null' },
  ] as Record<string, string>[]) {
    expect(await status({ ...session, ...wrong })).toBe(403);
    expect((await send('/', wrong)).status).toBe(403);
    expect(await upgrade(wrong)).toBe(403);
  }
  expect(await upgrade({ origin, 'sec-websocket-protocol': 'flotilla' })).toBe(401);
  expect(callers).toEqual([]);
  expect(await upgrade({ origin })).toBe(101);
  // Through an SSH tunnel.
  expect(await status({ ...session, host: 'localhost:9', origin: 'http://localhost:9' })).toBe(200);
});

test('the TLS listener only answers to its configured name', () => {
  const check = (headers: IncomingHttpHeaders) => () =>
    checkOrigin({ headers }, 'https://ops.example.com');
  expect(check({ host: 'OPS.example.com:443', origin: 'https://ops.example.com' })).not.toThrow();
  expect(check({ host: 'localhost' })).toThrow('another name');
  expect(check({ host: 'ops.example.com', origin: 'https://ops.example.com:8080' })).toThrow(
    'other sites',
  );
});

test('a token decides at each request, and its streams end when it is revoked', async () => {
  const session = await signIn({ token: readToken });
  expect([await status(session), await status({ authorization: `Bearer ${readToken}` })]).toEqual([
    200, 200,
  ]);
  expect(callers.map((one) => [one.user, one.token?.reveal()])).toEqual([
    [reader, undefined],
    [reader, readToken],
  ]);
  expect(readFileSync(join(dir, 'ui.json'), 'utf8')).not.toContain('sssss');
  const stream = send('/v1/changes', session).catch(() => 'ended');
  await expect.poll(() => callers.length).toBe(3);
  tokens = {};
  expect(await status(session)).toBe(401);
  await clock.advance(1000);
  expect(await stream).toBe('ended');
});

test('the session of a user has their role without their token, and ends with it', async () => {
  tokens[userToken] = ci;
  const session = await signIn({ token: userToken });
  expect(readFileSync(join(dir, 'ui.json'), 'utf8')).not.toContain('sssss');
  const stream = send('/v1/changes', session).catch(() => 'ended');
  await expect.poll(() => callers).toMatchObject([{ user: ci, address: '127.0.0.1' }]);
  tokens = {};
  await clock.advance(1000);
  expect([await stream, await status(session)]).toEqual(['ended', 401]);
});

test('without its certificate, nothing is served to the network, and links say why', async () => {
  web.close();
  const network = {
    origin: 'https://a',
    host: '127.0.0.1',
    port: 0,
    certificateFile: '/a',
    keyFile: '/b',
    oidc: null,
  };
  await open({ settings: { port: 0, network } });
  const warnings: string[] = [];
  expect(await web.createLink(null, (one) => warnings.push(one))).not.toHaveProperty('networkUrl');
  expect(warnings).toEqual([expect.stringContaining('/a does not exist')]);
});

test('after ten failures, an address has to wait, but its sessions go on', async () => {
  const session = await signIn();
  for (let count = 0; count < 10; count += 1)
    expect(await status({ authorization: 'Bearer guess' })).toBe(401);
  expect(await status({ authorization: `Bearer ${readToken}` })).toBe(429);
  expect((await send('/auth/session', {}, { token: readToken })).status).toBe(429);
  expect(await status(session)).toBe(200);
  await clock.advance(60_000);
  expect(await status({ authorization: `Bearer ${readToken}` })).toBe(200);
});

test('sessions survive a restart, in a file that has neither of their secrets', async () => {
  const session = await signIn();
  const stored = readFileSync(join(dir, 'ui.json'), 'utf8');
  for (const secret of [session.cookie.split('=')[1], session['flotilla-session']])
    expect(stored).not.toContain(secret);
  web.close();
  await open();
  await newCode();
  expect(await status(session)).toBe(200);
});

test.for([
  [
    { kind: 'user', name: 'Local user', permission: 'admin' },
    { name: '(root)', role: 'admin' },
  ],
  [
    { kind: 'user', name: 'ann', permission: 'read' },
    { name: 'oidc:ann', role: 'read' },
  ],
  [
    { kind: 'account', user: ci },
    { ...ci, name: 'oidc:ci' },
  ],
  [{ kind: 'token', token: readToken }, reader],
])('a session that 0.2.0 has saved as %j keeps its rights', async ([identity, user]) => {
  const session = await signIn();
  web.close();
  const state = JSON.parse(readFileSync(join(dir, 'ui.json'), 'utf8'));
  writeFileSync(
    join(dir, 'ui.json'),
    JSON.stringify({ ...state, sessions: [{ ...state.sessions[0], identity }] }),
  );
  await open();
  await newCode();
  expect(await status(session)).toBe(200);
  expect(callers).toMatchObject([{ user }]);
});

test.for([
  `export FLOTILLA_ACCESS_TOKEN=${userToken}`,
  `FLOTILLA_ACCESS_TOKEN="${userToken}"`,
  ` ${userToken}\n`,
])('the form accepts a token that is pasted as %j', async (token) => {
  tokens[userToken] = ci;
  expect(await status(await signIn({ token }))).toBe(200);
});

test('the ID of a token alone signs nobody in, and the hint is not for a shell', async () => {
  const { status: code, text } = await send(
    '/auth/session',
    {},
    { token: readToken.replace(/s$/, 't') },
  );
  expect([code, JSON.parse(text).error.hint]).toEqual([401, expect.stringMatching(/^ask an admin/)]);
});

test('every view gets the page, which has no inline script and starts with less than 200 kB', async () => {
  const { text, headers } = await send('/applications/shop/logs');
  expect(headers['content-security-policy']).toMatch(
    /default-src 'none'; script-src 'self';.*frame-ancestors 'none'/,
  );
  expect(text).not.toMatch(/<script(?![^>]* src="\/assets\/)/);
  const files = await Promise.all(
    Array.from(text.matchAll(/"(\/assets\/[^"]+)"/g), ([, path = '']) => send(path)),
  );
  expect(new Set(files.map((one) => one.status))).toEqual(new Set([200]));
  expect(files.reduce((sum, one) => sum + gzipSync(one.text).length, 0)).toBeLessThan(200_000);
  for (const path of ['/assets/nothing.js', '/assets/..%2findex.html'])
    expect((await send(path)).status).toBe(404);
});

test.for([
  [['support', 'ops'], 'change'],
  ['support', 'read'],
  [['constructor', 'sales'], null],
  [undefined, null],
] as const)('the groups %j give the permission %s', ([roles, permission]) => {
  const find = () =>
    identityOf(
      { sub: 'ann', roles },
      { groupsClaim: 'roles', groups: { ops: 'change', support: 'read' } },
    );
  if (permission === null) expect(find).toThrow('ann is in no group');
  else
    expect(find()).toEqual({
      kind: 'fixed',
      user: { name: 'oidc:ann', role: permission, projects: null },
      subject: 'ann',
    });
});

test.for([
  [['shop', 'blog'], 'deployer', ['blog', 'shop']],
  [['shop', 'everybody'], 'deployer', ['shop']],
  [['audit', 'everybody'], 'viewer', null],
  [['audit'], 'viewer', ['bank']],
] as const)('the groups %j give the role %s in %j', ([own, role, projects]) => {
  const groups = {
    shop: { role: 'deployer', projects: ['shop'] },
    blog: { role: 'deployer', projects: ['blog'] },
    audit: { role: 'viewer', projects: ['bank'] },
    everybody: 'viewer',
  } as const;
  expect(identityOf({ sub: 'ann', own }, { groupsClaim: 'own', groups })).toEqual({
    kind: 'fixed',
    user: { name: 'oidc:ann', role, projects },
    subject: 'ann',
  });
});

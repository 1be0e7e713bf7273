import { expect, test } from 'vitest';
import { routed, server, withFiles } from '../../ingress/routed.ts';
import { a, apply, b, get, patiently, plain, proxy, reopen } from './proxy-fixture.ts';

// `password`, `allow` and `rate_limit`.

const web = (...routes: object[]) =>
  withFiles(
    routed(
      'web',
      routes.map((one) => ({ ...plain[0], ...one })),
      [server('a', a)],
    ),
  );
const statusOf = async (path: string, options = {}) =>
  (await get('http://plain.test', { path, ...options })).status;
const statusesOf = async (count: number, path: string, options = {}) => {
  const statuses = [];
  while (statuses.length < count) statuses.push(await statusOf(path, options));
  return statuses;
};

test('a password is asked for over HTTPS, and the container learns only the user', async () => {
  await apply(web({ host: 'shop.test', tls: 'auto', password: 'users' }));
  expect((await get('http://shop.test')).status).toBe(308);
  expect(await get('https://shop.test')).toMatchObject({
    status: 401,
    headers: { 'www-authenticate': 'Basic realm="shop.test/"' },
    text: expect.stringContaining('Password required'),
  });
  const headers = { 'x-forwarded-user': 'root' };
  // The second time, the proxy remembers the password.
  for (const auth of ['ada:right', 'ada:right', 'bob:pä:ss word', 'eve@example.com:other']) {
    const { seen } = await get('https://shop.test', { auth, headers });
    expect([seen['x-forwarded-user'], seen.authorization]).toEqual([auth.split(':')[0], undefined]);
  }
  expect(await proxy.command('@1 show table right_passwords')).toContain('used:3');
  for (const auth of ['ada:wrong', 'ada:wrong', 'ada:', 'bob:right', 'nobody:right', ':'])
    expect((await get('https://shop.test', { auth })).status, auth).toBe(401);
  expect((await get('http://shop.test/.well-known/acme-challenge/t')).text).toBe('t.thumb-print_1');
  expect((await get('http://shop.test/.well-known/flotilla/health')).status).toBe(200);
});

test('a remembered password opens no other route, and ends with its line in the file', async () => {
  const other = {
    ...routed('other', [{ ...plain[0], path: '/other', password: 'users' }], [server('b', b)]),
    logins: { users: [] },
  };
  await apply(web({ password: 'users' }), other);
  const ada = { auth: 'ada:right' };
  expect([await statusOf('/', ada), await statusOf('/other', ada)]).toEqual([200, 401]);
  const service = web({ password: 'users' });
  await apply({ ...service, logins: { users: service.logins.users.slice(1) } }, other);
  expect(await statusOf('/', ada)).toBe(401);
});

test('a client that guesses passwords is stopped, and learns nothing from the right one', async () => {
  await apply(web({ password: 'users' }));
  const from = (localAddress: string, auth: string) => ({ localAddress, auth });
  expect(await statusesOf(30, '/', from('127.0.0.2', 'ada:right'))).toEqual(Array(30).fill(200));
  expect(await statusesOf(21, '/', from('127.0.0.3', 'ada:wrong'))).toEqual([
    ...Array(20).fill(401),
    429,
  ]);
  expect(await statusOf('/', from('127.0.0.3', 'ada:right'))).toBe(429);
  expect(await statusOf('/', from('127.0.0.2', 'ada:right'))).toBe(200);
});

const spellings =
  String.raw`/admin /admin/ /admin/x /ADMIN /%61dmin /%2561dmin /%2561dmin/%25 /admin%2fx /%2fadmin /admin;x
  /;x/admin /admin.json /admin%20 /%20admin /admin%00 /admin%3f /admin\x /%5cadmin /%09admin`.split(
    /\s+/,
  );
const unclear =
  String.raw`//admin //x/admin /\x/admin /x/../admin /./admin /x/%2e%2e/admin /x/..;/admin /x/..%2fadmin
  /x\..\admin /;%2fx/admin /open/../admin /admin/open/../x /admin/open/%252e%252e/x admin`.split(/\s+/);

test.for([
  [{ password: 'users' }, 401, { auth: 'ada:right' }],
  [{ allow: ['127.0.0.7'] }, 403, { localAddress: '127.0.0.7' }],
] as const)(
  '%j protects a path in every spelling, and no other path',
  async ([guard, refusal, admitted]) => {
    await apply(web({}, { path: '/admin', ...guard }, { path: '/admin/open' }, { path: '/open' }));
    for (const path of spellings) {
      expect(await statusOf(path), path).toBe(refusal);
      expect((await get('http://plain.test', { path, ...admitted })).seen.url).toBe(path);
    }
    for (const path of unclear) expect(await statusOf(path), path).toBe(400);
    for (const path of [
      '/',
      '/administrator',
      '/x/admin',
      '/admin/open/x',
      '/100%25',
      '/a%2fb//c;d=1',
      '/?/../admin',
      '/.well-known/x',
    ])
      expect((await get('http://plain.test', { path })).seen.url).toBe(path);
  },
);

test('the limit counts each client behind a proxy, and a /64 as one client', async () => {
  await reopen({ trustedProxies: ['127.0.0.8/32'] });
  await apply(web({ rate_limit: '3/h' }));
  const behind = (client: string) => ({
    localAddress: '127.0.0.8',
    headers: { 'x-forwarded-for': client },
  });
  for (const client of [
    '192.0.2.1',
    '192.0.2.2',
    '::ffff:192.0.2.3',
    '2001:db8:0:1::1',
    '2001:db8:0:2::1',
  ])
    expect(await statusesOf(4, '/', behind(client)), client).toEqual([200, 200, 200, 429]);
  expect(await get('http://plain.test', behind('2001:db8:0:1::2'))).toMatchObject({
    status: 429,
    headers: { 'retry-after': '3600' },
  });
  const claiming = (index: number) =>
    statusOf('/', { headers: { 'x-forwarded-for': `198.51.100.${index}` } });
  expect([await claiming(1), await claiming(2), await claiming(3), await claiming(4)]).toEqual([
    200, 200, 200, 429,
  ]);
});

test('the limit of a path counts all its spellings, and ends for a client that keeps asking', async () => {
  await apply(web({}, { path: '/login', rate_limit: '2/h' }, { path: '/search', rate_limit: '2/s' }));
  const statuses = [];
  for (const path of ['/login', '/LOGIN', '/%6cogin', '/login', '/'])
    statuses.push(await statusOf(path));
  expect(statuses).toEqual([200, 200, 429, 429, 200]);
  await expect.poll(() => statusesOf(10, '/search'), patiently).toContain(429);
  await expect.poll(() => statusesOf(10, '/search'), patiently).toContain(200);
});

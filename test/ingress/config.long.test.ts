import { expect, test } from 'vitest';
import { parseAccessLine } from '../../src/ingress/access-line.ts';
import { outcomeOf } from '../../src/ingress/failed-requests.ts';
import { buildConfig } from '../../src/ingress/haproxy-config.ts';
import { serverCommands, serversOf, withReachableServers } from '../../src/ingress/servers.ts';
import {
  ingressDefaults,
  type RoutedService,
  type RouteServer,
} from '../../src/model/ingress/ingress.ts';
import { fc } from '../property.ts';
import { oddRoute, routed, server, withFiles } from './routed.ts';

const host = {
  dir: '/run/ingress',
  settings: ingressDefaults,
  addresses: ['0.0.0.0'],
  user: { uid: 1, gid: 1 },
  threads: 1,
};
const build = (...services: RoutedService[]) =>
  buildConfig(services, { certificates: [], acmeThumbprint: 'key' }, host);

/** All that HAProxy reads as structure: lines, words, quotes, comments, variables and formats. */
const skeleton = (service: RoutedService): string =>
  Object.values(build(service).files)
    .join('\0')
    .replace(/[\w.~@:+=/-]+/g, 'w');

test('no text of a route changes the structure of the files', async () => {
  const counts = { valid: 0, refused: 0 };
  await fc.assert(
    fc.property(oddRoute, (odd) => {
      const service = withFiles(routed('web', [odd], [server('a', 80)]));
      counts[service.routes.length === 0 ? 'refused' : 'valid'] += 1;
      const plain = service.routes.map((one) => ({
        ...one,
        host: 'h',
        path: one.path === '/' ? '/' : '/p',
        redirectFrom: [...new Set(one.redirectFrom)].map((_, index) => `f${index}`),
        allow: one.allow.map(() => '10.0.0.1'),
        headers: Object.fromEntries(
          Object.values(one.headers ?? {}).map((value) => ['N', value && 'v']),
        ),
      }));
      expect(skeleton(service)).toBe(skeleton({ ...service, routes: plain }));
    }),
    { numRuns: 2_000 },
  );
  expect(Math.min(counts.valid, counts.refused)).toBeGreaterThan(400);
});

test.for([
  { host: 'a.test\nlisten x' },
  { path: '/a b' },
  { redirectFrom: ['a.test #'] },
  { allow: ['10.0.0.1 || TRUE'] },
  { id: 'a;b' },
  { headers: { 'X-A a\n': 'b' } },
  { servers: [server('a; shutdown', 80)] },
  { servers: [server('a', 80, { ip: 'unix@/run/x' })] },
])('%j is not written, even if a manager has let it pass', (fields) => {
  const service = routed('web', [{ host: 'a.test' }], []);
  const routes = service.routes.map((one) => ({ ...one, ...fields }));
  expect(() => build({ ...service, routes })).toThrow('a route has an invalid');
});

test.for([
  { user: 'a insecure-password b #', hash: 'c' },
  { user: 'a', hash: "b' groups 'c" },
])('the login %j is not written either', (login) => {
  const service = routed('web', [{ host: 'a.test', password: 'users' }], []);
  expect(() => build({ ...service, logins: { users: [login] } })).toThrow('a route has an invalid');
});

test("a route's keys add no rule for the requests of other routes", () => {
  const keys = {
    password: 'users',
    rate_limit: '1/s',
    compress: true,
    headers: { A: 'b' },
    pages: { 503: 'page' },
  };
  const other = routed('other', [{ host: 'b.test' }], []);
  const shared = (more: object) =>
    build(
      withFiles(routed('web', [{ host: 'a.test' }, { host: 'a.test', path: '/x', ...more }], [])),
      other,
    )
      .files['haproxy.cfg']?.split('\n\n')
      .filter((one) => /^(defaults|frontend)/.test(one) || one.includes(`r_${other.routes[0]?.id}`));
  expect(shared(keys)).toHaveLength(3);
  expect(shared(keys)).toEqual(shared({}));
});

test('the path is only examined where another spelling would evade a rule', () => {
  const isExamined = (outer: object, inner: object) => {
    const routes = [outer, { path: '/x', ...inner }].map((one) => ({ host: 'a.test', ...one }));
    return build(routed('web', routes, [])).files['haproxy.cfg']?.includes('txn.path');
  };
  const office = { allow: ['10.0.0.1'] };
  expect([isExamined({}, office), isExamined(office, {})]).toEqual([true, true]);
  expect([isExamined(office, office), isExamined({}, { ...office, port: 81 })]).toEqual([false, false]);
});

test('a service that is being removed gives way to one that has taken its host', () => {
  const old = { ...routed('old', [{ host: 'a.test' }, { host: 'b.test' }], []), isRemoved: true };
  const next = routed('next', [{ host: 'a.test' }], []);
  expect(build(old, next).files['hosts.map']).toBe(
    `b.test r_${old.routes[1]?.id}\na.test r_${next.routes[0]?.id}\n`,
  );
});

const serversWith = (...all: RouteServer[]) =>
  routed('web', [{ host: 'a.test' }], all).routes.flatMap(serversOf);

test('unhealthy containers only get requests if there is no healthy one', () => {
  const enabled = (...states: RouteServer['state'][]) =>
    serversWith(...states.map((state) => server(state, 80, { state }))).flatMap((one) =>
      one.isEnabled ? one.name : [],
    );
  expect(enabled('running', 'serving', 'leaving')).toEqual(['serving']);
  expect(enabled('running', 'coming', 'idle', 'leaving')).toEqual(['running']);
});

test('a new server is enabled before the old one is disabled', () => {
  const commands = serverCommands(
    serversWith(server('old', 80), server('kept', 80)),
    serversWith(server('new', 80), server('kept', 81)),
  );
  expect(commands.map((one) => one.replace(/r_\w+\//, ''))).toEqual([
    'add server new 127.0.0.1:80 weight 100 pool-purge-delay 100ms',
    'set server kept addr 127.0.0.1 port 81',
    'enable server new',
    'disable server old',
    'del server old',
  ]);
});

test.for([
  ['r_ab t1 200 0 12 --', 'served'],
  ['r_ab t1 500 0 12 --', 'failed'],
  ['r_ab t1 200 0 12 SD', 'failed'],
  ['r_ab t1 400 0 12 CD', 'served'],
  ['r_ab t1 101 0 12 SD', 'served'],
  ['wr_ab <NOSRV> 503 0 12 LR', 'ignored'],
])('the request `%s` counts as %s', ([fields, outcome]) => {
  const line = parseAccessLine(`1700000000.005 ::1 ${fields} GET / HTTP/1.1 shop.test`);
  expect(line && outcomeOf(line)).toBe(outcome);
});

test("spaces in a client's Host header shift no field of the log", () => {
  expect(parseAccessLine('1700000000.005 ::1 r_ab t1 -1 0 12 CD GET /x HTTP/2.0 a 200 b')).toMatchObject(
    {
      timeMs: 1_700_000_000_005,
      routeId: 'ab',
      status: 0,
      path: '/x',
      host: 'a 200 b',
    },
  );
  expect(parseAccessLine('::1:4000 [date] web/2: SSL handshake failure')).toBeNull();
});

test.for([
  ['serving', true],
  ['running', false],
] as const)('the only server is unreachable and %s: it gets requests: %s', ([state, expected]) => {
  const route = { id: 'r', servers: [{ taskId: 'a', ip: '10.1.0.2', port: 80, weight: 1, state }] };
  expect(serversOf(withReachableServers(route, () => false))[0].isEnabled).toBe(expected);
});

test.for([
  [{}, [false, true]],
  [{ state: 'running' }, [true, false]],
  [{ weight: 0 }, [true, true]],
] as const)(
  'an unreachable server only leaves the rotation if the other one, %j, gets requests',
  ([other, expected]) => {
    const first = { taskId: 'a', ip: '10.1.0.2', port: 80, weight: 1, state: 'serving' };
    const route = { id: 'r', servers: [first, { ...first, taskId: 'b', ip: '10.1.0.3', ...other }] };
    const left = withReachableServers(route, (ip) => ip !== first.ip);
    expect(serversOf(left).map((one) => one.isEnabled)).toEqual(expected);
  },
);

import { expect, test } from 'vitest';
import { certificateNeeds } from '../../src/cluster/certificates/needs.ts';
import {
  decideRollback,
  revisionProject,
  summarizeRevisions,
} from '../../src/cluster/decide/rollback.ts';
import { putRecord, recordOf } from '../../src/cluster/state/records.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import { assignmentOf } from './assignment-of.ts';
import { maintenances } from '../../src/model/ingress/maintenance.ts';
import { passwordLines } from '../ingress/routed.ts';
import { Followers } from './followers.ts';
import { deployment, service, World } from './world.ts';

const [ada = '', bob = ''] = passwordLines;
const guarded = { tls: 'users', password: 'users', pages: { 503: 'down' } };

function site(routes: object[], { name = 'shop', users = ada, down = 'Sorry', scale = 1 } = {}) {
  const web = service({
    scale,
    'x-ingress': routes.map((one) => ({ host: 'a.test', port: 80, ...one })),
  });
  return deployment(
    { web },
    {
      name,
      project: { secrets: { users: {} }, configs: { down: {} } },
      secretData: { users: btoa(users) },
      configData: { down: btoa(down) },
    },
  );
}

function deploy(world: World, ...given: Parameters<typeof site>) {
  const { isRefused, diagnostics } = world.up(site(...given));
  expect(isRefused, JSON.stringify(diagnostics)).toBe(false);
  world.settle(2000);
  return diagnostics;
}

const routedOn = (world: World) => assignmentOf(world.view, 'node1').routed?.[0];

function withWorkerOf(daemonVersion: string, world = new World({ daemonVersion: '0.3.0' })): World {
  world.join('node2', { daemonVersion });
  world.decide((view) =>
    allOf(view, 'node').map((one) => ({
      kind: 'put',
      object: { ...one, role: one.id === 'node1' ? 'manager' : 'worker' },
    })),
  );
  world.connectNetworks();
  return world;
}

test('new passwords and pages replace no container, and a rollback restores them but ends no maintenance', () => {
  const world = new World({ daemonVersion: '0.3.0' });
  deploy(world, [guarded]);
  const routes = [{ servers: [{ taskId: world.task('shop-web-1')?.id }] }];
  world.decide(() => [putRecord(maintenances, 'shop', { allow: [] })]);
  deploy(world, [guarded], { users: bob, down: 'Later' });
  expect(routedOn(world)).toMatchObject({
    routes,
    logins: { users: [{ user: 'bob' }] },
    pages: { down: 'Later' },
  });
  expect(summarizeRevisions(world.view, 'shop')[0]?.changes.join()).toMatch(
    /secret users: new content.*config down: new content/,
  );
  expect(revisionProject(world.view, 'shop', 1)).toMatchObject({
    secrets: { users: {} },
    configs: { down: {} },
  });
  deploy(world, [{}]);
  world.decide(
    (view) => decideRollback(view, { projectName: 'shop', number: 1 }, world.idGenerator).changes,
  );
  world.settle(2000);
  expect(routedOn(world)).toMatchObject({
    routes,
    logins: { users: [{ user: 'ada' }] },
    pages: { down: 'Sorry' },
    maintenance: { allow: [] },
  });
});

test('a path inherits the keys for responses from the routes above it, and none that turn requests away', () => {
  const world = new World({ daemonVersion: '0.3.0' });
  const responses = { headers: { A: '1' }, isCompressed: true, pages: { maintenance: 'down' } };
  deploy(world, [
    { path: '/api/v1', headers: {} },
    { headers: { A: '1' }, compress: true, pages: { maintenance: 'down' }, password: 'users' },
    { path: '/api', compress: false, rate_limit: '1/s' },
    { path: '/apis' },
    { host: 'b.test', path: '/api' },
  ]);
  const keys = ['headers', 'isCompressed', 'pages', 'password', 'rateLimit'];
  const found = routedOn(world)?.routes.map((route) => [
    route.host + route.path,
    Object.fromEntries(Object.entries(route).filter(([key]) => keys.includes(key))),
  ]);
  expect(Object.fromEntries(found ?? [])).toEqual({
    'a.test/': { ...responses, password: 'users' },
    'a.test/apis': responses,
    'a.test/api': { ...responses, isCompressed: false, rateLimit: { requests: 1, periodMs: 1000 } },
    'a.test/api/v1': { ...responses, isCompressed: false, headers: {} },
    'b.test/api': {},
  });
});

test('nodes are told when maintenance begins', () => {
  const world = new World({ daemonVersion: '0.3.0' });
  deploy(world, [{}]);
  const seen: unknown[] = [];
  const followers = new Followers(world.view);
  followers.connect(world.view, 'node1', ({ routed }) => void seen.push(routed?.[0]?.maintenance));
  world.decide(() => [putRecord(maintenances, 'shop', { allow: [] })]);
  followers.send(world.view, [
    { kind: 'put', object: recordOf(world.view, maintenances, 'shop')!, previous: null },
  ]);
  expect([seen[0], seen.at(-1)]).toEqual([undefined, { allow: [] }]);
});

test('files that the proxy could not use are refused at their key', () => {
  const { diagnostics, changes } = new World({ daemonVersion: '0.3.0' }).up(
    site([guarded, { path: '/inherits', tls: 'users' }], { users: 'ada:$apr1$x$y', down: '' }),
  );
  expect(changes).toEqual([]);
  expect(diagnostics.map(({ path, message }) => `${path} ${message}`).sort()).toEqual([
    'services.web.x-ingress[0].pages.503 service web: config down is empty',
    expect.stringMatching(
      /^services.web.x-ingress\[0\].password service web: secret users .* line 1 has Apache's MD5/,
    ),
  ]);
});

test.for<[object[], boolean]>([
  [[{ password: 'users' }], true],
  [[{ compress: false }], true],
  [[{}, { path: '/admin', allow: ['10.0.0.1'] }], true],
  [[{}, { path: '/admin', port: 81, allow: ['10.0.0.1'] }], false],
  [[{ allow: ['10.0.0.1'] }, { path: '/admin', allow: ['10.0.0.1'] }], false],
])('with a worker of version 0.2, the routes %j are refused: %s', ([routes, isRefused]) => {
  expect(withWorkerOf('0.2.0').up(site(routes)).diagnostics).toMatchObject(
    isRefused ? [{ message: expect.stringContaining('needs version 0.3 on all nodes') }] : [],
  );
});

test('a node of version 0.2 that joins later admits nobody to a protected route, and gets no container', () => {
  const world = new World({ daemonVersion: '0.3.0' });
  deploy(world, [guarded], { scale: 2 });
  withWorkerOf('0.2.0', world);
  world.decide((view) =>
    allOf(view, 'service').map((one) => ({ kind: 'put', object: { ...one, replicas: 3 } })),
  );
  world.settle(2000);
  const sent: unknown[] = [];
  const followers = new Followers(world.view);
  followers.connect(world.view, 'node2', ({ routed }) => void sent.push(routed?.[0]?.routes[0]), true);
  expect(sent).toMatchObject([{ allow: ['255.255.255.255/32'] }]);
  expect(routedOn(world)?.routes).toMatchObject([
    { allow: [], servers: Array(3).fill({ nodeId: 'node1' }) },
  ]);
});

test.for([
  ['site', 'api'],
  ['api', 'site'],
])('a shared host has the certificate of its shortest path, also if %s comes before %s', (names) => {
  const world = new World({ daemonVersion: '0.3.0' });
  const up = (name: string, users: string) =>
    deploy(world, [{ path: name === 'api' ? '/api' : '/', tls: 'users' }], { name, users });
  expect(names.flatMap((name) => up(name, `certificate of ${name}`))).toMatchObject([
    {
      severity: 'warning',
      message: 'a.test is served with the certificate of site, and api has a different one',
    },
  ]);
  expect(certificateNeeds(world.view).get('a.test')?.service?.projectName).toBe('site');
  expect(up('api', 'certificate of site')).toEqual([]);
});

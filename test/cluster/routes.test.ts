import { expect, test } from 'vitest';
import { decideRollback, summarizeRevisions } from '../../src/cluster/decide/rollback.ts';
import { lowerNetwork } from '../../src/cluster/lower/network.ts';
import { putRecord } from '../../src/cluster/state/records.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import { assignmentOf } from './assignment-of.ts';
import type { NodeObjects } from '../../src/model/assignment.ts';
import { onlyKey } from '../../src/model/ingress/certificate.ts';
import { publishedUis } from '../../src/model/ingress/published-ui.ts';
import type { Service } from '../../src/model/project.ts';
import { fc } from '../property.ts';
import { eventsBetween, Followers } from './followers.ts';
import { deployment, service, World } from './world.ts';

const web = (route: object, more: Partial<Service> = {}): Service =>
  service({ 'x-ingress': [{ port: 80, tls: 'off', ...route }], ...more });
const routesOn = (world: World, nodeId = 'node1') =>
  (assignmentOf(world.view, nodeId).routed ?? []).flatMap((one) => one.routes);

function deployed(
  services: Record<string, Service>,
  world = new World({ daemonVersion: '0.2.0' }),
): World {
  expect(world.up(deployment(services)).isRefused).toBe(false);
  world.settle(2000);
  return world;
}

test('a changed route keeps the containers, and is part of history and rollback', () => {
  const world = deployed({ web: web({ host: 'a.test' }) });
  const before = world.task('shop-web-1')?.id;
  deployed({ web: web({ host: 'b.test', port: 81, sticky: true }) }, world);
  expect(routesOn(world)).toMatchObject([
    { host: 'b.test', servers: [{ taskId: before, port: 81, state: 'serving' }] },
  ]);
  expect(summarizeRevisions(world.view, 'shop')[0]?.changes).toEqual([
    'web: x-ingress: http://a.test to 80 → http://b.test to 81 (sticky)',
  ]);
  world.decide(
    (view) => decideRollback(view, { projectName: 'shop', number: null }, world.idGenerator).changes,
  );
  world.settle(2000);
  expect(routesOn(world)).toMatchObject([{ host: 'a.test', servers: [{ taskId: before, port: 80 }] }]);
});

test('while image and port change together, each container keeps the port of its version', () => {
  const world = deployed({ web: web({ host: 'a.test' }, { scale: 2 }) });
  world.up(deployment({ web: web({ host: 'a.test', port: 81 }, { scale: 2, image: 'web:2' }) }));
  const ports = new Set<string>();
  while (world.tick())
    for (const one of routesOn(world)[0]?.servers ?? []) ports.add(`${one.specHash} ${one.port}`);
  expect([...ports].map((one) => one.split(' ')[1])).toEqual(['80', '81']);
});

test.for<[object, object, boolean]>([
  [{ host: 'a.test' }, { host: 'A.test' }, true],
  [{ host: 'a.test' }, { host: 'A.test', path: '/other' }, false],
  [{ host: 'a.test' }, { host: 'a.test', path: '/other', tls: 'internal' }, true],
  [{ host: 'a.test', redirect_from: ['b.test'] }, { host: 'b.test' }, true],
  [{ host: 'a.test' }, { host: 'b.test', redirect_from: ['a.test'] }, true],
  [{ host: '*.a.test' }, { host: 'x.a.test' }, false],
  [{ host: 'x.a.test' }, { host: '*.a.test' }, false],
  [{ host: 'x.a.test' }, { host: 'y.a.test' }, false],
  [{ host: '*.a.test' }, { host: 'a.test' }, false],
])('beside %j, the route %j of another application is refused: %s', ([first, second, isRefused]) => {
  const decision = deployed({ web: web(first) }).up(deployment({ web: web(second) }, { name: 'blog' }));
  expect(decision.diagnostics.map((one) => one.code)).toEqual(isRefused ? ['INGRESS_HOST_TAKEN'] : []);
  expect(decision.changes.length === 0).toBe(isRefused);
});

test.for<[string, Service, number[]]>([
  ['has lost its route', service(), [80]],
  ['has a route to another port', web({ host: 'a.test', port: 81 }), [80, 81]],
  ['is being replaced by one without a route', service({ image: 'web:2' }), [80]],
])('the proxies of other nodes still reach a container that %s', ([, next, ports]) => {
  const world = new World({ daemonVersion: '0.2.0' });
  world.join('node2', { daemonVersion: '0.2.0' });
  world.connectNetworks();
  deployed({ web: web({ host: 'a.test' }) }, world);
  const ways = () => {
    const all = ['node1', 'node2'].map(
      (id) => lowerNetwork(assignmentOf(world.view, id), () => null, id).overlay!,
    );
    return {
      ports: all.flatMap((one) => one.entrances.map(({ port }) => port)),
      isRouted: all.some(
        (one) => one.entrances.length === 0 && one.peers.some(({ subnets }) => subnets.length > 0),
      ),
    };
  };
  for (const _ of [1, 2]) {
    world.up(deployment({ web: next }));
    expect(ways()).toEqual({ ports, isRouted: true });
  }
  deployed({ web: service({ image: 'web:3' }) }, world);
  expect(ways()).toEqual({ ports: [], isRouted: false });
});

test('while a host moves to another service, its requests have a container or wait for one', () => {
  const world = deployed({ web: web({ host: 'a.test' }) });
  const renamed = deployment({ site: web({ host: 'a.test' }) });
  world.up({ ...renamed, options: { ...renamed.options, removeOrphans: true } });
  do {
    const site = assignmentOf(world.view, 'node1').routed?.find((one) => one.name === 'site');
    expect(site?.isAwaited === true || site?.routes[0]?.servers[0]?.state === 'serving').toBe(true);
  } while (world.tick());
});

test('no application can take the host of the web UI, but one can have a wildcard above it', () => {
  const world = new World({ daemonVersion: '0.2.0' });
  world.decide(() => [putRecord(publishedUis, onlyKey, { host: 'ops.a.test', tls: 'auto', allow: [] })]);
  for (const route of [
    { host: 'OPS.a.test', path: '/v1' },
    { host: 'b.test', redirect_from: ['ops.a.test'] },
  ])
    expect(world.up(deployment({ web: web(route) })).diagnostics).toMatchObject([
      { code: 'INGRESS_HOST_TAKEN' },
    ]);
  deployed({ web: web({ host: '*.a.test' }) }, world);
  expect(routesOn(world)).toMatchObject([{ host: '*.a.test' }, { host: 'ops.a.test', isUi: true }]);
});

test('a route moves to a renamed service only if the former one is removed', () => {
  const world = deployed({ web: web({ host: 'a.test' }) });
  const renamed = deployment({ site: web({ host: 'a.test' }) });
  expect(world.up(renamed).diagnostics[0]?.hint).toContain('--remove-orphans');
  expect(world.up({ ...renamed, options: { ...renamed.options, removeOrphans: true } }).isRefused).toBe(
    false,
  );
});

test.for(
  [['a.test'], [{ host: 'a b', port: 80 }], [{ host: 'a.test', port: 80, more: 1 }]].map((one) => ({
    one,
  })),
)('a manager refuses $one from a client that has not checked it', ({ one }) => {
  expect(new World().up(deployment({ web: service({ 'x-ingress': one }) })).diagnostics).toMatchObject([
    { code: 'CLUSTER_KEY_REFUSED', path: expect.stringContaining('services.web.x-ingress[0]') },
  ]);
});

test('a node of version 0.1 gets neither routes nor their containers', () => {
  const world = new World({ daemonVersion: '0.2.0' });
  world.join('node2', { daemonVersion: '0.1.0' });
  world.decide((view) =>
    allOf(view, 'node').map((one) => ({
      kind: 'put',
      object: { ...one, role: one.id === 'node1' ? 'manager' : 'worker' },
    })),
  );
  world.connectNetworks();
  deployed({ web: web({ host: 'a.test' }, { scale: 2 }) }, world);
  expect(routesOn(world)[0]?.servers.map((one) => one.nodeId)).toEqual(['node1', 'node1']);
  const sent: NodeObjects[] = [];
  new Followers(world.view).connect(world.view, 'node2', (objects) => sent.push(objects));
  expect(sent.map((one) => one.routed)).toEqual([undefined]);
});

test('the changes that a node is sent add up to all routes, and to the ways to their containers', async () => {
  const version = fc.record({
    host: fc.constantFrom('a.test', 'b.test', null),
    image: fc.constantFrom('web:1', 'web:2'),
    scale: fc.nat(2),
  });
  await fc.assert(
    fc.property(fc.array(version, { minLength: 2, maxLength: 4 }), (versions) => {
      const world = new World({ daemonVersion: '0.2.0' });
      world.join('node2', { daemonVersion: '0.2.0' });
      world.connectNetworks();
      let { view } = world;
      let known: NodeObjects | undefined;
      const followers = new Followers(view);
      followers.connect(view, 'node2', (objects) => void (known = objects));
      const deploy = { resources: {}, placement: { constraints: ['node.id==node1'] } };
      for (const { host, ...more } of versions) {
        world.up(
          deployment({
            web: host === null ? service({ ...more, deploy }) : web({ host }, { ...more, deploy }),
          }),
        );
        do {
          followers.send(world.view, eventsBetween(view, world.view));
          ({ view } = world);
          const { routed, remoteTasks = [] } = assignmentOf(view, 'node2');
          expect([known?.routed, known?.remoteTasks?.flat()]).toEqual([routed, remoteTasks.flat()]);
          const addresses = remoteTasks.flat().map((one) => one.entrance?.ip);
          for (const { ip } of routesOn(world, 'node2')[0]?.servers ?? [])
            expect(addresses).toContain(ip);
        } while (world.tick());
      }
    }),
    { numRuns: 20 },
  );
});

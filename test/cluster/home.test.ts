import { describe, expect, test } from 'vitest';
import { patch } from '../../src/cluster/decide/draft.ts';
import { mountRowsOf } from '../../src/cluster/decide/locations/mount-rows.ts';
import { decideRebalance } from '../../src/cluster/decide/rebalance.ts';
import { allOf, get } from '../../src/cluster/state/view.ts';
import {
  bind,
  cluster,
  deploy,
  down,
  named,
  nodesOf,
  placed,
  removeNode,
  shop,
  update,
  version,
} from './location-steps.ts';
import { problemsOf } from './problems-rig.ts';
import type { World } from './world.ts';

const gateway = { extra_hosts: ['host.docker.internal=host-gateway'] };
const reader = bind('/var/run/docker.sock', true);
const three = (spec: object) => ({ a: spec, b: spec, c: spec });
const nodesOfAll = (world: World, names = ['a', 'b', 'c']) => [
  ...new Set(names.flatMap((one) => nodesOf(world, one))),
];
const away = (world: World) => problemsOf(world).filter((one) => one.kind === 'away-from-home');
const on = (nodeId: string) => placed({ constraints: [`node.id==${nodeId}`] });

const uses = [
  ['host-gateway', gateway],
  ['a path in /run', bind('/run/shop')],
  ['a directory of the system', bind('/var/log', true)],
  ['a device', { devices: [{ source: '/dev/ttyUSB0', target: '/dev/ttyUSB0', permissions: 'rwm' }] }],
  ["Docker's socket", reader],
  ['files that no node is known to have', bind('/srv/certs', true)],
] as const;

describe.for(uses)('services with %s', ([, spec]) => {
  test('start on the node that deploys them, and stay there when another one updates them', () => {
    const world = cluster();
    deploy(world, three(spec));
    expect(nodesOfAll(world)).toEqual(['node2']);
    deploy(world, three({ ...spec, ...version('2') }), { nodeId: 'node3' });
    expect([nodesOfAll(world), away(world)]).toEqual([['node2'], []]);
  });

  test.for([true, false])('stay on a machine that has grown (its home is stored: %s)', (isStored) => {
    const world = cluster(1);
    deploy(world, three(spec), { nodeId: 'node1' });
    if (!isStored)
      world.decide((view) =>
        allOf(view, 'project').map((one) => patch<'project'>(one, { homeNodeId: undefined })),
      );
    const before = allOf(world.view, 'task');
    for (const id of ['node2', 'node3']) world.join(id);
    deploy(world, three(spec));
    expect(allOf(world.view, 'task')).toEqual(before);
    deploy(world, three({ ...spec, ...version('2') }));
    expect(nodesOfAll(world)).toEqual(['node1']);
  });
});

test('services that need nothing of their host spread, and so do those of a stack', () => {
  const inStack = { ...gateway, ...placed({}, { labels: { 'com.docker.stack.namespace': 'shop' } }) };
  for (const spec of [bind('/etc/localtime', true), inStack]) {
    const world = cluster();
    deploy(world, three(spec));
    expect(nodesOfAll(world)).toHaveLength(3);
  }
});

test('new paths go to the home, unless another node has them', () => {
  const world = cluster();
  const services = { a: bind('/srv/disk/a'), b: bind('/srv/disk/b'), c: bind('/srv/disk/c') };
  deploy(world, services, { nodesWithFiles: new Map([['c', ['node3']]]) });
  expect([nodesOfAll(world, ['a', 'b']), nodesOf(world, 'c')]).toEqual([['node2'], ['node3']]);
});

test('after `down`, the data tells where the home was', () => {
  const world = cluster();
  deploy(world, { a: named, b: gateway });
  down(world);
  deploy(world, { a: named, b: gateway }, { nodeId: 'node3' });
  expect(nodesOfAll(world)).toEqual(['node2']);
});

test('a constraint overrules the home, and takes along those that share a path in /run or have to be seen', () => {
  for (const [spec, other] of [
    [bind('/run/shop'), bind('/run/shop/sockets', true)],
    [reader, {}],
  ]) {
    const world = cluster();
    deploy(world, { a: other, b: other, c: { ...spec, ...on('node3') } });
    expect([nodesOfAll(world), away(world)]).toEqual([['node3'], []]);
  }
});

test('replicas that the file asks for spread, with one at home and one warning', () => {
  const world = cluster();
  const services = { a: { ...gateway, scale: 3 }, b: { scale: 3 }, c: reader };
  expect(deploy(world, services)).toEqual([
    'warning: replicas spread over the nodes, which changes what they see: ' +
      'a (each node has its own host-gateway), b (c only finds those on its node)',
  ]);
  expect([nodesOf(world, 'a')[0], nodesOfAll(world, ['a']).length, away(world)]).toEqual([
    'node2',
    3,
    [],
  ]);
  expect(deploy(world, services)).toEqual([]);
});

test('replicas that only a command asks for stay at home, also through `service rebalance`', () => {
  const world = cluster();
  const given = shop({ a: gateway });
  world.up({ ...given, options: { ...given.options, scale: { a: 3 } } });
  world.settle();
  expect(nodesOf(world, 'a')).toEqual(['node2', 'node2', 'node2']);
  const serviceId = world.task('shop-a-1').serviceId;
  expect(decideRebalance(world.view, { serviceId, doneSlots: [], untilMs: 1 }).result).toMatchObject({
    kind: 'stay',
    reason: expect.stringContaining('it uses host-gateway there'),
  });
});

test('away from home, services stay together, and `status` says what they lack until its fix has run', () => {
  const world = cluster();
  const services = three({ ...gateway, ...bind('/run/shop') });
  deploy(world, services);
  update(world, 'node2', { availability: 'drain' });
  expect(nodesOfAll(world)).toEqual([expect.stringMatching(/node[13]/)]);
  expect(away(world)).toMatchObject([
    {
      isPlanned: true,
      cause: expect.stringMatching(/^a runs on \w+, without host-gateway and \/run\/shop of node2; b/),
    },
  ]);
  update(world, 'node2', { availability: 'active' });
  expect(away(world)[0].fix).toContain('`flotilla compose up -d --force-recreate a b c`');
  const given = shop(services);
  world.up({ ...given, options: { ...given.options, forceRecreate: true } });
  world.settle();
  expect([nodesOfAll(world), away(world)]).toEqual([['node2'], []]);
});

test('an application whose home was removed gets the node that it has moved to', () => {
  const world = cluster();
  deploy(world, { a: gateway });
  update(world, 'node2', { availability: 'drain', role: 'worker' });
  removeNode(world, 'node2', true);
  const [nodeId] = nodesOf(world, 'a');
  deploy(
    world,
    { a: { ...gateway, ...version('2') } },
    { nodeId: nodeId === 'node1' ? 'node3' : 'node1' },
  );
  expect([nodesOf(world, 'a'), get(world.view, 'project', 'shop').homeNodeId]).toEqual([
    [nodeId],
    nodeId,
  ]);
});

describe("a reader of Docker's socket", () => {
  const onNetwork = { network_mode: undefined, networks: { web: null } };
  function up(world: World, name: string, services: object, nodeId: string): void {
    const given = shop(services, { nodeId });
    const networks = { web: { name: 'web', external: name !== 'edge' } };
    expect(world.up({ ...given, project: { ...given.project, name, networks } }).isRefused).toBe(false);
    world.settle();
  }

  test.for([
    ['itself', { proxy: { ...onNetwork, ...reader } }],
    ['a filter beside it', { proxy: onNetwork, filter: reader }],
  ] as const)(
    'draws the services of other applications on its network, with the socket in %s',
    ([, edge]) => {
      const world = cluster();
      world.connectNetworks();
      up(world, 'edge', edge, 'node2');
      up(world, 'sites', { ...three(onNetwork), apart: {} }, 'node3');
      expect(nodesOfAll(world, ['a', 'b', 'c', 'proxy'])).toEqual(['node2']);
      expect(nodesOf(world, 'apart')).not.toEqual(['node2']);
      update(world, 'node2', { availability: 'drain' });
      expect([nodesOfAll(world, ['a', 'b', 'c', 'proxy']).length, away(world)]).toEqual([1, []]);
    },
  );

  test('that comes later moves no container, and `status` names those that it misses', () => {
    const world = cluster();
    deploy(world, three({}));
    deploy(world, { ...three({}), proxy: reader });
    expect(nodesOfAll(world)).toHaveLength(3);
    expect(away(world)[0].cause.match(/where proxy on node2 can't see it/g)).toHaveLength(2);
  });
});

test('an application with data in its directory gets one warning, which names the directories first', () => {
  const world = cluster();
  const paths = ['init.sql', 'postgres', 'config', 'uploads'].map((one) => [
    one.slice(0, 4),
    bind(`/srv/shop/${one}`),
  ]);
  const services = { ...Object.fromEntries(paths), reader: bind('/srv/shop/config', true), free: {} };
  expect(deploy(world, services)).toEqual([
    'warning: 5 services stay on node2, which has ./config, ./postgres, ./uploads and 1 more',
  ]);
  expect(deploy(world, services, { nodeId: 'node1' })).toEqual([]);
});

test('the table of mounts has a row for each path and volume, with its kind and nodes', () => {
  const world = cluster();
  deploy(world, {
    a: bind('/srv/shop/data'),
    b: bind('/srv/shop/data', true),
    c: named,
    d: reader,
    e: { image: 'postgres' },
  });
  expect(mountRowsOf(world.view, 'shop').map((one) => Object.values(one).join(' | '))).toEqual([
    './data | project-data | a,b | node2',
    '/var/run/docker.sock | host | d | node2',
    'anonymous, of e | volume | e | node2',
    'shop_data | volume | c | node2',
  ]);
});

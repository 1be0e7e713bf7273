import { describe, expect, test } from 'vitest';
import { isAppError } from '../../src/base/app-error.ts';
import { decideDown } from '../../src/cluster/decide/commands.ts';
import {
  decideNetworkCreate,
  decideNetworkRemove,
  decideVolumeCreate,
  decideVolumeRemove,
} from '../../src/cluster/decide/resources.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import type { NetworkObject } from '../../src/model/objects.ts';
import type { Network, Project } from '../../src/model/project.ts';
import { deployment, node, service, World } from './world.ts';

function create(world: World, name: string, network: Partial<Network> = {}): NetworkObject {
  let made: NetworkObject | null = null;
  world.decide((view) => {
    const wanted = { name, network: { ipam: {}, ...network } };
    const { changes, object } = decideNetworkCreate(view, wanted, world.idGenerator);
    made = object;
    return changes;
  });
  if (made === null) throw new Error('nothing was created');
  return made;
}

function networkOf(world: World, name: string): NetworkObject {
  const found = allOf(world.view, 'network').find((one) => one.name === name);
  if (found === undefined) throw new Error(`no network ${name}`);
  return found;
}

function codeOf(act: () => unknown): string {
  try {
    act();
    return 'no error';
  } catch (error) {
    return isAppError(error) ? `${error.code} ${error.message}` : String(error);
  }
}

const external: Partial<Project> = {
  networks: { proxy: { name: 'proxy', external: true, ipam: {} } },
  volumes: { data: { name: 'data', external: true } },
};
const user = service({
  networks: { proxy: null },
  volumes: [{ type: 'volume', source: 'data', target: '/data' }],
});
const down: Parameters<typeof decideDown>[1] = {
  projectName: 'shop',
  services: [],
  stopGraceMs: null,
  removeVolumes: true,
  removeOrphans: false,
  fileServices: null,
};

describe('a network created by hand', () => {
  test('has a subnet immediately, and belongs to no application', () => {
    const made = create(new World(), 'proxy', { labels: { team: 'web' } });
    expect(made).toMatchObject({
      name: 'proxy',
      projectName: null,
      subnet: '172.17.0.0/16',
      gateway: '172.17.0.1',
      labels: { team: 'web' },
    });
  });

  test('can be used with `external: true`, is kept by `down -v`, and can be removed once nobody uses it', () => {
    const world = new World();
    create(world, 'proxy');
    world.decide((view) =>
      decideVolumeCreate(
        view,
        { name: 'data', driver: 'local', options: {}, labels: {}, nodeId: node.nodeId },
        world.idGenerator,
      ),
    );
    expect(world.up(deployment({ web: user }, { project: external })).isRefused).toBe(false);
    world.settle();
    expect(world.task('shop-web-1')?.attachments[0]?.networkId).toBe(networkOf(world, 'proxy').id);
    expect(codeOf(() => decideNetworkRemove(world.view, networkOf(world, 'proxy')))).toBe(
      'CLUSTER_NETWORK_IN_USE network proxy has active endpoints: it is in use by shop (web)',
    );
    expect(codeOf(() => decideVolumeRemove(world.view, { name: 'data', nodeId: node.nodeId }))).toBe(
      'CLUSTER_VOLUME_IN_USE remove data: volume is in use by shop (web)',
    );
    world.decide((view) => decideDown(view, down));
    world.settle();
    expect(networkOf(world, 'proxy').desired).toBe('present');
    world.decide((view) => decideNetworkRemove(view, networkOf(world, 'proxy')));
    world.decide((view) => decideVolumeRemove(view, { name: 'data', nodeId: node.nodeId }));
    expect([allOf(world.view, 'network'), allOf(world.view, 'volume')]).toEqual([[], []]);
  });

  test('that is removed during the removal of its last container is deleted afterwards', () => {
    const world = new World();
    create(world, 'proxy');
    world.up(
      deployment(
        { web: service({ networks: { proxy: null } }) },
        { project: { networks: external.networks ?? {} } },
      ),
    );
    world.settle();
    world.decide((view) => decideDown(view, down));
    world.decide((view) => decideNetworkRemove(view, networkOf(world, 'proxy')));
    expect(networkOf(world, 'proxy').desired).toBe('removed');
    world.settle();
    expect(allOf(world.view, 'network')).toEqual([]);
    expect(allOf(world.view, 'project')).toEqual([]);
  });

  test.for([
    ['bridge', {}, 'CLUSTER_NAME_IN_USE the network name bridge is reserved'],
    ['proxy', {}, 'CLUSTER_NAME_IN_USE network proxy already exists'],
    ['a/b', {}, 'CLUSTER_NAME_INVALID "a/b" is not a valid network name'],
    ['a ', {}, 'CLUSTER_NAME_INVALID "a " is not a valid network name'],
    ['x', { driver: 'weave' }, 'CLUSTER_KEY_REFUSED network x: driver is not supported'],
    [
      'x',
      { ipam: { config: [{ subnet: '172.17.4.0/24' }] } },
      'CLUSTER_SUBNET_OVERLAP network x: the subnet 172.17.4.0/24 overlaps 172.17.0.0/16 of network proxy',
    ],
    [
      'x',
      { ipam: { config: [{ subnet: '10.9.0.0/24', gateway: '10.8.0.1' }] } },
      'CLUSTER_SUBNET_INVALID network x: the gateway 10.8.0.1 is not in 10.9.0.0/24',
    ],
  ] as const)('is rejected with the reason: %s %o', ([name, network, reason]) => {
    const world = new World();
    create(world, 'proxy');
    expect(codeOf(() => create(world, name, network))).toContain(reason);
  });
});

test('an existing volume with the same name is not changed', () => {
  const world = new World();
  const wanted = { name: 'data', driver: 'local', options: {}, labels: {}, nodeId: node.nodeId };
  world.decide((view) => decideVolumeCreate(view, wanted, world.idGenerator));
  expect(decideVolumeCreate(world.view, { ...wanted, labels: { a: 'b' } }, world.idGenerator)).toEqual(
    [],
  );
});

test('a volume on another node is removed there before it is forgotten', () => {
  const world = new World();
  const wanted = { name: 'data', driver: 'local', options: {}, labels: {}, nodeId: node.nodeId };
  world.decide((view) => decideVolumeCreate(view, wanted, world.idGenerator));
  world.decide((view) => decideVolumeRemove(view, { name: 'data', nodeId: 'node2' }));
  expect(allOf(world.view, 'volume').map((one) => `${one.nodeId} ${one.desired}`)).toEqual([
    'node1 removed',
  ]);
  world.settle();
  expect(allOf(world.view, 'volume')).toEqual([]);
});

test.for([
  ['only another key', {}, []],
  ['other labels', { labels: { team: 'shop' } }, ['CLUSTER_VOLUME_DIVERGED']],
])('a volume that keeps its name, and gets %s', ([, definition, codes]) => {
  const fileWith = (source, more = {}) =>
    deployment(
      { web: service({ volumes: [{ type: 'volume', source, target: '/files' }] }) },
      { project: { volumes: { [source]: { name: 'shop_data', ...more } } } },
    );
  const world = new World();
  world.up(fileWith('data'));
  world.settle();
  expect(world.up(fileWith('files', definition)).diagnostics.map((one) => one.code)).toEqual(codes);
});

import { describe, expect, test } from 'vitest';
import { decideStop } from '../../src/cluster/decide/commands.ts';
import { type Connection, decideConnect, decideDisconnect } from '../../src/cluster/decide/connect.ts';
import { decideNetworkCreate, decideNetworkRemove } from '../../src/cluster/decide/resources.ts';
import { lowerNetwork } from '../../src/cluster/lower/network.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import { assignmentOf } from './assignment-of.ts';
import type { Service } from '../../src/model/project.ts';
import { standaloneProject } from '../../src/model/standalone.ts';
import { deployment, node, service, World } from './world.ts';

const free = { aliases: [], ip: null, ip6: null, gatewayPriority: 0 };

/** An application with one container on its default network, and a network that was created by hand. */
function connected(spec: Partial<Service> = {}): World {
  const world = new World();
  createProxy(world);
  world.up(deployment({ web: service(spec) }));
  world.settle();
  return world;
}
const createProxy = (world: World): void => createNetwork(world, 'proxy', '10.9.0.0/24');
function createNetwork(world: World, name: string, subnet: string): void {
  const network = { ipam: { config: [{ subnet }] } };
  world.decide((view) => decideNetworkCreate(view, { name, network }, world.idGenerator).changes);
}
const removeProxy = (world: World): unknown =>
  allOf(world.view, 'network')
    .filter((one) => one.name === 'proxy')
    .map((one) => decideNetworkRemove(world.view, one));
const idOf = (world: World, name: string): string =>
  allOf(world.view, 'network').find((one) => one.name === name)?.id ?? '';
const containerId = (world: World): string => allOf(world.view, 'task')[0]?.containerId ?? '';
const connect = (world: World, wanted: Partial<Connection> = {}, name = 'proxy'): void =>
  void world.decide((view) =>
    decideConnect(view, {
      ...free,
      containerId: containerId(world),
      networkId: idOf(world, name),
      ...wanted,
    }),
  );
const disconnect = (world: World, name: string): void =>
  void world.decide((view) =>
    decideDisconnect(view, { containerId: containerId(world), networkId: idOf(world, name) }),
  );

/** The interfaces of the container: name, address, `default` for the default route. */
function interfaces(world: World): string[] {
  const state = lowerNetwork(assignmentOf(world.view, node.nodeId), () => null);
  return (state.endpoints[0]?.attachments ?? []).map(
    (one) => `${one.interfaceName} ${one.ip}${one.isDefaultRoute ? ' default' : ''}`,
  );
}

test.for([
  ['a network of its file', 'shop_default', {}, false],
  ['a network of its file, with --no-recreate', 'shop_default', { noRecreate: true }, true],
  ['another network', 'proxy', {}, true],
] as const)('`up` after a container was disconnected from %s', ([, name, options, isKept]) => {
  const world = connected();
  const before = containerId(world);
  connect(world);
  disconnect(world, name);
  world.up(deployment({ web: service() }, { options }));
  world.settle();
  expect(allOf(world.view, 'task').map((one) => one.containerId === before)).toEqual([isKept]);
});

describe('a container that is connected to a network by hand', () => {
  test('can be connected again before it starts, and keeps one interface there', () => {
    const world = new World();
    createProxy(world);
    world.up(deployment({ web: service() }, { options: { noStart: true } }));
    world.settle();
    connect(world);
    const [, first] = allOf(world.view, 'task')[0]?.attachments ?? [];
    connect(world, { aliases: ['site'] });
    expect(allOf(world.view, 'task')[0]?.attachments.slice(1)).toMatchObject([
      { ip: first?.ip, aliases: expect.arrayContaining(['site']) },
    ]);
    connect(world, { ip: '10.9.0.77' });
    expect(allOf(world.view, 'task')[0]?.attachments.slice(1)).toMatchObject([{ ip: '10.9.0.77' }]);
  });

  test('gets another interface, with its names, and is not replaced', () => {
    const world = connected();
    const before = containerId(world);
    connect(world, { aliases: ['site'], ip: '10.9.0.77' });
    world.settle();
    expect(interfaces(world)).toEqual(['eth0 172.17.0.2 default', 'eth1 10.9.0.77']);
    expect(allOf(world.view, 'task')[0]?.attachments[1]?.aliases).toContain('site');
    world.up(deployment({ web: service() }));
    world.settle();
    expect([containerId(world), interfaces(world).length]).toEqual([before, 2]);
  });

  test('keeps the names of its other interfaces when it leaves a network', () => {
    const world = connected();
    connect(world);
    disconnect(world, 'shop_default');
    expect(interfaces(world)).toEqual(['eth1 10.9.0.2 default']);
    connect(world, {}, 'shop_default');
    expect(interfaces(world)).toEqual(['eth1 10.9.0.2 default', 'eth0 172.17.0.3']);
  });

  // Otherwise, the node would reject the networks of all its containers.
  test('never has two interfaces with one name, although its file gives one that is taken', () => {
    const world = connected({ networks: { default: { interface_name: 'eth1' } } });
    createNetwork(world, 'more', '10.10.0.0/24');
    disconnect(world, 'shop_default');
    for (const name of ['proxy', 'more', 'shop_default']) connect(world, {}, name);
    expect(interfaces(world).map((one) => one.slice(0, 4))).toEqual(['eth0', 'eth1', 'eth2']);
  });

  test('keeps the network from being removed', () => {
    const world = connected();
    connect(world);
    expect(() => removeProxy(world)).toThrow('in use by shop (web)');
    disconnect(world, 'proxy');
    expect(() => removeProxy(world)).not.toThrow();
  });

  test('prefers the network with the highest priority for its default route', () => {
    const world = connected();
    connect(world, { gatewayPriority: 5 });
    expect(interfaces(world)).toEqual(['eth0 172.17.0.2', 'eth1 10.9.0.2 default']);
  });
});

test('a container without a compose file no longer needs a network that it has left', () => {
  const world = new World();
  createProxy(world);
  const project = { networks: { proxy: { external: true, name: 'proxy', ipam: {} } } };
  world.up(
    deployment(
      { box: service({ networks: { proxy: null } }) },
      { name: standaloneProject('a'), project },
    ),
  );
  world.settle();
  expect(() => removeProxy(world)).toThrow('in use by container box');
  disconnect(world, 'proxy');
  world.settle();
  expect(() => removeProxy(world)).not.toThrow();
  expect(allOf(world.view, 'service')[0]).toMatchObject({ addresses: [], refs: { networks: {} } });
});

test('a stopped container without a compose file leaves a network that is removed', () => {
  const world = new World();
  createProxy(world);
  const project = { networks: { proxy: { external: true, name: 'proxy', ipam: {} } } };
  const name = standaloneProject('a');
  world.up(deployment({ box: service({ networks: { proxy: null } }) }, { name, project }));
  world.settle();
  world.decide((view) => decideStop(view, { projectName: name, services: [], stopGraceMs: null }));
  world.settle();
  world.decide((view) => decideNetworkRemove(view, allOf(view, 'network')[0]));
  world.settle();
  expect(allOf(world.view, 'network')).toEqual([]);
  expect(allOf(world.view, 'task')).toMatchObject([{ desired: 'stopped', attachments: [] }]);
});

test.for<[string, Partial<Service>, (world: World) => void, string]>([
  [
    'from a network, if it has that of the host',
    { network_mode: 'host' },
    (world) => disconnect(world, 'proxy'),
    'is not connected to network proxy',
  ],
  ['twice', {}, (world) => (connect(world), connect(world)), 'already exists in network proxy'],
  [
    'from another network',
    {},
    (world) => disconnect(world, 'proxy'),
    'is not connected to network proxy',
  ],
  [
    'on the network of the host',
    { network_mode: 'host' },
    connect,
    'sharing network namespace with another container or host',
  ],
  ['without a network', { network_mode: 'none' }, connect, 'private (none) mode'],
  ['at a taken address', {}, (world) => connect(world, { ip: '10.9.0.1' }), 'belongs to the gateway'],
  [
    'with a name of two lines',
    {},
    (world) => connect(world, { aliases: ['a\nb'] }),
    'is not a valid name',
  ],
  ['at a foreign address', {}, (world) => connect(world, { ip: '10.1.0.1' }), 'not an address of'],
])('connecting or disconnecting a container fails: %s', ([, spec, change, message]) => {
  expect(() => change(connected(spec))).toThrow(message);
});

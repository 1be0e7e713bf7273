import { describe, expect, test } from 'vitest';
import { lowerNetwork } from '../../src/cluster/lower/network.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import { assignmentOf } from './assignment-of.ts';
import type { Network, Service } from '../../src/model/project.ts';
import { checkState } from '../../src/net/checked-state.ts';
import { deployment, node, service, World } from './world.ts';

// Every network configuration in a file is either rejected with its position, or results in a state that the
// node can apply. Otherwise, it would block the network for all applications.
type Pools = NonNullable<NonNullable<Network['ipam']>['config']>;
const pools = (...config: Pools): Network => ({ ipam: { config } });

function deployed(
  networks: Readonly<Record<string, Network>>,
  services: Readonly<Record<string, Service>>,
): { readonly world: World; readonly refused: readonly string[] } {
  const world = new World();
  const decision = world.up(deployment(services, { project: { networks } }));
  if (!decision.isRefused) world.settle();
  return {
    world,
    refused: decision.diagnostics
      .filter((one) => one.severity === 'error')
      .map((one) => `${one.path} ${one.code}`),
  };
}

const on = (...names: string[]): Service =>
  service({ networks: Object.fromEntries(names.map((name) => [name, null])) });

describe('the network state of a node is valid', () => {
  test.for<[string, Readonly<Record<string, Network>>, Readonly<Record<string, Service>>]>([
    [
      'an IPv6 subnet with few addresses',
      { a: pools({ subnet: 'fd00:dead::/112' }) },
      { web: { ...on('a'), scale: 20 } },
    ],
    [
      'one that is narrower than the IPv4 subnet',
      { a: pools({ subnet: '10.8.0.0/16' }, { subnet: 'fd00:dead::/120' }) },
      { web: { ...on('a'), scale: 20 } },
    ],
    [
      'one with 32 host bits',
      { a: pools({ subnet: 'fd00:dead::/96' }) },
      { web: { ...on('a'), scale: 3 } },
    ],
    [
      'a gateway written in another way',
      { a: pools({ subnet: 'fd00:dead::/112', gateway: 'FD00:DEAD:0::1' }) },
      { web: { ...on('a'), scale: 3 } },
    ],
    [
      'a gateway in the middle',
      { a: pools({ subnet: 'fd00:dead::/120', gateway: 'fd00:dead::3' }) },
      { web: { ...on('a'), scale: 9 } },
    ],
    [
      'a published address written in two ways',
      { a: pools() },
      {
        web: {
          ...on('a'),
          ports: [
            { target: 80, published: '80', host_ip: '::1', protocol: 'tcp' },
            { target: 81, published: '80', host_ip: '0:0::1', protocol: 'tcp' },
          ],
        },
      },
    ],
  ])('%s', ([, networks, services]) => {
    const { world, refused } = deployed(networks, services);
    expect(refused).toEqual([]);
    const state = checkState(
      lowerNetwork(assignmentOf(world.view, node.nodeId), () => ({
        isRunning: true,
        isHealthy: true,
        hasEnded: false,
        isWaiting: false,
      })),
    );
    expect(state.endpoints).toHaveLength(allOf(world.view, 'task').length);
  });

  test.for<[string, Readonly<Record<string, Network>>, readonly string[]]>([
    [
      'two networks of a file with one IPv4 subnet',
      { a: pools({ subnet: '10.8.0.0/24' }), b: pools({ subnet: '10.8.0.128/25' }) },
      ['networks.b.ipam.config[0].subnet CLUSTER_SUBNET_OVERLAP'],
    ],
    [
      'two networks of a file with one IPv6 subnet',
      { a: pools({ subnet: 'fd01::/64' }), b: pools({ subnet: 'fd01::/64' }) },
      ['networks.b.ipam.config[0].subnet CLUSTER_SUBNET_OVERLAP'],
    ],
    [
      'the whole internet',
      { a: pools({ subnet: '0.0.0.0/0' }) },
      ['networks.a.ipam.config[0].subnet CLUSTER_SUBNET_INVALID'],
    ],
    [
      'the loopback',
      { a: pools({ subnet: '127.0.1.0/24' }) },
      ['networks.a.ipam.config[0].subnet CLUSTER_SUBNET_INVALID'],
    ],
    [
      'multicast',
      { a: pools({ subnet: 'ff02::/64' }) },
      ['networks.a.ipam.config[0].subnet CLUSTER_SUBNET_INVALID'],
    ],
    [
      'addresses of one link',
      { a: pools({ subnet: 'fe80::/64' }) },
      ['networks.a.ipam.config[0].subnet CLUSTER_SUBNET_INVALID'],
    ],
    [
      'packets too small for IPv6',
      {
        a: {
          ...pools({ subnet: 'fd00::/64' }),
          driver_opts: { 'com.docker.network.driver.mtu': '1279' },
        },
      },
      ['networks.a.driver_opts CLUSTER_KEY_REFUSED'],
    ],
    [
      'no address for a container',
      { a: pools({ subnet: '10.8.0.0/32' }) },
      ['networks.a.ipam.config[0].subnet CLUSTER_SUBNET_INVALID'],
    ],
    [
      'no IPv6 address for a container',
      { a: pools({ subnet: 'fd00::/128' }) },
      ['networks.a.ipam.config[0].subnet CLUSTER_SUBNET_INVALID'],
    ],
  ])('%s is rejected with its position', ([, networks, refused]) => {
    expect(deployed(networks, { web: on(...Object.keys(networks)) }).refused).toEqual(refused);
  });

  test('with more containers than IPv6 addresses, those without an address report an error, and the others run', () => {
    const { world } = deployed(
      { a: pools({ subnet: 'fd00:dead::/125' }) },
      { web: { ...on('a'), scale: 9 } },
    );
    const tasks = allOf(world.view, 'task');
    expect(tasks.filter((one) => one.status.state === 'running')).toHaveLength(6);
    expect(
      new Set(
        tasks.filter((one) => one.status.state !== 'running').map((one) => one.status.error?.code),
      ),
    ).toEqual(new Set(['CLUSTER_POOL_EXHAUSTED']));
  });
});

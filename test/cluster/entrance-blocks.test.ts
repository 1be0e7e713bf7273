import { expect, test } from 'vitest';
import { patch } from '../../src/cluster/decide/draft.ts';
import { decideReport } from '../../src/cluster/decide/report.ts';
import { lowerNetwork } from '../../src/cluster/lower/network.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import type { NodeObjects } from '../../src/model/assignment.ts';
import type { Service } from '../../src/model/project.ts';
import { assignmentOf } from './assignment-of.ts';
import { eventsBetween, Followers } from './followers.ts';
import { deployment, service, World } from './world.ts';

// The containers run on node1. node2 only has a proxy, so it is not on their network.

function deploy(world: World, more: Partial<Service>, config = [{ subnet: '10.1.0.0/16' }]): void {
  const web = service({
    'x-ingress': [{ host: 'a.test', port: 80, tls: 'off' }],
    deploy: { resources: {}, placement: { constraints: ['node.id==node1'] } },
    ...more,
  });
  const networks = { default: { ipam: { config }, enable_ipv6: config.length > 1 } };
  expect(world.up(deployment({ web }, { project: { networks } })).isRefused).toBe(false);
}

function cluster(): World {
  const world = new World({ daemonVersion: '0.2.0' });
  world.join('node2', { daemonVersion: '0.2.0' });
  world.connectNetworks();
  return world;
}

function subnetsIn(objects: NodeObjects): string[] {
  const { peers = [] } = lowerNetwork(objects, () => null, 'node2').overlay ?? {};
  return peers.flatMap((one) => one.subnets.map(({ subnet }) => subnet));
}

const subnetsOf = (world: World): string[] => subnetsIn(assignmentOf(world.view, 'node2'));

test('one route leads to all containers of a block, and an update leaves it as it is', () => {
  const world = cluster();
  deploy(world, { scale: 5 });
  world.settle(2000);
  deploy(world, { scale: 5, image: 'web:2' });
  do expect(subnetsOf(world)).toEqual(['10.1.0.0/24']);
  while (world.tick());
});

test('IPv6 has a block, too', () => {
  const world = cluster();
  deploy(world, { scale: 3 }, [{ subnet: '10.1.0.0/16' }, { subnet: 'fd00:1::/64' }]);
  expect(subnetsOf(world)).toEqual(['10.1.0.0/24', 'fd00:1::a01:0/120']);
});

test('a fixed IPv6 address outside of the block keeps its own route', () => {
  const world = cluster();
  const networks = { default: { ipv6_address: 'fd00:1::77' } };
  deploy(world, { networks }, [{ subnet: '10.1.0.0/16' }, { subnet: 'fd00:1::/64' }]);
  expect(subnetsOf(world)).toEqual(['10.1.0.2/32', 'fd00:1::77/128']);
});

test("a fixed address has its own route, except while it is in a block of its container's node", () => {
  const world = cluster();
  deploy(world, { networks: { default: { ipv4_address: '10.1.9.7' } } });
  world.settle(2000);
  let known: string[] = [];
  const followers = new Followers(world.view);
  followers.connect(world.view, 'node2', (objects) => void (known = subnetsIn(objects)));
  const giveBlockTo = (nodeId: string): string[] => {
    const before = world.view;
    const blocks = [{ nodeId, subnet: '10.1.9.0/24' }];
    world.decide((view) => allOf(view, 'network').map((one) => patch<'network'>(one, { blocks })));
    followers.send(world.view, eventsBetween(before, world.view));
    return known;
  };
  expect(known).toEqual(['10.1.9.7/32']);
  expect(giveBlockTo('node1')).toEqual(['10.1.9.0/24']);
  expect(giveBlockTo('node3')).toEqual(['10.1.9.7/32']);
});

test('while a host has addresses of the network on a link of its own, only single addresses are routed', () => {
  const world = cluster();
  deploy(world, {});
  world.settle(2000);
  let known: string[] = [];
  const followers = new Followers(world.view);
  followers.connect(world.view, 'node2', (objects) => void (known = subnetsIn(objects)));
  const report = (hostSubnets: string[]): string[] => {
    const before = world.view;
    world.decide((view) =>
      decideReport(view, { nodeId: 'node2', tasks: [], removedVolumes: [], hostSubnets }),
    );
    followers.send(world.view, eventsBetween(before, world.view));
    return known;
  };
  expect(report(['10.1.0.0/24'])).toEqual(['10.1.0.2/32']);
  expect(report(['10.2.0.0/24'])).toEqual(['10.1.0.0/24']);
});

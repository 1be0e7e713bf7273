import { describe, expect, test } from 'vitest';
import { cidrHasIp, formatIp, parseCidr, parseIp } from '../../src/base/cidr.ts';
import { decideScale, decideStop } from '../../src/cluster/decide/commands.ts';
import type { StackDecision } from '../../src/cluster/decide/stack.ts';
import { decideRemoveNode, decideUpdateNode } from '../../src/cluster/decide/nodes.ts';
import { numberFor } from '../../src/cluster/decide/node-number.ts';
import { newNode } from '../../src/cluster/decide/node-facts.ts';
import { put, unstored } from '../../src/cluster/decide/draft.ts';
import { decideHello, decideReport } from '../../src/cluster/decide/report.ts';
import { explainService } from '../../src/cluster/decide/why.ts';
import { block6Of } from '../../src/cluster/lower/block6.ts';
import { lowerPeers } from '../../src/cluster/lower/overlay.ts';
import { allOf, get } from '../../src/cluster/state/view.ts';
import { assignmentOf } from './assignment-of.ts';
import { clusterNodeOf } from '../../src/cluster/view/remote-tasks.ts';
import type { NetworkObject } from '../../src/model/objects.ts';
import type { TaskObject } from '../../src/model/task-object.ts';
import type { Service } from '../../src/model/project.ts';
import { deployment, node, service, World } from './world.ts';

function cluster(publicKey: string | null = 'key'): World {
  const world = new World();
  for (const id of ['node2', 'node3']) world.join(id);
  world.connectNetworks(publicKey);
  return world;
}

function network(world: World, name = 'shop_default'): NetworkObject {
  return allOf(world.view, 'network').find((one) => one.name === name) ?? expect.unreachable();
}

function tasks(world: World): TaskObject[] {
  return allOf(world.view, 'task').sort((a, b) => (a.containerName < b.containerName ? -1 : 1));
}

function nodesOf(world: World): Set<string | null> {
  return new Set(tasks(world).map((one) => one.nodeId));
}

/** The node is lost for good. */
function removeNode(world: World, id: string): void {
  world.cut(id);
  world.decide((view) => decideUpdateNode(view, id, { role: 'worker' }, 'm9'));
  world.decide((view) => decideRemoveNode(view, id, { isForced: true, hasLeft: false }));
}

function refusals(world: World): string[] {
  return tasks(world).flatMap(({ status }) =>
    status.error === null ? [] : [status.error.message, status.error.hint ?? ''],
  );
}

function codes({ diagnostics }: StackDecision): string[] {
  return diagnostics.map((one) => one.code);
}

const shop = { projectName: 'shop', services: [], stopGraceMs: null };
const subnetOf = (subnet: string) => ({
  project: { networks: { default: { ipam: { config: [{ subnet }] } } } },
});
const publishing = (mode = 'ingress', published = '8080'): Partial<Service> => ({
  ports: [{ target: 80, published, protocol: 'tcp', mode }],
});

describe('services with a common network', () => {
  test('run on any node, each with its own part of the subnet', () => {
    const world = cluster();
    world.up(deployment({ db: service(), web: service({ scale: 3 }) }, subnetOf('10.1.0.0/16')));
    expect(nodesOf(world).size).toBe(3);
    const { blocks = [] } = network(world);
    expect(blocks.map((one) => one.subnet).sort()).toEqual([
      '10.1.0.0/24',
      '10.1.1.0/24',
      '10.1.2.0/24',
    ]);
    for (const { nodeId, attachments } of tasks(world)) {
      const block = blocks.find((one) => one.nodeId === nodeId)?.subnet ?? '';
      const ip = parseIp(attachments[0]?.ip ?? '') ?? expect.unreachable();
      expect(cidrHasIp(parseCidr(block) ?? expect.unreachable(), ip)).toBe(true);
      expect(formatIp(ip)).not.toMatch(/\.0$/);
    }
  });

  test('stay together until the last node has been upgraded, and keep their addresses then', () => {
    const world = new World();
    for (const id of ['node2', 'node3']) world.join(id);
    world.connectNetworks('key', ['node1', 'node2']);
    const project = subnetOf('10.1.0.0/24');
    world.up(deployment({ db: service(), web: service({ scale: 2 }) }, project));
    const [home] = nodesOf(world);
    expect([nodesOf(world).size, network(world).blocks]).toEqual([1, undefined]);
    const before = tasks(world).map((one) => one.attachments);
    world.connectNetworks();
    expect(network(world).blocks).toEqual([{ nodeId: home, subnet: '10.1.0.0/28' }]);
    expect(tasks(world).map((one) => one.attachments)).toEqual(before);
    world.up(deployment({ db: service(), web: service({ scale: 4 }) }, project));
    expect(nodesOf(world).size).toBe(3);
  });

  test('only run on different nodes if every node has a key, or the network is not encrypted', () => {
    const world = cluster(null);
    world.up(deployment({ db: service(), web: service({ scale: 2 }) }));
    expect(nodesOf(world).size).toBe(1);
    const of = { projectName: 'shop', serviceName: 'db', nowMs: 0 };
    expect(explainService(world.view, of).join('\n')).toContain(
      'services on network shop_default run on the same node, because of n1: network shop_default is encrypted, and it has no WireGuard; node2: ',
    );
    const networks = { default: { ipam: {}, driver_opts: { encrypted: 'false' } } };
    world.up(
      deployment({ db: service(), web: service({ scale: 2 }) }, { name: 'b', project: { networks } }),
    );
    expect(
      new Set(tasks(world).flatMap((one) => (one.projectName === 'b' ? [one.nodeId] : []))).size,
    ).toBeGreaterThan(1);
  });

  test('avoid a node that joins later and that their network does not reach', () => {
    const world = cluster();
    world.up(deployment({ db: service(), web: service() }));
    world.join('node4');
    world.up(
      deployment({
        db: service(),
        web: service({
          deploy: { placement: { constraints: ['node.hostname==node4'] }, resources: {} },
        }),
      }),
    );
    expect(refusals(world)[1]).toContain('node4: it does not support networks that span nodes');
  });
});

describe('an address', () => {
  test('that the file specifies is used on whatever node', () => {
    const world = cluster();
    const fixed = service({ networks: { default: { ipv4_address: '10.1.0.77' } } });
    world.up(deployment({ a: service({ scale: 3 }), fixed }, subnetOf('10.1.0.0/24')));
    expect(tasks(world).at(-1)?.attachments[0]?.ip).toBe('10.1.0.77');
  });

  test('is given out again as late as possible', () => {
    const world = cluster();
    const seen: string[] = [];
    for (let run = 0; run < 100; run += 1) {
      world.up(deployment({ db: service(), web: service() }, subnetOf('10.1.0.0/24')));
      world.settle();
      seen.push(tasks(world).find((one) => one.serviceName === 'web')?.attachments[0]?.ip ?? '');
      world.up(
        deployment({ db: service() }, { ...subnetOf('10.1.0.0/24'), options: { removeOrphans: true } }),
      );
      world.settle();
    }
    const again = seen.findIndex((one, index) => seen.indexOf(one) < index);
    expect(again).toBeGreaterThan(45);
  });

  test('is found as long as the subnet has one, whichever node needs it', () => {
    const world = cluster();
    world.up(deployment({ web: service({ scale: 12 }) }, subnetOf('10.1.0.0/28')));
    expect(refusals(world)).toEqual([]);
    expect(new Set(tasks(world).map((one) => one.attachments[0]?.ip)).size).toBe(12);
    expect(network(world).blocks).toEqual([]);
  });

  test('of a removed node goes to others when nothing else is left', () => {
    const world = cluster();
    world.up(deployment({ web: service({ scale: 3 }) }, subnetOf('10.1.0.0/26')));
    world.settle();
    const owner = (): string[] => (network(world).blocks ?? []).map((one) => one.nodeId);
    expect(owner().sort()).toEqual(['node1', 'node2', 'node3']);
    removeNode(world, 'node3');
    world.join('node4');
    world.connectNetworks('key');
    world.up(deployment({ web: service({ scale: 9 }) }, subnetOf('10.1.0.0/26')));
    expect(owner()).toContain('node4');
    expect(owner()).not.toContain('node3');
  });
});

describe('a published port', () => {
  test('belongs to one service in the cluster', () => {
    const world = cluster();
    world.up(deployment({ web: service(publishing()) }));
    const other = deployment({ web: service(publishing()) }, { name: 'other' });
    expect(codes(world.up(other))).toEqual(['CLUSTER_PORT_IN_USE']);
    world.settle();
    expect(codes(world.up(deployment({ web: service(publishing()) })))).toEqual([]);
    expect(allOf(world.view, 'service')).toHaveLength(1);
    // A stopped application releases its port, as on a single machine.
    world.decide((view) => decideStop(view, shop));
    world.settle();
    expect(codes(world.up(other))).toEqual([]);
    world.decide((view) => decideScale(view, { projectName: 'shop', replicas: { web: 2 } }));
    expect(refusals(world)).toEqual([
      'shop-web-2: no suitable node (published port already in use on 3 nodes)',
      'n1, node2, node3: port 8080/tcp is published by other-web-1',
    ]);
  });

  test('belongs to one service on each node with `mode: host`', () => {
    const world = cluster();
    world.up(deployment({ web: service(publishing('host')) }));
    world.up(deployment({ web: service(publishing('host')) }, { name: 'other' }));
    expect(refusals(world)).toEqual([]);
    expect(nodesOf(world).size).toBe(2);
    const third = (mode: string): string[] =>
      codes(world.up(deployment({ web: service(publishing(mode)) }, { name: 'third' })));
    expect(third('ingress')).toEqual(['CLUSTER_PORT_IN_USE']);
    expect(third('host')).toEqual([]);
  });

  test('answers on every node after the networks were connected', () => {
    const world = new World();
    world.up(deployment({ web: service(publishing()), near: service(publishing('host', '81')) }));
    world.settle();
    const ports = (): unknown[] =>
      tasks(world).flatMap((one) => one.ports.map((port) => port.isOnEveryNode === true));
    expect(ports()).toEqual([false, false]);
    world.connectNetworks();
    expect(ports()).toEqual([false, true]);
  });
});

test('a node that has left its cluster runs containers on its networks as before', () => {
  const world = new World();
  world.connectNetworks();
  world.up(deployment({ db: service(), web: service(publishing()) }));
  world.disconnectNetwork('node1');
  world.up(deployment({ db: service(), web: service({ ...publishing(), scale: 2 }) }));
  expect(refusals(world)).toEqual([]);
  expect(tasks(world).length).toBe(3);
  expect(assignmentOf(world.view, 'node1').nodes).toEqual([]);
});

test('numbers of removed nodes are reused after all others', () => {
  const world = cluster();
  const addressPools: [] = [];
  world.decide(() => [
    put({
      kind: 'cluster',
      id: 'c',
      ...unstored,
      name: 'c',
      featureLevel: 1,
      addressPools,
      lastNodeNumber: 3,
    }),
  ]);
  removeNode(world, 'node3');
  world.join('node4');
  world.connectNetworks();
  expect(get(world.view, 'node', 'node4')?.number).toBe(4);
  world.decide((view) => {
    const [one] = allOf(view, 'cluster');
    return one === undefined ? [] : [put({ ...one, lastNodeNumber: 4094 })];
  });
  expect(numberFor(world.view, newNode('new', 'worker'))?.number).toBe(3);
});

test('a node gets packets without VXLAN from when it reports that it accepts them, until it is downgraded', () => {
  const world = cluster();
  const direct = (): string[] =>
    lowerPeers(
      allOf(world.view, 'node').flatMap((one) => clusterNodeOf(one) ?? []),
      [],
      [],
    ).flatMap((one) => (one.isDirect === true ? one.nodeId : []));
  const old = { publicKey: 'key of node2' };
  const overlay = { ...old, acceptsDirect: true };
  const facts = { ...node, nodeId: 'node2', hostname: 'node2', address: '198.51.100.2' };
  world.decide((view) => decideHello(view, { ...facts, overlay }));
  expect(direct()).toEqual([]);
  world.decide((view) =>
    decideReport(view, { nodeId: 'node2', tasks: [], removedVolumes: [], overlay }),
  );
  world.decide((view) => decideHello(view, { ...facts, overlay }));
  expect(direct()).toEqual(['node2']);
  world.decide((view) => decideHello(view, { ...facts, overlay: old }));
  expect(direct()).toEqual([]);
  expect(get(world.view, 'node', 'node2')?.overlay).toEqual(old);
});

test.for([
  ['fd00::/64', '10.1.2.0/24', 'fd00::a01:200/120'],
  ['fd00::/112', '10.1.2.0/24', 'fd00::200/120'],
  ['fd00::/120', '10.1.2.0/24', null],
])('in %s, the block %s corresponds to %s', ([subnet6, block, expected]) => {
  expect(block6Of({ subnet: '10.1.0.0/16', subnet6: subnet6 ?? null }, block ?? '')).toBe(expected);
});

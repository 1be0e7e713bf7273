import { expect, test } from 'vitest';
import { decideUpdateNode } from '../../src/cluster/decide/nodes.ts';
import { lowerNetwork } from '../../src/cluster/lower/network.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import { assignmentOf } from './assignment-of.ts';
import { deployment, node, service, World } from './world.ts';

// Which connections a node is told to reset. `web` and `db`, which has a volume, run on node2.
function cluster(): World {
  const world = new World();
  world.join('node2');
  world.connectNetworks('key');
  const on = (constraint: string) => ({
    deploy: { resources: {}, placement: { constraints: [constraint] } },
  });
  const elsewhere = on(`node.id!=${node.nodeId}`);
  const services = {
    client: service(on(`node.id==${node.nodeId}`)),
    web: service(elsewhere),
    db: service({ ...elsewhere, volumes: [{ type: 'volume', source: 'data', target: '/data' }] }),
  };
  world.up(deployment(services, { project: { volumes: { data: {} } } }));
  world.settle();
  world.join('node3');
  world.connectNetworks('key');
  return world;
}

function lostIps(world: World): readonly string[] {
  const { overlay } = lowerNetwork(assignmentOf(world.view, node.nodeId), () => null, node.nodeId);
  return (overlay ?? expect.unreachable()).lostIps ?? [];
}

function webIps(world: World): string[] {
  return allOf(world.view, 'task')
    .filter((one) => one.serviceName === 'web')
    .flatMap((one) => one.attachments.map(({ ip }) => ip));
}

test('those of a replaced container, whose address its replacement does not get; not those of one with data', () => {
  const world = cluster();
  const before = webIps(world);
  expect(lostIps(world)).toEqual([]);
  world.cut('node2');
  world.settle();
  expect(lostIps(world)).toEqual(before);
  expect(new Set(webIps(world)).size).toBe(2);
});

test('none while a drained container is leaving', () => {
  const world = cluster();
  world.decide((view) => decideUpdateNode(view, 'node2', { availability: 'drain' }, 'm9'));
  const isLeaving = (): boolean => allOf(world.view, 'task').some((one) => one.desired === 'removed');
  for (let tick = 0; tick < 20 && !isLeaving(); tick += 1) world.tick();
  expect(isLeaving()).toBe(true);
  expect(lostIps(world)).toEqual([]);
});

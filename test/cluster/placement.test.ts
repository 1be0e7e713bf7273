import { describe, expect, test } from 'vitest';
import { patch } from '../../src/cluster/decide/draft.ts';
import { allOf, get } from '../../src/cluster/state/view.ts';
import type { NodeObject } from '../../src/model/objects.ts';
import type { Service } from '../../src/model/project.ts';
import { deployment, node, service, World } from './world.ts';

/** Three nodes of 4 cpus and 8 GB; the first is called n1. */
function cluster(fields: Readonly<Record<string, Partial<NodeObject>>> = {}): World {
  const world = new World();
  for (const id of ['node2', 'node3']) world.join(id);
  world.decide((view) =>
    Object.entries(fields).flatMap(([id, one]) => {
      const known = get(view, 'node', id);
      return known === undefined ? [] : [patch<'node'>(known, one)];
    }),
  );
  return world;
}

function places(world: World): Record<string, string> {
  return Object.fromEntries(
    allOf(world.view, 'task').map((task) => [
      task.containerName.replace('shop-', ''),
      task.nodeId ?? 'none',
    ]),
  );
}

function refusals(world: World): string[] {
  return allOf(world.view, 'task').flatMap((task) =>
    task.status.error === null ? [] : [task.status.error.message, task.status.error.hint ?? ''],
  );
}

const volumes: Service['volumes'] = [{ type: 'volume', source: 'data', target: '/data' }];
const constrained = (text: string): Partial<Service> => ({
  deploy: { placement: { constraints: [text] }, resources: {} },
});

describe('services with a common network', () => {
  test('run on the same node; others are distributed', () => {
    const world = cluster();
    world.up(deployment({ web: service({ scale: 3 }), db: service() }));
    expect(new Set(Object.values(places(world))).size).toBe(1);
    world.up(deployment({ single: service({ scale: 3 }) }, { name: 'other' }));
    const single = allOf(world.view, 'task').filter((task) => task.projectName === 'other');
    expect(new Set(single.map((task) => task.nodeId)).size).toBe(3);
  });

  test('run on a node that is suitable for all of them, whichever is scheduled first', () => {
    const world = cluster({ node3: { labels: { disk: 'ssd' } } });
    world.up(
      deployment({ app: service(), db: service(constrained('node.labels.disk==ssd')), zoo: service() }),
    );
    expect(places(world)).toEqual({ 'app-1': 'node3', 'db-1': 'node3', 'zoo-1': 'node3' });
  });

  test('run on the node with the data of one of them', () => {
    const world = cluster({ node1: { availability: 'pause' }, node2: { availability: 'pause' } });
    const project = { volumes: { data: {} } };
    world.up(deployment({ db: service({ volumes }) }, { project }));
    world.decide((view) =>
      allOf(view, 'node').map((one) => patch<'node'>(one, { availability: 'active' })),
    );
    world.up(deployment({ app: service(), db: service({ volumes }) }, { project }));
    expect(places(world)).toEqual({ 'app-1': 'node3', 'db-1': 'node3' });
  });

  test("report why they can't run on different nodes", () => {
    const world = cluster({ node3: { labels: { disk: 'ssd' } } });
    world.up(deployment({ db: service(constrained('node.labels.disk==ssd')) }));
    world.up(
      deployment({
        db: service(constrained('node.labels.disk==ssd')),
        web: service(constrained('node.hostname==node2')),
      }),
    );
    expect(refusals(world)).toEqual([
      'shop-web-1: no suitable node (scheduling constraints not satisfied on 2 nodes; 1 node excluded, because it is bound to another one)',
      'n1, node3: it does not satisfy node.hostname==node2; node2: it shares a network with db, which is on node3',
    ]);
  });

  test("report which of them can't run on the node of the others", () => {
    const world = cluster();
    const reserving = (cpus: number): Service =>
      service({ deploy: { placement: {}, resources: { reservations: { cpus } } } });
    world.up(deployment({ app: reserving(3), db: reserving(3) }));
    expect(refusals(world)[1]).toContain(
      "n1, node2, node3: db, which it shares a network with, can't be there: 6 cpus are reserved for it and 4 are left",
    );
  });
});

test("containers that join another service's network run on its node", () => {
  const world = cluster();
  world.up(deployment({ agent: service({ network_mode: 'service:web', scale: 2 }), web: service() }));
  expect(new Set(Object.values(places(world))).size).toBe(1);
});

test('services with a common network are not restricted on a cluster with one node', () => {
  const world = new World();
  world.up(deployment({ web: service({ scale: 2 }), db: service() }));
  expect(Object.values(places(world))).toEqual([node.nodeId, node.nodeId, node.nodeId]);
});

describe('an update on a node that reservations nearly fill', () => {
  const reserving = (image: string, replicas: number, cpus: number): Service =>
    service({ image, deploy: { replicas, placement: {}, resources: { reservations: { cpus } } } });
  const refusalsOf = (before: Record<string, Service>, after: Record<string, Service>): string[] => {
    const world = new World();
    world.up(deployment(before));
    world.settle();
    world.behaviours['new'] = { health: 'starting' };
    world.up(deployment(after));
    const atOnce = refusals(world);
    world.settle();
    return [...atOnce, ...refusals(world)];
  };

  test('has room for the successors of all replicas', () =>
    expect(refusalsOf({ web: reserving('old', 2, 1.5) }, { web: reserving('new', 2, 2) })).toEqual([]));

  test('has room for the successors of all services, also of one without a reservation', () => {
    const all = (image: string) => ({
      api: reserving(image, 1, 3),
      db: service({ image }),
      web: reserving(image, 1, 1),
    });
    expect(refusalsOf(all('old'), all('new'))).toEqual([]);
  });

  test('has no room for more than the node has', () =>
    expect(
      refusalsOf({ web: reserving('old', 2, 1.5) }, { web: reserving('new', 2, 2.5) })[1],
    ).toContain('2.5 cpus are reserved for it and 1.5 are left'));
});

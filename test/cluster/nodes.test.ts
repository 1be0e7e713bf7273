import { describe, expect, test } from 'vitest';
import {
  decideRemoveNode,
  decideUpdateNode,
  findNode,
  nodeReference,
  removalHint,
  returnedNode,
} from '../../src/cluster/decide/nodes.ts';
import { explainService } from '../../src/cluster/decide/why.ts';
import type { Deployment } from '../../src/model/deployment.ts';
import { standaloneProject } from '../../src/model/standalone.ts';
import { patch, put } from '../../src/cluster/decide/draft.ts';
import { newNode } from '../../src/cluster/decide/node-facts.ts';
import { decideReport } from '../../src/cluster/decide/report.ts';
import { applyChanges } from '../../src/cluster/state/apply.ts';
import { allOf, get } from '../../src/cluster/state/view.ts';
import { deployment, service, World } from './world.ts';

/** A manager, and two workers with data. */
function cluster(): World {
  const world = new World();
  for (const id of ['worker1', 'worker2']) world.join(id);
  world.decide((view) =>
    allOf(view, 'node')
      .filter((one) => one.id !== 'node1')
      .map((one) => patch<'node'>(one, { role: 'worker' })),
  );
  return world;
}

function codeOf(run: () => unknown): unknown {
  try {
    run();
    return null;
  } catch (error) {
    return error instanceof Error
      ? `${'code' in error ? String(error.code) : ''}: ${error.message}`
      : error;
  }
}

test('a node can be specified by ID, hostname or unique ID prefix', () => {
  const { view } = cluster();
  expect(['node1', 'n1', 'nod'].map((text) => findNode(view, text).id)).toEqual([
    'node1',
    'node1',
    'node1',
  ]);
  expect(codeOf(() => findNode(view, 'work'))).toBe(
    'CLUSTER_NODE_NOT_FOUND: node work is ambiguous (2 matches found)',
  );
  expect(codeOf(() => findNode(view, 'x'))).toBe('CLUSTER_NODE_NOT_FOUND: node x not found');
  expect(codeOf(() => findNode(view, ''))).toBe('CLUSTER_NODE_NOT_FOUND: node  not found');
});

describe('an update', () => {
  test('changes labels, role and availability, and nothing if they are equal', () => {
    const world = cluster();
    const update = {
      availability: 'drain',
      role: 'manager',
      addedLabels: { zone: 'a', disk: 'ssd' },
    } as const;
    world.decide((view) => decideUpdateNode(view, 'worker1', update, 'm9'));
    world.decide((view) => decideUpdateNode(view, 'worker1', { removedLabels: ['disk'] }, 'm9'));
    expect(get(world.view, 'node', 'worker1')).toMatchObject({
      availability: 'drain',
      role: 'manager',
      memberId: 'm9',
      labels: { zone: 'a' },
    });
    expect(decideUpdateNode(world.view, 'worker1', { addedLabels: { zone: 'a' } }, 'm9')).toEqual([]);
    expect(
      codeOf(() => decideUpdateNode(world.view, 'worker1', { removedLabels: ['disk'] }, 'm9')),
    ).toBe("CLUSTER_LABEL_NOT_FOUND: key disk doesn't exist in node's labels");
  });

  test("can't demote the last manager", () => {
    expect(codeOf(() => decideUpdateNode(cluster().view, 'n1', { role: 'worker' }, 'm9'))).toBe(
      "CLUSTER_NODE_NEEDED: node n1 is the last manager of the swarm and can't be demoted",
    );
  });
});

describe('removing a node', () => {
  test('is possible for a worker that is down and has no data', () => {
    const world = cluster();
    const remove = (name: string): unknown =>
      codeOf(() => decideRemoveNode(world.view, name, { isForced: false, hasLeft: false }));
    expect(remove('n1')).toBe('CLUSTER_NODE_NEEDED: node n1 is the last manager of the swarm');
    expect(remove('worker1')).toBe("CLUSTER_NODE_NEEDED: node worker1 is not down and can't be removed");
    world.decide((view) => decideUpdateNode(view, 'worker1', { role: 'manager' }, 'm9'));
    expect(remove('worker1')).toBe(
      'CLUSTER_NODE_NEEDED: node worker1 is a manager, and must be demoted to worker before removal',
    );
    world.cut('worker2');
    world.decide((view) => decideRemoveNode(view, 'worker2', { isForced: false, hasLeft: false }));
    expect(allOf(world.view, 'node').map((one) => one.id)).toEqual(['node1', 'worker1']);
  });

  test('is possible at once for a manager that has left the cluster', () => {
    const world = cluster();
    world.decide((view) => decideUpdateNode(view, 'worker1', { role: 'manager' }, 'm9'));
    world.decide((view) => decideRemoveNode(view, 'worker1', { isForced: false, hasLeft: true }));
    expect(allOf(world.view, 'node').map((one) => one.id)).toEqual(['node1', 'worker2']);
  });

  test('with data requires --force; its containers are then recreated elsewhere', () => {
    const world = cluster();
    for (const name of ['n1', 'worker2'])
      world.decide((view) => decideUpdateNode(view, name, { availability: 'pause' }, 'm9'));
    const volumes = [{ type: 'volume', source: 'data', target: '/data' }] as const;
    world.up(deployment({ db: service({ volumes }) }, { project: { volumes: { data: {} } } }));
    world.settle();
    world.cut('worker1');
    world.settle();
    expect(
      codeOf(() => decideRemoveNode(world.view, 'worker1', { isForced: false, hasLeft: false })),
    ).toBe('CLUSTER_NODE_NEEDED: node worker1 has data that no other node has: volume shop_data');
    world.decide((view) => decideUpdateNode(view, 'worker2', { availability: 'active' }, 'm9'));
    world.decide((view) => decideRemoveNode(view, 'worker1', { isForced: true, hasLeft: false }));
    world.settle();
    expect(world.task('shop-db-1')).toMatchObject({ nodeId: 'worker2', status: { state: 'running' } });
    expect(allOf(world.view, 'volume').map((one) => one.nodeId)).toEqual(['worker2']);
  });
});

/** A container of `run`, named `box`. */
function standalone(): Deployment {
  const box = service({ container_name: 'box' });
  const run = { of: null, isAutoRemoved: false, hasInputOnce: false, service: 'box' };
  return { ...deployment({ box }, { name: standaloneProject('a') }), run };
}

test('removing a node with a container of `run`, which is not started elsewhere, requires --force', () => {
  const world = cluster();
  for (const name of ['n1', 'worker2'])
    world.decide((view) => decideUpdateNode(view, name, { availability: 'pause' }, 'm9'));
  world.up(standalone());
  world.settle();
  world.cut('worker1');
  world.settle();
  const remove = () => decideRemoveNode(world.view, 'worker1', { isForced: false, hasLeft: false });
  expect(codeOf(remove)).toBe(
    'CLUSTER_NODE_NEEDED: node worker1 runs box, which no other node would start',
  );
});

test('a manager that is down has to be demoted before it is removed, which the hint includes', () => {
  const world = cluster();
  world.decide((view) => decideUpdateNode(view, 'worker1', { role: 'manager' }, 'm9'));
  world.cut('worker1');
  const find = () => get(world.view, 'node', 'worker1') ?? expect.unreachable();
  expect(removalHint(world.view, find())).toBe(
    'to give it up, for good: flotilla node demote worker1 && flotilla node rm --force worker1',
  );
  const remove = () =>
    world.decide((view) => decideRemoveNode(view, 'worker1', { isForced: true, hasLeft: false }));
  expect(codeOf(remove)).toContain('must be demoted');
  world.decide((view) => decideUpdateNode(view, 'worker1', { role: 'worker' }, 'm9'));
  expect(removalHint(world.view, find())).toBe(
    'to give it up, for good: flotilla node rm --force worker1',
  );
  remove();
});

describe('a machine that has left and joined again', () => {
  const volumes = [{ type: 'volume', source: 'data', target: '/data' }] as const;

  /** A machine that calls itself `worker1` joins. */
  function admit(world: World, id: string): void {
    world.decide(() => [put({ ...newNode(id, 'worker'), hostname: 'worker1' })]);
    world.join(id, { hostname: 'worker1' });
  }

  /** Its container with data, and one of `run`, are on its former node; `worker2` could run them, too. */
  function returned(): World {
    const world = cluster();
    for (const name of ['n1', 'worker2'])
      world.decide((view) => decideUpdateNode(view, name, { availability: 'pause' }, 'm9'));
    world.up(deployment({ db: service({ volumes }) }, { project: { volumes: { data: {} } } }));
    world.up(standalone());
    world.settle();
    world.decide((view) => decideUpdateNode(view, 'worker2', { availability: 'active' }, 'm9'));
    world.cut('worker1');
    world.settle();
    admit(world, 'new1');
    world.settle();
    return world;
  }

  test('is a new node; `why` says how it takes over the volumes of its former one', () => {
    const world = returned();
    const of = { projectName: 'shop', serviceName: 'db', nowMs: 0 };
    expect(explainService(world.view, of)[0]).toBe(
      'shop-db-1 waits for node worker1 (worker1), which has left the cluster and joined again as new1: ' +
        'the data of its volume shop_data is there; ' +
        'to let the new node take over its volumes: flotilla node rm --force worker1',
    );
    world.decide((view) => decideRemoveNode(view, 'worker1', { isForced: true, hasLeft: false }));
    world.settle();
    expect(world.task('shop-db-1')).toMatchObject({ nodeId: 'new1', status: { state: 'running' } });
  });

  test('has lost its containers of `run`: they are not started elsewhere', () => {
    const world = returned();
    world.decide((view) => decideRemoveNode(view, 'worker1', { isForced: true, hasLeft: false }));
    world.settle();
    expect(allOf(world.view, 'service').map((one) => one.name)).toEqual(['db']);
  });

  test('is not mistaken for another machine with the same name', () => {
    const world = cluster();
    admit(world, 'twin');
    world.nowMs += 1000;
    world.cut('worker1');
    const [node = expect.unreachable()] = allOf(world.view, 'node').filter(
      (one) => one.id === 'worker1',
    );
    expect(returnedNode(world.view, node)).toBe(null);
    expect(nodeReference(world.view, { ...node, id: 'twin' })).toBe('twin');
  });
});

describe('a node reports only on its own', () => {
  const nothing = { tasks: [], removedVolumes: [] };

  test('volumes: those of another node are still to be removed', () => {
    const world = cluster();
    const volumes = [{ type: 'volume', source: 'data', target: '/data' }] as const;
    world.up(deployment({ db: service({ volumes }) }, { project: { volumes: { data: {} } } }));
    const [volume = expect.unreachable()] = allOf(world.view, 'volume');
    const other = volume.nodeId === 'worker1' ? 'worker2' : 'worker1';
    const report = { ...nothing, removedVolumes: [volume.id] };
    const leaving = applyChanges(world.view, {
      revision: world.view.revision + 1,
      timeMs: 0,
      changes: [patch<'volume'>(volume, { desired: 'removed' })],
    }).view;
    expect(decideReport(leaving, { ...report, nodeId: other })).toEqual([]);
    expect(decideReport(leaving, { ...report, nodeId: volume.nodeId ?? '' })).toHaveLength(1);
  });

  test("keys: with another node's key, it would get the packets for that node", () => {
    const world = cluster();
    world.connectNetworks('key');
    const publicKey = get(world.view, 'node', 'worker1')?.overlay?.publicKey ?? null;
    world.decide((view) =>
      decideReport(view, { ...nothing, nodeId: 'worker2', overlay: { publicKey } }),
    );
    expect(get(world.view, 'node', 'worker2')?.overlay).toEqual({ publicKey: null });
    expect(get(world.view, 'node', 'worker1')?.overlay).toEqual({ publicKey });
    // It may have joined again as another node.
    world.cut('worker1');
    world.decide((view) =>
      decideReport(view, { ...nothing, nodeId: 'worker2', overlay: { publicKey } }),
    );
    expect(get(world.view, 'node', 'worker2')?.overlay).toEqual({ publicKey });
  });
});

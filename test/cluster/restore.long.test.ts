import { describe, expect, test } from 'vitest';
import { cidrHasIp, parseCidr, parseIp } from '../../src/base/cidr.ts';
import { decideDown } from '../../src/cluster/decide/commands.ts';
import { patch } from '../../src/cluster/decide/draft.ts';
import { decideRemoveNode, removalHint } from '../../src/cluster/decide/nodes.ts';
import { decideHello } from '../../src/cluster/decide/report.ts';
import { decideAwaited, decideRestore, decideReturn } from '../../src/cluster/decide/restore.ts';
import { applyChanges } from '../../src/cluster/state/apply.ts';
import { allOf, get, type View } from '../../src/cluster/state/view.ts';
import { assignmentOf } from './assignment-of.ts';
import type { HeldObjects } from '../../src/model/assignment.ts';
import type { Deployment } from '../../src/model/deployment.ts';
import type { VolumeObject } from '../../src/model/objects.ts';
import type { TaskObject } from '../../src/model/task-object.ts';
import { seededRandom } from '../fakes/seeded-random.ts';
import { deployment, node, service, World } from './world.ts';

const workers = ['node2', 'node3'];

const application = (version: number, scale: number = 3): Deployment =>
  deployment(
    {
      web: service({ command: [`web${version}`], scale, restart: 'always' }),
      agent: service({
        command: [`agent${version}`],
        deploy: { mode: 'global', resources: {}, placement: {} },
        restart: 'always',
      }),
      db: service({
        command: [`db${version}`],
        volumes: [{ type: 'volume', source: 'data', target: '/data' }],
        deploy: { resources: {}, placement: { constraints: ['node.hostname==node2'] } },
        restart: 'always',
      }),
    },
    { project: { volumes: { data: {} } } },
  );

function deploy(world: World, one: Deployment): void {
  world.up(one);
  world.settle();
}

function takeDown(world: World): void {
  world.decide((view) => decideDown(view, { projectName: 'shop', ...downOptions }));
  world.settle();
}

const downOptions = {
  services: [],
  removeVolumes: false,
  removeOrphans: false,
  stopGraceMs: null,
  fileServices: null,
};

/** A manager and two workers that run the first version. */
function cluster(): World {
  const world = new World();
  world.decide(() => [
    {
      kind: 'put',
      ifVersion: null,
      object: {
        kind: 'cluster',
        id: 'cluster',
        name: 'cluster',
        version: 0,
        createdMs: 0,
        updatedMs: 0,
        featureLevel: 1,
        addressPools: [],
      },
    },
  ]);
  for (const id of workers) world.join(id);
  world.connectNetworks();
  world.decide((view) =>
    allOf(view, 'node').map((one) =>
      patch<'node'>(one, one.id === 'node1' ? { memberId: 'm1' } : { role: 'worker' }),
    ),
  );
  deploy(world, application(1));
  return world;
}

/** The manager is lost, and node4 continues from the backup. Returns a function that connects a worker to it. */
function restore(world: World, backup: View, waitMs: number = 60_000): (nodeId: string) => void {
  const authority = { clusterId: 'c', incarnation: 1, term: 1, revision: world.view.revision };
  const held = new Map<string, HeldObjects>(
    workers.map((id) => [id, { ...assignmentOf(world.view, id), authority, bootId: node.bootId }]),
  );
  const facts = new Map(allOf(world.view, 'node').map((one) => [one.id, one]));
  for (const id of facts.keys()) world.cut(id);
  world.view = backup;
  world.nowMs += 1_000;
  const own = { nodeId: 'node4', hostname: 'node4' };
  const addresses = new Map([['m1', '198.51.100.1:2377']]);
  world.decide((view) =>
    decideRestore(view, { own, memberId: 'm4', incarnation: 1, addresses, waitMs, nowMs: world.nowMs }),
  );
  world.nowMs += 1_000;
  world.join('node4');
  world.connectNetworks('key', ['node4']);
  world.settle();
  return (nodeId) => {
    const introduction = {
      ...node,
      nodeId,
      hostname: nodeId,
      address: facts.get(nodeId)?.address ?? '',
    };
    world.decide((view) => decideHello(view, introduction, held.get(nodeId) ?? null, true));
    world.comeBack(nodeId);
    world.settle();
  };
}

function endWait(world: World, waitedMs: number = 60_000): void {
  world.decide((view) => decideAwaited(view, waitedMs).changes);
  world.settle();
}

const staying = (view: View): TaskObject[] =>
  allOf(view, 'task').filter((one) => one.desired !== 'removed');
const onWorkers = (view: View): string[] =>
  staying(view)
    .filter((one) => workers.includes(one.nodeId ?? ''))
    .map((one) => one.containerId);
const statuses = (view: View): string[] => allOf(view, 'node').map((one) => `${one.role} ${one.status}`);
const commands = (view: View): string[] =>
  allOf(view, 'service')
    .map((one) => String(one.spec.command))
    .sort();

test('a network of the backup gets another subnet if a newer network has taken its own', () => {
  const world = cluster();
  const backup = world.view;
  const [{ id, subnet }] = allOf(backup, 'network');
  takeDown(world);
  deploy(world, deployment({ web: service({ scale: 3, restart: 'always' }) }, { name: 'blog' }));
  expect(allOf(world.view, 'network')).toMatchObject([{ subnet }]);
  const newer = onWorkers(world.view);
  const connect = restore(world, backup);
  for (const nodeId of workers) connect(nodeId);
  endWait(world);
  expect(onWorkers(world.view)).toEqual(expect.arrayContaining(newer));
  const moved = get(world.view, 'network', id);
  expect(moved.subnet).not.toBe(subnet);
  const tasks = staying(world.view).filter(
    (one) => one.projectName === 'shop' && one.serviceName === 'web',
  );
  expect(tasks.map((one) => one.status.state)).toEqual(['running', 'running', 'running']);
  for (const { attachments } of tasks)
    expect(cidrHasIp(parseCidr(moved.subnet), parseIp(attachments[0].ip))).toBe(true);
});

test('nodes keep their tasks until the wait is over, former managers for 15 s; data is waited for', () => {
  const world = cluster();
  const before = staying(world.view).filter((one) => one.serviceName !== 'agent');
  restore(world, world.view);
  expect(statuses(world.view)).toEqual([
    'worker unknown',
    'worker unknown',
    'worker unknown',
    'manager ready',
  ]);
  expect(staying(world.view).map((one) => one.id)).toEqual(
    expect.arrayContaining(before.map((one) => one.id)),
  );
  expect(decideAwaited(world.view, 14_999)).toEqual({ changes: [], nextMs: 15_000 });
  endWait(world, 15_000);
  expect(statuses(world.view)).toEqual([
    'worker down',
    'worker unknown',
    'worker unknown',
    'manager ready',
  ]);
  endWait(world);
  expect(decideAwaited(world.view, 60_000)).toEqual({ changes: [], nextMs: null });
  const web = staying(world.view).filter((one) => one.serviceName === 'web');
  expect(web.map((one) => `${one.nodeId} ${one.status.state}`)).toEqual(Array(3).fill('node4 running'));
  expect(world.task('shop-db-1')).toMatchObject({
    nodeId: 'node2',
    status: { error: { code: 'CLUSTER_NODE_DOWN' } },
  });
});

test('a new machine with the name of a lost one is not said to have its data', () => {
  const world = cluster();
  restore(world, world.view);
  endWait(world);
  world.join('node5', { hostname: 'node2' });
  expect(get(world.view, 'node', 'node5')?.hostname).toBe('node2');
  const lost = get(world.view, 'node', 'node2') ?? expect.unreachable();
  expect(removalHint(world.view, lost)).toContain('empty unless');
});

test('whatever happened after the backup, workers keep their containers, and nothing runs twice', () => {
  for (let seed = 1; seed <= 20; seed += 1) {
    const random = seededRandom(seed);
    const below = (count: number): number => Math.floor(random.float() * count);
    const world = cluster();
    const backup = world.view;
    let version = 1;
    for (let step = below(4); step > 0; step -= 1) {
      if (below(4) === 0) takeDown(world);
      version += below(2);
      deploy(world, application(version, 3 + below(4)));
    }
    const [containers, wanted] = [onWorkers(world.view), commands(world.view)];
    const connect = restore(world, backup);
    for (const nodeId of below(2) === 0 ? workers : workers.toReversed()) connect(nodeId);
    endWait(world);
    const tasks = staying(world.view);
    const slots = tasks.map((one) => `${one.serviceName} ${one.slot}`);
    const ips = tasks.flatMap((one) => one.attachments.map(({ ip }) => ip));
    expect(onWorkers(world.view), `seed ${seed}`).toEqual(expect.arrayContaining(containers));
    expect(commands(world.view), `seed ${seed}`).toEqual(wanted);
    expect([[...new Set(slots)], [...new Set(ips)]], `seed ${seed}`).toEqual([slots, ips]);
    expect(
      tasks.filter(
        (one) =>
          (one.nodeId === 'node1' && one.serviceName !== 'agent') || one.status.state !== 'running',
      ),
      `seed ${seed}`,
    ).toEqual([]);
    const replicas = allOf(world.view, 'service').reduce((sum, one) => sum + one.replicas, 0);
    expect([replicas, allOf(world.view, 'network').length], `seed ${seed}`).toEqual([tasks.length, 1]);
  }
});

describe('a worker that comes late, with a version from after the backup', () => {
  function late(): { readonly world: World; readonly connect: (nodeId: string) => void } {
    const world = cluster();
    const backup = world.view;
    deploy(world, application(2));
    const connect = restore(world, backup);
    endWait(world);
    return { world, connect };
  }

  test('does not undo an update since the restore', () => {
    const { world, connect } = late();
    deploy(world, application(3));
    for (const nodeId of workers) connect(nodeId);
    expect(commands(world.view)).toEqual(['agent3', 'db3', 'web3']);
    expect(world.task('shop-db-1')).toMatchObject({ nodeId: 'node2', status: { state: 'running' } });
  });

  test('removes the containers of an application that was removed since', () => {
    const { world, connect } = late();
    takeDown(world);
    for (const nodeId of workers) connect(nodeId);
    expect(allOf(world.view, 'task').filter((one) => one.nodeId !== 'node1')).toEqual([]);
    expect(allOf(world.view, 'service').filter((one) => one.desired !== 'removed')).toEqual([]);
    expect(allOf(world.view, 'volume')).toMatchObject([{ nodeId: 'node2', desired: 'present' }]);
  });
});

describe('a node with a join token', () => {
  const world = cluster();
  const { revision } = world.view;
  const before = world.view;
  restore(world, world.view)('node2');
  endWait(world);
  world.decide((view) => decideRemoveNode(view, 'node1', { isForced: true, hasLeft: false }));

  test.for([
    ['is awaited', 'node3', 1, revision, false, null],
    ['joined after the backup', 'node9', 1, revision + 1, false, null],
    ['joined a cluster that was restored earlier', 'node9', 5, 1, false, null],
    ['is back already', 'node2', 9, 1, true, null],
    ['only claims to be one that is back', 'node2', 1, revision, false, 'DAEMON_IN_CLUSTER'],
    ['is a manager', 'node4', 9, 1, true, 'DAEMON_IN_CLUSTER'],
    ['was removed before the backup', 'node9', 1, revision, true, 'MANAGER_NODE_NOT_KNOWN'],
    ['was removed after the restore', 'node1', 1, revision + 1, true, 'MANAGER_NODE_NOT_KNOWN'],
    [
      'joined and was removed after the restore',
      'node9',
      9,
      revision + 1,
      true,
      'MANAGER_NODE_NOT_KNOWN',
    ],
  ] as const)('that %s', ([, nodeId, incarnation, followed, isProven, code]) => {
    const returning = {
      nodeId,
      hostname: nodeId,
      follows: { incarnation, revision: followed },
      isProven,
    };
    const decide = (): unknown =>
      decideReturn(world.view, returning, { memberId: null, incarnation: 9 });
    if (code === null)
      expect(decide()).toContainEqual(
        expect.objectContaining({ object: expect.objectContaining({ id: nodeId }) }),
      );
    else expect(decide).toThrow(expect.objectContaining({ code }));
  });

  test('needs a certificate and a place in the backup after a week', () => {
    const view = { ...world.view, timeMs: world.view.timeMs + 7 * 24 * 60 * 60 * 1000 };
    const decide = (nodeId: string, isProven: boolean) => (): unknown =>
      decideReturn(
        view,
        { nodeId, hostname: nodeId, follows: { incarnation: 5, revision }, isProven },
        { memberId: null, incarnation: 9 },
      );
    expect(decide('node3', true)).not.toThrow();
    expect(decide('node3', false)).toThrow('already part');
    expect(decide('node9', true)).toThrow('unknown');
  });

  test("can't join twice without a restore", () => {
    const returning = {
      nodeId: 'node2',
      hostname: 'node2',
      follows: { incarnation: 1, revision },
      isProven: true,
    };
    expect(() => decideReturn(before, returning, { memberId: null, incarnation: 1 })).toThrow(
      'already part',
    );
  });
});

test('a newer container that comes back replaces the older one that was started in its slot meanwhile', () => {
  const world = cluster();
  const backup = world.view;
  deploy(world, application(2));
  const connect = restore(world, backup);
  endWait(world);
  for (const id of workers) connect(id);
  const web = allOf(world.view, 'service').find((one) => one.name === 'web');
  const tasks = staying(world.view).filter((one) => one.serviceId === web?.id);
  expect(web?.spec.command).toEqual(['web2']);
  expect(tasks.map((one) => one.specHash)).toEqual(Array(3).fill(web?.specHash));
});

test('a replica with data that is newer than the backup is not started anew while its node is awaited', () => {
  const world = cluster();
  const files = (scale: number): Deployment =>
    deployment({
      files: service({ scale, restart: 'always', volumes: [{ type: 'volume', target: '/data' }] }),
    });
  takeDown(world);
  deploy(world, files(0));
  const backup = world.view;
  world.decide((view) => [
    patch<'node'>(get(view, 'node', 'node1') ?? expect.unreachable(), { availability: 'drain' }),
  ]);
  deploy(world, files(2));
  const before = staying(world.view).toSorted((a, b) => b.slot - a.slot);
  const connect = restore(world, backup);
  connect(before[0]?.nodeId ?? '');
  expect(staying(world.view).map((one) => one.slot)).toEqual([2]);
  connect(before[1]?.nodeId ?? '');
  expect(onWorkers(world.view).sort()).toEqual(before.map((one) => one.containerId).sort());
});

test('a volume that has got another node since the backup belongs to that node', () => {
  const world = cluster();
  const volume = (): VolumeObject => allOf(world.view, 'volume')[0] ?? expect.unreachable();
  const changes = [patch<'volume'>(volume(), { nodeId: 'node1' })];
  const backup = applyChanges(world.view, {
    revision: world.view.revision + 1,
    timeMs: world.nowMs,
    changes,
  }).view;
  restore(world, backup)('node2');
  expect(volume().nodeId).toBe('node2');
});

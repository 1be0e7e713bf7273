import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { runAtOnce } from '../../src/base/pacer.ts';
import { decideScale } from '../../src/cluster/decide/commands.ts';
import { patch, put } from '../../src/cluster/decide/draft.ts';
import { hasAnonymousVolumes } from '../../src/cluster/decide/locations/mounts.ts';
import { decideRemoveNode } from '../../src/cluster/decide/nodes.ts';
import { planOf } from '../../src/cluster/decide/plan.ts';
import { decideReport } from '../../src/cluster/decide/report.ts';
import { simulate } from '../../src/cluster/decide/simulate.ts';
import { decideStack } from '../../src/cluster/decide/stack.ts';
import { allOf, get } from '../../src/cluster/state/view.ts';
import { deployment, service } from './world.ts';
import {
  anonymous,
  bind,
  cluster,
  dataOn,
  deploy,
  down,
  kinds,
  named,
  nodesOf,
  placed,
  removeNode,
  scale,
  shop,
  update,
  version,
  why,
  withDb,
} from './location-steps.ts';

test.for(['before', 'after'])(
  'an update finds the volume of the image if the first start is reported %s the removal of its container',
  (when) => {
    const world = cluster();
    const db = { image: 'postgres', ...placed({ constraints: ['node.id!=node1'] }) };
    world.up(shop({ db }));
    const [first] = allOf(world.view, 'task');
    const busy = service({ network_mode: 'none', ...placed({ constraints: ['node.id==node2'] }) });
    world.up(deployment({ busy }, { name: 'other' }));
    world.up(shop({ db: { ...db, ...version('2') } }));
    const second = allOf(world.view, 'task').find(
      (one) => one.serviceName === 'db' && one.id !== first.id,
    );
    expect([first.nodeId, second.nodeId]).toEqual(['node2', 'node3']);
    const report = ({ id, nodeId, status }, news) =>
      world.decide((view) =>
        decideReport(view, {
          nodeId,
          tasks: [{ taskId: id, status: { ...status, ...news } }],
          removedVolumes: [],
        }),
      );
    if (when === 'after') report(second, { state: 'fetched', desired: 'fetched' });
    expect(get(world.view, 'task', first.id)?.desired).toBe(when === 'after' ? 'removed' : 'running');
    const image = { id: 'sha256:1', hasVolumes: true, hasHealthcheck: false };
    report(first, { state: 'running', desired: 'running', startedMs: world.nowMs, image });
    world.settle();
    expect(world.task('shop-db-1')?.specHash).toBe(second.specHash);
    expect(nodesOf(world)).toEqual(['node2']);
  },
);

describe.for(kinds)('a service with %s', ([, mount, name]) => {
  test('stays on its node in an update, whichever manager deploys it', () => {
    const world = withDb(mount);
    deploy(world, { db: { ...mount, ...version('2') } }, { nodeId: 'node1' });
    expect(world.task('shop-db-1')?.specHash).toBe(allOf(world.view, 'service')[0]?.specHash);
    expect(nodesOf(world)).toEqual(['node2']);
  });

  test('returns to its node after it was scaled to 0', () => {
    const world = withDb(mount);
    scale(world, 0);
    deploy(world, { db: { ...mount, ...version('2'), scale: 1 } }, { nodeId: 'node3' });
    expect(nodesOf(world)).toEqual(['node2']);
  });

  test('stays on the machine that ran it before there was a cluster', () => {
    const world = cluster(1);
    deploy(world, { db: mount, busy: { scale: 3 } }, { nodeId: 'node1' });
    scale(world, 0);
    world.join('node2');
    deploy(world, { db: { ...mount, scale: 1 }, busy: { scale: 3 } });
    expect(nodesOf(world)).toEqual(['node1']);
  });

  test('stays on its node if a release without records has deployed it', () => {
    const world = withDb(mount);
    const { diagnostics } = world.up(shop({ db: mount }));
    expect(diagnostics).toEqual([]);
    const next = shop({ db: { ...mount, ...version('2') } }, { nodeId: 'node1' });
    world.decide((view) => [
      ...allOf(view, 'node').map((one) => {
        const { data: _, ...node } = one;
        return put(node);
      }),
      ...decideStack(view, next, world.idGenerator).changes,
    ]);
    world.settle();
    expect(nodesOf(world)).toEqual(['node2']);
  });

  test('stays on a node that is drained, and waits for one that is down', () => {
    const world = withDb(mount);
    update(world, 'node2', { availability: 'drain' });
    expect(nodesOf(world)).toEqual(['node2']);
    world.cut('node2');
    world.settle();
    expect(world.task('shop-db-1')?.status.error?.code).toBe('CLUSTER_NODE_DOWN');
    deploy(world, { db: { ...mount, ...version('2') } });
    expect(nodesOf(world)).toEqual(['node2']);
  });

  test('keeps its old container if a constraint excludes its node, and the plan says so', () => {
    const world = withDb(mount);
    const moved = shop({ db: { ...mount, ...placed({ constraints: ['node.id==node3'] }) } });
    const options = { idGenerator: world.idGenerator, nowMs: world.nowMs, images: new Map() };
    const commits = simulate(
      world.view,
      (view) => decideStack(view, moved, world.idGenerator).changes,
      options,
    );
    expect(planOf(world.view, runAtOnce(commits), 'shop').services).toMatchObject([
      { name: 'db', data: [`${name} on node2`], obstacle: expect.stringMatching(/node3: .* on node2/) },
    ]);
    world.up(moved);
    world.settle();
    expect(nodesOf(world)).toEqual(['node2']);
    expect(why(world)).toContain(`it has data that other nodes don't: ${name} on node2`);
  });

  test('keeps its node from being removed without --force, also without a container', () => {
    const world = withDb(mount);
    world.cut('node2');
    scale(world, 0);
    expect(() => removeNode(world, 'node2', false)).toThrow(`has data that no other node has: ${name}`);
    removeNode(world, 'node2', true);
    deploy(world, { db: { ...mount, scale: 1 } }, { nodeId: 'node1' });
    expect(nodesOf(world)).toEqual([expect.stringMatching(/node[13]/)]);
  });

  test('follows its machine if that joins again as another node', () => {
    const world = withDb(mount);
    world.cut('node2');
    world.settle();
    world.join('again');
    const again = allOf(world.view, 'node').filter((one) => one.id === 'again');
    world.decide(() => again.map((one) => patch<'node'>(one, { hostname: 'node2' })));
    world.up(
      deployment(
        { busy: service({ scale: 9, ...placed({ constraints: ['node.id==again'] }) }) },
        { name: 'more' },
      ),
    );
    removeNode(world, 'node2', true);
    expect(nodesOf(world)).toEqual(['again']);
  });
});

test("a machine with the name of a lost node doesn't get a volume that it lacks", () => {
  const world = withDb(named);
  world.cut('node2');
  scale(world, 0);
  world.join('again');
  const again = allOf(world.view, 'node').filter((one) => one.id === 'again');
  world.decide(() => again.map((one) => patch<'node'>(one, { hostname: 'node2' })));
  const options = { isForced: true, hasLeft: false };
  const nodeAfter = (heirVolumes: string[]): unknown =>
    decideRemoveNode(world.view, 'node2', { ...options, heirVolumes }).flatMap((one) =>
      one.kind === 'put' && one.object.kind === 'volume' ? [one.object.nodeId] : [],
    );
  expect([nodeAfter(['shop_data']), nodeAfter([])]).toEqual([['again'], [null]]);
});

describe('anonymous volumes', () => {
  test.for([
    [{}, ['/data'], true],
    [named, ['/data/'], false],
    [named, ['/data', 'cache'], true],
    [{ tmpfs: ['/data:size=1m'] }, ['/data'], false],
    [bind('/etc/app.conf', true), undefined, true],
    [named, undefined, false],
  ] as const)('of %j with the image volumes %j: %s', ([spec, volumes, expected]) => {
    const image = {
      id: '',
      hasVolumes: true,
      hasHealthcheck: false,
      ...(volumes === undefined ? {} : { volumes }),
    };
    expect(hasAnonymousVolumes(service(spec), image)).toBe(expected);
  });

  test('end with their service, and with a version that has none', () => {
    const removed = withDb(anonymous);
    down(removed);
    const updated = withDb(anonymous);
    deploy(updated, { db: {} });
    expect([dataOn(removed, 'node2'), dataOn(updated, 'node2')]).toEqual([[], []]);
  });

  test('of a job count until it has completed and left them empty', () => {
    const world = cluster(2);
    world.behaviours['postgres'] = { hasVolumes: true, exits: 0 };
    deploy(world, { db: { image: 'postgres' } });
    expect(dataOn(world, 'node1')).toEqual(['anonymous volumes of shop_db']);
    const tasks = allOf(world.view, 'task').map(({ id, status }) => ({
      taskId: id,
      status: { ...status, areVolumesEmpty: true },
    }));
    world.decide((view) => decideReport(view, { nodeId: 'node1', tasks, removedVolumes: [] }));
    expect(get(world.view, 'node', 'node1')?.data).toEqual([]);
  });

  test('are kept when a service is scaled down after `up --renew-anon-volumes`', () => {
    const world = withDb(anonymous);
    const given = shop({ db: anonymous });
    world.up({ ...given, options: { ...given.options, renewAnonVolumes: true } });
    world.settle();
    world.decide((view) => decideScale(view, { projectName: 'shop', replicas: { db: 0 } }));
    expect(world.task('shop-db-1')).toMatchObject({ desired: 'removed', removeVolumes: false });
  });

  test("can't be passed on with start-first, which is a warning", () => {
    const spec = { ...anonymous, ...placed({}, { update_config: { order: 'start-first' } }) };
    expect(deploy(withDb(spec), { db: { ...spec, ...version('2') } })).toEqual([
      'warning: with order: start-first, the new containers of db get empty anonymous volumes',
    ]);
  });
});

test('a plan only names data that exists', () => {
  const world = withDb(anonymous);
  down(world);
  const options = { idGenerator: world.idGenerator, nowMs: world.nowMs, images: new Map() };
  const given = shop({ db: anonymous, files: bind('/srv/files'), rows: named });
  const steps = simulate(
    world.view,
    (view) => decideStack(view, given, world.idGenerator).changes,
    options,
  );
  expect(planOf(world.view, runAtOnce(steps), 'shop').services.map((one) => one.data)).toEqual([
    undefined,
    undefined,
    undefined,
  ]);
});

test.for([
  [named, 'db'],
  [bind('/srv/db'), 'db'],
  [bind('/srv/db'), 'tool'],
] as const)('`compose run` only runs where the data is: %j', ([mount, of]) => {
  const world = withDb(mount);
  const run = (name: string, constraints: string[]): void =>
    void deploy(
      world,
      { db: mount, [name]: { ...mount, ...placed({ constraints }) } },
      { run: { service: name, of, isAutoRemoved: false, hasInputOnce: false } },
    );
  run('detached', []);
  expect(nodesOf(world, 'detached')).toEqual(['node2']);
  run('attached', ['node.id==node1']);
  expect(world.task('shop-attached-1')?.status.error?.hint).toMatch(
    /^n1: .* on node2; node2, node3: it does not satisfy node.id==node1$/,
  );
});

describe('a global service', () => {
  const global = placed({}, { mode: 'global' });

  test('has a copy of its volume on each node', () => {
    const world = cluster();
    deploy(world, { db: { ...named, ...global } });
    down(world);
    expect(['node1', 'node2', 'node3'].flatMap((id) => dataOn(world, id))).toEqual(
      Array(3).fill('volume shop_data'),
    );
  });

  test('gets the slot with its anonymous volumes back when a drain ends', () => {
    const world = cluster();
    deploy(world, { db: { ...anonymous, ...global } });
    for (const id of ['node1', 'node2']) update(world, id, { availability: 'drain' });
    world.join('node4');
    for (const id of ['node2', 'node1']) update(world, id, { availability: 'active' });
    expect(nodesOf(world)).toEqual(['node1', 'node2', 'node3', 'node4']);
  });
});

describe('--forget-data', () => {
  test.for([
    [
      bind('/srv/db'),
      '/srv/db',
      'copy /srv/db there unless that node has files in it, then: flotilla node update --forget-data /srv/db node2',
    ],
    [anonymous, 'shop_db', 'flotilla volume move shop_db NODE'],
  ] as const)('lets a service without containers start elsewhere: %j', ([mount, name, hint]) => {
    const world = withDb(mount);
    deploy(world, { db: { ...mount, ...placed({ constraints: ['node.id==node3'] }) } });
    expect(why(world)).toContain(hint);
    expect(() => update(world, 'node2', { forgottenData: [name] })).toThrow('still has this data');
    scale(world, 0);
    update(world, 'node2', { forgottenData: [name] });
    scale(world, 1);
    expect([nodesOf(world), dataOn(world, 'node2')]).toEqual([['node3'], []]);
  });

  test('rejects what the node does not have, and volumes', () => {
    const world = withDb(named);
    expect(() => update(world, 'node2', { forgottenData: ['/srv'] })).toThrow('has no path');
    expect(() => update(world, 'node2', { forgottenData: ['shop_data'] })).toThrow('is a volume');
  });
});

test('whatever operators do short of giving data up, a slot only ever starts on one node', async () => {
  const nodeId = fc.constantFrom('node1', 'node2', 'node3');
  const step = fc.record({ kind: fc.nat(6), nodeId, count: fc.nat(3) });
  const property = fc.property(
    fc.constantFrom(...kinds),
    fc.array(step, { maxLength: 12 }),
    ([, mount], steps) => {
      const world = cluster();
      const homes = new Map<number, string | null>();
      world.onCommit = (events) => {
        for (const { object } of events) {
          if (object.kind !== 'task' || object.serviceName !== 'db' || object.desired !== 'running')
            continue;
          expect(object.nodeId).toBe(homes.get(object.slot) ?? object.nodeId);
          homes.set(object.slot, object.nodeId);
        }
      };
      deploy(world, { db: mount });
      for (const [index, one] of steps.entries()) {
        const constraints = one.count === 0 ? [`node.id!=${one.nodeId}`] : [];
        const db = { ...mount, ...version(`${index}`), ...placed({ constraints }) };
        if (one.kind <= 1) world.up(shop({ db, busy: { scale: one.count } }, { nodeId: one.nodeId }));
        else if (one.kind === 2) scale(world, one.count);
        else if (one.kind === 3)
          update(world, one.nodeId, { availability: one.count < 2 ? 'drain' : 'active' });
        else if (one.kind === 4) world.cut(one.nodeId);
        else world.comeBack(one.nodeId);
        for (let ticks = 0; ticks < one.count * 4; ticks += 1) world.tick();
      }
      world.settle();
    },
  );
  await fc.assert(property, { seed: 19, numRuns: 200 });
});

import { scene } from './scene.ts';
import { expect, test } from 'vitest';
import { decideRestore } from '../../src/cluster/decide/restore.ts';
import { applyChanges } from '../../src/cluster/state/apply.ts';
import { allOf, type View } from '../../src/cluster/state/view.ts';
import type { Machine } from './machine.ts';
import { files } from './memory-files.ts';
import { bootOldDisk, snapshotDisk } from './old-disks.ts';
import { SharedStore } from './shared-store.ts';

/** Version 1 and a second application on every machine; `advance` replaces the one, and removes the other. */
async function deployed(...roles: ('manager' | 'worker')[]) {
  const one = await scene(...roles);
  const { cluster, machines, world, run, write, release } = one;
  const deploy = async (version: number, name = 'app'): Promise<void> => {
    release(version);
    files.set('/srv/a/key', `key ${version}`);
    const web = {
      image: 'web:latest',
      restart: 'always',
      networks: [`net${version}`],
      secrets: ['key'],
      deploy: { replicas: machines.length },
    };
    const db = { ...web, volumes: [`data${version}:/data`], deploy: { mode: 'global' } };
    write(name === 'app' ? { web } : { db }, {
      networks: { [`net${version}`]: {} },
      volumes: { [`data${version}`]: {} },
      secrets: { key: { file: './key' } },
    });
    await run(`compose -p ${name} up -d --pull always`);
    await world.pass(2_000);
  };
  await deploy(1);
  await deploy(1, 'mailer');
  return {
    ...one,
    deploy,
    advance: async () => {
      await run('compose -p mailer down -v');
      await deploy(2);
    },
    definitions: () =>
      (['project', 'service', 'network', 'volume', 'secret', 'revision'] as const).map((kind) =>
        allOf(cluster.store.log.view(), kind)
          .map((object) => `${object.id} ${'specHash' in object ? object.specHash : ''}`)
          .sort(),
      ),
    /** The first machine continues alone from this state. */
    restore: (view: View) => {
      const [manager] = machines as [Machine];
      const { incarnation, members } = cluster.store;
      const changes = decideRestore(view, {
        own: { nodeId: manager.nodeId, hostname: manager.name },
        memberId: manager.nodeId,
        addresses: new Map(),
        waitMs: 15_000,
        incarnation,
        nowMs: cluster.store.log.view().timeMs + 1,
      });
      const restored = applyChanges(view, { ...view, changes }).view;
      cluster.store = new SharedStore(world, { view: restored, incarnation: incarnation + 1 });
      cluster.store.members.add(manager);
      cluster.store.leader = manager;
      for (const machine of members) if (machine.isRunning) cluster.restart(machine);
    },
  };
}

test.for([
  ['the former leader', 0],
  ['a follower', 1],
  ['a worker', 3],
] as const)('%s with an old disk changes nothing, and runs the present version', async ([, index]) => {
  const { cluster, machines, world, run, advance, definitions, versions } = await deployed(
    'manager',
    'manager',
    'worker',
  );
  const putBack = snapshotDisk(machines[index]);
  await advance();
  const before = definitions();
  putBack();
  await world.pass(2_000);
  await bootOldDisk(cluster, machines[index]);
  expect(world.failure).toBeNull();
  expect(definitions()).toEqual(before);
  await world.pass(10_000);
  expect(versions()).toEqual([2, 2, 2, 2]);
  expect(await machines[index].engine.volumes.get('mailer_data1')).not.toBeNull();
  expect(await run('status', machines[2])).toContain('No problems');
});

test('what an old disk has started without a leader is removed once it finds one', async () => {
  const { cluster, machines, world, advance, definitions, versions } = await deployed(
    'manager',
    'manager',
  );
  const putBack = snapshotDisk(machines[1]);
  await advance();
  const before = definitions();
  putBack();
  Object.assign(machines[1].outage, {
    inUntilMs: world.nowMs + 40_000,
    outUntilMs: world.nowMs + 40_000,
  });
  cluster.start(machines[1]);
  await world.pass(38_000);
  expect(versions()).toContain(1);
  await world.pass(20_000);
  expect(definitions()).toEqual(before);
  expect(versions()).toEqual([2, 2, 2]);
});

test.for(['before', 'after'])(
  'a disk from before the backup adds nothing if it boots %s its node has come back',
  async (when) => {
    const { cluster, machines, world, advance, definitions, versions, restore } = await deployed(
      'manager',
      'manager',
    );
    const putBack = snapshotDisk(machines[1]);
    await advance();
    const before = definitions();
    if (when === 'before') putBack();
    restore(cluster.store.log.view());
    await world.pass(5_000);
    putBack();
    await bootOldDisk(cluster, machines[1]);
    await world.pass(10_000);
    expect(world.failure).toBeNull();
    expect(definitions()).toEqual(before);
    expect(versions()).toEqual([2, 2, 2]);
  },
);

test('a store that is behind adopts, and says so in the history and in status until the next deployment', async () => {
  const { cluster, world, run, attempt, deploy, versions, ids, restore } = await deployed('worker');
  const backup = cluster.store.log.view();
  await deploy(2);
  const before = ids();
  restore(backup);
  await world.pass(20_000);
  expect(ids()).toEqual(before);
  expect(await run('compose -p app history')).toMatch(
    /^2\b[^]*adopted from the containers on n\d[^]*^1\b/m,
  );
  expect(await attempt('status')).toMatch(
    /were newer than the store, so their definitions have become\s+revision 2/,
  );
  await run('compose -p app rollback 1');
  expect(versions()).toEqual([1, 1, 1, 1]);
  expect(await run('status')).toContain('No problems');
  await run('compose -p app rollback 2');
  expect(versions().sort((a, b) => a - b)).toEqual([1, 1, 2, 2]);
});

test('a worker keeps its newer containers if the store of the only manager goes back, and a recovery adopts them', async () => {
  const { cluster, machines, world, deploy, restore, versions } = await deployed('worker');
  const [manager, worker] = machines as [Machine, Machine];
  const view = cluster.store.log.view();
  const putBack = snapshotDisk(manager);
  await deploy(2);
  const newer = worker.runningContainers.filter((one) => one.version === 2);
  putBack();
  cluster.store = new SharedStore(world, { view, incarnation: 1 });
  cluster.store.members.add(manager);
  cluster.store.leader = manager;
  cluster.start(manager);
  for (const _ of [1, 2]) {
    await world.pass(20_000);
    expect(worker.runningContainers.filter((one) => one.version === 2)).toEqual(newer);
    cluster.restart(worker);
  }
  expect(newer).toHaveLength(1);
  restore(cluster.store.log.view());
  await world.pass(30_000);
  expect(versions().sort((a, b) => a - b)).toEqual([1, 1, 2, 2]);
  expect(worker.runningContainers).toContainEqual(newer[0]);
  expect(allOf(cluster.store.log.view(), 'task').map((one) => one.containerId)).toContain(newer[0].id);
});

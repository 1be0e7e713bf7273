import { describe, expect, test } from 'vitest';
import { patch } from '../../src/cluster/decide/draft.ts';
import { protectionOf } from '../../src/cluster/decide/locations/protection.ts';
import { standbyStatuses } from '../../src/cluster/decide/standby/status.ts';
import { recordsOf } from '../../src/cluster/state/records.ts';
import { leaseOf } from '../../src/model/standby/lease.ts';
import { standbyRecords } from '../../src/model/standby/standby.ts';
import { problemsOf } from '../cluster/problems-rig.ts';
import { deployment, service } from '../cluster/world.ts';
import { clock, pass, resetBetweenTests, setUp, shop } from './standby-rig.ts';
import { decideShutdown } from '../../src/cluster/decide/node-health.ts';
import { countHandovers } from '../../src/cluster/decide/standby/handover.ts';
import { failovers } from '../../src/cluster/problems/one-writer.ts';
import { allOf } from '../../src/cluster/state/view.ts';

resetBetweenTests();

const versions = ['0.6.0', '0.6.0', '0.6.0'];
const after = (delay: string) => ({ failover: 'auto', failover_after: delay });

/** The node reports the leases that it has got. */
function confirm({ decide, tasks }) {
  return decide(() =>
    tasks().map((one) => patch(one, { status: { ...one.status, leaseMs: leaseOf(one) } })),
  );
}

/** Cuts node2 off, and counts the seconds until no container is left on it. */
async function secondsToTakeOver({ cut, tasks }): Promise<number> {
  const beganMs = clock.nowMs();
  const seconds = () => (clock.nowMs() - beganMs) / 1000;
  await cut('node2');
  while (seconds() < 400 && tasks().some((one) => one.nodeId === 'node2')) await pass(1);
  return seconds() < 400 ? Math.round(seconds() / 5) * 5 : Infinity;
}

describe('the time of a failover', () => {
  test.for([
    [{ failover: 'auto' }, 300, 120_000],
    [after('1m'), 60, 45_000],
  ])('%o takes over after %i s', async ([standby, seconds, leaseMs]) => {
    const rig = await setUp(standby, { versions });
    await confirm(rig);
    expect(rig.tasks()).toMatchObject([{ isSoleWriter: true, leaseMs }]);
    expect(await secondsToTakeOver(rig)).toBe(seconds);
  });

  test('stays at five minutes while any node has version 0.5, and the deployment says so', async () => {
    const rig = await setUp(after('1m'), { versions: ['0.6.0', '0.6.0', '0.5.0'] });
    expect(rig.diagnostics).toMatchObject([
      { severity: 'warning', message: expect.stringContaining('node3 has 0.5.0') },
    ]);
    expect(rig.tasks().map(leaseOf)).toEqual([null]);
    expect(await secondsToTakeOver(rig)).toBe(300);
  });

  test.for([[['5m', '1m']], [['1m', '5m', '1m']]])(
    'waits for the longest lease that the node may have after %o',
    async ([[first, ...later]]) => {
      const rig = await setUp(after(first), { versions });
      await confirm(rig);
      for (const delay of later) await rig.up(shop(after(delay)));
      expect(await secondsToTakeOver(rig)).toBe(130);
    },
  );

  test('never comes if the node may not have heard of `auto`', async () => {
    const rig = await setUp({}, { versions });
    await rig.up(shop(after('1m')));
    expect(await secondsToTakeOver(rig)).toBe(Infinity);
    expect(rig.problems()[0].cause).toContain('may still be writing');
  });

  test('also comes if the node was lost while it started a container', async () => {
    const rig = await setUp(after('1m'), { versions });
    await rig.decide(() =>
      rig
        .tasks()
        .map((one) => patch(one, { status: { ...one.status, state: 'assigned', desired: null } })),
    );
    expect(await secondsToTakeOver(rig)).toBe(145);
  });

  test('stops no container before the first copy', async () => {
    const { tasks, nodes, store } = await setUp(after('1m'), { versions, failing: 'node1 node3' });
    expect(tasks()).toMatchObject([{ isSoleWriter: false }]);
    expect(protectionOf(store.view(), 'shop').risks).toMatchObject([
      { cause: 'db waits for shop_data' },
    ]);
    nodes.failing = '';
    await pass(61);
    expect(tasks()).toMatchObject([{ isSoleWriter: true }]);
    expect(protectionOf(store.view(), 'shop').risks).toEqual([]);
  });

  test('is announced by the problem of the lost node', async () => {
    const rig = await setUp(after('1m'), { versions });
    await confirm(rig);
    await rig.cut('node2');
    const problems = problemsOf({ view: rig.store.view(), nowMs: clock.nowMs() });
    expect(problems.find((one) => one.kind === 'node-down').fix).toMatch(
      /^its standby copies take over by themselves/,
    );
  });
});

const mounting = (source: string, more = {}) =>
  service({ network_mode: 'none', volumes: [{ type: 'volume', source, target: '/d' }], ...more });

/** Two services with a volume each. */
function site(data: object, files = data, web = {}) {
  const volumes = { data: { 'x-standby': data }, files: { 'x-standby': files } };
  return deployment({ db: mounting('data'), web: mounting('files', web) }, { project: { volumes } });
}

const statusesIn = ({ store }) => standbyStatuses(store.view(), clock.nowMs());
const copiesIn = ({ store }) =>
  recordsOf(store.view(), standbyRecords)
    .flatMap(({ value }) => value.copy?.volumes.map((one) => one.name).join() ?? [])
    .sort();
const [joint, apart] = [['shop_data,shop_files'], ['shop_data', 'shop_files']];

describe('the volumes of an application', () => {
  test('are copied at one moment and promoted by one command, after which a second one does nothing', async () => {
    const rig = await setUp({}, { versions, given: site({}) });
    expect([copiesIn(rig), rig.nodes.calls]).toEqual([joint, ['copy node2 node1']]);
    await rig.cut('node2');
    const [, along] = await Promise.all([
      rig.promote('shop_files'),
      rig.standbys.takeEarlierPromotion('shop_data'),
      pass(3),
    ]);
    expect(rig.tasks().map((one) => one.nodeId)).toEqual(['node1', 'node1']);
    expect(along).not.toBeNull();
    expect(copiesIn(rig)).toEqual(joint);
  });

  test.for(['15 minutes have passed', 'the former node is back', 'the new node is lost'])(
    'are not promoted again by a repeated command, until %s',
    async (end) => {
      const rig = await setUp({}, { versions, given: site({}) });
      const areSkipped = async () => {
        const asked = Promise.all(apart.map(rig.standbys.takeEarlierPromotion));
        await pass(1);
        return (await asked).map((one) => one !== null);
      };
      await rig.cut('node2');
      await Promise.all([rig.promote('shop_files'), pass(3)]);
      expect(await areSkipped()).toEqual([true, true]);
      await pass(61);
      expect(await areSkipped()).toEqual([true, true]);
      if (end === 'the former node is back') await rig.change('node2', { status: 'ready' });
      else if (end === 'the new node is lost') await rig.cut('node1');
      else await pass(14 * 60);
      expect(await areSkipped()).toEqual([false, false]);
    },
  );

  test('keep their last copy when they outgrow max_pause, until different settings separate them', async () => {
    const rig = await setUp({}, { versions, given: site({ every: '10s' }) });
    rig.nodes.volumesMax = 1;
    await pass(120);
    expect(copiesIn(rig)).toEqual(joint);
    expect(rig.problems()).toMatchObject([
      { severity: 'critical', fix: expect.stringContaining('max_pause') },
    ]);
    await rig.up(site({ every: '10s' }, { every: '11s' }));
    await pass(30);
    expect([copiesIn(rig), rig.problems()]).toEqual([apart, []]);
  });

  test('part when their settings differ, and join again', async () => {
    const rig = await setUp({}, { versions, given: site({}) });
    await rig.up(site({}, { every: '30s' }));
    await pass(61);
    expect(copiesIn(rig)).toEqual(apart);
    await rig.up(site({}));
    await pass(3);
    expect(copiesIn(rig)).toEqual(joint);
  });

  test('keep the joint copy until the one that stays protected has its own', async () => {
    const rig = await setUp({}, { versions, given: site(after('1m')) });
    await confirm(rig);
    rig.nodes.failing = 'node1 node3';
    await rig.up(site(undefined, after('1m')));
    await pass(70);
    expect(copiesIn(rig)).toEqual(joint);
    expect(rig.tasks().find((one) => one.serviceName === 'web').isSoleWriter).toBe(true);
    rig.nodes.failing = '';
    await pass(70);
    expect(copiesIn(rig)).toEqual(['shop_files']);
  });

  test.for(apart)('stay where they are if only %s was emptied, and is promoted', async (emptied) => {
    const rig = await setUp({}, { versions, given: site({}) });
    rig.nodes.emptied = emptied;
    await pass(61);
    expect(rig.standbys.plan(emptied).names).toEqual([emptied]);
    const interrupted = rig.standbys.promoting(emptied, async (_, save) => {
      await rig.cut('node2');
      return save({ left: [], holdId: null, isAuto: false });
    });
    await expect(interrupted).rejects.toMatchObject({ code: 'CLUSTER_PROMOTION_REFUSED' });
  });

  test('go on being copied when two groups swap members', async () => {
    const four = (every: Record<string, string>) => {
      const each = (make) => Object.fromEntries(Object.keys(every).map((key) => [key, make(key)]));
      const volumes = each((key) => ({ 'x-standby': { every: every[key] } }));
      return deployment(each(mounting), { project: { volumes } });
    };
    const rig = await setUp({}, { versions, given: four({ a: '10s', b: '20s', c: '10s', d: '20s' }) });
    await rig.up(four({ a: '10s', b: '20s', c: '20s', d: '10s' }));
    await pass(45);
    expect(copiesIn(rig)).toEqual(['shop_a,shop_d', 'shop_b,shop_c']);
  });

  test('do not lose their copy to a service that no other node may run', async () => {
    const web = { deploy: { resources: {}, placement: { constraints: ['node.id==node2'] } } };
    expect(copiesIn(await setUp({}, { versions, given: site({}, {}, web) }))).toEqual(['shop_data']);
  });

  async function upgraded(nodes: object) {
    const rig = await setUp(
      {},
      { versions: ['0.5.0', '0.6.0', '0.6.0'], given: site({ every: '10s' }) },
    );
    expect(copiesIn(rig)).toEqual(apart);
    Object.assign(rig.nodes, nodes);
    await rig.change('node1', { daemonVersion: '0.6.0' });
    await pass(120);
    return rig;
  }

  test('replace the separate copies of version 0.5 with a joint one', async () => {
    expect(copiesIn(await upgraded({}))).toEqual(joint);
  });

  test('keep these copies usable while the joint one fails', async () => {
    const rig = await upgraded({ volumesMax: 1 });
    expect(rig.problems()).toMatchObject([
      { title: 'No joint copy', fix: expect.stringContaining('max_pause') },
    ]);
    for (const { timeMs } of statusesIn(rig)) expect(clock.nowMs() - timeMs).toBeLessThan(30_000);
    await rig.cut('node2');
    for (const name of apart) await Promise.all([rig.promote(name), pass(2)]);
    expect(rig.tasks().map((one) => one.nodeId)).toEqual(['node1', 'node1']);
  });

  test.for(apart)('keep the separate copy of %s if it was emptied', async (emptied) => {
    const rig = await upgraded({ emptied });
    expect(copiesIn(rig)).toEqual(apart);
    expect(
      statusesIn(rig)
        .filter((one) => one.isEmptied)
        .map((one) => one.volume),
    ).toEqual([emptied]);
  });
});

describe('a node that shuts down', () => {
  async function open() {
    const rig = await setUp(after('1m'), { versions });
    await confirm(rig);
    const announce = (hasStoppedWriters: boolean, nodeId = 'node2') =>
      rig.decide((view) =>
        decideShutdown(view, nodeId, { isStopping: true, hasStoppedWriters, timeMs: clock.nowMs() }),
      );
    const counts = () => countHandovers(rig.store.view(), 'node2', clock.nowMs());
    return { ...rig, announce, counts, awaited: () => counts().copyingCount };
  }

  test('gets a last copy at once, which takes over in the usual time and has lost nothing', async () => {
    const rig = await open();
    await rig.announce(false);
    expect(rig.awaited()).toBe(1);
    await rig.announce(true);
    expect(rig.awaited()).toBe(0);
    expect(await secondsToTakeOver(rig)).toBe(60);
    expect([...failovers({ view: rig.store.view() })]).toEqual([]);
  });

  test.for([
    ['its writers have not stopped', false, ''],
    ['its last copy fails', true, 'node1 node3'],
  ])('is awaited for five minutes if %s', async ([, hasStopped, failing]) => {
    const rig = await open();
    rig.nodes.failing = failing;
    await rig.announce(hasStopped);
    expect(await secondsToTakeOver(rig)).toBe(300);
    expect([...failovers({ view: rig.store.view() })]).toHaveLength(1);
  });

  test('does not count a copy that began before its writers had stopped', async () => {
    const rig = await open();
    const snapshot = Promise.withResolvers();
    rig.nodes.snapshot = snapshot.promise;
    await pass(65);
    await rig.announce(true);
    rig.nodes.snapshot = new Promise(() => undefined);
    snapshot.resolve();
    await pass(3);
    expect(rig.awaited()).toBe(1);
  });

  test('does not count the last copy of an earlier shutdown', async () => {
    const rig = await open();
    await rig.announce(true);
    await rig.change('node2', { bootId: 'next' });
    rig.nodes.failing = 'node1 node3';
    await rig.announce(true);
    expect(rig.awaited()).toBe(1);
  });

  test('waits for no copy if all other nodes shut down, too', async () => {
    const rig = await open();
    for (const { id } of allOf(rig.store.view(), 'node')) await rig.announce(false, id);
    expect(rig.counts()).toEqual({ copyingCount: 0, uncopiedCount: 1 });
  });

  test('is awaited for five minutes if the managers were off, and could not hear of it', async () => {
    const rig = await open();
    await rig.change('node2', { isUnconfirmed: true });
    expect(await secondsToTakeOver(rig)).toBe(300);
  });
});

import { describe, expect, test } from 'vitest';
import { awaitedNodeOf } from '../../src/cluster/decide/locations/restoring.ts';
import { Draft, patch } from '../../src/cluster/decide/draft.ts';
import { groupsNamed } from '../../src/cluster/decide/locations/groups.ts';
import { planMove } from '../../src/cluster/decide/locations/move.ts';
import { decideRemoveNode, removalHint } from '../../src/cluster/decide/nodes.ts';
import { decideHello } from '../../src/cluster/decide/report.ts';
import { lostNodes } from '../../src/cluster/problems/nodes.ts';
import { failingServices } from '../../src/cluster/problems/services.ts';
import { putRecord, recordOf, removeRecord } from '../../src/cluster/state/records.ts';
import { allOf, get } from '../../src/cluster/state/view.ts';
import { restoreRecords } from '../../src/model/backups/records.ts';
import { fixOf } from '../../src/model/problems/fix.ts';
import { backupRecords } from '../../src/model/schedules/schedules.ts';
import { problemsOf } from '../cluster/problems-rig.ts';
import { deployment, node, service } from '../cluster/world.ts';
import { clock, pass, resetBetweenTests, setUp, shop } from './standby-rig.ts';

resetBetweenTests();

describe('a lost node', () => {
  test('waits for a promotion, which every hint names, and becomes the standby when it returns', async () => {
    const { cut, change, promote, store, status, problems, tasks, nodes } = await setUp({
      every: '10s',
    });
    expect(tasks()).toMatchObject([{ awaitsLeader: true }]);
    await cut('node2');
    await pass(400);
    const command = 'flotilla volume promote shop_data';
    const hints = [
      problems()[0].fix.text,
      tasks()[0].status.error.hint,
      removalHint(store.view(), get(store.view(), 'node', 'node2')),
    ];
    for (const hint of hints)
      expect([hint.includes(command), hint.includes('--force')], hint).toEqual([true, false]);
    expect(() => decideRemoveNode(store.view(), 'node2', { isForced: true, hasLeft: false })).toThrow(
      /start empty/,
    );
    await promote('shop_data');
    await pass(2);
    expect([tasks().map((one) => one.nodeId), status().node]).toEqual([['node1'], 'node3']);
    expect(allOf(store.view(), 'volume').find((one) => one.name === 'shop_data.former').nodeId).toBe(
      'node2',
    );
    await change('node2', { status: 'ready' });
    await pass(10);
    expect([status().node, nodes.calls.at(-1)]).toEqual(['node2', 'remove node3']);
  });

  test('is not replaced by a copy that is missing, or on a node that is down', async () => {
    const { cut, promote, up } = await setUp();
    await cut('node1');
    await expect(promote('shop_data')).rejects.toThrow('its copy is on node1, and it is down');
    await expect(promote('other')).rejects.toMatchObject({ code: 'CLUSTER_VOLUME_NOT_FOUND' });
    await up(shop(null));
    await expect(promote('shop_data')).rejects.toThrow('it has no standby copy');
  });

  test('is replaced after five minutes with `auto`, which a new leader counts again', async () => {
    const { cut, store, tasks } = await setUp({ failover: 'auto' });
    expect(tasks()).toMatchObject([{ isSoleWriter: true, awaitsLeader: true }]);
    await cut('node2');
    await pass(200);
    store.setLeader(false);
    store.setLeader(true);
    await pass(295);
    expect(tasks()).toMatchObject([{ nodeId: 'node2' }]);
    await pass(10);
    expect(tasks()).toMatchObject([{ nodeId: 'node1' }]);
  });

  test('keeps its volume if a backup was restored after the copy', async () => {
    const { cut, standbys, status, tasks, problems } = await setUp({ every: '1h', failover: 'auto' });
    const { timeMs } = status();
    await Promise.all([standbys.restoring(['shop_data'], async () => undefined), pass(3)]);
    expect(status().timeMs).toBeGreaterThan(timeMs);
    expect(status().isBeforeRestore).toBe(false);
    const end = Promise.withResolvers<void>();
    const restored = standbys.restoring(['shop_data'], () => end.promise);
    await pass(2);
    await cut('node2');
    end.resolve();
    await restored;
    await pass(400);
    expect([status().isBeforeRestore, tasks()[0].nodeId]).toEqual([true, 'node2']);
    expect(problems()[0].cause).toContain('because a backup was restored after the copy was made');
  });

  test('keeps its volume after a reboot, and if the copy is too old', async () => {
    const { cut, change, nodes, tasks, problems } = await setUp({ every: '10s', failover: 'auto' });
    await cut('node2');
    await pass(200);
    nodes.failing = 'node1';
    await change('node2', { status: 'ready' });
    await pass(200);
    await cut('node2');
    await pass(400);
    expect(tasks()).toMatchObject([{ nodeId: 'node2' }]);
    expect(problems()[0].cause).toContain(
      'does not take over by itself, because the copy lacks the last',
    );
  });
});

describe('with backups of the application', () => {
  const restoring = () => [
    putRecord(restoreRecords, 'shop', {
      suffix: 'replaced',
      phase: 'changing',
      staged: [{ nodeId: 'node2', place: { kind: 'volume', name: 'shop_data' }, inode: '7' }],
      formerRevisionId: null,
      former: {},
      created: [],
    }),
  ];

  test('an unfinished restore does not reach the copy, not even in a round that has begun', async () => {
    const { decide, nodes, status } = await setUp({ every: '10s' });
    const { timeMs } = status();
    const snapshot = Promise.withResolvers<void>();
    nodes.snapshot = snapshot.promise;
    await pass(12);
    await decide(restoring);
    snapshot.resolve();
    await pass(30);
    expect(status()).toMatchObject({ timeMs, failure: 'shop is being restored' });
    await decide(() => [removeRecord(restoreRecords, 'shop')]);
    await pass(11);
    expect([status().timeMs > timeMs, status().failure]).toEqual([true, null]);
  });

  test('a backup without the key only removes the copy when its restore has ended', async () => {
    const { decide, up, nodes } = await setUp();
    await decide(restoring);
    await up(shop(null));
    expect(nodes.calls).toEqual(['copy node2 node1']);
    await decide(() => [removeRecord(restoreRecords, 'shop')]);
    expect(nodes.calls).toContain('remove node1');
  });

  test('a volume only leaves its node during a restore if that node is lost', async () => {
    const { decide, store, promote, cut, tasks } = await setUp();
    await decide(restoring);
    const [group] = groupsNamed(store.view(), 'shop_data');
    expect(() => planMove(store.view(), group, null)).toThrow('shop is being restored');
    await expect(promote('shop_data')).rejects.toThrow('shop is being restored');
    await cut('node2');
    const { staged } = recordOf(store.view(), restoreRecords, 'shop').value;
    expect(awaitedNodeOf(store.view(), staged)).toMatchObject({ hostname: 'node2' });
    await promote('shop_data');
    await pass(2);
    expect(tasks()).toMatchObject([{ nodeId: 'node1' }]);
    expect(awaitedNodeOf(store.view(), staged)).toBeUndefined();
  });

  test('an old copy follows from the lost node that is to get it, and has time after its return', async () => {
    const { store, cut } = await setUp({ every: '10s' });
    await pass(2);
    await cut('node1');
    await pass(120);
    const oldCopyIn = (view) =>
      problemsOf({ view, nowMs: clock.nowMs() }).find((one) => one.kind === 'standby-old');
    expect(oldCopyIn(store.view())).toMatchObject({ causedBy: 'node/node1/contact' });
    const draft = new Draft(store.view(), clock.nowMs());
    draft.apply(
      decideHello(draft.view, {
        ...node,
        hostname: 'node1',
        daemonVersion: '0.6.0',
        timeMs: clock.nowMs(),
      }),
    );
    expect(oldCopyIn(draft.view)).toMatchObject({
      causeEndedMs: clock.nowMs(),
      fix: expect.stringMatching(/^wait a moment.*; if this stays, \w/),
    });
  });

  test('the problems of a lost node offer the promotion first, and then a removal that works', async () => {
    const { store, promote, cut } = await setUp();
    await pass(2);
    await cut('node2');
    const fixes = (find) =>
      [...find({ view: store.view(), nowMs: clock.nowMs(), reports: new Map(), silentMembers: [] })].map(
        (one) => fixOf(one.fix).text,
      );
    const promotion = expect.stringMatching(/: flotilla volume promote shop_data$/);
    expect([...fixes(lostNodes), ...fixes(failingServices)]).toEqual([
      promotion,
      expect.stringContaining('its own problem'),
    ]);
    await promote('shop_data');
    await pass(2);
    expect(fixes(lostNodes)).toEqual([expect.stringContaining('`flotilla node rm node2`')]);
    expect(decideRemoveNode(store.view(), 'node2', { isForced: false, hasLeft: false })).not.toEqual([]);
  });

  test.for([
    ['files', {}, ' && flotilla volume restore shop_files && '],
    [
      'a dump',
      { 'x-backup': { dump: 'save', load: 'load' } },
      '; then: flotilla volume rm shop_files && flotilla service scale shop_web=1 && flotilla volume restore shop_files --load ' +
        "'THE LOAD COMMAND OF x-backup'; then: ",
    ],
    [
      'a recipe',
      { 'x-backup': 'postgres' },
      '; then: flotilla volume rm shop_files && flotilla service scale shop_web=1 && flotilla volume restore shop_files --load recipe:postgres; then: ',
    ],
  ] as const)(
    'no hint puts a backup with %s over the copy, before or after the promotion',
    async ([, files, restore]) => {
      const { up, decide, store, promote, cut } = await setUp();
      const given = shop({});
      const volumes = [{ type: 'volume', source: 'files', target: '/files' }];
      const placement = { constraints: ['node.id==node2'] };
      const web = service({ network_mode: 'none', volumes, deploy: { resources: {}, placement } });
      await up(
        deployment(
          { ...given.project.services, web },
          { project: { volumes: { ...given.project.volumes, files } } },
        ),
      );
      const source = { kind: 'application', name: 'shop', repository: {} };
      const plan = { cron: '0 3 * * *', keep: 1, source };
      await decide((view) => [
        ...allOf(view, 'volume').map((one) => patch<'volume'>(one, { nodeId: 'node2' })),
        putRecord(backupRecords, 'nightly', { plan, markMs: clock.nowMs(), runs: [] }),
      ]);
      await cut('node2');
      const commands = () =>
        removalHint(store.view(), get(store.view(), 'node', 'node2')).replace(/^.*?: /, '');
      const removal = 'flotilla service scale shop_web=0 && flotilla node rm --force node2';
      const rest = `${removal}${restore}flotilla service scale shop_web=1`;
      expect(commands()).toBe(`flotilla volume promote shop_data && ${rest}`);
      await promote('shop_data');
      expect(commands()).toBe(rest);
    },
  );
});

import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { clusterMetrics } from '../../src/actions/metrics/cluster-metrics.ts';
import { AppError } from '../../src/base/app-error.ts';
import { silentLog } from '../../src/base/log.ts';
import { decideDown } from '../../src/cluster/decide/commands.ts';
import { patch } from '../../src/cluster/decide/draft.ts';
import { groupsNamed } from '../../src/cluster/decide/locations/groups.ts';
import { planMove } from '../../src/cluster/decide/locations/move.ts';
import { decideRemoveNode, removalHint } from '../../src/cluster/decide/nodes.ts';
import { decideStack } from '../../src/cluster/decide/stack.ts';
import { standbyStatuses } from '../../src/cluster/decide/standby/status.ts';
import { lostNodes } from '../../src/cluster/problems/nodes.ts';
import { failingServices } from '../../src/cluster/problems/services.ts';
import { oldStandbyCopies } from '../../src/cluster/problems/standby.ts';
import { putRecord, recordsOf, removeRecord } from '../../src/cluster/state/records.ts';
import { allOf, get } from '../../src/cluster/state/view.ts';
import { lockData } from '../../src/manager/data-lock.ts';
import { Planner } from '../../src/manager/planner.ts';
import { createQueries } from '../../src/manager/queries.ts';
import { createRecords } from '../../src/manager/records.ts';
import { runDuties } from '../../src/manager/runner.ts';
import { createSchedules } from '../../src/manager/schedules/schedules.ts';
import { restoreRecords } from '../../src/model/backups/records.ts';
import { fixOf } from '../../src/model/problems/fix.ts';
import { backupRecords } from '../../src/model/schedules/schedules.ts';
import { standbyRecords } from '../../src/model/standby/standby.ts';
import { fc } from '../property.ts';
import { deployment, service, World } from '../cluster/world.ts';
import { ManualClock } from '../fakes/manual-clock.ts';
import { memoryStore } from '../fakes/memory-store.ts';
import { seededRandom } from '../fakes/seeded-random.ts';

const closers: (() => unknown)[] = [];
let clock: ManualClock;
beforeEach(() => void (clock = new ManualClock()));
afterEach(() => Promise.all(closers.splice(0).map((close) => close())));

async function pass(seconds: number): Promise<void> {
  for (let left = seconds; left > 0; left -= 1) await clock.advance(1000);
}

function shop(standby: object | null, db = {}, more = {}) {
  const volumes = ['data', ...Object.keys(more)].map((source) => ({
    type: 'volume',
    source,
    target: `/${source}`,
  }));
  const data = standby === null ? {} : { 'x-standby': standby };
  return deployment(
    { db: service({ network_mode: 'none', volumes, ...db }) },
    { project: { volumes: { data, ...more } } },
  );
}

/** A leader on node1, whose nodes only note what they are asked for. `db` runs on node2. */
async function setUp(standby: object = {}, { db = {}, versions = ['0.3.0', '0.3.0', '0.3.0'] } = {}) {
  const world = new World({ daemonVersion: versions[0], hostname: 'node1' });
  world.nowMs = clock.nowMs() - 5000;
  versions.slice(1).forEach((daemonVersion, index) => world.join(`node${index + 2}`, { daemonVersion }));
  const others = (availability) =>
    world.decide((view) =>
      allOf(view, 'node').map((one) =>
        patch<'node'>(one, one.id === 'node2' ? { role: 'worker' } : { availability }),
      ),
    );
  if (versions.length > 1) others('pause');
  const { diagnostics } = world.up(shop(standby, db));
  world.settle();
  others('active');
  const store = memoryStore({ nowMs: clock.nowMs, view: world.view });
  const planner = new Planner({ store, clock, random: seededRandom(1), log: silentLog });
  const records = createRecords(store, planner);
  const schedules = createSchedules({
    store,
    records,
    samples: expect.unreachable,
    clock,
    log: silentLog,
  });
  closers.push(schedules.close, () => planner.close());
  const standbys = {
    ...(await schedules.standbys()),
    restoring: async (volumes: string[], replace: () => Promise<unknown>) => {
      using _lock = await lockData({ records, clock }, { operation: 'restore', volumes });
      await standbys.markOutdated(volumes);
      await replace();
    },
  };
  const promote = (name: string, isAuto = false) =>
    standbys.promoting(name, (_promotion, save) =>
      save({ left: [{ name, createdMs: 1, copyName: `${name}.former` }], holdId: null, isAuto }),
    );
  const nodes = {
    calls: [] as string[],
    createdMs: 1,
    bytes: 100,
    fileCount: 10,
    isSilent: false,
    failing: '',
    snapshot: Promise.resolve(),
  };
  const steps = {
    copy: async ({ generation, fromNodeId, toNodeId, names, beforeSending }) => {
      const volumes = names.map((name) => ({ name, labels: {}, createdMs: nodes.createdMs }));
      await nodes.snapshot;
      await beforeSending(volumes);
      nodes.calls.push(`copy ${fromNodeId} ${toNodeId}`);
      if (nodes.failing.includes(toNodeId))
        throw new AppError({ code: 'ENGINE_VOLUME_COPY', message: 'full' });
      return { generation, fromNodeId, nodeId: toNodeId, timeMs: clock.nowMs(), pauseMs: 5, volumes };
    },
    measure: async (_nodeId, names) => {
      if (nodes.isSilent) throw new AppError({ code: 'DAEMON_NODE_UNREACHABLE', message: 'silent' });
      return {
        volumes: names.map((name) => ({ name, labels: {}, createdMs: nodes.createdMs })),
        sizes: Object.fromEntries(
          names.map((name) => [name, { sizeBytes: nodes.bytes, fileCount: nodes.fileCount }]),
        ),
      };
    },
    tidy: async (nodeId, { generation, statuses }) => {
      if (generation === undefined && statuses === undefined) nodes.calls.push(`remove ${nodeId}`);
    },
    keep: async (_id, { nodeId }) => void nodes.calls.push(`keep ${nodeId}`),
    promote: (name) => promote(name, true),
  };
  const duty = { isNeeded: () => true, load: async () => [standbys.controller(steps)] };
  closers.push(runDuties({ store, clock, log: silentLog }, [duty]));
  const decide = async (decision) => {
    await planner.submit((view, ids) => ({ changes: decision(view, ids), result: null }));
    await pass(2);
  };
  const change = (id: string, fields: object) =>
    decide((view) => [patch<'node'>(get(view, 'node', id), fields)]);
  await pass(2);
  return {
    store,
    nodes,
    decide,
    change,
    promote,
    standbys,
    diagnostics,
    cut: (id: string) => change(id, { status: 'down', lastContactMs: clock.nowMs() }),
    up: (given) => decide((view, ids) => decideStack(view, given, ids).changes),
    status: () => standbyStatuses(store.view(), clock.nowMs())[0],
    problems: () => [...oldStandbyCopies({ view: store.view(), nowMs: clock.nowMs() })],
    tasks: () => allOf(store.view(), 'task').filter((one) => one.desired !== 'removed'),
  };
}

describe('copies', () => {
  test('come at their interval, also after a change of the leader', async () => {
    const { nodes, status, store, problems } = await setUp({ every: '30s' });
    await pass(45);
    store.setLeader(false);
    store.setLeader(true);
    await pass(20);
    expect(nodes.calls).toEqual(Array(3).fill('copy node2 node1'));
    expect(status()).toMatchObject({
      volume: 'shop_data',
      from: 'node2',
      node: 'node1',
      isTooOld: false,
    });
    expect(problems()).toEqual([]);
  });

  test('have their age and their pause in the metrics', async () => {
    const { store, status } = await setUp();
    await pass(20);
    const metrics = clusterMetrics(
      { queries: createQueries(store), clock },
      { records: { read: store.view } },
    );
    const labels = { project: 'shop', volume: 'shop_data' };
    expect(
      metrics.filter(({ name }) => name.includes('standby_copy')).map((one) => one.samples),
    ).toEqual([[[labels, (clock.nowMs() - status().timeMs) / 1000]], [[labels, 0.005]]]);
  });

  test('that fail leave the last one, which becomes a problem', async () => {
    const { nodes, status, problems } = await setUp({ every: '10s' });
    const { timeMs } = status();
    nodes.failing = 'node1';
    await pass(95);
    expect(status()).toMatchObject({ timeMs, node: 'node1', isTooOld: true });
    expect(problems()).toMatchObject([{ kind: 'standby-old', detail: 'full' }]);
    nodes.failing = '';
    await pass(11);
    expect(problems()).toEqual([]);
  });

  test('leave a drained standby, which keeps its copy until another node has one', async () => {
    const { nodes, change, status } = await setUp({ every: '10s' });
    nodes.failing = 'node3';
    await change('node1', { availability: 'drain' });
    await pass(10);
    expect([status().node, nodes.calls.includes('remove node1')]).toEqual(['node1', false]);
    nodes.failing = '';
    await pass(11);
    expect([status().node, nodes.calls.at(-1)]).toEqual(['node3', 'remove node1']);
  });

  test('wait five minutes for a standby that is down', async () => {
    const { cut, status } = await setUp();
    await cut('node1');
    await pass(290);
    expect(status().node).toBe('node1');
    await pass(25);
    expect(status().node).toBe('node3');
  });

  test.for([
    ['a 0.2.0 node', { versions: ['0.2.0', '0.3.0'] }, 'node1 has a version before 0.3.0'],
    [
      'a constraint',
      { db: { deploy: { resources: {}, placement: { constraints: ['node.id==node2'] } } } },
      'node.id==node2',
    ],
    [
      'a bind mount',
      {
        db: {
          volumes: [
            { type: 'volume', source: 'data', target: '/d' },
            { type: 'bind', source: '/srv', target: '/s' },
          ],
        },
      },
      'also needs /srv',
    ],
  ] as const)('that %s prevents are a problem at once', async ([, options, reason]) => {
    const { nodes, problems } = await setUp({}, options);
    expect(nodes.calls).toEqual([]);
    expect(problems()).toMatchObject([
      { kind: 'standby-missing', detail: expect.stringContaining(reason) },
    ]);
  });

  test('are not made on a single machine, which only warns', async () => {
    const { nodes, problems, diagnostics, tasks } = await setUp(
      { failover: 'auto' },
      { versions: ['0.3.0'] },
    );
    await pass(300);
    expect([nodes.calls, problems(), tasks()[0].isSoleWriter]).toEqual([[], [], undefined]);
    expect(diagnostics).toMatchObject([{ severity: 'warning', code: 'CLUSTER_STANDBY_LIMITED' }]);
  });

  test('include the other volumes of the service, and survive `down`', async () => {
    const { up, decide, store } = await setUp({ every: '5s' });
    await up(shop({ every: '5s' }, {}, { logs: {} }));
    await decide((view) =>
      allOf(view, 'volume').map((one) => patch<'volume'>(one, { nodeId: 'node2' })),
    );
    await pass(6);
    const nodesOf = () =>
      standbyStatuses(store.view(), 0)
        .map((one) => `${one.volume} ${one.node}`)
        .sort();
    expect(nodesOf()).toEqual(['shop_data node1', 'shop_logs node1']);
    const options = { services: [], stopGraceMs: null, removeOrphans: true, fileServices: null };
    await decide((view) => decideDown(view, { projectName: 'shop', removeVolumes: false, ...options }));
    expect(nodesOf()).toContain('shop_data node1');
  });

  test('are removed with the key, from a node that is down when it returns', async () => {
    const { up, cut, change, nodes, store } = await setUp();
    await cut('node1');
    await up(shop(null));
    expect(nodes.calls.slice(1)).toEqual(['remove node2']);
    await change('node1', { status: 'ready' });
    expect([nodes.calls.at(-1), recordsOf(store.view(), standbyRecords)]).toEqual(['remove node1', []]);
  });

  test('of a volume that was lost are kept before an empty one is copied', async () => {
    const { nodes } = await setUp({ every: '10s' });
    nodes.createdMs = 2;
    await pass(21);
    expect(nodes.calls.slice(1)).toEqual(['keep node1', 'copy node2 node1', 'copy node2 node1']);
  });
});

describe('the last good copy', () => {
  const every = { every: '5s' };
  const down = (view) =>
    decideDown(view, {
      projectName: 'shop',
      removeVolumes: false,
      services: [],
      stopGraceMs: null,
      removeOrphans: true,
      fileServices: null,
    });

  test('outlives any commands while the data is unreachable or gone', async () => {
    const commands = {
      undeclare: ({ up }) => up(shop(null)),
      declare: ({ up }) => up(shop(every)),
      down: ({ decide }) => decide(down),
      removeService: ({ up }) =>
        up(deployment({ web: service({ network_mode: 'none' }) }, { options: { removeOrphans: true } })),
      drainStandby: ({ change }) => change('node1', { availability: 'drain' }),
      newLeader: ({ store }) => [false, true].forEach((one) => store.setLeader(one)),
      cut: ({ cut }) => cut('node2'),
      returnEmpty: ({ nodes, change }) => {
        Object.assign(nodes, { isSilent: false, bytes: 0 });
        return change('node2', { status: 'ready' });
      },
    };
    const faults = fc.constantFrom(
      { isSilent: true },
      { bytes: 10 },
      { fileCount: 1 },
      { bytes: 0, createdMs: 2 },
    );
    const lists = fc.array(fc.constantFrom(...Object.keys(commands)), { minLength: 1, maxLength: 5 });
    const property = fc.asyncProperty(faults, lists, async (fault, names) => {
      const own = await setUp(every);
      Object.assign(own.nodes, fault);
      for (const name of names) {
        await commands[name](own);
        await pass(6);
      }
      await own.change('node1', { availability: 'active' });
      expect(own.nodes.calls).toEqual(['copy node2 node1']);
      expect(own.standbys.plan('shop_data').copy.nodeId).toBe('node1');
      await Promise.all(closers.splice(0).map((close) => close()));
    });
    await fc.assert(property, { numRuns: 30 });
  });

  test.for([
    [every, 'copy node2 node1'],
    [null, 'remove node1'],
  ] as const)('with x-standby %j is a problem until the loss is accepted', async ([standby, next]) => {
    const { nodes, up, problems, standbys } = await setUp(every);
    await expect(standbys.acceptLoss('shop_data')).rejects.toThrow('no standby copy has found a loss');
    nodes.bytes = 0;
    await up(shop(standby));
    await pass(6);
    expect(problems()).toMatchObject([{ kind: 'volume-emptied' }]);
    await standbys.acceptLoss('shop_data');
    await pass(15);
    expect([problems(), nodes.calls.slice(1).at(-1)]).toEqual([[], next]);
  });

  test('is offered after the node of its volume was removed', async () => {
    const { cut, up, decide, change, problems, promote } = await setUp();
    for (const one of ['node2', 'node1']) await cut(one);
    await up(shop(null));
    await decide(down);
    await decide((view) => decideRemoveNode(view, 'node2', { isForced: true, hasLeft: false }));
    await change('node1', { status: 'ready' });
    expect(problems()).toMatchObject([{ kind: 'standby-waiting' }]);
    await promote('shop_data');
  });

  test('becomes a volume if a restore has left the volume empty', async () => {
    const { nodes, standbys } = await setUp();
    await Promise.all([standbys.restoring(['shop_data'], async () => (nodes.bytes = 0)), pass(3)]);
    expect(nodes.calls.slice(1)).toEqual(['keep node1', 'copy node2 node1']);
  });

  test('of a second volume outlives the service, and the first volume', async () => {
    const { up, decide, cut, standbys, nodes } = await setUp(every);
    await up(shop(every, {}, { logs: {} }));
    await decide((view) =>
      allOf(view, 'volume').map((one) => patch<'volume'>(one, { nodeId: 'node2' })),
    );
    await pass(6);
    await cut('node2');
    await decide(down);
    const { group, volume } = standbys.plan('shop_logs');
    expect(group.volumeIds).toHaveLength(2);
    await decide(() => [patch<'volume'>(volume, { desired: 'removed' })]);
    expect(nodes.calls.slice(-2)).toEqual(['keep node1', 'remove node1']);
  });
});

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
    await promote('shop_data');
    await pass(2);
    expect(tasks()).toMatchObject([{ nodeId: 'node1' }]);
  });

  test('the problems of a lost node offer the promotion first, and then a removal that works', async () => {
    const { store, promote, cut } = await setUp();
    await pass(2);
    await cut('node2');
    const fixes = (find) =>
      [...find({ view: store.view(), nowMs: clock.nowMs() })].map((one) => fixOf(one.fix).text);
    const promotion = expect.stringMatching(/: flotilla volume promote shop_data$/);
    expect([...fixes(lostNodes), ...fixes(failingServices)]).toEqual([promotion, promotion]);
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

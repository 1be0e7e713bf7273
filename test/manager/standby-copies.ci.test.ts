import { describe, expect, test } from 'vitest';
import { clusterMetrics } from '../../src/actions/metrics/cluster-metrics.ts';
import { decideDown } from '../../src/cluster/decide/commands.ts';
import { patch, put } from '../../src/cluster/decide/draft.ts';
import { decideRemoveNode } from '../../src/cluster/decide/nodes.ts';
import { standbyStatuses } from '../../src/cluster/decide/standby/status.ts';
import { recordsOf } from '../../src/cluster/state/records.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import { createQueries } from '../../src/manager/queries.ts';
import { copyLabels } from '../../src/model/data/data-hold.ts';
import { standbyRecords } from '../../src/model/standby/standby.ts';
import { fc } from '../property.ts';
import { deployment, service } from '../cluster/world.ts';
import { clock, closers, pass, resetBetweenTests, setUp, shop } from './standby-rig.ts';

resetBetweenTests();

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

  test('do not wait for a drained standby that is switched off', async () => {
    const { change, cut, status } = await setUp({ every: '10s' });
    await change('node1', { availability: 'drain' });
    await cut('node1');
    await pass(10);
    expect(status().node).toBe('node3');
  });

  test.for(['connects', 'never connects'])(
    'raise no early alarm when an old server gets a node that %s',
    async (how) => {
      const { decide, change, problems, status } = await setUp({}, { versions: ['0.3.0'] });
      await pass(600);
      await decide((view) => [
        put({ ...allOf(view, 'node')[0], id: 'new', hostname: 'new', status: 'unknown' }),
      ]);
      expect(problems()).toEqual([]);
      if (how === 'connects') await change('new', { status: 'ready' });
      expect(status().node).toBe(how === 'connects' ? 'new' : null);
      await pass(300);
      expect(problems()).toMatchObject(how === 'connects' ? [] : [{ kind: 'standby-missing' }]);
    },
  );

  test('wait five minutes for a standby that is down', async () => {
    const { cut, status } = await setUp();
    await cut('node1');
    await pass(290);
    expect(status().node).toBe('node1');
    await pass(25);
    expect(status().node).toBe('node3');
  });

  test.for([
    ['a 0.2.0 node', { versions: ['0.3.0', '0.2.0'] }, 'needs version 0.3, but node2 has 0.2.0'],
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

  test.for([
    ['0.4.0', true],
    ['0.5.0', false],
  ])('of a path, beside a manager of %s, get a warning and a problem: %s', async ([version, isTold]) => {
    const db = {
      volumes: [{ type: 'bind', source: '/srv/shop/pgdata', target: '/d' }],
      'x-standby': {},
    };
    const { problems, diagnostics } = await setUp(null, { db, versions: [version, '0.5.0', '0.5.0'] });
    const told = expect.stringContaining('needs version 0.5 on all managers, but node1 has 0.4.0');
    expect(diagnostics.filter((one) => one.code === 'CLUSTER_STANDBY_LIMITED')).toMatchObject(
      isTold ? [{ severity: 'warning', message: told }] : [],
    );
    expect(problems()).toMatchObject(isTold ? [{ kind: 'standby-missing', cause: told }] : []);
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

test.for([
  ['their data', '', []],
  ['nothing', 'shop_data.replaced-2026-03-01-abc123', ['keep node1']],
] as const)(
  'after a restore, the copy is only kept if the former files had lost data: they have %s',
  async ([, lost, kept]) => {
    const { nodes, standbys, decide, store } = await setUp({ every: '1h' });
    const [volume] = allOf(store.view(), 'volume');
    const former = {
      ...volume,
      id: 'former',
      name: 'shop_data.replaced-2026-03-01-abc123',
      projectName: null,
      labels: { [copyLabels.of]: 'shop_data' },
    };
    await standbys.restoring(['shop_data'], async () => {
      await decide(() => [put({ ...former, createdMs: clock.nowMs() })]);
      nodes.emptied = `shop_data ${lost}`;
    });
    await pass(5);
    expect(nodes.calls.slice(1)).toEqual([...kept, 'copy node2 node1']);
  },
);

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
    const property = fc.property(faults, lists, async (fault, names) => {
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

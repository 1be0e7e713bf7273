import { describe, expect, test } from 'vitest';
import { statusRules } from '../../src/actions/access/rules/status.ts';
import { explainService } from '../../src/cluster/decide/why.ts';
import { withoutWhy } from '../../src/model/released-texts.ts';
import { patch, put } from '../../src/cluster/decide/draft.ts';
import { applyChanges } from '../../src/cluster/state/apply.ts';
import { decideOutbox } from '../../src/cluster/notifications/decide.ts';
import { sightingsAfter } from '../../src/cluster/notifications/sightings.ts';
import { emptyOutbox } from '../../src/model/problems/notifications.ts';
import { findProblems } from '../../src/cluster/problems/problems.ts';
import { allRouted } from '../../src/cluster/view/ingress.ts';
import { putRecord } from '../../src/cluster/state/records.ts';
import { allOf, get } from '../../src/cluster/state/view.ts';
import { nextTime } from '../../src/manager/schedules/next-time.ts';
import { restoreRecords } from '../../src/model/backups/records.ts';
import { runRecords } from '../../src/model/git.ts';
import { problemsOfProject } from '../../src/model/problems/problem.ts';
import { backupRecords, jobRecords } from '../../src/model/schedules/schedules.ts';
import { maintenances } from '../../src/model/ingress/maintenance.ts';
import { deployment, node, service, World } from './world.ts';

const [minute, hour] = [60_000, 3_600_000];
const route = { 'x-ingress': [{ host: 'shop.test', port: 80 }] };

function deployed(fields = {}): World {
  const world = new World({ daemonVersion: '0.3.0' });
  expect(world.up(deployment({ web: service(fields) })).diagnostics).toEqual([]);
  world.settle();
  return world;
}

const problemsOf = (world: World, facts = {}, before = []) =>
  findProblems(
    {
      view: world.view,
      nowMs: world.nowMs,
      nextTime,
      hasQuorum: true,
      silentMembers: [],
      proxyErrors: [],
      pollErrors: new Map(),
      reports: new Map(),
      histories: new Map(),
      certificates: new Map(),
      ...facts,
    },
    before,
  );
const kinds = (world: World, facts = {}) =>
  problemsOf(world, facts).map((one) => `${one.severity} ${one.kind}`);

/** Changes a container, without the deciders. */
function withTask(world: World, status: object, fields = {}, name = 'shop-web-1'): World {
  const task = world.task(name);
  const changed = { ...task, ...fields, status: { ...task.status, ...status } };
  world.view = applyChanges(world.view, {
    ...world.view,
    revision: world.view.revision + 1,
    changes: [put(changed)],
  }).view;
  return world;
}

const usage = { diskPath: '/data', diskBytes: 40e9, diskFreeBytes: 20e9 };
const reported = (fields: object) => ({
  reports: new Map([
    [
      node.nodeId,
      { usage, clockAheadMs: 0, closedListeners: [], silentNodes: [], alarms: [], ...fields },
    ],
  ]),
});

/** Two proxies whose requests have all failed for 20 seconds. */
function failing(world: World, fields = {}) {
  const routeId = allRouted(world.view)[0].routes[0].id;
  const counts = [5, 5, 5, 5];
  const history = { routeId, requests: counts, errors: counts, failingTaskIds: [], ...fields };
  return { histories: new Map([[routeId, [history, history]]]) };
}

describe('containers', () => {
  test.for([
    [{}, []],
    [{ health: 'starting' }, []],
    [{ health: 'unhealthy' }, ['critical unhealthy']],
    [{ state: 'restarting', exitCode: 1 }, ['critical crash-loop']],
    [{ state: 'restarting', exitCode: 0, startedMs: 0, finishedMs: 50 }, ['critical crash-loop']],
    [{ state: 'restarting', exitCode: 0, startedMs: 0, finishedMs: hour }, []],
    [{ state: 'exited', exitCode: 2 }, ['critical exited']],
    [{ state: 'exited', exitCode: 0 }, []],
    [{ state: 'rejected' }, ['critical not-started']],
  ])('with the status %j, the problems are %j', ([status, expected]) => {
    expect(kinds(withTask(deployed(), status))).toEqual(expected);
  });

  test('a failure is only a warning while other containers of the service work', () => {
    expect(kinds(withTask(deployed({ scale: 2 }), { health: 'unhealthy' }))).toEqual([
      'warning unhealthy',
    ]);
  });

  test('a crash loop lasts while its container runs, until that has outlasted its earlier runs', () => {
    const world = withTask(deployed(), {}, { failuresMs: [10_000, 50_000] });
    expect(kinds(world, { nowMs: 125_000 })).toEqual(['critical crash-loop']);
    expect(kinds(world, { nowMs: 135_000 })).toEqual([]);
  });

  test.for([
    ['a process', { oomKilledMs: 1_000 }, {}],
    ['the container', {}, { failuresMs: [1_000], lastFailure: { exitCode: 137, oomKilled: true } }],
  ])('a kill of %s for memory is a problem for a while, although it runs', ([, status, fields]) => {
    const world = withTask(deployed({ mem_limit: '200000000' }), status, fields);
    expect(problemsOf(world, { nowMs: 90_000 })).toMatchObject([
      {
        kind: 'out-of-memory',
        severity: 'warning',
        fix: expect.stringContaining('raise its memory limit'),
      },
    ]);
    expect(kinds(world, { nowMs: 92_000 })).toEqual([]);
  });

  test('the wait before a restart does not count as running', () => {
    const world = withTask(deployed(), { startedMs: 55_000 }, { failuresMs: [15_000, 28_000] });
    expect(kinds(world, { nowMs: 55_100 })).toEqual(['critical crash-loop']);
  });

  test('a brief `why` begins with the container that fails', () => {
    const world = deployed({ scale: 5 });
    withTask(world, { health: 'unhealthy' }, {}, 'shop-web-5');
    const asked = { projectName: 'shop', serviceName: 'web', nowMs: world.nowMs, isBrief: true };
    expect(explainService(world.view, asked)[0]).toMatch(/^shop-web-5 .* fails$/);
  });

  test('`why` does not refer to itself', () => {
    const [problem] = problemsOf(withTask(deployed(), { health: 'unhealthy' }));
    expect(withoutWhy(problem.fix)).toMatch(/^correct what is shown above, and deploy again;/);
  });

  test('the fix for an unhealthy container names a restart, which a deployment would not make', () => {
    const [{ fix }] = problemsOf(withTask(deployed(), { health: 'unhealthy' }));
    expect(fix).toContain('if it only hangs: `flotilla compose -p shop restart web`');
  });

  test('a problem keeps its ID and its beginning when its kind changes', () => {
    const world = withTask(deployed(), { state: 'restarting', exitCode: 1, finishedMs: 500 });
    const before = problemsOf(world);
    const [after] = problemsOf(withTask(world, { state: 'exited', finishedMs: 900 }), {}, before);
    expect(after).toMatchObject({
      kind: 'exited',
      id: before[0].id,
      sinceMs: 500,
      fix: expect.stringContaining('`flotilla why shop_web`'),
    });
  });
});

describe('a route', () => {
  test.for([
    [{}, 0, []],
    [{ closedPort: { port: 80, isOverdue: false } }, 0, []],
    [{ health: 'starting' }, 4 * minute, []],
    [{ health: 'starting' }, 6 * minute, ['critical route-dead']],
    [{ closedPort: { port: 80, isOverdue: true } }, 0, ['critical route-dead']],
    [{ closedPort: { port: 80, isOverdue: true, isAdded: true } }, 0, ['critical route-dead']],
    [{ closedPort: { port: 81, isOverdue: true, isAdded: true } }, 0, []],
  ])('whose container has %j for %d ms has the problems %j', ([status, ms, expected]) => {
    const world = withTask(deployed(route), status);
    expect(kinds(world, { nowMs: world.nowMs + ms })).toEqual(expected);
  });

  test('whose requests fail names its service, and the container that fails them', () => {
    const world = deployed({ ...route, scale: 2 });
    const failingTaskIds = [world.task('shop-web-2').id];
    expect(problemsOf(world, failing(world, { failingTaskIds }))).toMatchObject([
      {
        kind: 'route-failing',
        severity: 'critical',
        serviceName: 'web',
        sinceMs: world.nowMs - 20_000,
        cause: expect.stringMatching(
          /^40 of the last 40 requests to shop_web .* went to shop-web-2 on \S+$/,
        ),
      },
    ]);
  });

  test.for([
    ['with a deployment', 20_000, ['flotilla compose -p shop rollback 1']],
    ['before it', 0, []],
    ['long after it', hour, []],
    ['with a deployment three minutes ago', 3 * minute, ['flotilla compose -p shop rollback 1'], 36],
    ['minutes before it', minute, [], 36],
  ])('whose requests began to fail %s', ([, laterMs, commands, slots = 4]) => {
    const world = deployed(route);
    world.nowMs += hour;
    world.up(deployment({ web: service({ ...route, command: ['broken'] }) }));
    const beganMs = world.nowMs;
    world.settle();
    world.nowMs += minute;
    world.decide(() => [], ['shop']);
    const errors = Array.from({ length: slots }, () => 5);
    const [{ actions = [] }] = problemsOf(world, {
      ...failing(world, { requests: errors, errors }),
      nowMs: beganMs + laterMs,
    });
    expect(actions.map((one) => one.command)).toEqual(commands);
  });

  test('whose visitors have waited for 20 seconds is dead, although its container has just started', () => {
    const world = withTask(deployed(route), { closedPort: { port: 80, isOverdue: false } });
    const after = (waitingMs) => kinds(world, failing(world, { errors: [], waitingMs }));
    expect([after(15_000), after(20_000)]).toEqual([[], ['critical route-dead']]);
  });

  test('with visitors only waits 20 seconds for a port', () => {
    const world = withTask(deployed(route), { closedPort: { port: 80, isOverdue: false } });
    const after = (ms) => kinds(world, { ...failing(world, { errors: [] }), nowMs: world.nowMs + ms });
    expect([after(10_000), after(21_000)]).toEqual([[], ['critical route-dead']]);
  });

  test('is no problem during maintenance', () => {
    const world = withTask(deployed(route), { closedPort: { port: 80, isOverdue: true } });
    world.decide(() => [putRecord(maintenances, 'shop', { allow: [] })]);
    expect(kinds(world, failing(world))).toEqual([]);
  });

  test('follows from the failure of its service', () => {
    const [cause, dead] = problemsOf(withTask(deployed(route), { health: 'unhealthy' }));
    expect(dead).toMatchObject({ kind: 'route-dead', causedBy: cause.id, serviceName: 'web' });
  });

  test.for([
    ['valid', null, []],
    ['pending', null, []],
    ['valid', { message: 'm', hint: 'h' }, ['warning certificate']],
    ['failed', { message: 'm', hint: 'h' }, ['critical certificate']],
    ['expired', null, ['critical certificate']],
  ])('with a %s certificate and the error %j has the problems %j', ([state, problem, expected]) => {
    const certificates = new Map([['shop.test', { state, problem, expiresMs: 0 }]]);
    expect(kinds(deployed(route), { certificates })).toEqual(expected);
  });
});

describe('failing requests', () => {
  const brief = (problems) =>
    problems.map((one) => `${one.severity} ${one.kind} ${one.causedBy ?? ''}`.trim());

  /** `shop-web-1` is the database of the service `front`. */
  function withDatabase(status: object, fields = {}): World {
    const world = new World({ daemonVersion: '0.3.0' });
    world.up(deployment({ web: service(), front: service({ ...route, ...fields }) }));
    world.settle();
    return withTask(world, status);
  }
  const needing = { depends_on: { web: { condition: 'service_started', required: true } } };

  test('follow from a failing dependency, and have its fix', () => {
    const world = withDatabase({ health: 'unhealthy' }, needing);
    const [cause, effect] = problemsOf(world, failing(world));
    expect(effect).toMatchObject({ kind: 'route-failing', causedBy: cause.id, fix: cause.fix });
  });

  test('name a dependency that was stopped', () => {
    const world = withDatabase({}, needing);
    const database = allOf(world.view, 'service').find((one) => one.name === 'web');
    world.decide(() => [patch(database, { desired: 'stopped' })]);
    world.settle();
    expect(problemsOf(world, failing(world))).toMatchObject([
      { fix: 'front depends on web, which was stopped: `flotilla compose -p shop start web`' },
    ]);
  });

  test("don't follow from another service, nor from one that has been failing for long", () => {
    const apart = ['critical route-failing', 'critical unhealthy'];
    const other = withDatabase({ health: 'unhealthy' });
    expect(brief(problemsOf(other, failing(other)))).toEqual(apart);
    const old = withDatabase({ health: 'unhealthy' }, needing);
    expect(brief(problemsOf(old, { ...failing(old), nowMs: old.nowMs + hour }))).toEqual(apart);
  });

  test('make their cause critical', () => {
    const world = withTask(deployed(route), { oomKilledMs: 0 });
    expect(brief(problemsOf(world, { ...failing(world), nowMs: 0 }))).toEqual([
      'critical out-of-memory',
      'critical route-failing service/shop_web/containers',
    ]);
  });

  test('follow from a full disk, together with their dependency', () => {
    const world = withDatabase({ health: 'unhealthy' }, needing);
    const facts = { ...failing(world), ...reported({ usage: { ...usage, diskFreeBytes: 0 } }) };
    const roots = problemsOf(world, facts).filter((one) => one.causedBy === undefined);
    expect(brief(roots)).toEqual(['critical disk-filling']);
  });
});

describe('nodes', () => {
  test.for([
    ['container', /^big has written 9GB .* `flotilla service update --force shop_web` replaces/],
    ['volume', /^volume big has 9GB/],
    ['log', /^the log of big has 9GB/],
  ])('a filling disk names the %s that uses the most', ([kind, fix]) => {
    const world = deployed();
    const diskUser = {
      kind,
      name: 'big',
      containerId: world.task('shop-web-1').containerId,
      sizeBytes: 9e9,
    };
    const facts = reported({ usage: { ...usage, diskFreeBytes: 0 }, diskUser });
    expect(problemsOf(world, facts)[0].fix).toMatch(fix);
  });

  test.for([
    [{}, []],
    [{ usage: { ...usage, diskFreeBytes: 3e9 } }, ['warning disk-filling']],
    [{ usage: { ...usage, diskFreeBytes: 1e9 } }, ['critical disk-filling']],
    [{ usage: { ...usage, diskBytes: 4e12, diskFreeBytes: 100e9 } }, []],
    [{ usage: { ...usage, diskInodes: 65_000, diskFreeInodes: 6_000 } }, ['warning disk-filling']],
    [{ usage: { ...usage, diskInodes: 65_000, diskFreeInodes: 0 } }, ['critical disk-filling']],
    [{ usage: { ...usage, diskInodes: 9e7, diskFreeInodes: 1e6 } }, []],
    [{ usage: { ...usage, diskInodes: 0, diskFreeInodes: 0 } }, []],
    [{ lowMemory: { freeBytes: 0, totalBytes: 1e9, usedBytes: 1e9 } }, ['warning memory-low']],
    [{ clockAheadMs: 2_000 }, []],
    [{ clockAheadMs: -minute }, ['warning clock-wrong']],
    [{ closedListeners: [{ setting: 'ui', sinceMs: 0, error: 'in use' }] }, ['warning listener-closed']],
    [
      { alarms: ['disk-full', 'even-voters: 4', 'keys: not finished'] },
      ['critical store-alarm', 'warning store-alarm'],
    ],
    [
      { refusals: [{ nodeId: node.nodeId, address: '192.0.2.9', reason: 'copy' }] },
      ['critical node-refused'],
    ],
    [{ refusals: [{ nodeId: node.nodeId, address: '192.0.2.9', reason: 'expired' }] }, []],
    [
      { refusals: [{ nodeId: 'gone', address: '192.0.2.9', reason: 'removed' }] },
      ['warning node-refused'],
    ],
    [{ lostAddress: { address: '192.0.2.1', present: [] } }, []],
    [{ narrowPaths: [{ hostname: 'other', mtu: 1388 }] }, ['warning network-mtu']],
  ])('the report %j gives the problems %j', ([fields, expected]) => {
    expect(kinds(deployed(), reported(fields))).toEqual(expected);
  });

  test('a lost node is shown with the DNS records that lead to it, or with the reason for its refusal', () => {
    const world = deployed();
    const lost = {
      id: 'lost',
      hostname: 'lost',
      status: 'down',
      address: '10.0.0.2',
      seenAddresses: ['192.0.2.2'],
    };
    world.decide((view) => [put({ ...view.tables.node.get(node.nodeId), version: 0, ...lost })]);
    const hostRecords = new Map([
      ['shop.test', ['192.0.2.1', '192.0.2.2']],
      ['other.test', ['192.0.2.1']],
    ]);
    expect(problemsOf(world, { hostRecords })[0].fix).toContain(': shop.test A 192.0.2.2; ');
    const refusals = [{ nodeId: 'lost', address: '192.0.2.2', reason: 'expired' }];
    expect(kinds(world, reported({ refusals }))).toEqual(['critical node-refused']);
  });

  test.for([
    [{ role: 'worker' }, ['removeNode']],
    [{ role: 'manager' }, ['updateNode', 'removeNode']],
  ])('a lost node with %j offers its removal, and each step asks first', ([fields, operations]) => {
    const world = deployed();
    world.join('node2', { daemonVersion: '0.3.0' });
    world.cut('node2');
    world.decide((view) => [patch<'node'>(get(view, 'node', 'node2'), fields)]);
    expect(problemsOf(world).find((one) => one.kind === 'node-down').actions).toMatchObject(
      operations.map((operation) => ({ operation, input: { node: 'node2' }, loss: expect.any(String) })),
    );
  });

  test('a silent node is a problem, unless it has only just connected', () => {
    const world = deployed();
    const facts = reported({ silentNodes: [`${node.hostname} (192.0.2.1)`] });
    const { updatedMs } = world.view.tables.node.get(node.nodeId);
    expect(kinds(world, { ...facts, nowMs: updatedMs + 1000 })).toEqual([]);
    expect(kinds(world, { ...facts, nowMs: updatedMs + minute })).toEqual(['critical network-silent']);
  });

  test('a broken path is one problem, although both ends report it', () => {
    const world = deployed();
    for (const id of ['node2', 'node3']) world.join(id, { hostname: id });
    const causes = (silent: Record<string, string[]>) => {
      const reports = Object.entries(silent).map(([id, names]) => [
        id,
        reported({ silentNodes: names.map((one) => `${one} (192.0.2.1)`) }).reports.get(node.nodeId),
      ]);
      return problemsOf(world, { reports: new Map(reports), nowMs: world.nowMs + minute }).map(
        (one) => one.cause,
      );
    };
    expect(causes({ node2: ['node3'], node3: ['node2'] })).toEqual([
      expect.stringMatching(/between node3 and node2 is/),
    ]);
    expect(causes({ node2: ['node3', node.hostname], node3: ['node2'] })).toEqual([
      expect.stringMatching(/between node2 and \S+, node3 is/),
    ]);
  });

  test('the fix of an alarm says what to do, and where', () => {
    const fixOf = (alarm) => problemsOf(deployed(), reported({ alarms: [alarm] }))[0].fix;
    expect(fixOf('two-voters: add one')).toContain('flotilla node promote');
    expect(fixOf('disk-full')).toContain(`free space on the disk of ${node.hostname}`);
  });

  test('an application that waits for a lost node is shown with that node, and with a lost quorum', () => {
    const world = deployed({ volumes: [{ type: 'volume', target: '/data' }], ...route });
    world.decide((view) => [
      patch<'node'>(allOf(view, 'node')[0], { status: 'down', lastContactMs: 5 }),
    ]);
    const all = problemsOf(world, { hasQuorum: false });
    expect(problemsOfProject(all, { name: 'shop', urls: [] }).map((one) => one.kind)).toEqual(
      expect.arrayContaining(['no-quorum', 'node-down', 'route-dead', 'waits-for-node']),
    );
    for (const { fix } of all.filter((one) => one.projectName === 'shop'))
      expect(fix).toMatch(/^start \S+ again; if it is lost for good: .*node rm --force/);
    const shown = statusRules[0].show({ applications: [], problems: all }, { has: () => false });
    expect(shown.problems.find((one) => one.kind === 'node-down').fix).toMatch(/^ask an admin/);
    expect(problemsOfProject(all, { name: 'blog', urls: [] }).map((one) => one.kind)).toEqual([
      'no-quorum',
    ]);
  });

  test.for([
    ['shop', 1],
    ['blog', 0],
  ])('a proxy that has failed sends a receiver for %s %d messages', ([project, count]) => {
    const world = deployed(route);
    const problems = problemsOf(world, {
      proxyErrors: [{ node: 'n1', message: 'no HAProxy', hint: null }],
    });
    const sightings = sightingsAfter(new Map(), problems, 0);
    const round = { view: world.view, problems, nowMs: 0, watchedMs: minute, sightings };
    const receiver = { type: 'webhook', projects: [project], severity: 'warning' };
    expect(
      decideOutbox(round, { name: 'ops', receiver, outbox: emptyOutbox, id: 'm' }).messages,
    ).toHaveLength(count);
  });

  test('a proxy that has failed concerns the applications with URLs', () => {
    const all = problemsOf(deployed(), {
      proxyErrors: [{ node: 'n1', message: 'no HAProxy', hint: null }],
    });
    expect(problemsOfProject(all, { name: 'shop', urls: ['http://shop.test'] })).toHaveLength(1);
    expect(problemsOfProject(all, { name: 'shop', urls: [] })).toEqual([]);
  });
});

test.for([
  [true, true],
  [true, false],
  [false, false],
])(
  'a rollback (atomic: %s) is no problem once the good file is deployed (atomic: %s)',
  ([first, second]) => {
    const world = new World({ daemonVersion: '0.3.0' });
    Object.assign(world.behaviours, { web: { health: 'healthy' }, 'web:2': { health: 'unhealthy' } });
    const up = (image, isAtomic) => {
      const web = service({ image, healthcheck: { test: ['CMD', 'true'] } });
      world.up(deployment({ web }, { options: { isAtomic } }));
    };
    for (const image of ['web:1', 'web:2']) {
      up(image, first);
      world.settle(2000);
    }
    expect(kinds(world)).toContain('warning update-rolled-back');
    expect(problemsOf(world).filter((one) => one.causedBy === undefined)).toHaveLength(1);
    up('web:1', second);
    expect(kinds(world)).toEqual([]);
    world.settle(2000);
    expect(kinds(world)).toEqual([]);
  },
);

const run = (state: string, timeMs: number, fields = {}) => ({
  id: `${timeMs}`,
  trigger: 'schedule',
  state,
  timeMs,
  endedMs: timeMs,
  ...fields,
});

test.for([
  [[run('succeeded', 2), run('failed', 1)], []],
  [[run('running', 2), run('succeeded', 1)], []],
  [[run('running', 2), run('failed', 1)], ['warning job-failed']],
  [[run('skipped', 2), run('running', 1)], ['warning job-hung']],
  [[run('running', 3), run('skipped', 2), run('succeeded', 1)], []],
])('a scheduled job with the runs %j has the problems %j', ([runs, expected]) => {
  const world = deployed({ triggers: { schedule: [{ cron: '* * * * *' }] } });
  world.decide(() => [
    putRecord(jobRecords, 'shop/web', { projectName: 'shop', name: 'web', basis: '', markMs: 0, runs }),
  ]);
  expect(kinds(world)).toEqual(expected);
});

test.for([
  [{ runs: [] }, 8, []],
  [{ runs: [] }, 10, ['critical backup-overdue']],
  [{ runs: [run('succeeded', 3.1 * hour)] }, 32, []],
  [{ runs: [run('missed', 27 * hour), run('succeeded', 3.1 * hour)] }, 34, ['critical backup-overdue']],
  [{ runs: [run('failed', 3 * hour)] }, 4, ['critical backup-failed']],
  [{ runs: [run('failed', 3 * hour)], retry: { failures: 1 } }, 4, []],
  [
    { runs: [run('failed', 3 * hour), run('failed', hour)], retry: { failures: 1 } },
    4,
    ['critical backup-failed'],
  ],
  [
    { runs: Array(4).fill(run('failed', 3 * hour)), retry: { failures: 4 } },
    4,
    ['critical backup-failed'],
  ],
  [{ runs: [], pausedMs: 0 }, 1, ['critical backup-paused']],
])(
  'a backup at 3:00 with %j has, at hour %d, the problems %j',
  ([{ runs, pausedMs, retry }, hours, expected]) => {
    const world = new World();
    const plan = { cron: '0 3 * * *', keep: 1, source: { kind: 'store', dir: '/backup' } };
    world.decide(() => [putRecord(backupRecords, 'state', { plan, markMs: 0, runs, pausedMs, retry })]);
    expect(kinds(world, { nowMs: hours * hour })).toEqual(expected);
  },
);

test.for([
  [{ runs: [run('succeeded', 3.1 * hour)] }, 10, []],
  [{ runs: [] }, 10, ['backup-overdue']],
  [{ runs: [run('failed', 3 * hour)] }, 4, ['backup-failed']],
  [{ runs: [], pausedMs: 0 }, 1, ['backup-paused']],
])(
  'the schedule of an application with %j gives it, at hour %d, the problems %j',
  ([{ runs, pausedMs, retry }, hours, expected]) => {
    const world = new World();
    const source = { kind: 'application', name: 'shop', repository: { RESTIC_PASSWORD: 'hidden' } };
    const plan = { cron: '0 3 * * *', keep: 1, source };
    world.decide(() => [
      putRecord(backupRecords, 'nightly', { plan, markMs: 0, runs, pausedMs, retry }),
    ]);
    const problems = problemsOf(world, { nowMs: hours * hour });
    expect(problems).toMatchObject(expected.map((kind) => ({ kind, projectName: 'shop' })));
    expect(JSON.stringify(problems)).not.toContain('hidden');
  },
);

test('a restore is a problem while it waits for a node', () => {
  const world = new World({ daemonVersion: '0.3.0' });
  world.join('node2', { daemonVersion: '0.3.0' });
  const staged = [{ nodeId: 'node2', place: { kind: 'volume', name: 'shop_data' } }];
  const record = {
    suffix: 'x',
    phase: 'changing',
    staged,
    formerRevisionId: null,
    former: {},
    created: [],
  };
  world.decide(() => [putRecord(restoreRecords, 'shop', record)]);
  const unfinished = () => problemsOf(world).filter((one) => one.kind === 'restore-unfinished');
  expect(unfinished()).toEqual([]);
  world.cut('node2');
  expect(unfinished()).toMatchObject([
    {
      severity: 'critical',
      projectName: 'shop',
      fix: expect.stringMatching(/^start node2; .*-p shop restore/),
    },
  ]);
  world.comeBack('node2');
  expect(unfinished()).toEqual([]);
});

test('what other programs have said is only in the detail, and without logins', () => {
  const failed = {
    number: 4,
    state: 'failed',
    commit: 'abcdef0123',
    message: 'no https://me:pw@git.test/a',
  };
  const runs = [{ number: 5, state: 'waiting' }, failed].map((one) => ({
    ...one,
    trigger: 'push',
    createdMs: 0,
  }));
  const world = new World();
  world.decide(() => [putRecord(runRecords, 'shop', runs)]);
  expect(problemsOf(world)).toMatchObject([
    { cause: 'run 4 has failed to deploy abcdef0', detail: 'no https://***@git.test/a' },
  ]);
});

test('a push whose release has failed is no new problem while the next push is deployed', () => {
  const run = { id: 'a', trigger: 'poll', createdMs: 0, commit: 'abcdef01' };
  const failed = { ...run, number: 1, state: 'failed', releaseId: 'first' };
  const kindsWith = (runs) => {
    const world = new World();
    world.decide(() => [putRecord(runRecords, 'shop', runs)]);
    return kinds(world);
  };
  expect(kindsWith([{ ...run, number: 2, state: 'running' }, failed])).toEqual([]);
  expect(kindsWith([failed])).toEqual(['warning git-run-failed']);
});

test('a silent manager is no problem while it restarts', () => {
  const world = deployed();
  const [node] = world.view.tables.node.values();
  const stoppedMs = world.nowMs;
  const changes = [put({ ...node, role: 'manager', memberId: 'm', stoppedMs })];
  world.view = applyChanges(world.view, {
    ...world.view,
    revision: world.view.revision + 1,
    changes,
  }).view;
  const after = (ms: number) => kinds(world, { silentMembers: [{ id: 'm' }], nowMs: stoppedMs + ms });
  expect([after(5000), after(30_000)]).toEqual([[], ['warning manager-unreachable']]);
  const fixOf = (isConnected?: boolean) =>
    problemsOf(world, {
      silentMembers: [{ id: 'm', address: 'a:2400', isConnected }],
      nowMs: stoppedMs + 30_000,
    })[0].fix;
  expect(fixOf(false)).toMatch(/a:2400 .* port/);
  expect(fixOf(true) + fixOf()).not.toContain('port');
});

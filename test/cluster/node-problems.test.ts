import { describe, expect, test } from 'vitest';
import { statusRules } from '../../src/actions/access/rules/status.ts';
import { patch, put } from '../../src/cluster/decide/draft.ts';
import { applyChanges } from '../../src/cluster/state/apply.ts';
import { decideOutbox } from '../../src/cluster/notifications/decide.ts';
import { sightingsAfter } from '../../src/cluster/notifications/sightings.ts';
import { emptyOutbox } from '../../src/model/problems/notifications.ts';
import { allOf, get } from '../../src/cluster/state/view.ts';
import { problemsOfProject } from '../../src/model/problems/problem.ts';
import { node } from './world.ts';
import { deployed, kinds, minute, problemsOf, reported, route, usage } from './problems-rig.ts';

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
    ['cache', /^the build cache has 9GB: on .*`flotilla builder prune -af`/],
    ['images', /^images that no container uses have 9GB: on .*`flotilla image prune -af`/],
  ])('a filling disk names the command that removes the %s', ([kind, fix]) => {
    const unusedData = { kind, sizeBytes: 9e9, fileCount: 1 };
    const facts = reported({ usage: { ...usage, diskFreeBytes: 0 }, unusedData });
    expect(problemsOf(deployed(), facts)[0].fix).toMatch(fix);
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

  test('a lost node whose machine still answers is not offered for removal', () => {
    const world = deployed();
    world.join('node2', { hostname: 'node2' });
    world.cut('node2');
    world.decide((view) => [patch<'node'>(get(view, 'node', 'node2'), { number: 2, lastContactMs: 0 })]);
    const lost = (fields) => problemsOf(world, reported(fields)).find((one) => one.kind === 'node-down');
    const { cause, fix, actions = [] } = lost({ timeMs: minute, reachedNodes: [2] });
    expect(cause).toContain(`still answers ${node.hostname}`);
    expect([fix.includes('node rm'), actions]).toEqual([false, []]);
    expect(lost({ timeMs: 1_000, reachedNodes: [2] }).fix).toContain('node rm');
    expect(lost({ timeMs: minute, reachedNodes: [3] }).fix).toContain('node rm');
  });

  test("another engine on an application's directory is in the status of that application", () => {
    const conflicts = [{ kind: 'writer', key: 'k', projectName: 'shop', message: '', fix: '' }];
    const all = problemsOf(deployed(), reported({ conflicts }));
    expect(problemsOfProject(all, { name: 'shop', urls: [] })).toMatchObject([{ kind: 'two-engines' }]);
  });

  test.for([
    ['shop', 0, 'import it'],
    ['shop', Number.MAX_SAFE_INTEGER, 'stop it'],
    ['other', Number.MAX_SAFE_INTEGER, 'import it'],
  ])("Docker's %s, created at %d, gets the advice: %s", ([name, createdMs, fix]) => {
    const inDocker = { name, createdMs, fixIfMoved: 'stop it' };
    const conflicts = [
      { kind: 'writer', key: 'k', projectName: 'shop', message: '', fix: 'import it', inDocker },
    ];
    expect(problemsOf(deployed(), reported({ conflicts }))).toMatchObject([{ fix }]);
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
    expect(all.flatMap((one) => (one.fix.includes('node rm --force') ? one.kind : []))).toEqual([
      'node-down',
    ]);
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

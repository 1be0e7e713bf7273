import { describe, expect, test } from 'vitest';
import { decideStart, decideStop } from '../../src/cluster/decide/commands.ts';
import { patch, put } from '../../src/cluster/decide/draft.ts';
import { presentRevision } from '../../src/cluster/decide/revisions.ts';
import { failureOf } from '../../src/cluster/decide/task-goal.ts';
import { serverErrorsOf } from '../../src/cluster/problems/routes.ts';
import { putRecord } from '../../src/cluster/state/records.ts';
import { applyChanges } from '../../src/cluster/state/apply.ts';
import { allRouted } from '../../src/cluster/view/ingress.ts';
import { allOf, get } from '../../src/cluster/state/view.ts';
import { maintenances } from '../../src/model/ingress/maintenance.ts';
import { deployment, service, World } from './world.ts';
import {
  deployed,
  failing,
  hour,
  kinds,
  minute,
  problemsOf,
  reported,
  route,
  usage,
  withTask,
} from './problems-rig.ts';

describe('a route', () => {
  test.for([
    [{}, 0, []],
    [{ closedPort: { port: 80, isOverdue: false } }, 0, []],
    [{ health: 'starting' }, 4 * minute, []],
    [{ health: 'starting' }, 6 * minute, ['critical route-dead']],
    [{ closedPort: { port: 80, isOverdue: true } }, 0, ['critical route-dead']],
    [{ closedPort: { port: 80, isOverdue: false, isAdded: true } }, 0, ['critical route-dead']],
    [{ closedPort: { port: 80, isOverdue: true, isAdded: true } }, 0, ['critical route-dead']],
    [{ closedPort: { port: 81, isOverdue: true, isAdded: true } }, 0, []],
  ])('whose container has %j for %d ms has the problems %j', ([status, ms, expected]) => {
    const world = withTask(deployed(route), status);
    expect(kinds(world, { nowMs: world.nowMs + ms })).toEqual(expected);
  });

  test('counts one server error on each of two nodes, which is no problem, until the next version runs', () => {
    const world = deployed(route);
    const twoMinutesAgo = [...Array.from({ length: 24 }, () => 0), 1];
    const seen = failing(world, { requests: twoMinutesAgo, errors: twoMinutesAgo });
    const count = (name) => serverErrorsOf({ ...seen, view: world.view, nowMs: world.nowMs }, name);
    expect([kinds(world, seen), count('shop'), count('blog')]).toEqual([[], 2, 0]);
    world.up(deployment({ web: service({ ...route, command: ['mended'] }) }));
    world.settle();
    world.nowMs += minute;
    world.decide(() => [], ['shop']);
    expect(count('shop')).toBe(0);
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
    ['with a deployment', 20_000, ['flotilla rollback -p shop 1']],
    ['before it', 0, []],
    ['ten minutes after it', 10 * minute, ['flotilla rollback -p shop 1']],
    ['long after it', 2 * hour, []],
    ['with a deployment three minutes ago', 3 * minute, ['flotilla rollback -p shop 1'], 36],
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

  test('that has served only waits 20 seconds for the next container', () => {
    const world = deployed(route);
    world.up(deployment({ web: service({ ...route, command: ['next'] }) }));
    world.settle();
    withTask(world, { closedPort: { port: 80, isOverdue: false } });
    const after = (ms) => kinds(world, { nowMs: world.nowMs + ms });
    expect([after(10_000), after(21_000)]).toEqual([[], ['critical route-dead']]);
  });

  test('keeps its working port while later ones are closed, and a new route does not get that port', () => {
    const world = deployed(route);
    for (const port of [81, 82]) {
      const routes = ['shop.test', 'new.test'].map((host) => ({ host, port }));
      world.up(deployment({ web: service({ 'x-ingress': routes }) }));
      withTask(world, { closedPort: { port, isOverdue: false, isAdded: true } });
      expect(allRouted(world.view)[0].routes.map((one) => one.servers)).toMatchObject([
        [{ port: 80, state: 'serving' }],
        [{ port, state: 'coming' }],
      ]);
    }
    withTask(world, { closedPort: undefined });
    expect(allRouted(world.view)[0].routes[0].servers).toMatchObject([{ port: 82, state: 'serving' }]);
  });

  test('whose port is corrected does not fail with the report about the wrong one', () => {
    const wrong = { 'x-ingress': [{ host: 'shop.test', port: 81 }] };
    const world = withTask(deployed(wrong), { closedPort: { port: 81, isOverdue: true } });
    const failure = () => failureOf(world.view, world.task('shop-web-1'), 'healthy');
    expect(failure()?.message).toContain('on port 81 after 60 s');
    world.up(deployment({ web: service(route) }));
    expect(world.task('shop-web-1').status.closedPort?.port).toBe(81);
    expect(failure()).toBeNull();
  });

  test('whose port an atomic deployment gets wrong fails that deployment, although its container stays', () => {
    const world = deployed(route);
    world.nowMs += hour;
    const wrong = service({ 'x-ingress': [{ host: 'shop.test', port: 81 }] });
    world.up(deployment({ web: wrong }, { options: { isAtomic: true } }));
    const state = () => allOf(world.view, 'project')[0]?.release?.state;
    expect(state()).toBe('open');
    withTask(world, { closedPort: { port: 81, isOverdue: true, isAdded: true } });
    world.decide(() => [], ['shop']);
    expect([state(), allRouted(world.view)[0]?.routes[0]?.port]).toEqual(['failed', 80]);
    expect(presentRevision(world.view, 'shop')?.number).toBe(1);
  });

  test('is not blamed for the failed requests of a version that has been replaced', () => {
    const world = deployed(route);
    expect(kinds(world, failing(world))).toEqual(['critical route-failing']);
    world.up(deployment({ web: service({ ...route, command: ['corrected'] }) }));
    world.settle();
    const after = (ms) => kinds(world, { ...failing(world), nowMs: world.nowMs + ms });
    expect([after(1_000), after(20_000)]).toEqual([[], ['critical route-failing']]);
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

  test('follow from a lost database, and not from the replica that was lost with it', () => {
    const world = new World({ daemonVersion: '0.3.0' });
    world.join('node2', { daemonVersion: '0.3.0' });
    const db = service({ deploy: { resources: {}, placement: { constraints: ['node.id==node2'] } } });
    const front = service({
      ...route,
      deploy: { resources: {}, mode: 'global', placement: {} },
      environment: { DB_HOST: 'db' },
    });
    world.up(deployment({ front, db }));
    world.settle();
    world.view = applyChanges(world.view, {
      ...world.view,
      revision: world.view.revision + 1,
      changes: [
        put({ ...get(world.view, 'node', 'node2'), status: 'down', lastContactMs: world.nowMs }),
      ],
    }).view;
    expect(brief(problemsOf(world, failing(world)))).toEqual(
      expect.arrayContaining([
        'warning waits-for-node node/node2/contact',
        'critical route-failing service/shop_db/containers',
      ]),
    );
  });

  test('raise no alarm after their cause has ended, unless they go on', () => {
    const world = withDatabase({ health: 'unhealthy' }, needing);
    let problems = problemsOf(world, failing(world));
    /** In: the errors of each slot, newest first. */
    const alarmsAfter = (ms: number, errors: number[]) => {
      world.nowMs += ms;
      problems = problemsOf(world, failing(world, { requests: errors, errors }), problems);
      const isTold = problems[0].causeEndedMs === undefined;
      expect(problems[0].fix.includes('logs')).toBe(isTold);
      return isTold;
    };
    const failures = Array.from({ length: 12 }, () => 5);
    withTask(world, { health: 'starting' });
    expect([alarmsAfter(0, failures), alarmsAfter(minute, failures)]).toEqual([false, false]);
    withTask(world, { health: 'healthy' });
    expect(alarmsAfter(3_000, failures)).toBe(false);
    expect(alarmsAfter(27_000, failures)).toBe(true);
    expect(alarmsAfter(5_000, failures)).toBe(true);
  });

  test('raise their alarm although the problem of a node without a dependency has ended', () => {
    const world = withDatabase({}, needing);
    const [problem] = problemsOf(world, failing(world));
    const disk = {
      ...problem,
      id: 'disk',
      subject: { type: 'node', name: 'other' },
      serviceName: undefined,
    };
    const after = problemsOf(world, failing(world), [disk, { ...problem, causedBy: disk.id }]);
    expect(after.map((one) => [one.kind, one.causeEndedMs])).toEqual([['route-failing', undefined]]);
  });

  test('name a dependency that was stopped', () => {
    const world = withDatabase({}, needing);
    const database = allOf(world.view, 'service').find((one) => one.name === 'web');
    world.decide(() => [patch(database, { desired: 'stopped' })]);
    world.settle();
    expect(problemsOf(world, failing(world))).toMatchObject([
      { fix: 'front depends on web, which was stopped: `flotilla app start -p shop web`' },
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

test('a service that a reboot has left stopped is a problem until it is started or stopped', () => {
  const world = deployed(route);
  const shop = { projectName: 'shop', services: [], stopGraceMs: null };
  const reboot = () => {
    world.reboot();
    world.settle();
    expect(kinds(world).sort()).toEqual(['critical exited', 'critical route-dead']);
  };
  reboot();
  reboot();
  expect(problemsOf(world)[0].fix).toContain('flotilla app start -p shop web');
  world.decide((view) => decideStart(view, shop).changes);
  world.settle();
  expect(kinds(world)).toEqual([]);
  reboot();
  world.decide((view) => decideStop(view, shop));
  world.settle();
  expect(kinds(world)).toEqual([]);
});

test('a route is dead if its container has exited with 0', () => {
  const status = { state: 'exited', exitCode: 0 };
  const world = withTask(deployed(route), status, { isDone: true, desired: 'stopped' });
  expect(kinds(world)).toEqual(['critical route-dead']);
});

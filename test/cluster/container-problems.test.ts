import { describe, expect, test } from 'vitest';
import { decideStart, decideStop } from '../../src/cluster/decide/commands.ts';
import { failuresAfter } from '../../src/cluster/decide/failures.ts';
import { explainService } from '../../src/cluster/decide/why.ts';
import { withoutWhy } from '../../src/model/released-texts.ts';
import { deployed, hour, kinds, problemsOf, withTask } from './problems-rig.ts';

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

  test('a stop ends a crash loop, because a restore or a reset may follow it', () => {
    const world = deployed();
    withTask(world, {}, { failuresMs: [world.nowMs - 2_000, world.nowMs - 1_000] });
    expect(kinds(world)).toEqual(['critical crash-loop']);
    const all = { projectName: 'shop', services: [], stopGraceMs: null };
    world.decide((view) => decideStop(view, all));
    world.settle();
    world.decide((view) => decideStart(view, all).changes);
    world.settle();
    expect(kinds(world)).toEqual([]);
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
    expect(fix).toContain('if it only hangs: `flotilla restart -p shop web`');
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

test.for([
  [true, 'shop-web-1 keeps being restarted, because its health check fails'],
  [false, 'shop-web-1 keeps exiting (143)'],
] as const)('the restart of a container that was unhealthy (%s) says: %s', ([wasUnhealthy, cause]) => {
  const status = { state: 'restarting', exitCode: 143, finishedMs: 1 };
  const fields = failuresAfter({}, { ...status, lastFailure: { ...status, wasUnhealthy } });
  expect(problemsOf(withTask(deployed(), status, fields))).toMatchObject([{ cause }]);
});

test.for([
  [{ exitCode: 1 }, 'flotilla database reset -p shop'],
  [{ exitCode: 137, oomKilled: true }, 'memory'],
])('a new database whose first start ends with %j gets a fix with "%s"', ([ending, fix]) => {
  const world = withTask(deployed({}), { state: 'exited', isFirstStartOpen: true, ...ending });
  expect(problemsOf(world).map((one) => one.fix)).toEqual([expect.stringContaining(fix)]);
});

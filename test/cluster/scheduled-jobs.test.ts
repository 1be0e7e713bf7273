import { describe, expect, test } from 'vitest';
import {
  decideDown,
  decideRemove,
  decideScale,
  decideStart,
  decideStop,
} from '../../src/cluster/decide/commands.ts';
import { decideRollback, summarizeRevisions } from '../../src/cluster/decide/rollback.ts';
import { decideGiveUp, giveUpAfterMs } from '../../src/cluster/decide/run-once.ts';
import { planJobs } from '../../src/cluster/schedules/job-deployment.ts';
import { decideJob, decideManualRun, jobNames } from '../../src/cluster/schedules/jobs.ts';
import { decideDue, runsMax } from '../../src/cluster/schedules/timetable.ts';
import { recordsOf } from '../../src/cluster/state/records.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import { nextTime } from '../../src/manager/schedules/next-time.ts';
import { jobRecords, runText } from '../../src/model/schedules/schedules.ts';
import { fc } from '../property.ts';
import { deployment, service, World } from './world.ts';

const minute = 60_000;
const all = { projectName: 'shop', services: [], stopGraceMs: null };
const report = (schedule = {}, fields = {}) => ({
  report: service({ triggers: { schedule: [{ cron: '* * * * *', ...schedule }] }, ...fields }),
});
const nowOf = (world: World) => ({ nowMs: world.nowMs, nextTime, ended: new Map() });

/** What the leader does, until nothing changes. */
function step(world: World): void {
  for (let round = 0; round < 3; round += 1) {
    for (const job of jobNames(world.view, new Map()))
      world.decide((view) => decideJob(view, job, nowOf(world), world.idGenerator));
    world.settle(2000);
  }
}

function at(world: World, ...minutes: number[]): void {
  for (const one of minutes) {
    world.nowMs = one * minute;
    step(world);
  }
}

/** `exits`: null for runs that don't end. */
function deployed(services = report(), exits: number | null = 0, more = {}): World {
  const world = new World({ daemonVersion: '0.2.0' });
  world.behaviours['busybox'] = exits === null ? {} : { exits };
  expect(world.up(deployment(services, more)).diagnostics).toEqual([]);
  step(world);
  return world;
}

const history = (world: World): string[] =>
  (recordsOf(world.view, jobRecords)[0]?.value.runs ?? []).map(
    (run) => `${Math.floor(run.timeMs / minute)} ${runText(run)}`,
  );
const starts = (world: World): number => world.log.filter((line) => line.endsWith('started')).length;
const tasks = (world: World) => allOf(world.view, 'task');

describe('a scheduled job', () => {
  test('has no container until it is due, and then one for each time', () => {
    const world = deployed();
    expect(tasks(world)).toEqual([]);
    at(world, 1, 1.2, 2);
    expect([history(world), starts(world)]).toEqual([['2 succeeded', '1 succeeded'], 2]);
  });

  test.for([
    [{}, '1'],
    [{ exits: 1 }, '1'],
    [{ exits: 0 }, '2'],
  ])('after a migration with %j, runs version %s', ([behaviour, expected]) => {
    const needs = { migrate: { condition: 'service_completed_successfully', required: true } };
    const services = (V: string, image: string) => ({
      ...report({}, { environment: { V }, depends_on: needs }),
      migrate: service({ image }),
      web: service({ image: 'web', environment: { V }, depends_on: needs }),
    });
    const world = deployed(services('1', 'busybox'));
    world.behaviours['migration'] = behaviour;
    world.up(deployment(services('2', 'migration')));
    step(world);
    at(world, 1);
    const runs = allOf(world.view, 'service').filter((one) => one.run !== undefined);
    expect(runs.map((one) => one.spec.environment)).toEqual([{ V: expected }]);
  });

  test('is stopped at its time limit, keeps its container, and runs again', () => {
    const world = deployed(report({}, { 'x-timeout': '90s' }), null);
    at(world, 1, 2, 2.4);
    expect(history(world).at(-1)).toBe('1 running');
    at(world, 2.6);
    expect(history(world).at(-1)).toBe('1 failed: it was stopped at its time limit of 90s');
    expect(tasks(world).map((one) => one.status.state)).toEqual(['exited']);
    world.decide((view) => decideStart(view, all).changes);
    at(world, 3);
    expect([starts(world), tasks(world).length]).toEqual([2, 2]);
  });

  test('keeps the last runs with their containers, and the last failure', () => {
    const world = deployed(report(), 3);
    at(world, 1);
    world.behaviours['busybox'] = { exits: 0 };
    at(world, ...Array.from({ length: 14 }, (_, index) => index + 2));
    expect(history(world).slice(-2)).toEqual(['6 succeeded', '1 failed (exit code 3)']);
    expect(tasks(world)).toHaveLength(runsMax + 1);
  });

  test('a run that could not start has failed, and leaves no container', () => {
    const world = deployed();
    world.behaviours['busybox'] = { rejects: true };
    at(world, 1);
    expect([history(world), tasks(world)]).toEqual([
      [expect.stringMatching(/^1 failed: it could not be started/)],
      [],
    ]);
  });

  test('skips its times while a run is in progress', () => {
    const world = deployed(report(), null);
    at(world, 1, 2, 3);
    expect(history(world)[0]).toBe('3 skipped 2 times: the run before was still in progress');
    expect(starts(world)).toBe(1);
  });

  test('with `queue`, runs once more after that run', () => {
    const world = deployed(report({ concurrency: 'queue' }), null);
    at(world, 1, 2, 3);
    expect(starts(world)).toBe(1);
    world.behaviours['busybox'] = { exits: 0 };
    world.reboot();
    at(world, 3.3);
    expect([history(world), starts(world)]).toEqual([
      ['2 succeeded', expect.stringMatching(/^1 failed/)],
      2,
    ]);
  });

  test.for([
    ['one', ['10 succeeded']],
    ['skip', ['10 missed: no manager was running']],
  ])('after a long pause with missed_fires: %s', ([missed_fires, expected]) => {
    const world = deployed(report({ cron: '*/10 * * * *', missed_fires }));
    at(world, 45, 46);
    expect(history(world)).toEqual(expected);
  });

  test('pauses with `stop`, and has missed nothing after `start`', () => {
    const world = deployed(report({ cron: '*/10 * * * *' }));
    world.decide((view) => decideStop(view, all));
    at(world, 10, 25);
    world.decide((view) => decideStart(view, all).changes);
    at(world, 26, 30);
    expect(history(world)).toEqual(['30 succeeded']);
  });

  test('a new schedule does not catch up, and is in plan, history and rollback', () => {
    const world = deployed(report({ cron: '0 5 * * *' }));
    at(world, 30);
    const before = world.view;
    world.up(deployment(report({ cron: '10 * * * *' })));
    const reasons = ['schedule.cron: 0 5 * * * → 10 * * * *'];
    expect(planJobs(before, world.view, 'shop')).toEqual([
      { name: 'report', action: 'adjust', reasons },
    ]);
    expect(summarizeRevisions(world.view, 'shop')[0].changes).toEqual([`report: ${reasons[0]}`]);
    at(world, 31, 70);
    world.decide(
      (view) => decideRollback(view, { projectName: 'shop', number: null }, world.idGenerator).changes,
    );
    at(world, 130, 300);
    expect(history(world)).toEqual(['300 succeeded', '70 succeeded']);
  });

  test.for([
    [
      'down',
      (world: World) =>
        world.decide((view) =>
          decideDown(view, {
            ...all,
            removeVolumes: false,
            fileServices: ['report'],
            removeOrphans: false,
          }),
        ),
    ],
    [
      '--remove-orphans',
      (world: World) => world.up(deployment({}, { options: { removeOrphans: true } })),
    ],
  ])('%s removes it with its runs', ([, remove]) => {
    const world = deployed();
    at(world, 1);
    remove(world);
    at(world, 2);
    expect([allOf(world.view, 'service'), allOf(world.view, 'record'), starts(world)]).toEqual([
      [],
      [],
      1,
    ]);
  });

  test('is not removed by `compose rm`, and is not scaled', () => {
    const { view } = deployed();
    expect(decideRemove(view, { ...all, isStopping: false, removeVolumes: false }).changes).toEqual([]);
    expect(() => decideScale(view, { projectName: 'shop', replicas: { report: 1 } })).toThrow(
      "can't be scaled",
    );
  });

  test('passes the checks of a service, and its schedule is checked again', () => {
    const codes = (services) =>
      new World({ daemonVersion: '0.2.0' }).up(deployment(services)).diagnostics.map((one) => one.code);
    expect(codes(report({}, { secrets: [{ source: 'none' }] }))).toEqual(['CLUSTER_SECRET_NOT_FOUND']);
    expect(codes(report({ cron: '* * * * * *' }))).toEqual(['CLUSTER_KEY_REFUSED']);
  });

  test('is refused while a manager could not run it', () => {
    expect(new World({ daemonVersion: '0.1.0' }).up(deployment(report())).diagnostics).toMatchObject([
      { message: expect.stringContaining('needs version 0.2 on all managers') },
    ]);
  });

  test('can be run by hand, unless it is running or forbids that', () => {
    const run = (world: World) =>
      world.decide(
        (view) =>
          decideManualRun(view, { projectName: 'shop', name: 'report' }, nowOf(world), world.idGenerator)
            .changes,
      );
    const world = deployed(report(), null);
    run(world);
    step(world);
    expect(starts(world)).toBe(1);
    expect(() => run(world)).toThrow('already running');
    expect(() => run(deployed({ report: service({ triggers: { manual: false } }) }))).toThrow(
      'manual: false',
    );
  });
});

describe('a run never gets a second container', () => {
  test('when its node is lost', () => {
    const world = deployed(report({ cron: '1,10 * * * *' }), null);
    at(world, 1);
    const [{ nodeId }] = tasks(world);
    const other = world.join('other', { daemonVersion: '0.2.0' });
    world.cut(nodeId);
    at(world, 4);
    expect(tasks(world)).toHaveLength(1);
    // Its machine still answers pings.
    at(world, 7);
    expect(history(world)).toEqual(['1 waiting']);
    world.decide(
      (view) => decideGiveUp(view, { silentMsOf: () => giveUpAfterMs, timeMs: view.timeMs }).changes,
    );
    at(world, 8);
    expect([history(world), other.log]).toEqual([
      [expect.stringMatching(/^1 failed: its node .* was lost/)],
      [],
    ]);
    at(world, 10);
    expect(other.log.filter((line) => line.endsWith('started'))).toHaveLength(1);
  });

  test.for([0, null])('when its network is recreated; exit code %s', (exits) => {
    const services = report({ cron: '1 * * * *' }, { networks: { back: null } });
    const on = (internal: boolean) => ({
      project: { networks: { back: { name: 'back', ipam: {}, internal } } },
    });
    const world = deployed(services, exits, on(false));
    at(world, 1);
    world.up(deployment(services, on(true)));
    at(world, 2);
    expect([starts(world), tasks(world)]).toEqual([1, []]);
    expect(history(world)).toEqual([
      exits === 0 ? '1 succeeded' : '1 failed: its container was removed',
    ]);
  });
});

test('whatever the clocks of the leaders say, no time runs twice', async () => {
  const schedules = fc.record({
    cron: fc.constantFrom('* * * * *', '*/3 * * * *'),
    concurrency: fc.constantFrom('forbid', 'queue'),
    missed_fires: fc.constantFrom('one', 'skip'),
  });
  const steps = fc.array(fc.tuple(fc.integer({ min: -120, max: 400 }), fc.boolean()), { maxLength: 30 });
  await fc.assert(
    fc.property(schedules, steps, (schedule, moves) => {
      let nowMs = 1e12;
      let timetable = { markMs: nowMs, runs: [] };
      const started: number[] = [];
      for (const [seconds, isBusy] of moves) {
        nowMs += seconds * 1000;
        const runs = isBusy ? [{ state: 'running' }] : [];
        const due = decideDue(schedule, { ...timetable, runs }, { nowMs, nextTime });
        timetable = due.timetable;
        if (due.dueMs === null) continue;
        expect([isBusy, due.dueMs % minute, due.dueMs > (started.at(-1) ?? 0)]).toEqual([
          false,
          0,
          true,
        ]);
        started.push(due.dueMs);
      }
    }),
    { numRuns: 50 },
  );
});

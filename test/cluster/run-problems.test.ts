import { expect, test } from 'vitest';
import { putRecord } from '../../src/cluster/state/records.ts';
import { importRecords } from '../../src/model/backups/docker-import.ts';
import { restoreRecords } from '../../src/model/backups/records.ts';
import { runRecords } from '../../src/model/git.ts';
import { backupRecords, jobRecords } from '../../src/model/schedules/schedules.ts';
import { deployment, service, World } from './world.ts';
import { deployed, hour, kinds, problemsOf } from './problems-rig.ts';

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

test.for([
  [{ phase: 'switching' }, []],
  [
    { phase: 'moved' },
    [{ severity: 'warning', fix: expect.stringMatching(/--finish Shop.*--undo Shop/) }],
  ],
  [{ phase: 'returning', failure: 'no answer' }, [{ severity: 'critical', detail: 'no answer' }]],
] as const)('an import is a problem while it waits for the user: %j', ([state, expected]) => {
  const world = new World({ daemonVersion: '0.3.0' });
  const docker = { socketPath: '/run/docker.sock', containers: [], services: [], networkIds: [] };
  const applications = [{ name: 'Shop', project: 'shop', running: [], volumes: [] }];
  const record = { id: 'a', nodeId: 'node1', applications, docker, created: [], ...state };
  world.decide(() => [putRecord(importRecords, 'a', record)]);
  expect(problemsOf(world)).toMatchObject(expected);
});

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
      fix: expect.stringMatching(/^start node2; .*backup restore -p shop/),
    },
  ]);
  world.decide(() => [putRecord(restoreRecords, 'shop', { ...record, purpose: 'upgrade' })]);
  const [{ cause, fix }] = unfinished();
  expect(`${cause}; ${fix}`).toMatch(/^the database upgrade of shop(?!.*backup restore)/);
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

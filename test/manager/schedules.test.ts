import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { AppError } from '../../src/base/app-error.ts';
import { silentLog } from '../../src/base/log.ts';
import { decideStack } from '../../src/cluster/decide/stack.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import { Planner } from '../../src/manager/planner.ts';
import { createRecords } from '../../src/manager/records.ts';
import { runDuties } from '../../src/manager/runner.ts';
import { createSchedules } from '../../src/manager/schedules/schedules.ts';
import { runText } from '../../src/model/schedules/schedules.ts';
import { deployment, service, World } from '../cluster/world.ts';
import { ManualClock } from '../fakes/manual-clock.ts';
import { memoryStore } from '../fakes/memory-store.ts';
import { seededRandom } from '../fakes/seeded-random.ts';

const closers: (() => unknown)[] = [];
let clock: ManualClock;
beforeEach(() => void (clock = new ManualClock()));
afterEach(() => Promise.all(closers.splice(0).map((close) => close())));

/** The schedules of a leader, on a store in which these services run. No agent starts further containers. */
function leader(services = {}, samples = async () => ({ nodes: new Map(), missing: [] })) {
  const world = new World({ daemonVersion: '0.2.0' });
  world.nowMs = clock.nowMs() - 5000;
  world.up(deployment(services));
  world.settle();
  const store = memoryStore({ nowMs: clock.nowMs, view: world.view });
  const planner = new Planner({ store, clock, random: seededRandom(1), log: silentLog });
  const records = createRecords(store, planner);
  const schedules = createSchedules({
    store,
    records,
    samples: () => samples(store.view()),
    clock,
    log: silentLog,
  });
  closers.push(schedules.close, () => planner.close());
  return { store, schedules, records };
}

async function pass(seconds: number): Promise<void> {
  for (let left = seconds; left > 0; left -= 1) await clock.advance(1000);
}

function elect(store): void {
  store.setLeader(false);
  store.setLeader(true);
}

describe('the autoscaler', () => {
  const web = service({
    deploy: { resources: { reservations: { cpus: 0.5 } }, placement: {} },
    'x-autoscale': { min: 2, max: 9, cpu: 50, scale_down_after: '30s' },
  });

  async function loaded() {
    const load = { cores: 0.25, isSilent: false, cpuMs: 0, atMs: clock.nowMs() };
    const parts = leader({ web }, async (view) => {
      load.cpuMs += load.cores * (clock.nowMs() - load.atMs);
      load.atMs = clock.nowMs();
      const usage = allOf(view, 'task').map(({ id }) => ({
        taskId: id,
        cpuMs: load.cpuMs,
        memoryBytes: 1,
        memoryLimitBytes: 2,
      }));
      const sample = { epoch: '', monotonicMs: load.atMs, traffic: [], usage };
      return load.isSilent
        ? { nodes: new Map(), missing: ['n'] }
        : { nodes: new Map([['n', sample]]), missing: [] };
    });
    const stored = () => allOf(parts.store.view(), 'service')[0];
    await parts.schedules.explain(stored());
    await pass(10);
    return { ...parts, load, stored };
  }

  test('writes nothing while the load is steady, and explains each step', async () => {
    const { store, schedules, load, stored } = await loaded();
    const proposals = store.proposals();
    await pass(60);
    expect(store.proposals()).toBe(proposals);
    load.cores = 0.5;
    await pass(20);
    expect(await schedules.explain(stored())).toEqual([
      'it is autoscaled from 2 to 9 containers, and has 4: cpu is 100% per container, and the target is 50%; 2 of the 4 are not ready or not measured yet',
      expect.stringMatching(
        /^it was scaled from 2 to 3 \d+ seconds ago: cpu is 67% per container, and the target is 50%, which needs 3$/,
      ),
      expect.stringMatching(/^it was scaled from 3 to 4 /),
    ]);
  });

  test('a new leader keeps the number for a whole window, and missing samples keep it for good', async () => {
    const { store, load, stored } = await loaded();
    load.cores = 0.5;
    await pass(10);
    load.cores = 0;
    await pass(20);
    elect(store);
    await pass(28);
    expect(stored().replicas).toBe(4);
    load.isSilent = true;
    await pass(60);
    expect(stored().replicas).toBe(4);
    load.isSilent = false;
    await pass(36);
    expect(stored().replicas).toBe(2);
  });
});

test('requests are summed over all proxies, and a silent node keeps the service from shrinking', async () => {
  const routes = [{ host: 'shop.localhost', port: 80, tls: 'off' }];
  const autoscale = { min: 2, max: 9, requests_per_second: 10, scale_down_after: '0s' };
  const load = { rate: 0, requests: 0, missing: [] };
  const { store, schedules } = leader(
    { web: service({ 'x-ingress': routes, 'x-autoscale': autoscale }) },
    async (view) => {
      load.requests += 2 * load.rate;
      const first = allOf(view, 'task').find((one) => one.slot === 1);
      const traffic = [{ taskId: first.id, requests: load.requests, errors: 0, inFlight: 0 }];
      const sample = { epoch: '', monotonicMs: clock.nowMs(), traffic, usage: [] };
      return { nodes: new Map(['a', 'b'].map((id) => [id, sample])), missing: load.missing };
    },
  );
  const stored = () => allOf(store.view(), 'service')[0];
  await schedules.explain(stored());
  const counts: number[] = [];
  for (const change of [{ rate: 25 }, { rate: 0, missing: ['c'] }, { missing: [] }]) {
    Object.assign(load, change);
    await pass(20);
    counts.push(stored().replicas);
  }
  expect(counts).toEqual([5, 5, 2]);
});

describe('jobs', () => {
  const report = service({ triggers: { schedule: [{ cron: '* * * * *', concurrency: 'queue' }] } });

  test('one entry holds the run and the mark, so neither an election nor a failed write starts it twice', async () => {
    const { store, schedules } = leader({ report });
    const jobs = await schedules.jobs();
    await pass(10);
    const entries: string[][] = [];
    store.onCommit(({ events }) => void entries.push(events.map(({ object }) => object.kind)));
    store.failNext(1, new AppError({ code: 'MANAGER_NO_LEADER', message: 'no leader' }));
    for (let count = 0; count < 20; count += 1) {
      await pass(2);
      elect(store);
    }
    expect(entries.filter((kinds) => kinds.includes('service'))).toEqual([
      expect.arrayContaining(['record', 'task']),
    ]);
    expect(jobs.list(null)).toMatchObject([
      { nextMs: 1_080_000, runs: [{ timeMs: 1_020_000, state: 'waiting' }] },
    ]);
  });

  test('only the leader starts runs, and a job that is deployed later is noticed', async () => {
    const { store, schedules, records } = leader();
    const jobs = await schedules.jobs();
    await records.write((view, ids) => ({
      changes: decideStack(view, deployment({ report }), ids).changes,
      result: null,
    }));
    await pass(1);
    store.setLeader(false);
    await pass(30);
    expect(jobs.list('shop')[0].runs).toEqual([]);
    store.setLeader(true);
    await pass(1);
    expect(jobs.list('shop')[0].runs).toHaveLength(1);
  });
});

describe('scheduled backups', () => {
  const plan = { cron: '* * * * *', keep: 2, source: { kind: 'store', dir: '/backup' } };

  async function scheduled(...names: string[]) {
    const { store, schedules } = leader();
    const calls = [];
    const perform = ({ name }, signal) => {
      const call = { name, signal, timeMs: clock.nowMs(), ...Promise.withResolvers<string>() };
      signal.addEventListener('abort', () => call.reject(signal.reason));
      calls.push(call);
      return call.promise;
    };
    const backups = await schedules.backups();
    const load = async () => backups.controllers(perform);
    closers.push(runDuties({ store, clock, log: silentLog }, [{ isNeeded: () => true, load }]));
    for (const name of names) await backups.put(name, plan);
    await pass(25);
    return { store, backups, calls, results: () => backups.list().map((one) => one.runs.map(runText)) };
  }

  test('run one at a time, and record what they made or why they failed', async () => {
    const { calls, results } = await scheduled('a', 'b');
    expect(results()).toEqual([['running'], ['waiting']]);
    calls[0].reject(new AppError({ code: 'ENGINE_VOLUME_BACKUP', message: 'the disk is full' }));
    await pass(1);
    calls[1].resolve('saved');
    await pass(1);
    expect(results()).toEqual([['failed: the disk is full'], ['succeeded: saved']]);
  });

  test('one that an election interrupts has failed, and is repeated after a pause', async () => {
    const { store, calls, results } = await scheduled('a');
    elect(store);
    await pass(5);
    expect([calls.length, calls[0].signal.aborted]).toEqual([1, true]);
    expect(results()).toEqual([[expect.stringMatching(/^failed: it was interrupted/)]]);
    await pass(30);
    expect(results()[0][0]).toBe('running');
  });

  /** The schedule `a` with its first run in progress, and the next one on the next day. */
  async function nightly(fields = {}) {
    const parts = await scheduled();
    await parts.backups.put('a', { ...plan, cron: '20 0 * * *', ...fields });
    await pass(180);
    const fail = async (fields = {}) => {
      parts.calls
        .at(-1)
        .reject(new AppError({ code: 'DAEMON_NODE_UNREACHABLE', message: 'no', ...fields }));
      await clock.advance(0);
    };
    return { ...parts, fail, waitMs: () => parts.backups.list()[0].nextMs - clock.nowMs() };
  }

  test('a temporary failure is repeated with growing pauses, also by the next leader, but not all day', async () => {
    const { store, calls, fail, waitMs } = await nightly();
    const minutes: number[] = [];
    for (await fail(); waitMs() < 7_200_000; await fail()) {
      minutes.push(waitMs() / 60_000);
      elect(store);
      await clock.advance(waitMs() - 1000);
      expect(calls).toHaveLength(minutes.length);
      await pass(2);
      expect(calls).toHaveLength(minutes.length + 1);
    }
    expect(minutes).toEqual([0.5, 1, 2, 4, 8, 16, 32, 60, 60]);
  });

  test('a final failure is not repeated, nor is a run that was started by hand', async () => {
    const { backups, calls, fail, results } = await nightly();
    await fail({ code: 'ENGINE_VOLUME_BACKUP' });
    await backups.run('a');
    await pass(1);
    await fail();
    await pass(300);
    expect([calls.length, results()]).toEqual([2, [['failed: no', 'failed: no']]]);
  });

  test('a success by hand ends the retries', async () => {
    const { backups, calls, fail } = await nightly();
    await fail();
    await backups.run('a');
    await pass(60);
    calls[1].resolve('saved');
    await pass(300);
    expect(calls).toHaveLength(2);
  });

  test.for([false, true])(
    'a retry that no manager ran in time is made up for, unless skipsMissed: %s',
    async (skipsMissed) => {
      const { store, calls, fail } = await nightly({ skipsMissed });
      await fail();
      store.setLeader(false);
      await clock.advance(3_600_000);
      store.setLeader(true);
      await pass(5);
      expect(calls).toHaveLength(skipsMissed ? 1 : 2);
    },
  );

  test('the removal of a schedule cancels its backup', async () => {
    const { backups, calls } = await scheduled('a');
    await backups.remove('a');
    await pass(120);
    expect([calls.length, calls[0].signal.aborted, backups.list()]).toEqual([1, true, []]);
  });
});

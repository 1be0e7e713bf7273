import { afterEach, beforeEach, expect } from 'vitest';
import { AppError } from '../../src/base/app-error.ts';
import { silentLog } from '../../src/base/log.ts';
import { patch } from '../../src/cluster/decide/draft.ts';
import { decideStack } from '../../src/cluster/decide/stack.ts';
import { standbyStatuses } from '../../src/cluster/decide/standby/status.ts';
import { oldStandbyCopies } from '../../src/cluster/problems/standby.ts';
import { allOf, get } from '../../src/cluster/state/view.ts';
import { lockData } from '../../src/manager/data-lock.ts';
import { Planner } from '../../src/manager/planner.ts';
import { createRecords } from '../../src/manager/records.ts';
import { runDuties } from '../../src/manager/runner.ts';
import { createSchedules } from '../../src/manager/schedules/schedules.ts';
import { deployment, service, World } from '../cluster/world.ts';
import { ManualClock } from '../fakes/manual-clock.ts';
import { memoryStore } from '../fakes/memory-store.ts';
import { seededRandom } from '../fakes/seeded-random.ts';

export const closers: (() => unknown)[] = [];
export let clock: ManualClock;

/** Each test file calls this itself, because files may share their modules. */
export function resetBetweenTests(): void {
  beforeEach(() => void (clock = new ManualClock()));
  afterEach(() => Promise.all(closers.splice(0).map((close) => close())));
}

export async function pass(seconds: number): Promise<void> {
  for (let left = seconds; left > 0; left -= 1) await clock.advance(1000);
}

export function shop(standby: object | null, db = {}, more = {}) {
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
export async function setUp(
  standby: object = {},
  { db = {}, versions = ['0.3.0', '0.3.0', '0.3.0'], given = shop(standby, db), failing = '' } = {},
) {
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
  const { diagnostics } = world.up(given);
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
    failing,
    /** A round with more volumes than this needs too long a pause. */
    volumesMax: Infinity,
    emptied: '',
    snapshot: Promise.resolve(),
  };
  const steps = {
    copy: async ({ generation, fromNodeId, toNodeId, names, beforeSending }) => {
      const volumes = names.map((name) => ({ name, labels: {}, createdMs: nodes.createdMs }));
      await nodes.snapshot;
      if (names.length > nodes.volumesMax)
        throw new AppError({ code: 'ENGINE_PAUSE_EXCEEDED', message: 'too long' });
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
          names.map((name) => [
            name,
            {
              sizeBytes: nodes.emptied.split(' ').includes(name) ? 0 : nodes.bytes,
              fileCount: nodes.fileCount,
            },
          ]),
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

import { AssertionError } from 'node:assert';
import { afterEach, expect, test, vi } from 'vitest';
import { decideRestart, decideScale } from '../../src/cluster/decide/commands.ts';
import { converge } from '../../src/cluster/decide/converge.ts';
import { Draft, patch } from '../../src/cluster/decide/draft.ts';
import { judgeGoal } from '../../src/cluster/decide/goals.ts';
import { locationsOf } from '../../src/cluster/decide/locations/record.ts';
import { decideReport } from '../../src/cluster/decide/report.ts';
import * as slots from '../../src/cluster/decide/updates/active-slots.ts';
import * as state from '../../src/cluster/state/view.ts';
import { allOf, type View } from '../../src/cluster/state/view.ts';
import { PersistentMap } from '../../src/base/persistent-map.ts';
import { ProgressReporter } from '../../src/manager/progress-reporter.ts';
import type { TaskObject, TaskStatus } from '../../src/model/task-object.ts';
import type { Change } from '../../src/model/transaction.ts';
import { fc } from '../property.ts';
import { dependsOn, deployment, service, World } from './world.ts';

afterEach(() => void vi.restoreAllMocks());

const accidents: Partial<TaskStatus>[] = [
  { health: 'unhealthy' },
  { restarts: 1 },
  { restarts: 3 },
  { state: 'exited', exitCode: 0 },
  { state: 'restarting', exitCode: 1 },
  { state: 'rejected' },
  { closedPort: { port: 80, isOverdue: true } },
  { image: { id: 'sha256:1', hasVolumes: true, hasHealthcheck: false } },
];

const mounts = {
  none: [],
  path: [{ type: 'bind', source: '/data', target: '/data' }],
  'read-only path': [{ type: 'bind', source: '/data', target: '/data', read_only: true }],
  volume: [{ type: 'volume', source: 'data', target: '/data' }],
} as const;

const history = fc.record({
  scale: fc.constantFrom(6, 9, 13),
  mount: fc.constantFrom('none', 'none', 'path', 'read-only path', 'volume'),
  isAtomic: fc.boolean(),
  hasCheck: fc.boolean(),
  /** How a third service depends on the updated one. */
  dependent: fc.option(
    fc.record({
      condition: fc.constantFrom('service_started', 'service_healthy', 'service_completed_successfully'),
      required: fc.boolean(),
    }),
    { freq: 2 },
  ),
  config: fc.option(
    fc.record({
      parallelism: fc.constantFrom(1, 2, undefined),
      delay: fc.constantFrom(undefined, '0s', '500ms'),
      monitor: fc.constantFrom('0s', '20s'),
      order: fc.constantFrom('stop-first', 'start-first'),
      failure_action: fc.constantFrom('pause', 'continue', 'rollback'),
    }),
  ),
  steps: fc.array(
    fc.record({
      ticks: fc.constantFrom(2, 7, 15),
      kind: fc.oneof(
        fc.constantFrom('accident', 'accident', 'remove', 'db fails', 'clock', 'wait'),
        fc.constantFrom('up', 'up', 'scale', 'restart', 'cut', 'back'),
      ),
      pick: fc.noBias(fc.nat(1_000)),
    }),
    { minLength: 3, maxLength: 6 },
  ),
});

type History = typeof history extends fc.Arbitrary<infer T> ? T : never;

function application(
  { scale, config, mount, isAtomic, hasCheck, dependent }: History,
  version: number,
): ReturnType<typeof deployment> {
  const services = {
    db: service({ healthcheck: { test: ['CMD', 'true'] } }),
    web: service({
      image: `web:${version}`,
      scale,
      depends_on: dependsOn({ db: 'service_healthy' }),
      volumes: mounts[mount],
      ...(hasCheck && { healthcheck: { test: ['CMD', 'true'] } }),
      ...(config && { deploy: { resources: {}, placement: {}, update_config: { ...config } } }),
    }),
    ...(dependent && {
      front: service({ image: `front:${version}`, depends_on: { web: { ...dependent } } }),
    }),
  };
  const project = mount === 'volume' ? { volumes: { data: { name: 'shop_data' } } } : {};
  return deployment(services, { project, options: { isAtomic: isAtomic && version > 0 } });
}

function updating(given: History): World {
  const world = new World();
  world.behaviours['db'] = { health: 'healthy' };
  if (given.hasCheck) world.behaviours['web'] = { health: 'healthy', roomForCopies: 2 };
  world.join('node2');
  world.connectNetworks();
  world.up(application(given, 0));
  world.settle();
  world.up(application(given, 1));
  return world;
}

function report(
  view: View,
  task: TaskObject | undefined,
  fields: Partial<TaskStatus> = {},
): readonly Change[] {
  if (task?.nodeId == null) return [];
  const tasks = [{ taskId: task.id, status: { ...task.status, ...fields } }];
  return decideReport(view, { nodeId: task.nodeId, tasks, removedVolumes: [] });
}

function disturb(world: World, given: History, { kind, pick }: History['steps'][number]): void {
  const [projectName, tasks] = ['shop', allOf(world.view, 'task')];
  const task = tasks[pick % tasks.length];
  const restart = { projectName, services: ['db', 'web'], stopGraceMs: null, withDependents: true };
  const actions = {
    accident: () => world.decide((view) => report(view, task, accidents[pick % accidents.length])),
    remove: () => world.decide(() => (task ? [patch<'task'>(task, { desired: 'removed' })] : [])),
    'db fails': () => {
      for (const health of ['unhealthy', 'healthy'] as const)
        world.decide((view) => report(view, world.task('shop-db-1'), { health }));
    },
    clock: () => (world.nowMs -= pick),
    // An update only gets wider after some seconds.
    wait: () => (world.nowMs += 3_000),
    up: () => world.up(application(given, pick % 4)),
    scale: () =>
      world.decide((view) => decideScale(view, { projectName, replicas: { web: 4 + (pick % 8) } })),
    restart: () => world.decide((view) => decideRestart(view, restart)),
    cut: () => world.cut('node2'),
    back: () => world.comeBack('node2'),
  };
  actions[kind]();
}

/** Out: each entry with its time, and what a waiting command makes of it. */
function play(given: History): string[] {
  const world = updating(given);
  const scope = { projectName: 'shop', services: ['web'], goal: 'healthy', fromRevision: 0 } as const;
  const reporter = new ProgressReporter({ ...scope, signal: new AbortController().signal });
  const trace: string[] = [];
  world.onCommit = (events) => {
    if (events.length === 0) return;
    const { view } = world;
    const lines = [...reporter.linesOf({ revision: view.revision, view, events })];
    const facts = [
      events.map((one) => one.object),
      lines,
      judgeGoal(view, scope),
      locationsOf(view, 'shop'),
    ];
    // A full pass may wake up once more to find that it has to wait, and here that takes a revision.
    trace.push(JSON.stringify(facts).replaceAll(/"(version|revision|fromRevision)":\d+/g, ''));
  };
  for (const step of given.steps) {
    for (let count = 0; count < step.ticks; count += 1) world.tick(count % 5 === 4);
    disturb(world, given, step);
  }
  for (let count = 0; count < 30; count += 1) world.tick();
  return trace;
}

test('an update takes the same steps at the same times, and shows the same, as if no slot were skipped', async () => {
  await fc.assert(
    fc.property(history, (given) => {
      vi.restoreAllMocks();
      const trace = play(given);
      vi.spyOn(slots, 'activeSlots').mockReturnValue(null);
      vi.spyOn(slots, 'tasksOfSlot').mockReturnValue(null);
      expect(trace).toEqual(play(given));
    }),
    { numRuns: Number(process.env['RUNS'] ?? 25), endOnFailure: true },
  );
}, 600_000);

const plain: History = {
  scale: 6,
  mount: 'none',
  isAtomic: false,
  hasCheck: false,
  dependent: null,
  config: {
    parallelism: 2,
    delay: '500ms',
    monitor: '0s',
    order: 'stop-first',
    failure_action: 'pause',
  },
  steps: [],
};

test.for<[string, (task: TaskObject) => boolean]>([
  ['whose turn has come', (task) => task.status.state === 'fetched'],
  ['that waits for its delay', (task) => task.rollout?.readyMs != null],
  ['whose old container is gone', (task) => task.status.state === 'removed'],
])('the simulation notices if the deciders miss a slot %s', ([, isMissed]) => {
  const { activeSlots } = slots;
  vi.spyOn(slots, 'activeSlots').mockImplementation((view, one) => {
    const active = activeSlots(view, one);
    const missed = active?.tasks.find(isMissed)?.slot;
    return (
      active && {
        wanted: active.wanted.filter((slot) => slot !== missed),
        tasks: active.tasks.filter(({ slot }) => slot !== missed),
        inReach: active.inReach.filter(({ slot }) => slot !== missed),
      }
    );
  });
  expect(() => play(plain)).toThrow(AssertionError);
});

test.for<[string, Partial<History>]>([
  ['a plain service', {}],
  ['a service with a read-only path', { mount: 'read-only path' }],
  ['a service with a volume', { mount: 'volume' }],
  [
    'a service that another one waits for',
    { dependent: { condition: 'service_started', required: true } },
  ],
  [
    'a service that has to be healthy for another one',
    { hasCheck: true, dependent: { condition: 'service_healthy', required: true } },
  ],
  ['an atomic deployment', { isAtomic: true }],
])('a step reads no more of the state with ten times the replicas: %s', ([, fields]) => {
  const [few = 0, many] = [20, 200].map((scale) => {
    const world = updating({ ...plain, ...fields, scale });
    const leaving = () => allOf(world.view, 'task').find((one) => one.desired === 'removed');
    for (let count = 0; count < 12 || leaving() === undefined; count += 1) world.tick();
    const draft = new Draft(world.view, world.nowMs);
    draft.apply(report(world.view, leaving(), { state: 'removed', desired: 'removed' }));
    const reads = vi.spyOn(PersistentMap.prototype, 'get');
    const lists = vi.spyOn(state, 'tasksOfService');
    converge(draft, [], world.idGenerator);
    const count = reads.mock.calls.length + lists.mock.results.flatMap((one) => one.value).length;
    vi.restoreAllMocks();
    expect(draft.changes().length).toBeGreaterThan(1);
    return count;
  });
  expect(many).toBeLessThan(few + 100);
});

import { expect, test } from 'vitest';
import { decideStop } from '../../src/cluster/decide/commands.ts';
import { patch, remove } from '../../src/cluster/decide/draft.ts';
import { applyChanges } from '../../src/cluster/state/apply.ts';
import { tasksOfService } from '../../src/cluster/state/view.ts';
import { judgeGoal } from '../../src/cluster/decide/goals.ts';
import { followProgress } from '../../src/manager/progress.ts';
import { WatchLog } from '../../src/manager/store/watch.ts';
import type { TaskStatus } from '../../src/model/task-object.ts';
import { realClock } from '../../src/os/real-clock.ts';
import { deployment, service, World } from '../cluster/world.ts';

/** An application of `web` and `db`, with these states. */
function verdictOn(web: Partial<TaskStatus>, db: Partial<TaskStatus>, keys = {}): string {
  const world = new World();
  world.up(deployment({ web: service({ restart: 'always', ...keys }), db: service() }));
  world.settle();
  const states = { 'shop-web-1': web, 'shop-db-1': db };
  const { view } = world;
  world.decide(() =>
    Object.entries(states).flatMap(([name, fields]) => {
      const task = world.task(name) ?? expect.unreachable();
      return [patch<'task'>(task, { status: { ...task.status, ...fields } })];
    }),
  );
  expect(world.view).not.toBe(view);
  const verdict = judgeGoal(world.view, {
    projectName: 'shop',
    services: ['db', 'web'],
    goal: 'healthy',
  });
  return verdict.kind === 'failed'
    ? verdict.failures.map((one) => one.error.message).join()
    : verdict.kind;
}

const restarting = (restarts: number): Partial<TaskStatus> => ({
  state: 'restarting',
  restarts,
  exitCode: 3,
});

test('`--wait` gives up on a container that was restarted seven times', () => {
  expect(verdictOn(restarting(6), {})).toBe('open');
  expect(verdictOn(restarting(7), {})).toBe(
    'container shop-web-1 keeps exiting (3): it was restarted 7 times',
  );
});

test('`--wait` does not give up on it while another container has yet to become healthy', () => {
  expect(verdictOn(restarting(7), { health: 'starting' })).toBe('open');
});

test.for([
  ['/srv/shop', {}, 'flotilla compose up'],
  ['/srv/shop', { build: { context: '.' } }, 'flotilla compose up --build'],
  ['', {}, 'flotilla service update'],
] as const)(
  'after a failed update in "%s" of a service with %o, `%s` tries again',
  ([workingDir, fields, command]) => {
    const world = new World();
    const web = (image: string): ReturnType<typeof deployment> => ({
      ...deployment({
        web: service({ image, healthcheck: { test: ['CMD', 'true'] }, ...fields }),
      }),
      workingDir,
    });
    world.up(web('web:1'));
    world.settle(2000);
    world.behaviours['web:2'] = { health: 'unhealthy' };
    world.up(web('web:2'));
    world.settle(2000);
    const scope = { projectName: 'shop', services: ['web'], goal: 'started', fromRevision: 0 } as const;
    expect(judgeGoal(world.view, scope)).toMatchObject({
      kind: 'failed',
      failures: [{ error: { hint: `correct the service and run \`${command}\` again` } }],
    });
  },
);

// Swarm's `continue` replaces the other containers, too. That doesn't make the update a success.
test.for([
  [0, 'failed'],
  [1, 'reached'],
] as const)(
  'an update that continues after failures, of which %s are tolerated, has %s',
  ([ratio, kind]) => {
    const world = new World();
    const web = (image: string): ReturnType<typeof deployment> =>
      deployment({
        web: service({
          image,
          scale: 2,
          healthcheck: { test: ['CMD', 'true'] },
          deploy: {
            resources: {},
            placement: {},
            update_config: { failure_action: 'continue', max_failure_ratio: ratio },
          },
        }),
      });
    world.behaviours['web'] = { health: 'healthy' };
    world.up(web('web:1'));
    world.settle();
    world.behaviours['web:2'] = { health: 'unhealthy' };
    world.up(web('web:2'));
    world.settle(2000);
    const scope = { projectName: 'shop', services: ['web'], goal: 'started', fromRevision: 0 } as const;
    const verdict = judgeGoal(world.view, scope);
    expect(verdict.kind).toBe(kind);
    if (verdict.kind === 'failed')
      expect(verdict.failures.map((one) => one.error.message)).toEqual([
        'service web was not updated: container shop-web-1-next is unhealthy; container shop-web-2-next ' +
          'is unhealthy; the update has continued; containers that have not been replaced keep running',
      ]);
  },
);

test.for([
  ['could not be created', { rejects: true }],
  ['has exited', { exits: 1 }],
  ['is unhealthy', { health: 'unhealthy' }],
] as const)(
  'a new version is not judged by the container that it replaces, which %s',
  ([, behaviour]) => {
    const world = new World();
    const deploy = (image: string): void => {
      world.up(deployment({ web: service({ image, healthcheck: { test: ['CMD', 'true'] } }) }));
    };
    Object.assign(world.behaviours, { 'web:1': behaviour, 'web:2': { health: 'healthy' } });
    deploy('web:1');
    world.settle();
    const judge = (): string =>
      judgeGoal(world.view, { projectName: 'shop', services: ['web'], goal: 'healthy' }).kind;
    expect(judge()).toBe('failed');
    const verdicts: string[] = [];
    world.onCommit = () => void verdicts.push(judge());
    deploy('web:2');
    world.settle(2000);
    expect(verdicts).not.toContain('failed');
    expect(judge()).toBe('reached');
  },
);

test('`stop` waits for a container that is being removed', () => {
  const world = new World();
  world.up(deployment({ web: service() }));
  world.settle();
  const task = world.task('shop-web-1') ?? expect.unreachable();
  world.decide((view) => [
    ...decideStop(view, { projectName: 'shop', services: [], stopGraceMs: null }),
    patch<'task'>(task, { desired: 'removed' }),
  ]);
  const scope = { projectName: 'shop', services: ['web'], goal: 'stopped' } as const;
  const replacements = tasksOfService(world.view, task.serviceId).filter((one) => one.id !== task.id);
  const quiet = applyChanges(world.view, {
    revision: 1_000,
    timeMs: 0,
    changes: replacements.map(remove),
  });
  expect(judgeGoal(quiet.view, scope).kind).toBe('open');
  world.settle();
  expect(judgeGoal(world.view, scope).kind).toBe('reached');
});

test('a command that waits for an earlier update fails if that is rolled back', async () => {
  const world = new World();
  const web = (image: string): ReturnType<typeof deployment> =>
    deployment({ web: service({ image, healthcheck: { test: ['CMD', 'true'] } }) });
  world.up(web('web:1'));
  world.settle(2000);
  world.behaviours['web:2'] = { health: 'starting' };
  world.up(web('web:2'));
  world.settle();
  const fromRevision = world.view.revision;
  const watchLog = new WatchLog({ commitsMax: 100, revision: fromRevision });
  world.onCommit = (events) => watchLog.add({ revision: world.view.revision, view: world.view, events });
  const { signal } = new AbortController();
  const lines = followProgress(
    {
      store: { view: () => world.view, watch: () => watchLog.watch(fromRevision, signal) },
      clock: realClock,
      askNodes: () => null,
    },
    { projectName: 'shop', services: ['web'], goal: 'started', fromRevision, signal },
  );
  const end = (async () => {
    for await (const _ of lines);
  })();
  world.behaviours['web:2'] = { health: 'unhealthy' };
  world.settle(2000);
  await expect(end).rejects.toMatchObject({ code: 'CLUSTER_UPDATE_FAILED' });
});

test('a generated container that is stopped as unhealthy has failed, unless another one is starting', () => {
  const ended = { state: 'stopping', health: 'unhealthy' } as const;
  const generated = { 'x-keep-data': true, build: { 'x-variables': [] } };
  expect(verdictOn(ended, {}, { 'x-keep-data': true })).not.toContain('is unhealthy');
  expect(verdictOn(ended, {})).not.toContain('is unhealthy');
  expect(verdictOn(ended, {}, generated)).toContain('is unhealthy');
  expect(verdictOn(ended, { health: 'starting' }, generated)).not.toContain('is unhealthy');
});

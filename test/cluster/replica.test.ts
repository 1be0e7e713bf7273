import { expect, test } from 'vitest';
import { decideRestart, decideScale } from '../../src/cluster/decide/commands.ts';
import { patch } from '../../src/cluster/decide/draft.ts';
import { assignedTask } from '../../src/cluster/view/assignment.ts';
import { decideContainerUpdate } from '../../src/cluster/decide/container-update.ts';
import { decideReplica, type ReplicaCommand } from '../../src/cluster/decide/replica.ts';
import { lowerResources } from '../../src/cluster/lower/resources.ts';
import { restartPolicyOf } from '../../src/cluster/restart.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import { decideRemoveTask } from '../../src/manager/control.ts';
import { judgeGoal } from '../../src/cluster/decide/goals.ts';
import type { DeploymentOptions } from '../../src/model/deployment.ts';
import type { Service } from '../../src/model/project.ts';
import { fc } from '../property.ts';
import { dependsOn, deployment, service, World } from './world.ts';

function up(world: World, web: Partial<Service>, options: Partial<DeploymentOptions> = {}): World {
  world.up(deployment({ web: service(web) }, { options }));
  world.settle();
  return world;
}

function command(world: World, slot: number, action: ReplicaCommand['action']): void {
  const containerId = world.task(`shop-web-${slot}`)?.containerId ?? '';
  world.decide((view) =>
    decideReplica(view, { containerId, action, stopGraceMs: null, stopSignal: null }),
  );
  world.settle();
}

const scope = { projectName: 'shop', services: ['web'] };
const tasks = (world: World) => allOf(world.view, 'task').toSorted((a, b) => a.slot - b.slot);
const goals = { start: 'started', stop: 'stopped', restart: 'restarted' } as const;

test('each command reaches its container and no other, and `compose restart` reaches all', async () => {
  const step = fc.tuple(fc.integer({ min: 1, max: 3 }), fc.constantFrom('start', 'stop', 'restart'));
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 8 }), (steps) => {
      const world = up(new World(), { scale: 3 });
      const runs = [true, true, true];
      for (const [slot, action] of steps) {
        command(world, slot, action);
        runs[slot - 1] = action !== 'stop';
        expect(tasks(world).map((one) => one.status.state === 'running')).toEqual(runs);
        expect(judgeGoal(world.view, { ...scope, slot, goal: goals[action] }).kind).toBe('reached');
        // Such as `service scale`.
        const goal = runs.includes(true) ? 'started' : 'stopped';
        expect(judgeGoal(world.view, { ...scope, goal }).kind).toBe('reached');
      }
      const before = tasks(world).map((one) => one.status.restartCountDone);
      world.decide((view) => decideRestart(view, { ...scope, stopGraceMs: null, withDependents: true }));
      world.settle();
      for (const [at, { status }] of tasks(world).entries())
        expect([status.state, status.restartCountDone > (before[at] ?? 0)]).toEqual(['running', true]);
    }),
    { numRuns: 25 },
  );
});

test('`up --no-recreate` gives only new containers the new version, until the next `up`', () => {
  const world = up(new World(), { image: 'web:1', scale: 2 });
  const ids = tasks(world).map((one) => one.containerId);
  const current = () =>
    tasks(world).map((one) => one.specHash === allOf(world.view, 'service')[0]?.specHash);
  for (const scale of [3, 3, 4]) up(world, { image: 'web:2', scale }, { noRecreate: true });
  expect(current()).toEqual([false, false, true, true]);
  expect(
    tasks(world)
      .slice(0, 2)
      .map((one) => one.containerId),
  ).toEqual(ids);
  const how = { volumes: false, stopGraceMs: null };
  world.decide((view) => decideRemoveTask(view, tasks(world)[0]?.id ?? '', how, world.idGenerator));
  world.settle();
  expect(current()).toEqual([true, false, true, true]);
  up(world, { image: 'web:2', scale: 4 });
  expect(current()).toEqual([true, true, true, true]);
});

test.for([
  ['healthy', 'web:1'],
  ['unhealthy', 'web:2'],
] as const)('an unhealthy version that replaces a %s one ends as %s', ([health, image]) => {
  const world = new World();
  Object.assign(world.behaviours, { 'web:1': { health }, 'web:2': { health: 'unhealthy' } });
  for (const one of ['web:1', 'web:2'])
    up(world, { image: one, healthcheck: { test: ['CMD', 'check'] } });
  expect(allOf(world.view, 'service')[0]?.spec.image).toBe(image);
  expect(world.show()).toBe('web-1 running/running');
});

test.for([
  [{}, { mem_limit: '64000000' }, true],
  [{ cpuset: '0' }, { cpuset: '0', restart: 'always' }, true],
  [{}, { cpuset: '0-63' }, false],
  [{ memswap_limit: '9000000' }, { memswap_limit: '9000000', mem_limit: '64000000' }, false],
] as const)('from the limits %j to %j, the container stays: %s', ([before, after, isKept]) => {
  const world = up(new World(), before);
  const [{ id }] = tasks(world);
  expect(tasks(up(world, after)).map((one) => one.id === id)).toEqual([isKept]);
});

test('`update` takes effect although `deploy` has the same settings', () => {
  const deploy = {
    placement: {},
    resources: { limits: { memory: '9000000', pids: 7 } },
    restart_policy: { condition: 'any' },
  };
  const world = up(new World(), { deploy });
  const change = { restart: 'no', mem_limit: '64000000' };
  world.decide((view) => decideContainerUpdate(view, tasks(world)[0]?.containerId ?? '', change));
  const spec = assignedTask(world.view, tasks(world)[0]!).spec ?? {};
  expect(restartPolicyOf(spec).condition).toBe('no');
  expect(lowerResources(spec)).toMatchObject({ memoryBytes: 64_000_000, pidsMax: 7 });
});

test.for([
  ['healthy', ['shop-web-1']],
  ['unhealthy', ['shop-web-1']],
  ['starting', ['shop-web-1', 'shop-web-2']],
] as const)('scaling down to a new container that is %s leaves %s', ([health, left]) => {
  const world = new World();
  const web = { image: 'web', healthcheck: { test: ['CMD', 'true'] } };
  const names = () =>
    tasks(world)
      .map((one) => one.containerName)
      .sort();
  world.behaviours['web'] = { health: 'healthy' };
  up(world, { ...web, scale: 2 });
  command(world, 1, 'stop');
  const how = { volumes: false, stopGraceMs: null };
  world.behaviours['web/1'] = { health };
  world.decide((view) => decideRemoveTask(view, world.task('shop-web-1').id, how, world.idGenerator));
  world.settle();
  up(world, { ...web, scale: 1 });
  expect(names()).toEqual(left);
});

test('`up --no-recreate` takes the corrected definition for a container that could not be created', () => {
  const world = new World();
  world.behaviours['web:1'] = { rejects: true };
  up(world, { image: 'web:1' });
  up(world, { image: 'web:2' }, { noRecreate: true });
  expect(tasks(world).map((one) => one.status.state)).toEqual(['running']);
});

test('`up --no-recreate` keeps the definition of such a container if it has data', () => {
  const world = new World();
  world.behaviours['db:1'] = { rejects: true };
  const volumes = [{ type: 'bind', source: '/srv/data', target: '/data' }];
  up(world, { image: 'db:1', volumes });
  up(world, { image: 'db:2', volumes }, { noRecreate: true });
  expect(allOf(world.view, 'service')[0]?.spec.image).toBe('db:1');
});

test.for([
  ['healthy', ['shop-web-1']],
  ['unhealthy', ['shop-web-1']],
  ['starting', ['shop-web-1', 'shop-web-2']],
] as const)('scaling down to a stopped replica that is then %s leaves %s', ([health, left]) => {
  const world = new World();
  world.behaviours['web'] = { health: 'healthy' };
  up(world, { image: 'web', healthcheck: { test: ['CMD', 'true'] }, scale: 2 });
  command(world, 1, 'stop');
  world.behaviours['web/1'] = { health };
  world.decide((view) => decideScale(view, { projectName: 'shop', replicas: { web: 1 } }));
  world.settle();
  expect(tasks(world).map((one) => one.containerName)).toEqual(left);
});

test('a surplus replica also serves for a stopped one that has crashed before', () => {
  const world = up(new World(), { scale: 2 });
  command(world, 1, 'stop');
  const stopped = world.task('shop-web-1');
  world.decide(() => [patch(stopped, { status: { ...stopped.status, restarts: 1 } })]);
  world.decide((view) => decideScale(view, { projectName: 'shop', replicas: { web: 1 } }));
  world.settle();
  expect(world.log.slice(-3)).toEqual([
    'shop-web-1 started',
    'shop-web-2 stopped',
    'shop-web-2 removed',
  ]);
});

test('a surplus replica on a lost node is not kept for a stopped one', () => {
  const world = new World();
  world.join('node2');
  world.connectNetworks();
  const web = service({ scale: 2, depends_on: dependsOn({ db: 'service_healthy' }) });
  world.behaviours['db'] = { health: 'healthy' };
  world.up(deployment({ web, db: service({ healthcheck: { test: ['CMD', 'true'] } }) }));
  world.settle();
  command(world, 1, 'stop');
  world.behaviours['db'] = { health: 'starting' };
  world.settle();
  world.decide((view) => decideScale(view, { projectName: 'shop', replicas: { web: 1 } }));
  world.settle();
  const { id, nodeId, desired } = world.task('shop-web-2');
  expect(desired).toBe('running');
  world.cut(nodeId);
  world.settle();
  expect(tasks(world).filter((one) => one.id === id && one.desired === 'running')).toEqual([]);
});

import { expect, test } from 'vitest';
import { skippedIn } from '../../src/cluster/decide/goals.ts';
import { deployment, service, World } from './world.ts';

test('a new container joins the replacement of a container, so it is only created once', () => {
  const world = new World();
  const db = service();
  const web = service({ depends_on: { db: { condition: 'service_started', required: true } } });
  world.up(deployment({ db, web }));
  world.settle();
  const created = new Set<string>();
  world.onCommit = (events) => {
    for (const { object } of events)
      if (object.kind === 'task' && object.serviceName === 'side') created.add(object.id);
  };
  const all = deployment({ db, web, side: service({ network_mode: 'service:web' }) });
  world.up({ ...all, options: { ...all.options, forceRecreate: true } });
  world.settle();
  expect(created.size).toBe(1);
  expect(world.task('shop-side-1')).toMatchObject({
    joins: [world.task('shop-web-1')?.containerId],
    status: { state: 'running' },
  });
});

test('an optional dependency that has failed is named', () => {
  const world = new World();
  world.behaviours['job'] = { exits: 3 };
  const job = { condition: 'service_completed_successfully', required: false };
  world.up(deployment({ job: service(), web: service({ depends_on: { job } }) }));
  world.settle();
  expect([
    ...skippedIn(world.view, { projectName: 'shop', services: ['web'], goal: 'started' }),
  ]).toEqual([`optional dependency "job" didn't complete successfully: exit 3`]);
});

const needs = (name: string, condition: string) => ({
  depends_on: { [name]: { condition, required: true } },
});

/** web → worker (0 replicas) → db */
const throughIdleWorker = (worker: object = needs('db', 'service_healthy')) =>
  deployment({
    db: service({ healthcheck: { test: ['CMD', 'true'] } }),
    worker: service({ scale: 0, ...worker }),
    web: service({ restart: 'always', ...needs('worker', 'service_started') }),
  });

test('a service is held back if what its dependency with 0 replicas needs cannot start', () => {
  const world = new World();
  world.behaviours['db'] = { rejects: true };
  world.up(throughIdleWorker());
  world.settle();
  expect(world.task('shop-web-1')?.status).toMatchObject({
    startedMs: null,
    error: { code: 'CLUSTER_DEPENDENCY_FAILED' },
  });
});

test('what a dependency with 0 replicas needs only has to start', () => {
  const world = new World();
  world.behaviours['db'] = { health: 'unhealthy' };
  world.up(throughIdleWorker());
  world.settle();
  expect(world.task('shop-web-1')?.status.state).toBe('running');
});

test('after a reboot, a service returns without what its dependency with 0 replicas needs', () => {
  const world = new World();
  world.behaviours['db'] = { rejects: true };
  for (const one of [throughIdleWorker({}), throughIdleWorker()]) {
    world.up(one);
    world.settle();
  }
  world.reboot();
  world.settle();
  expect(world.task('shop-db-1')?.status.state).toBe('rejected');
  expect(world.task('shop-web-1')?.status.state).toBe('running');
});

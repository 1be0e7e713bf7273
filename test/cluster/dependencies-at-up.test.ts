import { expect, test } from 'vitest';
import { skippedIn } from '../../src/cluster/decide/goals.ts';
import { dependsOn, deployment, service, World } from './world.ts';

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

/** web → worker (0 replicas) → db → cache */
const throughIdleWorker = deployment({
  cache: service({ healthcheck: { test: ['CMD', 'true'] } }),
  db: service({
    healthcheck: { test: ['CMD', 'true'] },
    depends_on: dependsOn({ cache: 'service_healthy' }),
  }),
  worker: service({
    deploy: { replicas: 0, resources: {}, placement: {} },
    depends_on: dependsOn({ db: 'service_healthy' }),
  }),
  web: service({ depends_on: dependsOn({ worker: 'service_started' }) }),
});

test.for([
  ['waits until db has started', { cache: { health: 'starting' } }, 'prepared'],
  ['does not wait until db is healthy', { db: { health: 'starting' } }, 'running'],
  ['is not held back by a failure of db', { db: { rejects: true } }, 'running'],
] as const)('behind a dependency with 0 replicas, web %s', ([, behaviours, state]) => {
  const world = new World();
  Object.assign(world.behaviours, { cache: { health: 'healthy' } }, behaviours);
  world.up(throughIdleWorker);
  world.settle();
  expect(world.task('shop-web-1')?.status.state).toBe(state);
});

test('`--no-deps` does not wait for an ignored service behind a dependency with 0 replicas', () => {
  const world = new World();
  world.behaviours['cache'] = { health: 'starting' };
  const { project, options } = throughIdleWorker;
  const web = service({ depends_on: dependsOn({ worker: 'service_started', db: 'service_started' }) });
  const all = { ...throughIdleWorker, project: { ...project, services: { ...project.services, web } } };
  for (const more of [{}, { services: ['web', 'worker'], noDeps: true }]) {
    world.up({ ...all, options: { ...options, ...more } });
    world.settle();
  }
  expect(['shop-db-1', 'shop-web-1'].map((name) => world.task(name)?.status.state)).toEqual([
    'prepared',
    'running',
  ]);
});

import { describe, expect, test } from 'vitest';
import { endTrial } from '../../src/cluster/decide/updates/canary.ts';
import { planOf } from '../../src/cluster/decide/plan.ts';
import { decideRollback, summarizeRevisions } from '../../src/cluster/decide/rollback.ts';
import { simulate } from '../../src/cluster/decide/simulate.ts';
import { decideStack } from '../../src/cluster/decide/stack.ts';
import { removal } from '../../src/cluster/decide/stops.ts';
import { updateOrderOf } from '../../src/cluster/decide/update-config.ts';
import { explainService } from '../../src/cluster/decide/why.ts';
import { runAtOnce } from '../../src/base/pacer.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import { routedServiceOf } from '../../src/cluster/view/ingress.ts';
import type { Service, UpdateConfig } from '../../src/model/project.ts';
import type { CanaryTrial } from '../../src/model/service-update.ts';
import { deployment, service, World } from './world.ts';

const route = { 'x-ingress': [{ host: 'shop.example.com', port: 3000, tls: 'off' }] };
const site = (image: string, more: Partial<Service> = {}) =>
  deployment(
    { web: service({ image, scale: 3, ...route, 'x-canary': { share: '10%' }, ...more }) },
    { project: { volumes: { data: {} } } },
  );
const config = (update_config: UpdateConfig) => ({
  deploy: { resources: {}, placement: {}, update_config },
});
const data = { volumes: [{ type: 'volume', source: 'data', target: '/data' }] };

const newWorld = () => new World({ daemonVersion: '0.2.0' });
const web = (world: World) => allOf(world.view, 'service')[0]!;
const why = (world: World) =>
  explainService(world.view, { projectName: 'shop', serviceName: 'web', nowMs: world.nowMs }).join('\n');
const weights = (world: World) =>
  routedServiceOf(world.view, web(world)).routes[0]!.servers.flatMap((one) =>
    one.state === 'serving' ? one.weight : [],
  );

function onTrial(more: Partial<Service> = {}, world = newWorld()): World {
  for (const image of ['web:1', 'web:2']) {
    expect(world.up(site(image, more)).diagnostics).toEqual([]);
    world.settle();
  }
  return world;
}

function judge(world: World, state: CanaryTrial['state']): string[] {
  const before = world.log.length;
  world.decide(() => endTrial(web(world), { state, reason: 'the counts' }));
  world.settle();
  return world.log.slice(before);
}

describe('during the trial', () => {
  test('one new container runs beside all old ones, and gets the share', () => {
    const world = onTrial();
    expect(world.log.slice(6)).toEqual(['shop-web-1-next created', 'shop-web-1-next started']);
    expect(weights(world)).toEqual([256, 256, 256, 85]);
    expect(why(world)).toContain('the new version is a canary: it gets 10% of the requests for 1m');
  });

  test('the share is divided between as many as the update replaces at once', () => {
    expect(weights(onTrial(config({ parallelism: 2 })))).toEqual([256, 256, 256, 43, 43]);
  });

  test('the same deployment changes nothing, and one without x-canary ends the trial', () => {
    const world = onTrial();
    expect(world.up(site('web:2')).changes).toEqual([]);
    world.up(deployment({ web: service({ image: 'web:2', scale: 3, ...route }) }));
    world.settle();
    expect(web(world).update).toMatchObject({ state: 'completed', canary: { state: 'skipped' } });
  });

  test('deploying the previous version only removes the canary', () => {
    const world = onTrial();
    world.up(site('web:1'));
    world.settle();
    expect(world.log.slice(8)).toEqual(['shop-web-1-next stopped', 'shop-web-1-next removed']);
  });

  test('a third version gets a trial of its own', () => {
    const world = onTrial();
    world.up(site('web:3'));
    world.settle();
    expect(web(world).update?.canary?.state).toBe('testing');
    expect(weights(world)).toEqual([256, 256, 256, 85]);
    judge(world, 'rejected');
    expect(web(world).spec.image).toBe('web:1');
  });

  test('a canary that exits is rolled back like any new container', () => {
    const world = onTrial();
    world.behaviours['web:2'] = { exits: 1 };
    world.settle();
    expect(web(world).update).toMatchObject({
      state: 'rollback_completed',
      message: 'container shop-web-1-next exited (1)',
    });
  });
});

describe('after the trial', () => {
  test('a version that has passed replaces all containers, and a rollback has no trial', () => {
    const world = onTrial();
    judge(world, 'passed');
    expect(web(world).update?.state).toBe('completed');
    expect(weights(world)).toEqual([100, 100, 100]);
    expect(why(world)).toContain('the new version passed as a canary: the counts');
    world.decide(
      (view) => decideRollback(view, { projectName: 'shop', number: null }, world.idGenerator).changes,
    );
    world.settle();
    expect([web(world).spec.image, web(world).update?.state]).toEqual(['web:1', 'completed']);
  });

  test.for<[string, Partial<Service>]>([
    ['by default', {}],
    ['with an update_config', config({ delay: '1s' })],
    ['whatever failures that tolerates', config({ failure_action: 'continue', max_failure_ratio: 1 })],
  ])('a rejected version is rolled back %s, and no old container stops', ([, more]) => {
    const world = onTrial(more);
    expect(judge(world, 'rejected')).toEqual(['shop-web-1-next stopped', 'shop-web-1-next removed']);
    expect([web(world).spec.image, web(world).update?.state]).toEqual(['web:1', 'rollback_completed']);
    expect(why(world)).toContain('container shop-web-1-next was rejected as a canary: the counts');
    expect(summarizeRevisions(world.view, 'shop')[0]?.changes).toContain(
      'web: rejected as a canary: the counts',
    );
  });

  test('`failure_action: pause` only removes the canary, and the next deployment tries again', () => {
    const paused = config({ failure_action: 'pause' });
    const world = onTrial(paused);
    expect(judge(world, 'rejected')).toEqual(['shop-web-1-next stopped', 'shop-web-1-next removed']);
    expect([web(world).spec.image, web(world).update?.state]).toEqual(['web:2', 'paused']);
    world.up(site('web:2', paused));
    world.settle();
    expect(web(world).update?.canary?.state).toBe('testing');
  });

  test('a rejected canary that has opened data is not stopped, but gets no requests', () => {
    const world = onTrial({ ...data, ...config({ order: 'start-first' }) });
    expect(judge(world, 'rejected')).toEqual([]);
    expect(web(world).update).toMatchObject({
      state: 'paused',
      heldBecause: 'the new version has opened the data in /data',
    });
    expect(weights(world)).toEqual([256, 256, 256, 0]);
  });
});

test('an image that turns out to declare a volume is updated without a trial, and `why` says so', () => {
  const world = newWorld();
  world.behaviours['web'] = { hasVolumes: true };
  expect(why(onTrial({}, world))).toContain(
    'was not judged as a canary: the update is stop-first: its image declares a volume',
  );
  expect(web(world).update?.state).toBe('completed');
});

test('a plan shows the canary, and the whole update', () => {
  const world = newWorld();
  world.up(site('web:1'));
  world.settle();
  const { view, idGenerator, nowMs } = world;
  const decide = () => decideStack(view, site('web:2'), idGenerator).changes;
  const commits = runAtOnce(simulate(view, decide, { idGenerator, nowMs, images: new Map() }));
  expect(planOf(view, commits, 'shop').services[0]).toMatchObject({
    canary: '10% of the requests for 1m',
    order: {
      order: 'start-first',
      reason: 'the port of its route shows when it is ready, and two copies can run at once',
    },
    containers: [{ action: 'recreate' }, { action: 'recreate' }, { action: 'recreate' }],
  });
});

test.for<[string, Partial<Service>, string]>([
  ['no route', { 'x-ingress': [] }, 'x-canary needs a route'],
  ['a volume', data, 'the update is stop-first: it writes to data'],
  ['an explicit order', config({ order: 'stop-first' }), 'stop-first: set in the compose file'],
  [
    'a share of 0',
    { 'x-canary': { share: 0 } },
    'x-canary.share must be a percentage from 1 to 50, not 0',
  ],
  ['a fraction for a share', { 'x-canary': { share: 0.1 } }, 'x-canary.share must be'],
  ['a duration without a unit', { 'x-canary': { duration: '60' } }, 'x-canary.duration must be'],
])('a canary is refused with %s', ([, more, message]) => {
  const { isRefused, diagnostics } = newWorld().up(site('web:1', more));
  expect([isRefused, diagnostics[0]?.message]).toEqual([true, expect.stringContaining(message)]);
});

test('a database with a canary and start-first is deployed, and told that it stops first', () => {
  const volumes = [{ type: 'bind', source: '/srv/db', target: '/var/lib/postgresql/data' }];
  const deploy = { resources: {}, placement: {}, update_config: { order: 'start-first' } };
  const { isRefused, diagnostics } = newWorld().up(site('postgres:17', { scale: 1, volumes, deploy }));
  expect([isRefused, diagnostics[0]?.message]).toEqual([false, expect.stringContaining('stops first')]);
});

describe('a routed service without a health check', () => {
  /** Its new container runs, and reports this. */
  function starting(isOverdue: boolean, more: Partial<Service> = {}): World {
    const world = newWorld();
    const plain = (image: string) => deployment({ web: service({ image, ...route, ...more }) });
    world.up(plain('web:1'));
    world.settle();
    const step = world.sim.step.bind(world.sim);
    world.sim.step = (task, spec, nowMs) => {
      const status = step(task, spec, nowMs);
      const isClosed = spec?.image === 'web:2' && status.state === 'running';
      return isClosed ? { ...status, closedPort: { port: 3000, isOverdue } } : status;
    };
    world.up(plain('web:2'));
    world.settle();
    return world;
  }
  const routed = (world: World) => routedServiceOf(world.view, web(world));

  test('keeps its old container until the new one listens', () => {
    const world = starting(false);
    expect(routed(world).routes[0]?.servers.map((one) => one.state)).toEqual(['serving', 'coming']);
    expect(why(world)).toContain('it does not accept connections from other hosts on port 3000');
  });

  test('is also rolled back stop-first if its updates have to be', () => {
    const spec = service({ ...route, ...config({ order: 'stop-first' }) });
    const image = { id: '', hasVolumes: false, hasHealthcheck: false };
    expect(updateOrderOf({ services: new Map() }, { name: 'web', spec }, image, true).order).toBe(
      'stop-first',
    );
  });

  test('is not replaced with the timeout of an earlier restart', () => {
    const world = starting(false);
    const task = { ...world.task('shop-web-1')!, stopGraceMs: 0 };
    expect(removal(task, web(world))).toMatchObject({ object: { stopGraceMs: null } });
  });

  test('is rolled back if it never listens', () => {
    expect(web(starting(true)).update).toMatchObject({
      state: 'rollback_completed',
      message:
        'container shop-web-1-next does not accept connections from other hosts on port 3000 after 60 s',
    });
  });

  test.for([
    config({ order: 'stop-first' }),
    { container_name: 'web' },
    { ports: [{ target: 80, published: '8080', mode: 'host' }] },
  ])('stops first with %j, and its requests wait', (more) => {
    const { routes, isAwaited } = routed(starting(false, more));
    expect([routes[0]?.servers.map((one) => one.state), isAwaited]).toEqual([['coming'], true]);
  });
});

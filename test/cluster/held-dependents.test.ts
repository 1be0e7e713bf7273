import { describe, expect, test } from 'vitest';
import {
  decideDown,
  decideRemove,
  decideRestart,
  decideScale,
  decideStart,
  decideStop,
} from '../../src/cluster/decide/commands.ts';
import { judgeGoal } from '../../src/cluster/decide/goals.ts';
import { serviceRollback } from '../../src/cluster/decide/service-change.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import { dependsOn, service } from './world.ts';
import {
  scope,
  check,
  networks,
  file,
  serving,
  worldWith,
  up,
  scale,
  start,
  command,
  update,
} from './deployments-rig.ts';

// What serves after a dependency has failed, and what waits for it.

describe.for([
  ['a new version of the site', 'web:2'],
  ['the same version of the site', 'web:1'],
])('after a migration has failed before %s', ([, image]) => {
  const shop = (migration, web) => ({
    migrate: service({ image: migration, ...networks }),
    web: service({
      image: web,
      restart: 'always',
      ...networks,
      depends_on: dependsOn({ migrate: 'service_completed_successfully' }),
    }),
    proxy: service({
      image: 'proxy',
      restart: 'always',
      ...networks,
      depends_on: dependsOn({ web: 'service_started' }),
    }),
  });
  const failed = (nodes = 1) => {
    const world = worldWith({ good: { exits: 0 }, fixed: { exits: 0 }, bad: { exits: 1 } }, nodes);
    up(world, shop('good', 'web:1'));
    expect(up(world, shop('bad', image))).toBe('failed');
    return world;
  };
  const isRepaired = (world) => {
    expect(serving(world)).toBe('proxy web:1');
    expect([up(world, shop('fixed', 'web:3')), serving(world)]).toEqual(['reached', 'proxy web:3']);
  };

  test('the site returns after each reboot', () => {
    const world = failed();
    for (const _ of [1, 2]) {
      world.reboot();
      world.settle();
    }
    isRepaired(world);
  });

  test.for(['web', 'proxy'])('%s returns on another node', (name) => {
    const world = failed(2);
    const { nodeId } = world.task(`shop-${name}-1`);
    world.cut(nodeId);
    world.settle(500);
    expect(serving(world)).toBe('proxy web:1');
    world.comeBack(nodeId);
    world.settle(500);
    isRepaired(world);
  });

  test('a restart keeps the version that serves', () => {
    const world = failed();
    command(world, (view) => decideRestart(view, { ...scope(['web']), withDependents: false }));
    command(world, (view) => decideStop(view, scope(['web'])));
    command(world, (view) => decideStart(view, { ...scope(['web']), isAlone: true }).changes);
    isRepaired(world);
  });

  const down = { fileServices: null, removeOrphans: false, removeVolumes: false };
  test.for([
    ['stop', (view) => decideStop(view, scope(['migrate']))],
    ['down', (view) => decideDown(view, { ...scope(['migrate']), ...down })],
    ['scale', (view) => decideScale(view, { projectName: 'shop', replicas: { migrate: 0 } })],
  ])('`%s` of the migration does not let the new version start', ([, decide]) => {
    const world = failed();
    command(world, decide);
    isRepaired(world);
  });

  test('`start` fails with the migration, which it runs again', () => {
    const world = failed();
    expect(start(world, ['migrate', 'web', 'proxy'])).toBe('failed');
    isRepaired(world);
  });

  test('a migration that has completed at its second start may be removed during the update', () => {
    const world = failed();
    world.behaviours.bad = { exits: 0 };
    world.decide((view) => decideStart(view, scope(['migrate'])).changes);
    for (let ticks = 0; ticks < 100 && !world.task('shop-migrate-1').isDone; ticks += 1) world.tick();
    world.tick();
    command(world, (view) => decideDown(view, { ...scope(['migrate']), ...down }));
    expect(serving(world)).toBe(`proxy ${image}`);
  });

  test('`stop` and `start` of all services bring back the version that served', () => {
    const world = failed();
    command(world, (view) => decideStop(view, scope()));
    command(world, (view) => decideStart(view, scope()).changes);
    expect(serving(world)).not.toContain('web:2');
    expect([up(world, shop('fixed', 'web:3')), serving(world)]).toEqual(['reached', 'proxy web:3']);
  });

  test('a stopped site is not started by the next attempt', () => {
    const world = failed();
    command(world, (view) => decideStop(view, scope(['web', 'proxy'])));
    expect([up(world, shop('bad', image)), serving(world)]).toEqual(['failed', '']);
  });
});

describe.for([
  ['service_completed_successfully', { exits: 1 }, { exits: 0 }],
  ['service_healthy', { health: 'unhealthy' }, { health: 'healthy' }],
  ['service_started', { rejects: true }, {}],
] as const)('after a first deployment has failed at %s', ([condition, bad, fixed]) => {
  const shop = (image) => ({
    first: service({ image, ...(condition === 'service_healthy' && check) }),
    web: service({ image: 'web', depends_on: dependsOn({ first: condition }) }),
    proxy: service({ image: 'proxy', depends_on: dependsOn({ web: 'service_started' }) }),
  });
  const failed = () => {
    const world = worldWith({ bad, fixed });
    expect(up(world, shop('bad'))).toBe('failed');
    return world;
  };

  test.for([
    ['stop', (view) => decideStop(view, scope(['first']))],
    ['rm', (view) => decideRemove(view, { ...scope(['first']), isStopping: true }).changes],
    [
      'rm of both',
      (view) => decideRemove(view, { ...scope(['first', 'web']), isStopping: true }).changes,
    ],
  ])('`%s` starts no dependent', ([, decide]) => {
    const world = failed();
    command(world, decide);
    expect(serving(world)).toBe('');
    expect(up(world, shop('fixed'))).toBe('reached');
    expect(serving(world)).toContain('proxy web');
  });

  test('a `service update` that mends the dependency starts them', () => {
    const world = failed();
    update(world, 'first', shop('fixed').first);
    expect(serving(world)).toContain('proxy web');
  });
});

describe.for(['service_started', 'service_healthy'] as const)(
  'a service that is held: %s',
  (condition) => {
    const shop = (api, web) => ({
      api: service({ image: api, restart: 'always', ...check }),
      web: service({ image: web, restart: 'always', depends_on: dependsOn({ api: condition }) }),
      proxy: service({ image: 'proxy', depends_on: dependsOn({ web: 'service_started' }) }),
    });
    const held = () => {
      const world = worldWith({ 'api:1': { health: 'healthy' }, 'api:2': { health: 'unhealthy' } });
      up(world, shop('api:1', 'web:1'));
      expect(up(world, shop('api:2', 'web:2'))).toBe('failed');
      expect(serving(world)).toBe('api:1 proxy web:1');
      return world;
    };

    test('`start` brings back the version that served', () => {
      const world = held();
      command(world, (view) => decideStop(view, scope()));
      expect([start(world, ['api', 'web', 'proxy']), serving(world)]).toEqual([
        'reached',
        'api:1 proxy web:1',
      ]);
    });

    test('`scale` adds and removes containers of the version that serves', () => {
      const world = held();
      for (const web of [1, 2, 3, 1])
        expect([scale(world, { web }), serving(world)]).toEqual([
          'reached',
          `api:1 proxy${' web:1'.repeat(web)}`,
        ]);
      expect([up(world, shop('api:1', 'web:2')), serving(world)]).toEqual([
        'reached',
        'api:1 proxy web:2',
      ]);
    });
  },
);

describe('a dependency that crashes after it has started', () => {
  const deploy = { resources: {}, placement: {}, update_config: { failure_action: 'rollback' } };
  const shop = (api, web) => ({
    api: service({ image: api, deploy, ...networks }),
    web: service({ image: web, ...networks, depends_on: dependsOn({ api: 'service_started' }) }),
  });

  test('releases no held dependent in a forced second attempt', () => {
    const world = worldWith({ 'api:2': { rejects: true } });
    up(world, shop('api:1', 'web:1'));
    up(world, shop('api:2', 'web:2'));
    world.behaviours['api:2'] = { exits: 1 };
    const verdict = up(world, shop('api:2', 'web:2'), 'shop', {
      services: ['api'],
      forceRecreate: true,
    });
    expect([verdict, serving(world)]).toEqual(['failed', 'api:1 web:1']);
  });

  test('holds no dependent whose old container has already gone', () => {
    const world = worldWith({ 'api:2': { exits: 1 } });
    up(world, shop('api:1', 'web:1'));
    expect([up(world, shop('api:2', 'web:2')), serving(world)]).toEqual(['failed', 'api:1 web:2']);
  });
});

test('the replicas that a paused update has not reached return with their version', () => {
  const deploy = {
    replicas: 3,
    resources: {},
    placement: {},
    update_config: { failure_action: 'pause', order: 'stop-first' },
  };
  const web = (image) => ({ web: service({ image, restart: 'always', deploy, ...check }) });
  const world = worldWith({ 'web:1': { health: 'healthy' }, 'web:2': { health: 'unhealthy' } });
  up(world, web('web:1'));
  up(world, web('web:2'));
  expect(serving(world)).toBe('web:1 web:1 web:2');
  world.reboot();
  world.settle(500);
  expect(serving(world)).toBe('web:1 web:1 web:2');
});

describe('after the update of a dependency was rolled back', () => {
  const behaviours = {
    'api:1': { health: 'healthy' },
    'api:2': { health: 'unhealthy' },
    tests: { exits: 0 },
  };
  const needsApi = { depends_on: dependsOn({ api: 'service_healthy' }) };
  const shop = (api, web) => ({
    api: service({ image: api, restart: 'always', ...check }),
    web: service({ image: web, restart: 'always', ...needsApi }),
    tests: service({ image: 'tests', ...needsApi }),
  });
  const testRuns = (world) => world.log.filter((one) => one === 'shop-tests-1 started').length;

  test('no new version and no one-off starts, also after a reboot, until the next deployment', () => {
    const world = worldWith(behaviours);
    up(world, shop('api:1', 'web:1'));
    expect(up(world, shop('api:2', 'web:2'))).toBe('failed');
    expect([serving(world), testRuns(world)]).toEqual(['api:1 web:1', 1]);
    world.reboot();
    world.settle();
    expect([serving(world), testRuns(world)]).toEqual(['api:1 web:1', 1]);
    expect(up(world, shop('api:1', 'web:2'))).toBe('reached');
    expect([serving(world), testRuns(world)]).toEqual(['api:1 web:2', 2]);
  });

  test('the deployment goes on once the dependency alone is repaired', () => {
    const world = worldWith({ ...behaviours, 'api:3': { health: 'healthy' } });
    up(world, shop('api:1', 'web:1'));
    up(world, shop('api:2', 'web:2'));
    const repair = file(shop('api:3', 'web:2'));
    world.up({ ...repair, options: { ...repair.options, services: ['api'] } });
    world.settle(500);
    expect(serving(world)).toBe('api:3 web:2');
  });

  test('a `service update` of the former version does not let the new dependents start', () => {
    const world = worldWith(behaviours);
    up(world, shop('api:1', 'web:1'));
    up(world, shop('api:2', 'web:2'));
    update(world, 'api', { ...shop('api:1', 'web:1').api, environment: { LOG: 'debug' } });
    expect([serving(world), testRuns(world)]).toEqual(['api:1 web:1', 1]);
    expect([up(world, shop('api:1', 'web:2')), serving(world)]).toEqual(['reached', 'api:1 web:2']);
  });

  test('the command names the failure of the dependency, and not only that of its dependents', () => {
    const world = worldWith(behaviours);
    up(world, shop('api:1', 'web:1'));
    const goal = { ...scope(['api', 'web']), goal: 'started', fromRevision: world.view.revision };
    world.up(file(shop('api:2', 'web:2')));
    for (let ticks = 0; ticks < 500 && judgeGoal(world.view, goal).kind === 'open'; ticks += 1)
      world.tick();
    expect(judgeGoal(world.view, goal).failures.map((one) => one.task.serviceName)).toContain('api');
  });

  test('`service rollback` does not bring the failed version, although it was scaled', () => {
    const world = worldWith(behaviours);
    up(world, shop('api:1', 'web:1'));
    world.up(file(shop('api:2', 'web:1')));
    world.tick();
    command(world, (view) => decideScale(view, { projectName: 'shop', replicas: { api: 2 } }));
    expect(() => serviceRollback(world.view, { projectName: 'shop', serviceName: 'api' })).toThrow(
      'nothing to roll back',
    );
  });
});

describe.for(['tests', 'tests:2'])('with %s behind an unchanged proxy', (image) => {
  const shop = (api, tests) => ({
    api: service({ image: api, restart: 'always', ...check }),
    proxy: service({
      image: 'proxy',
      restart: 'always',
      depends_on: dependsOn({ api: 'service_healthy' }),
    }),
    tests: service({ image: tests, depends_on: dependsOn({ proxy: 'service_started' }) }),
  });
  const deployed = () => {
    const healthy = { health: 'healthy' };
    const world = worldWith({
      'api:1': healthy,
      'api:2': healthy,
      sick: { health: 'unhealthy' },
      tests: { exits: 0 },
    });
    up(world, shop('api:1', 'tests'));
    world.log.length = 0;
    return world;
  };
  const haveTestsRun = (world) => world.log.some((one) => /^shop-tests-1\S* started/.test(one));

  test('the tests start when only the new version serves', () => {
    const world = deployed();
    world.up(file(shop('api:2', image)));
    for (let ticks = 0; ticks < 500 && !haveTestsRun(world); ticks += 1) world.tick();
    expect([haveTestsRun(world), serving(world).match(/api:\d/g)]).toEqual([true, ['api:2']]);
  });

  test.for([
    { restart: 'always' },
    { ports: [{ target: 80, published: '80', protocol: 'tcp', mode: 'ingress' }] },
    { 'x-ingress': [{ host: 'shop.example.com', port: 80, tls: 'off' }] },
  ])('a new site with %j starts although the update fails', (keys) => {
    const world = deployed();
    const depends_on = dependsOn({ proxy: 'service_started' });
    up(world, {
      ...shop('sick', image),
      site: service({ image: 'site', depends_on, ...networks, ...keys }),
    });
    expect(serving(world)).toContain('site');
  });

  test('after a failed update, the tests only run once it is mended', () => {
    const world = deployed();
    expect([up(world, shop('sick', image)), haveTestsRun(world)]).toEqual(['failed', false]);
    const repair = file(shop('api:2', image));
    world.up({ ...repair, options: { ...repair.options, services: ['api'] } });
    world.settle(500);
    expect(haveTestsRun(world)).toBe(true);
    expect(allOf(world.view, 'service').filter((one) => one.failedDependency != null)).toEqual([]);
  });
});

import { describe, expect, test } from 'vitest';
import { programVersion } from '../../src/base/version.ts';
import {
  decideDown,
  decideRemove,
  decideRestart,
  decideScale,
  decideStart,
  decideStop,
} from '../../src/cluster/decide/commands.ts';
import { refuseLostPorts } from '../../src/cluster/decide/docker-clients/claim-at-start.ts';
import { servicePut, withPut } from '../../src/cluster/decide/docker-clients/service-put.ts';
import { decideStack } from '../../src/cluster/decide/stack.ts';
import { patch } from '../../src/cluster/decide/draft.ts';
import { judgeGoal } from '../../src/cluster/decide/goals.ts';
import { serviceRollback } from '../../src/cluster/decide/service-change.ts';
import { isReady } from '../../src/cluster/decide/updates/readiness.ts';
import { versionOf } from '../../src/cluster/decide/versions.ts';
import { awaitedRestartsOf } from '../../src/cluster/restart.ts';
import { allOf, get } from '../../src/cluster/state/view.ts';
import { updatingOf } from '../../src/model/services/updating.ts';
import { dependsOn, deployment, service, World } from './world.ts';

// What serves after a deployment, and what starts again after one has failed.

const scope = (services = []) => ({ projectName: 'shop', services, stopGraceMs: null });
const check = { healthcheck: { test: ['CMD', 'true'] } };
const networks = { networks: { default: null } };
const file = (services, name = 'shop') =>
  deployment(services, {
    name,
    project: { networks: { default: { name: `${name}_default`, ipam: {} } } },
  });

/** The containers that have a process, as `web:2`, with their ports. */
const serving = ({ view }) =>
  allOf(view, 'task')
    .filter((task) => task.status.state === 'running' && task.desired === 'running')
    .map((task) => {
      const { image } = versionOf(get(view, 'service', task.serviceId), task).spec;
      return [image, ...task.ports.map((one) => `${one.hostIp}:${one.hostPort}`)].join('@');
    })
    .sort()
    .join(' ');

function worldWith(behaviours = {}, nodes = 1) {
  const world = new World({ daemonVersion: programVersion });
  Object.assign(world.behaviours, behaviours);
  if (nodes > 1) {
    world.join('node2', { daemonVersion: programVersion });
    world.connectNetworks();
  }
  return world;
}

/** Follows a command about these services, and returns how it ends. */
function outcome(world, services, act, projectName = 'shop') {
  const fromRevision = world.view.revision;
  act();
  const updating = updatingOf(allOf(world.view, 'service'));
  const goal = { projectName, services, goal: 'started', fromRevision, updating };
  let verdict = 'open';
  for (let ticks = 0; ticks < 500 && verdict === 'open'; ticks += 1) {
    verdict = judgeGoal(world.view, goal).kind;
    world.tick();
  }
  world.settle(500);
  return verdict;
}

function up(world, services, name = 'shop', options = {}) {
  const given = file(services, name);
  const deploy = () =>
    expect(world.up({ ...given, options: { ...given.options, ...options } }).isRefused).toBe(false);
  return outcome(world, options.services ?? Object.keys(services), deploy, name);
}

const scale = (world, replicas) =>
  outcome(world, Object.keys(replicas), () =>
    world.decide((view) => decideScale(view, { projectName: 'shop', replicas })),
  );

const start = (world, services) =>
  outcome(world, services, () => world.decide((view) => decideStart(view, scope(services)).changes));

function command(world, decide) {
  world.decide(decide);
  world.settle(500);
}

function update(world, serviceName, spec) {
  const put = servicePut(world.view, { projectName: 'shop', serviceName, spec, isForced: false });
  command(world, (view) => withPut(view, put, decideStack(view, put, world.idGenerator).changes, 1));
}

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

describe.for([
  ['one replica', {}, 1],
  ['a health check', check, 1],
  ['two replicas with a health check', { ...check, scale: 2 }, 1],
  ['two replicas on two nodes', { ...check, scale: 2 }, 2],
])('a port passes between services with %s', ([, fields, nodes]: [string, any, number]) => {
  const on = (image, published?, more = {}) => {
    const [port, host_ip] = published?.split('@') ?? [];
    const ports =
      port === undefined ? [] : [{ target: 80, published: port, ...(host_ip && { host_ip }) }];
    return service({ image, ports, ...networks, ...fields, ...more });
  };
  const afterApp = { depends_on: dependsOn({ app: 'service_started' }) };
  test.for([
    [
      'to another address',
      { app: on('app', '81') },
      { app: on('app', '81@127.0.0.1') },
      ['app@127.0.0.1:81'],
    ],
    ['to all addresses', { app: on('app', '81@127.0.0.1') }, { app: on('app', '81') }, ['app@:81']],
    [
      'to a new proxy',
      { app: on('app', '81') },
      { app: on('app'), proxy: on('proxy', '81', afterApp) },
      ['app', 'proxy@:81'],
    ],
    [
      'in a swap',
      { app: on('app', '81'), proxy: on('proxy', '82') },
      { app: on('app', '82'), proxy: on('proxy', '81') },
      ['app@:82', 'proxy@:81'],
    ],
    [
      'back from a proxy that depends on its heir',
      { app: on('app'), proxy: on('proxy', '81', afterApp) },
      { app: on('app', '81'), proxy: on('proxy', '82', afterApp) },
      ['app@:81', 'proxy@:82'],
    ],
  ] as const)('%s', ([, before, after, expected]) => {
    const health = fields.healthcheck && { health: 'healthy' };
    const world = worldWith({ app: health, proxy: health }, nodes);
    up(world, before);
    const hostsOf = () =>
      new Set(
        allOf(world.view, 'task')
          .filter((one) => one.status.state === 'running' && one.serviceName === 'app')
          .flatMap((one) => one.ports.filter((port) => port.hostPort === 81).map((port) => port.hostIp)),
      );
    world.onCommit = () => expect(hostsOf().size).toBeLessThan(2);
    expect(up(world, after)).toBe('reached');
    expect(serving(world)).toBe(expected.flatMap((one) => Array(fields.scale ?? 1).fill(one)).join(' '));
  });
});

test('a service keeps serving if the port that it is to get stays with a failed update', () => {
  const on = (image, published) => service({ image, ...networks, ports: [{ target: 80, published }] });
  const world = worldWith({ bad: { exits: 1 } });
  up(world, { api: on('api:1', '80'), web: on('web:1', '81') });
  const depends_on = dependsOn({ migrate: 'service_completed_successfully' });
  const next = {
    migrate: service({ image: 'bad' }),
    api: service({ image: 'api:2', ...networks, depends_on }),
    web: on('web:2', '80'),
  };
  expect([up(world, next), serving(world)]).toEqual(['failed', 'api:1@:80 web:1@:81']);
});

test.for([
  ['a sibling', {}],
  ['a sibling that depends on it', { depends_on: dependsOn({ web: 'service_started' }) }],
])('a stopped service gets its port back from %s', ([, fields]) => {
  const ports = [{ target: 80, published: '81' }];
  const shop = (owner) => ({
    web: service({ image: 'web', ...networks, ...(owner === 'web' && { ports }) }),
    api: service({ image: 'api', ...networks, ...fields, ...(owner === 'api' && { ports }) }),
  });
  const world = worldWith();
  up(world, shop('web'));
  command(world, (view) => decideStop(view, scope(['web'])));
  up(world, shop('api'), 'shop', { services: ['api'], noDeps: true });
  expect([up(world, shop('web')), serving(world)]).toEqual(['reached', 'api web@:81']);
});

describe('the port of a sibling', () => {
  const on = (image, published) => service({ image, ...networks, ports: [{ target: 80, published }] });
  test.for([
    ['is refused', {}, true],
    ['is not refused if the container stays as it is', { noRecreate: true }, false],
    ['is not refused if nothing starts', { noStart: true }, false],
  ] as const)('%s', ([, options, isRefused]) => {
    const world = worldWith();
    up(world, { api: on('api', '81'), web: on('web', '82') });
    const given = file({ api: on('api', '82'), web: on('web', '81') });
    const asked = { ...given, options: { ...given.options, services: ['web'], ...options } };
    expect(world.up(asked).isRefused).toBe(isRefused);
  });
});

test('a one-off container does not wait for a stopped service of a stack', () => {
  const world = worldWith();
  const deploy = { resources: {}, placement: {}, labels: { 'com.docker.stack.namespace': 'shop' } };
  const db = service({ image: 'db', deploy });
  up(world, { db });
  command(world, (view) => decideStop(view, scope()));
  const given = file({ db, 'job-run-1': service({ depends_on: dependsOn({ db: 'service_started' }) }) });
  const options = { ...given.options, services: ['job-run-1'] };
  const { services } = world.up({ ...given, options, run: { service: 'job-run-1', of: 'job' } });
  expect(services).toEqual(['job-run-1']);
});

test.for([
  ['`compose up`', {}, 'warning'],
  ['a push, which may be one of staging', { commit: 'abc' }, 'error'],
])('the network of another application meets %s', ([, more, severity]) => {
  const world = worldWith();
  const services = { db: service(networks) };
  up(world, services);
  const { project } = file(services);
  const given = deployment(services, { name: 'staging', project: { networks: project.networks } });
  expect(world.up({ ...given, ...more }).diagnostics).toMatchObject([
    { code: 'CLUSTER_NAME_IN_USE', severity },
  ]);
});

test.for([
  [true, 'failed', ''],
  [false, 'reached', 'web'],
])('`up` ends if a dependency keeps crashing, with required: %s', ([required, verdict, served]) => {
  const world = worldWith({ db: { exits: 3 } });
  const depends_on = { db: { condition: 'service_healthy', required } };
  const services = {
    db: service({ image: 'db', restart: 'always', ...check }),
    web: service({ image: 'web', depends_on }),
  };
  expect([up(world, services), serving(world)]).toEqual([verdict, served]);
});

test.for([
  [undefined, 7],
  ['10s', 7],
  ['2m', 11],
])('with a start_period of %s, `up` waits for %d restarts of a dependency', ([start_period, count]) => {
  expect(awaitedRestartsOf({ healthcheck: { start_period } })).toBe(count);
});

test('a dependency that was unwell for a while holds no new replica of a running service', () => {
  const db = service({ image: 'db', ...check });
  const world = worldWith({ db: { health: 'healthy' } });
  up(world, { db, web: service({ image: 'web', depends_on: dependsOn({ db: 'service_healthy' }) }) });
  update(world, 'db', { ...db, environment: { A: '1' } });
  world.behaviours.db = { health: 'unhealthy' };
  world.settle(500);
  expect(scale(world, { web: 2 })).toBe('failed');
  world.behaviours.db = { health: 'healthy' };
  world.settle(500);
  expect(serving(world)).toBe('db web web');
});

test.for([
  [{}, true],
  [check, false],
  [{ 'x-ingress': [{ host: 'shop.test', port: 80 }] }, false],
])(
  'after exit code 0 and before a late restart, a container with %j is ready: %s',
  ([keys, expected]) => {
    const spec = service({ ...keys, deploy: { restart_policy: { delay: '60s' } } });
    const task = { desired: 'running', status: { state: 'restarting', exitCode: 0 } };
    expect(isReady(task, { spec })).toBe(expected);
  },
);

test('`start` is refused while another application has the port', () => {
  const web = (image) => ({
    web: service({ image, ...networks, ports: [{ target: 80, published: '81' }] }),
  });
  const world = worldWith();
  up(world, web('old'));
  command(world, (view) => decideStop(view, scope()));
  const decide = () => refuseLostPorts(world.view, decideStart(world.view, scope()).changes);
  expect(decide).not.toThrow();
  up(world, web('live'), 'live');
  expect(decide).toThrow('port 81/tcp is published by live-web-1');
});

test.for(['a', 'z'])(
  'after a reboot, a stopped application leaves its port to %s, which has served',
  (name) => {
    const ports = [{ target: 80, published: '81' }];
    const web = (image) => ({ web: service({ image, restart: 'always', ...networks, ports }) });
    const world = worldWith();
    up(world, web('old'));
    command(world, (view) => decideStop(view, scope()));
    up(world, web('live'), name);
    world.reboot();
    world.settle();
    expect(serving(world)).toBe('live@:81');
    expect(world.task('shop-web-1').desired).toBe('stopped');
  },
);

test('a reboot restarts a service although the engine has forgotten its last start', () => {
  const world = worldWith();
  const web = service({
    image: 'web',
    restart: 'always',
    depends_on: dependsOn({ db: 'service_started' }),
  });
  up(world, { db: service({ image: 'db' }), web });
  world.reboot();
  for (const body of world.sim.bodies.values())
    Object.assign(body, { state: 'created', exitCode: null, startedMs: null });
  world.settle();
  expect(serving(world)).toBe('web');
});

test('a container leaves a node that has lost the label which it needs', () => {
  const world = worldWith({}, 2);
  const label = (nodeId, labels) =>
    command(world, (view) => [patch(get(view, 'node', nodeId), { labels })]);
  label('node1', { zone: 'a' });
  const deploy = { resources: {}, placement: { constraints: ['node.labels.zone==a'] } };
  up(world, { web: service({ deploy, ...networks }) });
  label('node1', {});
  expect(serving(world)).toBe('busybox');
  label('node2', { zone: 'a' });
  expect(allOf(world.view, 'task').map((one) => [one.nodeId, one.status.state])).toEqual([
    ['node2', 'running'],
  ]);
});

test.for(['service_started', 'service_healthy'] as const)(
  'a reboot restarts a service although it leaves its dependency stopped: %s',
  (condition) => {
    const world = worldWith({ db: { health: 'healthy' } });
    const web = service({ image: 'web', restart: 'always', depends_on: dependsOn({ db: condition }) });
    up(world, { db: service({ image: 'db', ...check }), web });
    world.reboot();
    world.settle();
    expect(serving(world)).toBe('web');
  },
);

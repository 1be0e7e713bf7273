import { describe, expect, test } from 'vitest';
import { decideStart, decideStop } from '../../src/cluster/decide/commands.ts';
import { refuseLostPorts } from '../../src/cluster/decide/docker-clients/claim-at-start.ts';
import { patch } from '../../src/cluster/decide/draft.ts';
import { isReady } from '../../src/cluster/decide/updates/readiness.ts';
import { awaitedRestartsOf } from '../../src/cluster/restart.ts';
import { allOf, get } from '../../src/cluster/state/view.ts';
import { dependsOn, deployment, service } from './world.ts';
import {
  scope,
  check,
  networks,
  file,
  serving,
  worldWith,
  up,
  scale,
  command,
  update,
} from './deployments-rig.ts';

// What serves after a deployment, and what starts again after one has failed.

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
  test.for(['app', 'proxy'])('in a swap, which restarts a dependent of %s', (name) => {
    const health = fields.healthcheck && { health: 'healthy' };
    const world = worldWith({ app: health, proxy: health }, nodes);
    const depends_on = dependsOn({ [name]: 'service_started' }, { restart: true });
    const worker = service({ image: 'worker', depends_on, ...networks });
    up(world, { app: on('app', '81'), proxy: on('proxy', '82'), worker });
    const { startedMs } = world.task('shop-worker-1').status;
    expect(up(world, { app: on('app', '82'), proxy: on('proxy', '81'), worker })).toBe('reached');
    const { status } = world.task('shop-worker-1');
    expect([status.state, status.startedMs > startedMs]).toEqual(['running', true]);
  });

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

test.for([
  ['a push', { commit: 'abc' }, ['CLUSTER_ORPHANS']],
  ['`compose up`', {}, []],
])(
  'a service that has got an inactive profile stays after %s',
  ([, more, codes]: [string, any, string[]]) => {
    const world = worldWith();
    up(world, { web: service(), admin: service() });
    const given = { ...file({ web: service() }), disabledServices: ['admin'], ...more };
    const { diagnostics } = world.up({ ...given, options: { ...given.options, removeOrphans: true } });
    expect(diagnostics.map((one) => one.code)).toEqual(codes);
    expect(world.task('shop-admin-1').desired).toBe('running');
  },
);

test('a one-off container does not wait for a stopped service of a stack, and removes none as an orphan', () => {
  const world = worldWith();
  const deploy = { resources: {}, placement: {}, labels: { 'com.docker.stack.namespace': 'shop' } };
  const db = service({ image: 'db', deploy });
  up(world, { db, web: service({ deploy }) });
  command(world, (view) => decideStop(view, scope()));
  const given = file({ db, 'job-run-1': service({ depends_on: dependsOn({ db: 'service_started' }) }) });
  const options = { ...given.options, services: ['job-run-1'], removeOrphans: true };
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

describe('after a reboot', () => {
  const db = service({ image: 'db', restart: 'always', ...check });
  const web = service({ image: 'web', restart: 'always' });
  const withDb = { db, web: { ...web, depends_on: dependsOn({ db: 'service_healthy' }) } };
  const servingAfterReboot = (world) => {
    world.reboot();
    world.settle();
    return serving(world);
  };

  test.for([
    ['is unhealthy', { health: 'unhealthy' }, 'db web'],
    ['is refused', { rejects: true }, 'web'],
  ] as const)('a service starts although a newer dependency %s', ([, behaviour, expected]) => {
    const world = worldWith({ db: behaviour });
    up(world, { web });
    world.tick();
    expect(up(world, withDb)).toBe('failed');
    expect([servingAfterReboot(world), servingAfterReboot(world)]).toEqual([expected, expected]);
  });

  test('a service waits for an older dependency that is refused, as it is until its disk is mounted', () => {
    const world = worldWith({ db: { rejects: true } });
    up(world, { db });
    up(world, withDb, 'shop', { services: ['web'], noDeps: true });
    expect([serving(world), servingAfterReboot(world)]).toEqual(['web', '']);
  });

  test('a service waits for a database that is unhealthy while it recovers', () => {
    const world = worldWith({ db: { health: 'healthy' } });
    up(world, withDb);
    world.behaviours['db'] = { health: 'unhealthy' };
    expect(servingAfterReboot(world)).toBe('db');
    world.behaviours['db'] = { health: 'healthy' };
    world.settle();
    expect(serving(world)).toBe('db web');
  });
});

test('a deployment ends if a service has passed its port to a dependency that then fails', () => {
  const world = worldWith({ proxy: { health: 'unhealthy' } });
  const ports = [{ target: 80, published: '81' }];
  up(world, { app: service({ image: 'app', ports, ...networks }) });
  const depends_on = dependsOn({ proxy: 'service_healthy' });
  const services = {
    app: service({ image: 'app', depends_on, ...networks }),
    proxy: service({ image: 'proxy', ports, ...networks, ...check }),
  };
  expect(up(world, services)).toBe('failed');
});

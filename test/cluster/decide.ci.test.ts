import { describe, expect, test } from 'vitest';
import { decideStart, decideStop } from '../../src/cluster/decide/commands.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import { assignmentOf } from './assignment-of.ts';
import { standaloneProject } from '../../src/model/standalone.ts';
import { dependsOn, deployment, service, World } from './world.ts';
import { deployed, events, stack } from './shop.ts';

describe('up', () => {
  test('creates everything at once, and starts it in dependency order', () => {
    const world = new World();
    world.behaviours['db'] = { health: 'starting' };
    world.behaviours['migrate'] = { exits: 0 };
    world.up(deployment(stack));
    world.settle();
    expect(world.show()).toBe(
      'db-1 running/running\nmigrate-1 prepared/prepared\nweb-1 prepared/prepared',
    );
    world.behaviours['db'] = { health: 'healthy' };
    world.settle();
    expect(world.show()).toBe(
      'db-1 running/running\nmigrate-1 stopped/exited done\nweb-1 running/running',
    );
    expect(events(world).filter((line) => !line.includes('created'))).toEqual([
      'shop-db-1 started',
      'shop-migrate-1 started',
      'shop-migrate-1 exits 0',
      'shop-web-1 started',
    ]);
  });

  test('changes nothing the second time', () => {
    const lasting = { db: stack.db, web: service({ depends_on: dependsOn({ db: 'service_healthy' }) }) };
    const world = deployed(lasting as never);
    const before = world.log.length;
    const { revision } = world.view;
    const decision = world.up(deployment(lasting));
    expect(decision.changes).toEqual([]);
    world.settle();
    expect(events(world, before)).toEqual([]);
    expect(allOf(world.view, 'task').every((one) => one.version <= revision)).toBe(true);
  });

  test('replaces changed containers (stop first), and completed ones if their definition changes', () => {
    const world = deployed();
    const before = world.log.length;
    world.up(deployment({ ...stack, migrate: service({ ...stack.migrate, command: ['new'] }) }));
    world.settle();
    expect(events(world, before)).toEqual([
      'shop-migrate-1 removed',
      'shop-migrate-1 created',
      'shop-migrate-1 started',
      'shop-migrate-1 exits 0',
    ]);
    expect(world.task('shop-web-1')?.status.state).toBe('running');
  });

  test("keeps the old container running if the new image can't be pulled", () => {
    const world = deployed({ ...stack, db: service({ restart: 'always' }) });
    world.behaviours['db'] = { rejects: true, health: 'healthy' };
    world.up(deployment({ ...stack, db: service({ image: 'nowhere' }) }));
    world.settle();
    expect(world.show()).toContain('db-1 running/running');
    const db = allOf(world.view, 'service').find((one) => one.name === 'db');
    expect(db?.spec.image).toBe('busybox');
    expect(db?.update).toMatchObject({
      state: 'rollback_completed',
      message: 'container shop-db-1 could not be started: no such image',
    });
  });

  test('depends_on.restart stops the dependent before its dependency is replaced, and starts it afterwards', () => {
    const tied = {
      db: service(),
      web: service({ depends_on: dependsOn({ db: 'service_started' }, { restart: true }) }),
    };
    const world = deployed(tied as never);
    const before = world.log.length;
    world.up(deployment({ ...tied, db: service({ command: ['new'] }) }));
    world.settle();
    expect(events(world, before)).toEqual([
      'shop-web-1 stopped',
      'shop-db-1 stopped',
      'shop-db-1 removed',
      'shop-db-1 created',
      'shop-db-1 started',
      'shop-web-1 started',
    ]);
  });

  test.for([
    ['--force-recreate', { forceRecreate: true }],
    ['--renew-anon-volumes', { renewAnonVolumes: true }],
  ] as const)('%s recreates everything, and completed jobs run again', ([, options]) => {
    const world = deployed();
    const before = world.log.length;
    world.up(deployment(stack, { options }));
    world.settle();
    expect(events(world, before).filter((line) => line.includes('created'))).toHaveLength(3);
    expect(events(world, before)).toContain('shop-migrate-1 exits 0');
  });

  test('runs completed jobs again in the same container, and does not touch running ones', () => {
    const world = deployed();
    const before = world.log.length;
    world.up(deployment(stack));
    expect(world.show()).toBe('db-1 running/running\nmigrate-1 prepared/exited\nweb-1 running/running');
    world.settle();
    expect(events(world, before)).toEqual(['shop-migrate-1 started', 'shop-migrate-1 exits 0']);
    expect(world.show()).toBe(
      'db-1 running/running\nmigrate-1 stopped/exited done\nweb-1 running/running',
    );
  });

  test('a replaced container waits for the new run of its dependency', () => {
    const world = deployed();
    const before = world.log.length;
    world.up(deployment({ ...stack, web: service({ ...stack.web, command: ['new'] }) }));
    world.settle();
    expect(events(world, before)).toEqual([
      'shop-migrate-1 started',
      'shop-migrate-1 exits 0',
      'shop-web-1 stopped',
      'shop-web-1 removed',
      'shop-web-1 created',
      'shop-web-1 started',
    ]);
  });

  test.for([
    [{ services: ['web'] }, ['shop-migrate-1 started', 'shop-migrate-1 exits 0']],
    [{ services: ['web'], noDeps: true }, []],
    [{ services: ['db'] }, []],
    [{ noStart: true }, []],
    [{ noRecreate: true }, ['shop-migrate-1 started', 'shop-migrate-1 exits 0']],
  ] as const)('%j only runs the completed jobs that it selects', ([options, expected]) => {
    const world = deployed();
    const before = world.log.length;
    world.up(deployment(stack, { options }));
    world.settle();
    expect(events(world, before)).toEqual(expected);
  });

  test('a job that now fails blocks new dependents, but not running ones', () => {
    const world = deployed();
    world.behaviours['migrate'] = { exits: 1 };
    world.up(
      deployment({
        ...stack,
        late: service({ depends_on: dependsOn({ migrate: 'service_completed_successfully' }) }),
      }),
    );
    world.settle();
    expect(world.show()).toBe(
      'db-1 running/running\nlate-1 prepared/prepared CLUSTER_DEPENDENCY_FAILED\nmigrate-1 running/exited\nweb-1 running/running',
    );
  });

  test('if a job fails, its dependents keep running with the old version, and the new one has the error', () => {
    const world = deployed();
    const changed = deployment({ ...stack, web: service({ ...stack.web, command: ['new'] }) });
    world.behaviours['migrate'] = { exits: 1 };
    world.up(changed);
    world.settle();
    expect(world.show()).toBe(
      'db-1 running/running\nmigrate-1 running/exited\nweb-1 fetched/fetched CLUSTER_DEPENDENCY_FAILED\nweb-1 running/running',
    );
    world.behaviours['migrate'] = { exits: 0 };
    world.up(changed);
    world.settle();
    expect(world.show()).toBe(
      'db-1 running/running\nmigrate-1 stopped/exited done\nweb-1 running/running',
    );
  });

  test('starts stopped, failed and completed containers', () => {
    const world = deployed({ ...stack, job: service() } as never);
    world.decide((view) => decideStop(view, { projectName: 'shop', services: [], stopGraceMs: null }));
    world.settle();
    expect(world.show()).toBe(
      'db-1 stopped/exited\njob-1 stopped/exited\nmigrate-1 stopped/exited done\nweb-1 stopped/exited',
    );
    const before = world.log.length;
    world.up(deployment({ ...stack, job: service() }));
    world.settle();
    expect(events(world, before)).toEqual([
      'shop-db-1 started',
      'shop-job-1 started',
      'shop-migrate-1 started',
      'shop-migrate-1 exits 0',
      'shop-web-1 started',
    ]);
  });

  test('reports orphans, and removes them if requested', () => {
    const world = deployed();
    const told = world.up(deployment({ db: stack.db }));
    expect(told.diagnostics.map((one) => one.code)).toEqual(['CLUSTER_ORPHANS']);
    world.up(deployment({ db: stack.db }, { options: { removeOrphans: true } }));
    world.settle();
    expect(world.show()).toBe('db-1 running/running');
  });

  test('if a container_name is in use, the error says by whom and how to free it', () => {
    const named = service({ container_name: 'the-one' });
    const world = new World();
    world.up(deployment({ old: named, other: service() }));
    world.settle();
    const refusalOf = (next: ReturnType<typeof deployment>): unknown[] =>
      world
        .up(next)
        .diagnostics.filter((one) => one.severity === 'error')
        .map((one) => [one.code, one.path, one.message, one.hint]);
    expect(refusalOf(deployment({ new: named, other: service() }))).toEqual([
      [
        'CLUSTER_NAME_IN_USE',
        'services.new.container_name',
        'service new: the container name the-one is taken by a container of service old, which is no longer in the compose file',
        expect.stringContaining('--remove-orphans'),
      ],
    ]);
    expect(refusalOf(deployment({ run: named }, { name: standaloneProject('1') }))).toEqual([
      [
        'CLUSTER_NAME_IN_USE',
        'services.run.container_name',
        'the container name the-one is taken by a container of service old of application shop',
        'choose another name, or free this one: flotilla compose -p shop down old',
      ],
    ]);
    const waiting = service({ depends_on: { new: { condition: 'service_started', required: true } } });
    expect(refusalOf(deployment({ old: waiting, new: named }))).toEqual([
      [
        'CLUSTER_NAME_IN_USE',
        'services.new.container_name',
        expect.stringContaining('service old of this application'),
        expect.stringContaining('flotilla compose up -d --no-deps old'),
      ],
    ]);
    expect(refusalOf(deployment({ new: named }, { name: 'rival' }))).toEqual([
      [
        'CLUSTER_NAME_IN_USE',
        'services.new.container_name',
        expect.stringContaining('service old of application shop'),
        expect.stringContaining('flotilla compose -p shop down old'),
      ],
    ]);
    expect(world.show()).toBe('other-1 running/running\nthe-one running/running');
  });

  test('a renamed service gets its container_name once the old container is removed', () => {
    const named = service({ container_name: 'the-one' });
    const world = new World();
    world.up(deployment({ old: named }));
    world.settle();
    const before = world.log.length;
    world.up(deployment({ new: named }, { options: { removeOrphans: true } }));
    world.settle();
    expect(
      allOf(world.view, 'task').map(
        (one) => `${one.containerName} ${one.serviceName} ${one.status.state}`,
      ),
    ).toEqual(['the-one new running']);
    expect(events(world, before)).toEqual([
      'the-one stopped',
      'the-one removed',
      'the-one created',
      'the-one started',
    ]);
  });

  test('--no-start creates containers without starting them', () => {
    const world = deployed(stack, { options: { noStart: true } });
    expect(world.show()).toBe(
      'db-1 stopped/prepared\nmigrate-1 stopped/prepared\nweb-1 stopped/prepared',
    );
    world.decide((view) => decideStart(view, { projectName: 'shop', services: [] }).changes);
    world.settle();
    expect(world.show()).toBe(
      'db-1 running/running\nmigrate-1 stopped/exited done\nweb-1 running/running',
    );
  });

  test('a selected service is only deployed with its dependencies', () => {
    const world = deployed({ ...stack, other: service() } as never, {
      options: { services: ['migrate'] },
    });
    expect(world.show()).toBe('db-1 running/running\nmigrate-1 stopped/exited done');
  });

  test('reports all errors at once, and changes nothing', () => {
    const world = new World();
    const decision = world.up(
      deployment(
        {
          a: service({ gpus: [{ count: 1 }], networks: { out: null } }),
          b: service({ runtime: 'x', network_mode: 'weird' }),
        },
        {
          options: { services: ['a', 'b', 'c'] },
          project: { networks: { out: { external: true, name: 'out', ipam: {} } } },
        },
      ),
    );
    expect(decision.isRefused).toBe(true);
    expect(decision.diagnostics.map((one) => [one.code, one.path])).toEqual(
      expect.arrayContaining([
        ['CLUSTER_KEY_REFUSED', 'services.a.gpus'],
        ['CLUSTER_KEY_REFUSED', 'services.b.runtime'],
        ['CLUSTER_KEY_REFUSED', 'services.b.network_mode'],
        ['CLUSTER_NETWORK_NOT_FOUND', 'networks.out'],
        ['CLUSTER_SERVICE_NOT_FOUND', undefined],
      ]),
    );
    expect(allOf(world.view, 'service')).toEqual([]);
  });
});

describe('a failing dependency', () => {
  test.for([
    ['exits with 1', { exits: 1 }, 'service "migrate" didn\'t complete successfully: exit 1'],
    [
      'can not be made',
      { rejects: true },
      'container shop-migrate-1 could not be started: no such image',
    ],
  ] as const)('the error of the dependent names a dependency that %s', ([, behaviour, reason]) => {
    const world = new World();
    world.behaviours['db'] = { health: 'healthy' };
    world.behaviours['migrate'] = behaviour;
    world.up(deployment(stack));
    world.settle();
    expect(world.task('shop-web-1')).toMatchObject({
      desired: 'prepared',
      status: {
        error: { code: 'CLUSTER_DEPENDENCY_FAILED', message: `dependency failed to start: ${reason}` },
      },
    });
  });

  test('blocks its dependents while it is unhealthy', () => {
    const world = new World();
    world.behaviours['db'] = { health: 'unhealthy' };
    world.behaviours['migrate'] = { exits: 0 };
    world.up(deployment(stack));
    world.settle();
    // The output of a health check is not in the logs.
    expect(world.task('shop-migrate-1')?.status.error).toMatchObject({
      message: 'dependency failed to start: container shop-db-1 is unhealthy',
      hint: expect.stringContaining("flotilla inspect -f '{{json .State.Health}}' shop-db-1"),
    });
    expect(world.task('shop-web-1')?.status.error?.code).toBe('CLUSTER_DEPENDENCY_FAILED');
    world.behaviours['db'] = { health: 'healthy' };
    world.settle();
    expect(world.task('shop-web-1')).toMatchObject({ desired: 'running', status: { error: null } });
  });

  // With `disable` in an override, the `test` of the base file is still there.
  test.for([
    ['is not there', undefined],
    ['is disabled', { test: ['CMD', 'true'], disable: true }],
    ['is NONE', { test: ['NONE'] }],
  ] as const)('a health check that %s is never waited for', ([, healthcheck]) => {
    const world = new World();
    const db =
      healthcheck === undefined
        ? service()
        : service({ healthcheck: { ...healthcheck, test: [...healthcheck.test] } });
    world.up(deployment({ db, web: service({ depends_on: dependsOn({ db: 'service_healthy' }) }) }));
    world.settle();
    expect(world.task('shop-web-1')?.status.error).toMatchObject({
      code: 'CLUSTER_DEPENDENCY_FAILED',
      message: expect.stringContaining('container shop-db-1 has no healthcheck configured'),
      hint: expect.stringContaining('service db'),
    });
  });

  test('is ignored if it is not required', () => {
    const world = new World();
    world.behaviours['job'] = { exits: 1 };
    world.up(
      deployment({
        job: service(),
        web: service({
          depends_on: dependsOn({ job: 'service_completed_successfully' }, { required: false }),
        }),
      }),
    );
    world.settle();
    expect(world.task('shop-web-1')?.status.state).toBe('running');
  });
});

test('a secret with new content is a new object, and recreates its users', () => {
  const services = { web: service({ secrets: [{ source: 'key' }] }) };
  const project = { secrets: { key: { file: './key' } } };
  const world = deployed(services as never, { project, secretData: { key: btoa('one') } });
  const [first] = allOf(world.view, 'secret');
  const before = world.log.length;
  world.up(deployment(services, { project, secretData: { key: btoa('two') } }));
  world.settle();
  expect(events(world, before)).toEqual([
    'shop-web-1 stopped',
    'shop-web-1 removed',
    'shop-web-1 created',
    'shop-web-1 started',
  ]);
  world.up(deployment(services, { project, secretData: { key: btoa('three') } }));
  world.settle();
  // The content in all recent revisions is kept for rollbacks.
  const left = allOf(world.view, 'secret').map((one) => one.id);
  expect(left).toHaveLength(3);
  expect(left).toContain(first?.id);
});

test('a second change before the end of the rollout keeps the definition of the running version', () => {
  const version = (image: string, more = {}): Record<string, ReturnType<typeof service>> => ({
    db: service(),
    web: service({
      image,
      restart: 'always',
      depends_on: dependsOn({ db: 'service_healthy' }),
      ...more,
    }),
  });
  const world = new World();
  world.behaviours['db'] = { health: 'healthy' };
  world.up(deployment(version('web:1')));
  world.settle();
  world.behaviours['db'] = { health: 'starting' };
  world.up(deployment({ ...version('web:2'), db: service({ image: 'db:2' }) }));
  world.settle();
  world.up(deployment({ ...version('web:3'), db: service({ image: 'db:2' }) }));
  world.settle();
  const running = assignmentOf(world.view, 'node1').tasks.find(
    (one) => one.task.serviceName === 'web' && one.task.status.state === 'running',
  );
  expect(running?.spec).toMatchObject({ image: 'web:1', restart: 'always' });
  world.behaviours['db'] = { health: 'healthy' };
  world.settle();
  const web = allOf(world.view, 'service').find((one) => one.name === 'web');
  expect([web?.spec.image, web?.previous?.spec.image, web?.versions]).toEqual(['web:3', 'web:1', []]);
});

test('a container that shares a namespace is recreated with the owner of the namespace', () => {
  const services = { vpn: service(), app: service({ network_mode: 'service:vpn' }) };
  const world = deployed(services as never);
  expect(world.task('shop-app-1')?.joins).toEqual([world.task('shop-vpn-1')?.containerId]);
  world.up(deployment({ ...services, vpn: service({ command: ['new'] }) }));
  world.settle();
  expect(world.show()).toBe('app-1 running/running\nvpn-1 running/running');
  expect(world.task('shop-app-1')?.joins).toEqual([world.task('shop-vpn-1')?.containerId]);
});

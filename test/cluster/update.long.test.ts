import { describe, expect, test } from 'vitest';
import { decideScale } from '../../src/cluster/decide/commands.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import { presentUpdate } from '../../src/cluster/decide/update.ts';
import type { Service, UpdateConfig } from '../../src/model/project.ts';
import { fc } from '../property.ts';
import { course, starts, updated, web } from './update-course.ts';
import { type Behaviour, dependsOn, deployment, service, World } from './world.ts';

describe('the update order', () => {
  test('is start-first for a service with a health check, and the new container finally gets the name', () => {
    const { world, log } = course(web('web:1'), web('web:2'));
    expect(log).toEqual([
      'shop-web-1-next created',
      'shop-web-1-next started',
      'shop-web-1 stopped',
      'shop-web-1 removed',
      'shop-web-1-next is now shop-web-1',
    ]);
    expect(world.show()).toBe('web-1 running/running');
    const [task] = allOf(world.view, 'task');
    expect(task?.attachments[0]?.aliases).toContain('shop-web-1');
    expect(task?.attachments[0]?.aliases).not.toContain('shop-web-1-next');
    expect(updated(world).update).toMatchObject({ state: 'completed', total: 1, failures: [] });
  });

  const stopFirst = [
    'shop-web-1 stopped',
    'shop-web-1 removed',
    'shop-web-1 created',
    'shop-web-1 started',
  ];

  test.for<[string, Partial<Service>, Behaviour]>([
    ['without a health check', { healthcheck: { disable: true } }, {}],
    [
      'with a volume that it writes to',
      { volumes: [{ type: 'bind', source: '/srv', target: '/data' }] },
      {},
    ],
    ['with a volume that its image declares', {}, { hasVolumes: true, health: 'healthy' }],
    ['with a fixed address', { networks: { default: { mac_address: '02:42:ac:11:00:05' } } }, {}],
    ['with a network of the host', { network_mode: 'host' }, {}],
    [
      'that says so',
      { deploy: { resources: {}, placement: {}, update_config: { order: 'stop-first' } } },
      {},
    ],
  ])('of one %s is stop-first', ([, more, behaviour]) => {
    const health = more.healthcheck === undefined ? { health: 'healthy' as const } : {};
    expect(
      course(web('web:1', more), web('web:2', more), { web: { ...health, ...behaviour } }).log,
    ).toEqual(stopFirst);
  });

  test('is that of the file, if specified, even with a writable volume', () => {
    const more: Partial<Service> = { volumes: [{ type: 'bind', source: '/srv', target: '/data' }] };
    const config: UpdateConfig = { order: 'start-first' };
    expect(course(web('web:1', more, config), web('web:2', more, config)).log[0]).toBe(
      'shop-web-1-next created',
    );
  });
});

test('an update restarts services that depend on the updated one with `restart: true`', () => {
  const dependent = service({ depends_on: dependsOn({ web: 'service_healthy' }, { restart: true }) });
  const { log } = course({ ...web('web:1'), proxy: dependent }, { ...web('web:2'), proxy: dependent });
  expect(log).toEqual([
    'shop-web-1-next created',
    'shop-web-1-next started',
    'shop-proxy-1 stopped',
    'shop-web-1 stopped',
    'shop-proxy-1 started',
    'shop-web-1 removed',
    'shop-web-1-next is now shop-web-1',
  ]);
});

describe('updating several containers', () => {
  test('replaces as many at a time as `parallelism` allows', () => {
    const one = course(web('web:1', { scale: 4 }), web('web:2', { scale: 4 })).log;
    expect(starts(one)).toEqual([
      '1-next started',
      '1 stopped',
      '2-next started',
      '2 stopped',
      '3-next started',
      '3 stopped',
      '4-next started',
      '4 stopped',
    ]);
    const two = course(web('web:1', { scale: 4 }), web('web:2', { scale: 4 }, { parallelism: 2 })).log;
    expect(starts(two).slice(0, 4)).toEqual([
      '1-next started',
      '2-next started',
      '1 stopped',
      '2 stopped',
    ]);
    const all = course(web('web:1', { scale: 4 }), web('web:2', { scale: 4 }, { parallelism: 0 })).log;
    expect(starts(all).slice(0, 4)).toEqual([
      '1-next started',
      '2-next started',
      '3-next started',
      '4-next started',
    ]);
  });

  test('waits for `delay` before the next one, and for `monitor` at the end', () => {
    const world = new World();
    world.behaviours['web'] = { health: 'healthy' };
    world.up(deployment(web('web:1', { scale: 2 })));
    world.settle();
    const fromMs = world.nowMs;
    world.up(deployment(web('web:2', { scale: 2 }, { delay: '10s', monitor: '7s' })));
    world.settle(2000);
    const { update } = updated(world);
    expect(update?.state).toBe('completed');
    expect((update?.endedMs ?? 0) - fromMs).toBeGreaterThanOrEqual(17_000);
    expect((update?.endedMs ?? 0) - fromMs).toBeLessThan(19_000);
  });
});

describe('if a new container fails', () => {
  const bad = { 'web:2': { health: 'unhealthy' as const } };
  const images = (world: World): string[] =>
    allOf(world.view, 'task')
      .map(({ containerName, specHash, status }) => {
        const versions = [updated(world), updated(world).previous];
        const image = versions.find((one) => one?.specHash === specHash)?.spec.image ?? '?';
        return `${containerName.slice(5)} ${image} ${status.state}`;
      })
      .sort();

  test('the old one keeps running, and the service returns to its previous version', () => {
    const { world, log } = course(web('web:1', { scale: 2 }), web('web:2', { scale: 2 }), bad);
    expect(log).toEqual([
      'shop-web-1-next created',
      'shop-web-1-next started',
      'shop-web-1-next stopped',
      'shop-web-1-next removed',
    ]);
    expect(images(world)).toEqual(['web-1 web:1 running', 'web-2 web:1 running']);
    expect(updated(world).spec.image).toBe('web:1');
    expect(updated(world).update).toMatchObject({
      state: 'rollback_completed',
      message: 'container shop-web-1-next is unhealthy',
    });
  });

  test.for<[name: string, before: number, after: number]>([
    ['fewer', 3, 1],
    ['more', 1, 3],
  ])('the service also returns to its previous number of containers: %s', ([, before, after]) => {
    const { world } = course(web('web:1', { scale: before }), web('web:2', { scale: after }), bad);
    const all = Array.from({ length: before }, (_, index) => `web-${index + 1} web:1 running`);
    expect(images(world)).toEqual(all);
    expect(updated(world)).toMatchObject({ replicas: before, spec: { scale: before } });
  });

  test('the service keeps the number that `scale` has set since, or had set before', () => {
    const world = new World();
    world.behaviours['web'] = { health: 'healthy' };
    world.behaviours['web:2'] = { health: 'starting' };
    const scale = (replicas: number): void => {
      world.decide((view) => decideScale(view, { projectName: 'shop', replicas: { web: replicas } }));
    };
    const fail = (): void => {
      world.behaviours['web:2'] = { health: 'unhealthy' };
      world.settle(2000);
      expect(updated(world).update?.state).toBe('rollback_completed');
    };
    world.up(deployment(web('web:1')));
    world.settle();
    world.up(deployment(web('web:2', { scale: 1 })));
    world.tick();
    scale(3);
    fail();
    expect(images(world)).toHaveLength(3);
    world.up(deployment(web('web:2', { scale: 1 })));
    fail();
    expect(images(world)).toHaveLength(3);
    // The file has no number: it is still the one of `scale`.
    world.up(deployment(web('web:1')));
    world.settle();
    expect(images(world)).toHaveLength(3);
  });

  test('the reason is named if it could not be started', () => {
    const { world } = course(web('web:1'), web('web:2'), { 'web:2': { rejects: true } });
    expect(updated(world).update?.message).toBe(
      'container shop-web-1 could not be started: no such image',
    );
  });

  test('with stop-first and `pause`, it stays, and so do the other containers', () => {
    const config: UpdateConfig = { order: 'stop-first', failure_action: 'pause' };
    const { world } = course(
      web('web:1', { scale: 2 }, config),
      web('web:2', { scale: 2 }, config),
      bad,
    );
    expect(images(world)).toEqual(['web-1 web:2 running', 'web-2 web:1 running']);
    expect(updated(world).update).toMatchObject({
      state: 'paused',
      kept: [{ slot: 1, reason: 'is unhealthy' }],
    });
    expect(updated(world).spec.image).toBe('web:2');
    // The next `up` of the same file tries again.
    world.behaviours['web:2'] = { health: 'healthy' };
    world.up(deployment(web('web:2', { scale: 2 }, config)));
    world.settle(2000);
    expect(images(world)).toEqual(['web-1 web:2 running', 'web-2 web:2 running']);
    expect(updated(world).update?.state).toBe('completed');
  });

  test('with `continue`, the other containers are still replaced', () => {
    const config: UpdateConfig = { failure_action: 'continue' };
    const world = course(
      web('web:1', { scale: 3 }, config),
      web('web:2', { scale: 3 }, config),
      bad,
    ).world;
    expect(images(world).every((one) => one.endsWith('web:1 running'))).toBe(true);
    expect(updated(world).update).toMatchObject({ state: 'completed' });
    expect(updated(world).update?.failures).toHaveLength(3);
    expect(updated(world).update?.message).toBe(
      [1, 2, 3].map((slot) => `container shop-web-${slot}-next is unhealthy`).join('; '),
    );
  });

  test('failures up to `max_failure_ratio` are tolerated', () => {
    const config: UpdateConfig = { max_failure_ratio: 0.5, failure_action: 'rollback' };
    const world = course(
      web('web:1', { scale: 4 }, config),
      web('web:2', { scale: 4 }, config),
      bad,
    ).world;
    expect(updated(world).update?.state).toBe('rollback_completed');
    expect(world.log.filter((one) => one.endsWith('-next started'))).toHaveLength(3);
  });

  test('a newer change replaces an update in progress, and skips the versions in between', () => {
    const world = new World();
    world.behaviours['web'] = { health: 'healthy' };
    world.up(deployment(web('web:1', { scale: 3 })));
    world.settle();
    world.up(deployment(web('web:2', { scale: 3 })));
    for (let ticks = 0; ticks < 4; ticks += 1) world.tick();
    world.up(deployment(web('web:3', { scale: 3 })));
    world.settle(2000);
    expect(images(world)).toEqual(['web-1 web:3 running', 'web-2 web:3 running', 'web-3 web:3 running']);
    expect(updated(world).previous?.spec.image).toBe('web:1');
  });
});

describe('for any settings and failures', () => {
  const config = fc.record(
    {
      parallelism: fc.constantFrom(0, 1, 2, 3),
      delay: fc.constantFrom('0s', '1s'),
      monitor: fc.constantFrom('0s', '2s'),
      failure_action: fc.constantFrom('pause', 'continue', 'rollback'),
      max_failure_ratio: fc.constantFrom(0, 0.3, 1),
      order: fc.constantFrom('start-first', 'stop-first'),
    },
    { requiredKeys: [] },
  );
  const behaviour = fc.constantFrom<Behaviour>(
    { health: 'healthy' },
    { health: 'healthy' },
    { health: 'unhealthy' },
    { exits: 1 },
    { rejects: true },
  );

  /** With stop-first: those that are being replaced, and the failed ones that the settings accept. */
  function downMax(config: UpdateConfig, scale: number): number {
    if (config.order !== 'stop-first') return 0;
    if (config.parallelism === 0 || config.failure_action === 'continue') return scale;
    return (config.parallelism ?? 1) + Math.floor((config.max_failure_ratio ?? 0) * scale);
  }

  test('the number of healthy containers never drops below the configured minimum, and the update terminates', async () => {
    await fc.assert(
      fc.property(
        fc.integer({ min: 1, max: 5 }),
        fc.array(fc.tuple(config, behaviour, fc.integer({ min: 0, max: 12 })), {
          minLength: 1,
          maxLength: 4,
        }),
        (scale, versions) => {
          const world = new World();
          world.behaviours['web'] = { health: 'healthy' };
          world.up(deployment(web('web:0', { scale })));
          world.settle();
          const settings: UpdateConfig[] = [];
          const healthy = (): number =>
            allOf(world.view, 'task').filter(
              (one) => one.status.state === 'running' && one.status.health === 'healthy',
            ).length;
          const checkCopies = (): void => {
            const atOnce = Math.max(...settings.map((one) => downMax(one, scale)));
            expect(healthy(), world.show()).toBeGreaterThanOrEqual(scale - settings.length * atOnce);
          };
          versions.forEach(([deploy, how, ticks], index) => {
            const image = `web:${index + 1}`;
            world.behaviours[image] = how;
            settings.push(deploy, {});
            world.up(deployment(web(image, { scale }, deploy)));
            for (let tick = 0; tick < ticks; tick += 1) {
              world.tick();
              checkCopies();
            }
          });
          for (let tick = 0; tick < 3000 && world.tick(); tick += 1) checkCopies();
          expect(world.tick(), `still at work: ${world.show()}`).toBe(false);
          expect(['updating', 'rollback_started']).not.toContain(presentUpdate(updated(world))?.state);
          // Only a rollback replaces a container that could not be created after the old one was removed.
          const missing = (updated(world).update?.kept ?? []).filter(
            (one) => world.task(one.containerName)?.status.state === 'rejected',
          );
          expect(world.sim.bodies.size, world.show()).toBe(scale - missing.length);
          expect(
            allOf(world.view, 'task')
              .map((one) => one.containerName)
              .sort(),
          ).toEqual(Array.from({ length: scale }, (_, index) => `shop-web-${index + 1}`));
        },
      ),
      // An update that fails after it has interrupted another one.
      {
        numRuns: 150,
        examples: [
          [
            2,
            [
              [{ parallelism: 0 }, { health: 'healthy' }, 3],
              [{}, { exits: 1 }, 0],
            ],
          ],
        ],
      },
    );
  });
});

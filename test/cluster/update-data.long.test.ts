import { describe, expect, test } from 'vitest';
import { runAtOnce } from '../../src/base/pacer.ts';
import { decideRestart } from '../../src/cluster/decide/commands.ts';
import { decideUpdateNode } from '../../src/cluster/decide/nodes.ts';
import { decideRollback, summarizeRevisions } from '../../src/cluster/decide/rollback.ts';
import { serviceRollback, serviceUpdate } from '../../src/cluster/decide/service-change.ts';
import { planOf } from '../../src/cluster/decide/plan.ts';
import { simulate } from '../../src/cluster/decide/simulate.ts';
import { decideStack } from '../../src/cluster/decide/stack.ts';
import { presentUpdate } from '../../src/cluster/decide/update.ts';
import { versionOf } from '../../src/cluster/decide/versions.ts';
import { explainService } from '../../src/cluster/decide/why.ts';
import { assignedTask, isSameTask } from '../../src/cluster/view/assignment.ts';
import type { AssignedTask } from '../../src/model/assignment.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import { judgeGoal } from '../../src/cluster/decide/goals.ts';
import type { ServiceObject } from '../../src/model/objects.ts';
import type { Mount, Service, UpdateConfig } from '../../src/model/project.ts';
import { fc } from '../property.ts';
import { type Behaviour, dependsOn, deployment, service, World } from './world.ts';

const volume: Mount = { type: 'volume', source: 'data', target: '/data' };
const healthy: Behaviour = { health: 'healthy' };
const unhealthy: Behaviour = { health: 'unhealthy' };

type Settings = Partial<Service> & { readonly config?: UpdateConfig | undefined };

function app(version: number, { config, ...more }: Settings = {}): Service {
  return service({
    image: `app:${version}`,
    healthcheck: { test: ['CMD', 'true'] },
    volumes: [volume],
    deploy: { resources: {}, placement: {}, ...(config === undefined ? {} : { update_config: config }) },
    ...more,
  });
}

class Shop extends World {
  /** The images of `app` in the order in which containers were started. */
  readonly started: string[] = [];
  #fromRevision = 0;

  constructor(services: Record<string, Service>, behaviours: Record<string, Behaviour> = {}) {
    super();
    Object.assign(this.behaviours, { app: healthy, migrate: { exits: 0 } }, behaviours);
    const seen = new Set<string>();
    this.onCommit = () => {
      for (const task of allOf(this.view, 'task')) {
        if (task.serviceName !== 'app' || task.status.startedMs === null || seen.has(task.id)) continue;
        seen.add(task.id);
        this.started.push(versionOf(this.app, task)?.spec.image ?? '?');
      }
    };
    this.deploy(services);
  }

  get app(): ServiceObject {
    return allOf(this.view, 'service').find((one) => one.name === 'app') ?? expect.unreachable();
  }

  begin(services: Record<string, Service>): void {
    this.#fromRevision = this.view.revision;
    expect(this.up(deployment(services, { project: { volumes: { data: {} } } })).isRefused).toBe(false);
  }

  deploy(services: Record<string, Service>): void {
    this.begin(services);
    this.settle(2000);
  }

  /** `app:1 running`, by slot. */
  containers(): string[] {
    return allOf(this.view, 'task')
      .filter((task) => task.serviceName === 'app')
      .sort((a, b) => a.slot - b.slot || a.createdMs - b.createdMs)
      .map((task) => `${versionOf(this.app, task)?.spec.image} ${task.status.state}`);
  }

  /** What the last deployment reports. */
  result(): string {
    const scope = { projectName: 'shop', services: ['app'], fromRevision: this.#fromRevision };
    const verdict = judgeGoal(this.view, { ...scope, goal: 'started' });
    return verdict.kind === 'failed'
      ? verdict.failures.map(({ error }) => `${error.message}\n${error.hint}`).join()
      : verdict.kind;
  }
}

describe('a new version that has opened data', () => {
  test.for<[string, Mount[], Behaviour]>([
    ['a named volume', [volume], {}],
    ['an anonymous volume', [{ type: 'volume', target: '/data' }], {}],
    ['a bind mount', [{ type: 'bind', source: '/srv/data', target: '/data' }], {}],
    ['a volume of its image', [], { hasVolumes: true }],
  ])('in %s is left running when it is unhealthy', ([, volumes, image]) => {
    const shop = new Shop({ app: app(1, { volumes }) }, { 'app:2': { ...unhealthy, ...image } });
    shop.deploy({ app: app(2, { volumes }) });
    expect([shop.started, shop.containers()]).toEqual([['app:1', 'app:2'], ['app:2 running']]);
    expect(shop.result()).toContain('it is not rolled back, because the new version has opened');
  });

  test('is rolled back if it only mounts a socket, or memory on the volume of its image', () => {
    const volumes: Mount[] = [
      { type: 'bind', source: '/var/run/docker.sock', target: '/var/run/docker.sock' },
      { type: 'tmpfs', target: '/data' },
    ];
    const shop = new Shop({ app: app(1, { volumes }) }, { 'app:2': { ...unhealthy, hasVolumes: true } });
    shop.deploy({ app: app(2, { volumes }) });
    expect(shop.containers()).toEqual(['app:1 running']);
  });

  test('is not replaced by the old one when it crashes, and the error says what to do', () => {
    const shop = new Shop({ app: app(1) }, { 'app:2': { exits: 3, health: 'starting' } });
    shop.deploy({ app: app(2) });
    expect(shop.containers()).toEqual(['app:2 exited']);
    expect(shop.result()).toBe(
      'service app failed after its update: container shop-app-1 exited (3); it is not rolled back, ' +
        'because the new version has opened the data in /data; the failed containers keep the new version\n' +
        '  for plain files such as uploads, `failure_action: rollback` in `deploy.update_config` lets a service return; ' +
        'never set that for a database\n' +
        'correct the service and run `flotilla compose up` again; or, if the previous version can read ' +
        'the data: flotilla rollback -p shop 1',
    );
    shop.deploy({ app: app(2) });
    expect(shop.result()).toContain('exited (3)');
    shop.behaviours['app:2'] = healthy;
    shop.deploy({ app: app(2) });
    expect([shop.result(), shop.started]).toEqual(['reached', ['app:1', 'app:2', 'app:2', 'app:2']]);
  });

  test('is not interrupted by the same deployment, and the update continues once it is healthy', () => {
    const shop = new Shop({ app: app(1, { scale: 2 }) }, { 'app:2': unhealthy });
    for (const _ of [1, 2]) {
      shop.deploy({ app: app(2, { scale: 2 }) });
      expect(shop.containers()).toEqual(['app:2 running', 'app:1 running']);
      expect(shop.result()).toContain('if it only needs more time, wait');
    }
    shop.behaviours['app:2'] = healthy;
    shop.settle();
    expect(shop.started).toEqual(['app:1', 'app:1', 'app:2', 'app:2']);
    expect(shop.app.update).toMatchObject({ state: 'completed', message: null });
    expect(summarizeRevisions(shop.view, 'shop')[0]?.changes).toEqual([
      'app: image: app:1 → app:2',
      'another attempt at revision 2',
    ]);
  });

  test('keeps running beside the old one with start-first, and takes over once it is healthy', () => {
    const config: UpdateConfig = { order: 'start-first' };
    const shop = new Shop({ app: app(1, { config }) }, { 'app:2': unhealthy });
    shop.deploy({ app: app(2, { config }) });
    expect(shop.containers()).toEqual(['app:1 running', 'app:2 running']);
    shop.behaviours['app:2'] = healthy;
    shop.settle();
    expect(shop.containers()).toEqual(['app:2 running']);
  });

  test('stays after `service update`', () => {
    const shop = new Shop({ app: app(1) }, { 'app:2': unhealthy });
    const name = { projectName: 'shop', serviceName: 'app' };
    shop.up(serviceUpdate(shop.view, { ...name, spec: app(2), isForced: false }));
    shop.settle();
    expect(shop.containers()).toEqual(['app:2 running']);
  });

  test('stays if the version after it can not be started', () => {
    const shop = new Shop(
      { app: app(1, { scale: 2 }) },
      { 'app:2': unhealthy, 'app:3': { rejects: true } },
    );
    shop.deploy({ app: app(2, { scale: 2 }) });
    shop.deploy({ app: app(3, { scale: 2 }) });
    expect(shop.containers()).toEqual(['app:2 running', 'app:1 running']);
    expect(shop.result()).toContain('because an earlier update has opened its data');
  });

  test.for<[string, (shop: Shop) => unknown, Settings]>([
    ['the file', () => undefined, { config: { failure_action: 'rollback' } }],
    [
      '`service rollback`',
      (shop) => shop.up(serviceRollback(shop.view, { projectName: 'shop', serviceName: 'app' })),
      {},
    ],
    [
      '`compose rollback`',
      (shop) =>
        shop.decide(
          (view) =>
            decideRollback(view, { projectName: 'shop', number: null }, shop.idGenerator).changes,
        ),
      {},
    ],
  ])('is rolled back if %s asks for it', ([, ask, settings]) => {
    const shop = new Shop({ app: app(1) }, { 'app:2': unhealthy });
    shop.deploy({ app: app(2, settings) });
    ask(shop);
    shop.settle(2000);
    expect([shop.started, shop.containers()]).toEqual([['app:1', 'app:2', 'app:1'], ['app:1 running']]);
  });

  test('is named with the old one if the rollback that the file asks for fails, too', () => {
    const shop = new Shop({ app: app(1) }, { 'app:2': unhealthy });
    shop.begin({ app: app(2, { config: { failure_action: 'rollback' } }) });
    while (!shop.started.includes('app:2')) shop.tick();
    shop.behaviours['app:1'] = { exits: 1, health: 'starting' };
    shop.settle(2000);
    expect(shop.result()).toContain(
      'shop-app-1 is unhealthy; with the previous version, container shop-app-1 exited (1); the rollback failed',
    );
  });
});

test('containers of a paused update move with the version that each one has', () => {
  const settings = { volumes: [], scale: 2, network_mode: 'none', config: { order: 'stop-first' } };
  const shop = new Shop({ app: app(1, settings) }, { 'app:2': unhealthy });
  shop.deploy({ app: app(2, settings) });
  shop.behaviours['app:2'] = healthy;
  shop.join('worker1');
  shop.settle();
  shop.decide((view) => decideUpdateNode(view, 'n1', { availability: 'drain' }, 'm'));
  shop.settle();
  expect(shop.containers()).toEqual(['app:2 running', 'app:1 running']);
  expect(shop.bodies.size).toBe(0);
});

test('a container that fails while it is monitored is judged again by the next deployment', () => {
  const settings = { config: { monitor: '5s' } };
  const shop = new Shop({ app: app(1, settings) });
  shop.begin({ app: app(2, settings) });
  while (!shop.started.includes('app:2')) shop.tick();
  shop.behaviours['app:2'] = unhealthy;
  shop.settle();
  shop.nowMs += 60_000;
  shop.deploy({ app: app(2, settings) });
  expect(shop.result()).toContain('is unhealthy; the update is paused');
  expect(shop.started).toEqual(['app:1', 'app:2']);
});

test('a node learns that a new container has become ready, because its restart policy applies from then on', () => {
  const shop = new Shop({ app: app(1) }, { 'app:2': { health: 'starting' } });
  shop.deploy({ app: app(2) });
  const assigned = (): AssignedTask =>
    assignedTask(shop.view, shop.task('shop-app-1') ?? expect.unreachable());
  const before = assigned();
  shop.behaviours['app:2'] = healthy;
  shop.settle();
  expect(isSameTask(before, assigned())).toBe(false);
});

test('`why` names the reason of a replacement, and what a failure has caused or would cause', () => {
  const shop = new Shop({ app: app(1) }, { 'app:2': unhealthy });
  const why = (): string =>
    explainService(shop.view, { projectName: 'shop', serviceName: 'app', nowMs: shop.nowMs }).join('\n');
  expect(why()).toContain('if that update fails, it is only rolled back if it never starts');
  shop.deploy({ app: app(2) });
  expect(why()).toMatch(/is not rolled back.*\n.*image: app:1 → app:2\n.*rollback -p shop 1/);
  shop.deploy({ app: app(3, { volumes: [] }) });
  expect(why()).toMatch(/if that update fails, it is rolled back$/m);
  const name = { projectName: 'shop', serviceName: 'app' };
  shop.up(serviceUpdate(shop.view, { ...name, spec: shop.app.spec, isForced: true }));
  shop.settle();
  expect(why()).toMatch(/its containers were replaced .*: requested by a command$/m);
});

describe('a failed update is rolled back', () => {
  test('if the new version was never started', () => {
    const shop = new Shop({ app: app(1) }, { 'app:2': { rejects: true } });
    shop.deploy({ app: app(2) });
    expect([shop.app.spec.image, shop.started]).toEqual(['app:1', ['app:1']]);
  });

  const readOnly = {
    volumes: [{ ...volume, read_only: true }],
    config: undefined,
    container_name: 'app',
  };
  const migrate = (version: number, source = 'data'): Service =>
    service({ image: `migrate:${version}`, volumes: [{ ...volume, source }] });
  const reader = (version: number): Service =>
    app(version, { ...readOnly, depends_on: dependsOn({ migrate: 'service_completed_successfully' }) });

  test('unless a changed job writes to its volume, as the plan says', () => {
    const shop = new Shop({ migrate: migrate(1), app: reader(1) });
    const next = deployment(
      { migrate: migrate(2), app: reader(2) },
      { project: { volumes: { data: {} } } },
    );
    const { view, idGenerator, nowMs } = shop;
    const commits = simulate(view, (now) => decideStack(now, next, idGenerator).changes, {
      idGenerator,
      nowMs,
      images: new Map(),
    });
    expect(
      planOf(view, runAtOnce(commits), 'shop').services.find((one) => one.name === 'app')?.onFailure,
    ).toBe('it is not rolled back once migrate has started, which may change data that they share');
  });

  test.for<[string, Service[], string]>([
    ['if the job that writes to its volume has not changed', [migrate(1)], 'app:1'],
    ['if a changed job writes to another volume', [migrate(2, 'other')], 'app:1'],
    ['unless a new version of a job has written to its volume', [migrate(2)], 'app:2'],
    ['unless such a job was deployed on its own before', [migrate(2), migrate(2)], 'app:2'],
  ])('%s', ([, jobs, image]) => {
    const shop = new Shop({ migrate: migrate(1), app: reader(1) }, { 'app:2': unhealthy });
    for (const [index, job] of jobs.entries())
      shop.deploy({ migrate: job, app: reader(index === jobs.length - 1 ? 2 : 1) });
    expect(shop.containers()).toEqual([`${image} running`]);
  });
});

describe('without data, and with stop-first,', () => {
  const updated = (config: UpdateConfig): Shop => {
    const settings = { volumes: [], scale: 3, config: { order: 'stop-first', ...config } };
    const shop = new Shop({ app: app(1, settings) }, { 'app:2': unhealthy });
    shop.deploy({ app: app(2, settings) });
    return shop;
  };

  test.for<[UpdateConfig, string, string]>([
    [{ failure_action: 'pause' }, '211', 'paused'],
    [{}, '211', 'paused'],
    [{ max_failure_ratio: 0.4 }, '221', 'paused'],
    [{ failure_action: 'continue' }, '222', 'completed'],
    [{ failure_action: 'rollback' }, '111', 'rollback_completed'],
  ])('%j leaves the versions %s', ([config, versions, state]) => {
    const shop = updated(config);
    expect(shop.containers()).toEqual(versions.split('').map((one) => `app:${one} running`));
    expect(shop.app.update?.state).toBe(state);
    expect(shop.result()).toContain('is unhealthy');
  });

  test('`pause` lasts even if the container recovers, and other commands still end', () => {
    const shop = updated({ failure_action: 'pause' });
    shop.behaviours['app:2'] = healthy;
    const scope = { projectName: 'shop', services: ['app'] };
    shop.decide((view) => decideRestart(view, { ...scope, stopGraceMs: null, withDependents: true }));
    shop.settle();
    expect(shop.containers()).toEqual(['app:2 running', 'app:1 running', 'app:1 running']);
    expect(judgeGoal(shop.view, { ...scope, goal: 'restarted' }).kind).toBe('reached');
  });
});

test('for any updates that do not ask for a rollback, no container is started with an older version than one before', async () => {
  const config = fc.option(
    fc.record(
      {
        parallelism: fc.constantFrom(0, 1, 2),
        monitor: fc.constantFrom('0s', '1s'),
        failure_action: fc.constantFrom('pause', 'continue'),
        max_failure_ratio: fc.constantFrom(0, 0.5),
        order: fc.constantFrom('start-first', 'stop-first'),
      },
      { requiredKeys: [] },
    ),
    { nil: undefined, freq: 2 },
  );
  const behaviour = fc.constantFrom(
    healthy,
    unhealthy,
    { health: 'starting', exits: 1 },
    { rejects: true },
  );
  const step = fc.record({
    config,
    behaviour,
    ticks: fc.integer({ min: 0, max: 15 }),
    isRepeated: fc.boolean(),
  });
  await fc.assert(
    fc.property(fc.integer({ min: 1, max: 3 }), fc.array(step, { maxLength: 4 }), (scale, steps) => {
      const shop = new Shop({ app: app(0, { scale }) });
      let version = 0;
      for (const one of steps) {
        if (!one.isRepeated) version += 1;
        shop.behaviours[`app:${version}`] = one.behaviour;
        shop.begin({ app: app(version, { scale, config: one.config }) });
        for (let tick = 0; tick < one.ticks; tick += 1) shop.tick();
      }
      shop.settle(2000);
      expect(shop.started).toEqual(shop.started.toSorted());
      expect(presentUpdate(shop.app)?.endedMs, shop.show()).not.toBe(null);
    }),
    { numRuns: 200 },
  );
});

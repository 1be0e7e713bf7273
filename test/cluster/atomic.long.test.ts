import { describe, expect, test } from 'vitest';
import {
  decideRestart,
  decideScale,
  decideStart,
  decideStop,
} from '../../src/cluster/decide/commands.ts';
import { runningMigrations } from '../../src/cluster/decide/releases/release-outcome.ts';
import { runningTrial } from '../../src/cluster/decide/releases/running-trial.ts';
import { rollbackTarget } from '../../src/cluster/decide/revisions/code-rollback.ts';
import { presentRevision } from '../../src/cluster/decide/revisions.ts';
import { decideRollback } from '../../src/cluster/decide/rollback.ts';
import { endTrial } from '../../src/cluster/decide/updates/canary.ts';
import { versionOf } from '../../src/cluster/decide/versions.ts';
import { failedReleases } from '../../src/cluster/problems/services.ts';
import { allOf, get } from '../../src/cluster/state/view.ts';
import { ReleaseWatch } from '../../src/manager/release-watch.ts';
import { fc } from '../property.ts';
import { dependsOn, deployment, service, World } from './world.ts';
import { compareText } from '../../src/base/compare-text.ts';

const data = [{ type: 'volume', source: 'data', target: '/data' }];
const healthcheck = { test: ['CMD', 'true'] };
const afterMigration = dependsOn({ migrate: 'service_completed_successfully' });

function shopOf(version, more = {}) {
  const all = {
    migrate: {},
    web: { healthcheck, depends_on: afterMigration },
    worker: { depends_on: afterMigration },
    report: { triggers: { schedule: [{ cron: '0 3 * * *' }] } },
  };
  return Object.fromEntries(
    Object.keys({ ...all, ...more })
      .filter((name) => more[name] !== null)
      .map((name) => [name, service({ image: `${name}:${version}`, ...all[name], ...more[name] })]),
  );
}

class Shop extends World {
  /** The images of all containers that were started, in order. */
  started = [];

  constructor(services = shopOf(1)) {
    super({ daemonVersion: '0.3.0' });
    Object.assign(this.behaviours, { web: { health: 'healthy' }, migrate: { exits: 0 } });
    const seen = new Set();
    this.onCommit = () => {
      for (const task of allOf(this.view, 'task')) {
        if (task.status.startedMs === null || seen.has(task.id)) continue;
        seen.add(task.id);
        this.started.push(versionOf(this.service(task.serviceName), task)?.spec.image);
      }
    };
    this.deploy(services);
    this.started = [];
  }

  begin(services, isAtomic = true) {
    const options = { isAtomic, removeOrphans: true };
    const decision = this.up(deployment(services, { options, project: { volumes: { data: {} } } }));
    expect(decision.diagnostics.filter((one) => one.severity === 'error')).toEqual([]);
    this.watch = new ReleaseWatch(this.view, { projectName: 'shop', id: this.release?.id });
  }

  deploy(services, isAtomic = true) {
    this.begin(services, isAtomic);
    this.settle(2000);
  }

  run(ticks) {
    for (let tick = 0; tick < ticks; tick += 1) this.tick();
  }

  rollback(number = null) {
    this.decide(
      (view) => decideRollback(view, { projectName: 'shop', number }, this.idGenerator).changes,
    );
    this.settle(2000);
  }

  service(name) {
    return allOf(this.view, 'service').find((one) => one.name === name);
  }

  get release() {
    return get(this.view, 'project', 'shop')?.release;
  }

  images() {
    return allOf(this.view, 'service')
      .map((one) => one.spec.image)
      .sort(compareText)
      .join(' ');
  }

  /** What a command that waits for the last release says. */
  result() {
    try {
      return this.watch.hasSucceeded(this.view) ? 'succeeded' : 'open';
    } catch (error) {
      return `${error.code}: ${error.message}`;
    }
  }

  problems() {
    return [...failedReleases({ view: this.view })].map((one) => `${one.severity}: ${one.cause}`);
  }
}

const first = 'migrate:1 report:1 web:1 worker:1';

describe('a release', () => {
  test('succeeds when all services are healthy', () => {
    const shop = new Shop();
    shop.deploy(shopOf(2));
    expect([shop.result(), shop.images()]).toEqual(['succeeded', 'migrate:2 report:2 web:2 worker:2']);
  });

  test.for([
    ['web:2', { health: 'unhealthy' }, /service web: container \S+ is unhealthy/],
    ['web:2', { rejects: true }, /could not be started/],
    ['worker:2', { exits: 1 }, /exited \(1\)/],
    ['migrate:2', { exits: 3 }, /shop-migrate-1 exited \(3\)/],
  ])('returns all services and jobs if %s fails with %o', ([image, behaviour, reason]) => {
    const shop = new Shop();
    shop.behaviours[image] = behaviour;
    shop.deploy(shopOf(2));
    expect(shop.images()).toBe(first);
    expect(shop.result()).toMatch(reason);
    expect(shop.result()).toContain('revision 1 is running again');
    expect(shop.started).not.toContain('migrate:1');
    expect(presentRevision(shop.view, 'shop').number).toBe(1);
    expect(shop.problems()).toEqual([
      'warning: the last deployment of shop has failed, and the application has returned to revision 1',
    ]);
    shop.deploy(shopOf(3), false);
    expect(shop.problems()).toEqual([]);
  });

  test('that ends a trial only undoes its own step, and a rollback reaches the code before both', () => {
    const shop = new Shop();
    const options = { isAtomic: true, trialMs: 300_000 };
    shop.behaviours['web:3'] = { health: 'unhealthy' };
    shop.up(deployment(shopOf(2), { options }));
    shop.settle(2000);
    expect(runningTrial(shop.view, 'shop', shop.nowMs).previous.number).toBe(1);
    shop.up(deployment(shopOf(3), { options }));
    shop.settle(2000);
    expect(shop.images()).toBe('migrate:2 report:2 web:2 worker:2');
    expect(runningTrial(shop.view, 'shop', shop.nowMs)).toBeNull();
    expect(rollbackTarget(shop.view, 'shop', null).warnings).toMatchObject([
      { hint: 'to go back further: flotilla rollback -p shop 1' },
    ]);
  });

  test('removes what it has added, and restores what it has removed or scaled', () => {
    const shop = new Shop();
    shop.decide((view) => decideScale(view, { projectName: 'shop', replicas: { worker: 3 } }));
    shop.settle();
    shop.behaviours['web:2'] = { health: 'unhealthy' };
    shop.deploy(shopOf(2, { worker: null, cache: {} }));
    expect([shop.images(), shop.service('worker').replicas]).toEqual([first, 3]);
  });

  test('returns after a rejected canary, however long its trial takes', () => {
    const canary = {
      web: { 'x-ingress': [{ host: 'shop.localhost', port: 80 }], 'x-canary': { duration: '1h' } },
    };
    const shop = new Shop(shopOf(1, canary));
    shop.begin(shopOf(2, canary));
    shop.run(60);
    shop.nowMs += 50 * 60_000;
    shop.decide(() => [], ['shop']);
    expect(shop.result()).toBe('open');
    shop.decide(() => endTrial(shop.service('web'), { state: 'rejected', reason: '9 errors' }));
    shop.settle(2000);
    expect([shop.images(), shop.result()]).toEqual([first, expect.stringContaining('9 errors')]);
  });

  test('fails when it makes no progress for 15 minutes', () => {
    const shop = new Shop();
    shop.behaviours['web:2'] = { health: 'starting' };
    shop.begin(shopOf(2));
    shop.run(60);
    shop.nowMs += 14 * 60_000;
    shop.run(5);
    expect(shop.result()).toBe('open');
    shop.nowMs += 61_000;
    shop.settle(2000);
    expect([shop.images(), shop.result()]).toEqual([first, expect.stringContaining('DAEMON_TIMEOUT')]);
  });

  test('does not count a container of the previous version as progress', () => {
    const shop = new Shop();
    shop.deploy(shopOf(2));
    shop.behaviours['web:3'] = { health: 'starting' };
    const deploy = {
      resources: {},
      placement: {},
      update_config: { monitor: '10m', order: 'start-first' },
    };
    shop.begin(shopOf(3, { web: { deploy } }));
    shop.run(60);
    shop.nowMs += 16 * 60_000;
    shop.run(5);
    expect(shop.release).toMatchObject({
      state: 'failed',
      failure: { error: { code: 'DAEMON_TIMEOUT' } },
    });
  });

  test('is not failed by a service that was broken before and is unchanged', () => {
    const shop = new Shop();
    shop.behaviours['side'] = { exits: 1 };
    shop.deploy(shopOf(1, { side: { image: 'side' } }), false);
    shop.deploy(shopOf(2, { side: { image: 'side' } }));
    expect(shop.result()).toBe('succeeded');
  });

  test('that takes over from a waiting one returns to the revision before both', () => {
    const shop = new Shop();
    Object.assign(shop.behaviours, { 'web:2': { health: 'starting' }, 'web:3': { exits: 1 } });
    shop.begin(shopOf(2));
    shop.run(60);
    const { watch } = shop;
    shop.deploy(shopOf(3));
    expect(shop.images()).toBe(first);
    expect(() => watch.hasSucceeded(shop.view)).toThrow('another command has deployed');
  });

  test('still has its previous revision after many failures', () => {
    const shop = new Shop();
    for (let version = 2; version < 15; version += 1) {
      shop.behaviours[`web:${version}`] = { health: 'unhealthy' };
      shop.deploy(shopOf(version));
    }
    expect([shop.images(), allOf(shop.view, 'revision').length]).toEqual([first, 10]);
  });

  test('is overruled by a rollback and by a stop', () => {
    const shop = new Shop();
    shop.behaviours['web:2'] = { health: 'starting' };
    shop.begin(shopOf(2));
    shop.run(60);
    shop.rollback();
    expect([shop.images(), shop.result()]).toEqual([
      first,
      expect.stringContaining('CLUSTER_OVERRULED'),
    ]);
    shop.begin(shopOf(2));
    shop.decide((view) => decideStop(view, { projectName: 'shop', services: [], stopGraceMs: null }));
    shop.settle();
    expect(shop.release.state).toBe('overruled');
  });
});

describe('the data comes first', () => {
  test('a service whose new version has opened its volume stays, and the others return', () => {
    const shop = new Shop(shopOf(1, { db: { volumes: data } }));
    shop.behaviours['worker:2'] = { exits: 1 };
    shop.deploy(shopOf(2, { db: { volumes: data } }));
    expect(shop.images()).toBe(`db:2 ${first}`);
    expect(shop.result()).toContain(
      'db stays on the new version: the new version has opened the data in /data',
    );
    expect(shop.problems()).toEqual([
      expect.stringMatching(/^critical: .* left db on the new version$/),
    ]);
    shop.rollback();
    expect([shop.images(), shop.problems()]).toEqual([`db:1 ${first}`, []]);
  });

  test('a removed service does not return to a volume that its successor has opened', () => {
    const shop = new Shop(shopOf(1, { db: { volumes: data } }));
    shop.behaviours['worker:2'] = { exits: 1 };
    shop.deploy(shopOf(2, { postgres: { volumes: data } }));
    expect(shop.started).not.toContain('db:1');
    expect(shop.service('postgres')).toBeDefined();
  });

  test('a running migration is not interrupted', () => {
    const shop = new Shop(shopOf(1, { side: {} }));
    Object.assign(shop.behaviours, { 'migrate:2': {}, 'side:2': { health: 'starting' } });
    shop.begin(shopOf(2, { side: { healthcheck } }));
    shop.run(30);
    expect(runningMigrations(shop.view, 'shop')).toEqual(['migrate']);
    shop.behaviours['side:2'] = { health: 'unhealthy' };
    shop.settle(2000);
    expect(shop.images()).toBe('migrate:2 report:1 side:1 web:1 worker:1');
    expect(shop.task('shop-migrate-1').status.state).toBe('running');
  });

  test('whatever fails and whenever a release takes over, no older version starts on the volume', async () => {
    const step = fc.record({
      failing: fc.constantFrom('none', 'web', 'worker', 'migrate', 'db'),
      behaviour: fc.constantFrom({ exits: 1 }, { rejects: true }),
      ticks: fc.integer({ min: 0, max: 40 }),
    });
    await fc.assert(
      fc.property(fc.array(step, { minLength: 1, maxLength: 3 }), (steps) => {
        const more = { db: { volumes: data } };
        const shop = new Shop(shopOf(1, more));
        for (const [index, { failing, behaviour, ticks }] of steps.entries()) {
          shop.behaviours[`${failing}:${index + 2}`] = behaviour;
          shop.begin(shopOf(index + 2, more));
          shop.run(ticks);
        }
        shop.settle(2000);
        expect(shop.result()).not.toBe('open');
        for (const name of ['db:', 'migrate:']) {
          const versions = shop.started.filter((one) => one?.startsWith(name));
          expect(versions).toEqual(versions.toSorted(compareText));
        }
        const stateless = ['web', 'worker', 'report'].map((name) =>
          shop.service(name).spec.image.at(-1),
        );
        expect(new Set(stateless).size).toBe(1);
      }),
      { numRuns: 25 },
    );
  });
});

describe('a rollback', () => {
  test('does not run the old migration, but a command does', () => {
    const shop = new Shop();
    shop.deploy(shopOf(2), false);
    shop.started = [];
    shop.rollback();
    expect([shop.images(), shop.started.toSorted(compareText)]).toEqual([first, ['web:1', 'worker:1']]);
    shop.decide((view) => decideStart(view, { projectName: 'shop', services: ['migrate'] }).changes);
    shop.settle();
    expect(shop.started).toContain('migrate:1');
  });

  const all = { projectName: 'shop', services: [], stopGraceMs: null, withDependents: false };
  test.for(
    Object.entries({
      'stop and up without files': (shop) => {
        shop.decide((view) => decideStop(view, all));
        shop.settle();
        shop.up({ ...deployment(shopOf(1)), redeploy: { keptImages: [] } });
      },
      restart: (shop) => shop.decide((view) => decideRestart(view, all)),
      'stop and start': (shop) => {
        shop.decide((view) => decideStop(view, all));
        shop.settle();
        shop.decide((view) => decideStart(view, all).changes);
      },
    }),
  )('keeps the old migration from running with a later %s', ([, command]) => {
    const shop = new Shop();
    shop.deploy(shopOf(2), false);
    shop.rollback();
    command(shop);
    shop.settle();
    expect(shop.started).not.toContain('migrate:1');
    const running = allOf(shop.view, 'task').filter((one) => one.status.state === 'running');
    expect(running.map((one) => one.serviceName).sort(compareText)).toEqual(['web', 'worker']);
  });

  test('knows a migration that nothing waits for, and starts a server whose new version has exited with 0', () => {
    const services = (version) => ({
      migrate: service({ image: `migrate:${version}` }),
      server: service({ image: `server:${version}` }),
    });
    const shop = new Shop(services(1));
    shop.behaviours['server:2'] = { exits: 0 };
    shop.deploy(services(2), false);
    shop.started = [];
    shop.rollback();
    expect(shop.started).toEqual(['server:1']);
  });
});

test('a rollback that has failed is to be repeated, and needs no correction', () => {
  const shop = new Shop();
  shop.deploy(shopOf(2));
  shop.behaviours['web:1'] = { exits: 1 };
  shop.up({ ...deployment(shopOf(1), { options: { isAtomic: true } }), restores: 1 });
  shop.settle(2000);
  expect([...failedReleases({ view: shop.view })]).toMatchObject([
    {
      title: 'Rollback failed',
      fix: { text: expect.stringMatching(/roll back again: flotilla rollback .*1$/) },
    },
  ]);
});

describe('a run', () => {
  function run(shop, services) {
    shop.up({ ...deployment(services, { options: { isAtomic: true } }), commit: 'c' });
    shop.settle(2000);
    return shop.release;
  }
  const site = (version) => ({
    site: service({ image: `site:${version}`, 'x-ingress': [{ host: 'a.example', port: 80 }] }),
  });

  test('retries neither a job that has ended well, nor a service that a person has stopped', () => {
    const shop = new Shop();
    shop.decide((view) =>
      decideStop(view, { projectName: 'shop', services: ['worker'], stopGraceMs: null }),
    );
    shop.settle();
    const { state, retried } = run(shop, shopOf(1));
    expect([state, retried]).toEqual(['succeeded', undefined]);
  });

  test('fails if its only service is unhealthy, although it has not changed that service', () => {
    const only = { web: service({ image: 'web:1', healthcheck }) };
    const shop = new Shop(only);
    shop.behaviours['web:1'] = { health: 'unhealthy' };
    shop.run(5);
    expect(run(shop, only).failure.error.message).toContain('is unhealthy');
  });

  test('fails if a routed service that it has changed ends with 0, but not if it has left that alone', () => {
    const shop = new Shop();
    shop.behaviours['site:1'] = { exits: 0 };
    expect(run(shop, { ...shopOf(1), ...site(1) }).failure.error.message).toContain('nothing answers');
    shop.deploy({ ...shopOf(1), ...site(1) });
    expect(run(shop, { ...shopOf(2), ...site(1) }).state).toBe('succeeded');
  });
});

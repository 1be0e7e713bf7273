import { describe, expect, test } from 'vitest';
import { runAtOnce } from '../../src/base/pacer.ts';
import { changeText } from '../../src/model/services/field-change.ts';
import { changedFields } from '../../src/cluster/decide/changed-fields.ts';
import { planOf } from '../../src/cluster/decide/plan.ts';
import { simulate } from '../../src/cluster/decide/simulate.ts';
import { decideStack } from '../../src/cluster/decide/stack.ts';
import type { Deployment } from '../../src/model/deployment.ts';
import type { Plan, PlannedStep } from '../../src/model/plan.ts';
import type { Service } from '../../src/model/project.ts';
import { dependsOn, deployment, service, World } from './world.ts';

const check = { healthcheck: { test: ['CMD', 'true'] } };

/** `ids`: the beginning of new IDs, which decides about the order in the store. */
function planned(world: World, wanted: Deployment, ids = 'planned-'): Omit<Plan, 'images'> {
  let count = 0;
  const next = (): string => `${ids}${(count += 1)}`;
  const idGenerator = { id: next, containerId: next };
  const images = new Map([['web:2', { id: 'sha256:2', hasVolumes: false, hasHealthcheck: false }]]);
  const commits = runAtOnce(
    simulate(world.view, (view) => decideStack(view, wanted, idGenerator).changes, {
      idGenerator,
      nowMs: world.nowMs,
      images,
    }),
  );
  return planOf(world.view, commits, 'shop');
}

function stepText({ action, container, to }: PlannedStep): string {
  return `${container} ${action}${to === undefined ? '' : ` ${to}`}`;
}

/** The plan matches what the node then does. */
const done: Readonly<Record<PlannedStep['action'], string>> = {
  create: 'created',
  start: 'started',
  stop: 'stopped',
  remove: 'removed',
  rename: 'is now',
};

function deployed(services: Record<string, Service>): World {
  const world = new World();
  world.behaviours['web'] = { health: 'healthy' };
  world.behaviours['job'] = { exits: 0 };
  world.up(deployment(services));
  world.settle();
  return world;
}

describe('the plan of a change', () => {
  const before = { web: service({ image: 'web:1', ...check }), db: service() };

  test.for<[string, Record<string, Service>, Record<string, Service>]>([
    ['an update that starts first', before, { ...before, web: service({ image: 'web:2', ...check }) }],
    [
      'an update that stops first',
      { web: service({ image: 'web:1', scale: 2 }) },
      { web: service({ image: 'web:1', scale: 2, command: ['x'] }) },
    ],
    [
      'a job that has to complete first',
      { web: service(check) },
      {
        web: service({
          ...check,
          command: ['x'],
          depends_on: dependsOn({ job: 'service_completed_successfully' }),
        }),
        job: service(),
      },
    ],
  ])('matches the steps of the node: %s', ([, from, to]) => {
    const world = deployed(from);
    const { steps } = planned(world, deployment(to));
    const taken = world.log.length;
    world.up(deployment(to));
    world.settle(2000);
    const log = world.log.slice(taken).filter((one) => !one.includes('exits'));
    expect(steps.map((one) => stepText(one).replace(one.action, done[one.action]))).toEqual(log);
  });

  test('lists what is replaced, why, in which order, and the effect on connections', () => {
    const world = deployed({ ...before, old: service() });
    const plan = planned(
      world,
      deployment(
        { web: service({ image: 'web:2', ...check }), db: service(), new: service() },
        { options: { removeOrphans: true } },
      ),
    );
    expect(plan.unchanged).toEqual(['db']);
    expect(plan.services).toEqual([
      {
        name: 'new',
        containers: [{ name: 'shop-new-1', action: 'create' }],
        reasons: [],
        order: null,
        connections: null,
      },
      {
        name: 'web',
        containers: [{ name: 'shop-web-1', action: 'recreate' }],
        reasons: ['image: web:1 → web:2'],
        order: {
          order: 'start-first',
          reason: 'it has a health check, and two copies can run at once',
        },
        onFailure: 'it is rolled back',
        connections: 'new ones are never refused; those in progress have 10s to finish',
      },
      {
        name: 'old',
        containers: [{ name: 'shop-old-1', action: 'remove' }],
        reasons: [],
        order: null,
        connections: 'new ones are refused from then on',
      },
    ]);
  });

  const port = { target: 80, published: '80', protocol: 'tcp' };

  test.for<[string, Partial<Service>]>([
    ["the host's network", { network_mode: 'host', networks: {} }],
    ['an address', { ports: [{ ...port, host_ip: '127.0.0.1', mode: 'ingress' }] }],
  ])('says that a service stops first if it gives up %s', ([, former]) => {
    const { services, steps } = planned(
      deployed({ web: service({ image: 'web:1', ...check, ...former }) }),
      deployment({ web: service({ image: 'web:2', ...check, ports: [{ ...port, mode: 'ingress' }] }) }),
    );
    expect(steps.map((one) => one.action)).toEqual(['stop', 'remove', 'create', 'start']);
    expect(services[0]?.order).toEqual({
      order: 'stop-first',
      reason: 'the new container needs a port of the old one',
    });
  });

  test.for(['0', 'z'])('renames a new container once the other one is removed; IDs %s…', (ids) => {
    const { steps } = planned(
      deployed(before),
      deployment({ web: service({ image: 'web:2', ...check }), db: service() }),
      ids,
    );
    expect(steps.map((one) => `${one.action} ${one.container}`)).toEqual([
      'create shop-web-1-next',
      'start shop-web-1-next',
      'stop shop-web-1',
      'remove shop-web-1',
      'rename shop-web-1-next',
    ]);
  });

  test('is empty if nothing would change, and does not modify the state', () => {
    const world = deployed(before);
    const { view } = world;
    expect(planned(world, deployment(before))).toEqual({
      objects: [],
      services: [],
      unchanged: ['db', 'web'],
      steps: [],
    });
    expect(world.view).toBe(view);
  });
});

describe('the differences between two definitions', () => {
  test.for<[string, Partial<Service>, Partial<Service>, string[]]>([
    ['a value', { image: 'a' }, { image: 'b' }, ['image: a → b']],
    ['a variable', { environment: { MODE: 'a' } }, { environment: {} }, ['environment.MODE: a → unset']],
    [
      'a password',
      { environment: { DB_PASSWORD: 'one' } },
      { environment: { DB_PASSWORD: 'two' } },
      ['environment.DB_PASSWORD: changed'],
    ],
    [
      'other names of secrets',
      {},
      { environment: { DB_PW: 'a', STRIPE_KEY: 'b' }, labels: { 'basicauth.users': 'c' } },
      [
        'environment.DB_PW: changed',
        'environment.STRIPE_KEY: changed',
        'labels.basicauth.users: changed',
      ],
    ],
    [
      'a password in an address',
      {},
      { environment: { MONGO: 'mongodb://app:one@db' } },
      ['environment.MONGO: unset → mongodb://app:••••••••@db'],
    ],
    [
      'a password in a command',
      { command: ['--requirepass', 'one'] },
      { command: ['--requirepass', 'two'] },
      ['command: changed'],
    ],
    [
      'a port',
      { ports: [{ target: 80, published: '80' }] },
      { ports: [{ target: 80, published: '81' }] },
      ['ports: 80:80/tcp → 81:80/tcp'],
    ],
    ['a command', { command: ['a', 'b'] }, { command: ['b', 'a'] }, ['command: a b → b a']],
    [
      "keys that don't affect containers",
      { scale: 1 },
      { scale: 2, depends_on: dependsOn({ db: 'service_started' }) },
      [],
    ],
  ])('%s', ([, from, to, expected]) => {
    expect(changedFields(service(from), service(to)).map((one) => changeText(one))).toEqual(expected);
  });
});

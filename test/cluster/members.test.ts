import { describe, expect, test } from 'vitest';
import { decideRestart } from '../../src/cluster/decide/commands.ts';
import { reasonOfWait } from '../../src/cluster/decide/updates/waiting-update.ts';
import { allOf, get } from '../../src/cluster/state/view.ts';
import { problemsOf } from './problems-rig.ts';
import { Ring } from './ring.ts';
import { deployment, service } from './world.ts';
import { isOut } from '../../src/cluster/decide/members/soundness.ts';

const alone = { resources: {}, placement: { max_replicas_per_node: 1 } };
const dbOf = (world: Ring) => allOf(world.view, 'service').find((one) => one.name === 'db');

describe('a replica that waits for a lost node', () => {
  test('blocks neither its dependents nor their deployment, which says so', () => {
    const world = new Ring();
    const nodeId = world.lose(1);
    expect(world.running('web')).toHaveLength(3);
    world.deploy({ web: 2 });
    expect([world.verdict(), world.updated('web')]).toEqual(['reached', [true, true, true]]);
    expect(world.warnings()).toEqual([`node ${nodeId} is down; shop-db-1 follows when it is back`]);
  });

  test('follows later, if it has no data but only fits there', () => {
    const world = new Ring({ webKeys: { deploy: alone } });
    const nodeId = world.lose(2);
    world.deploy({ web: 2, webKeys: { deploy: alone } });
    expect([world.verdict(), world.updated('web')]).toEqual(['reached', [true, true]]);
    const told = problemsOf(world).filter((one) => one.causedBy === undefined);
    expect(told.map((one) => one.kind)).toEqual(['node-down']);
    world.comeBack(nodeId);
    world.settle();
    expect([world.verdict(), world.updated('web'), world.warnings()]).toEqual([
      'reached',
      [true, true, true],
      [],
    ]);
  });

  test('is no excuse for a container that would fit nowhere', () => {
    const world = new Ring();
    world.lose(1);
    const deploy = { resources: {}, placement: { constraints: ['node.labels.gpu==yes'] } };
    world.deploy({ web: 2, webKeys: { deploy } });
    expect(world.verdict()).toContain('no suitable node');
  });

  test('still fails a deployment if it is the only one', () => {
    const world = new Ring({ dbKeys: { scale: 1 } });
    world.lose(1);
    world.deploy({ web: 2, dbKeys: { scale: 1 } });
    expect(world.verdict()).toContain('shop-db-1 waits for node');
  });

  test('counts once, although its successor waits, too', () => {
    const world = new Ring();
    world.lose(1);
    world.deploy({ db: 2 });
    expect(problemsOf(world).find((one) => one.serviceName === 'db').cause).toMatch(
      /^shop-db-1 waits for node/,
    );
    const hints = allOf(world.view, 'task').map((one) => one.status.error?.hint ?? '');
    expect(hints.join()).toContain('it has 1 container of the service, and the maximum is 1');
  });
});

describe('an update of members', () => {
  test('waits for a lost one while the rest of the deployment goes on, and begins with it', () => {
    const world = new Ring();
    const nodeId = world.lose(3);
    const stops = world.watchStops();
    world.deploy({ db: 2, web: 2 });
    expect([stops, world.verdict(), world.updated('web')]).toEqual([[], 'reached', [true, true, true]]);
    expect(world.warnings()[1]).toMatch(
      /^the update of service db waits: .* shop-db-1, shop-db-2 after shop-db-3/,
    );
    expect(reasonOfWait(world.view, dbOf(world))).toContain('after shop-db-3');
    world.behaviours['db-1/3'] = { health: 'starting' };
    world.comeBack(nodeId);
    world.settle();
    expect([stops, world.updated('db')]).toEqual([
      [3, 1, 2],
      [true, true, true],
    ]);
  });

  test('counts a lost one towards parallelism', () => {
    const dbKeys = { deploy: { ...alone, update_config: { parallelism: 2 } } };
    const world = new Ring({ dbKeys });
    world.lose(3);
    world.deploy({ db: 2, dbKeys });
    expect([world.verdict(), world.updated('db')]).toEqual(['reached', [true, true]]);
  });

  test('stops nobody while a node has not fetched the image, as when it has just lost power', () => {
    const world = new Ring();
    const sim = world.sims[Number(world.task('shop-db-3').nodeId.at(-1)) - 1];
    const step = sim.step.bind(sim);
    sim.step = (task, ...rest) => (task.desired === 'fetched' ? task.status : step(task, ...rest));
    const stops = world.watchStops();
    world.deploy({ db: 2 });
    expect([stops, world.verdict()]).toEqual([[], 'open']);
  });

  test.for([
    ['is unhealthy', { health: 'unhealthy' }],
    ['has exited', { exits: 1 }],
  ])('begins with one that %s, and stops nothing more if it stays broken', ([, behaviour]) => {
    const world = new Ring();
    world.behaviours['db-1/2'] = world.behaviours['db-2/2'] = behaviour;
    world.settle();
    const stops = world.watchStops();
    world.deploy({ db: 2 });
    expect(world.verdict()).toContain('shop-db-2');
    delete world.behaviours['db-2/2'];
    world.settle();
    expect(new Set(stops)).toEqual(new Set([2]));
  });

  test('counts one that has exited with 0 as out', () => {
    const world = new Ring({ webKeys: { depends_on: undefined } });
    world.behaviours['db-1/2'] = { exits: 0 };
    world.settle();
    const moment = { view: world.view, service: dbOf(world), nowMs: world.nowMs };
    const tasks = [1, 2, 3].map((slot) => world.task(`shop-db-${slot}`));
    expect(tasks.map((one) => [one.isDone, isOut(moment, one)])).toEqual([
      [false, false],
      [true, true],
      [false, false],
    ]);
  });

  test('without a health check lets each run for a while, and fails if one exits then', () => {
    const keys = { dbKeys: { healthcheck: undefined }, webKeys: { depends_on: undefined } };
    const world = new Ring(keys, {});
    const stops = world.watchStops();
    const tick = world.tick.bind(world);
    world.tick = () => {
      const first = world.running('db')[0];
      if (stops.length > 0 && first?.slot === 1 && world.nowMs - first.status.startedMs > 3_000)
        world.behaviours['db-2/1'] = { exits: 1 };
      return tick();
    };
    world.deploy({ db: 2, ...keys });
    expect([stops, world.verdict()]).toEqual([[1], expect.stringContaining('shop-db-1 exited (1)')]);
  });
});

test('an update of replicas without data also begins with a broken one', () => {
  const world = new Ring();
  world.behaviours['web-1/3'] = { health: 'unhealthy' };
  world.settle();
  world.deploy({ web: 2 });
  const [first] = world.running('web').sort((a, b) => a.status.startedMs - b.status.startedMs);
  expect(first.slot).toBe(3);
});

describe('a restart of members', () => {
  const restart = (world: Ring) => {
    const options = { projectName: 'shop', services: ['db'], stopGraceMs: null, withDependents: true };
    world.decide((view) => decideRestart(view, options));
  };

  test('takes one at a time', () => {
    const world = new Ring();
    const stops = world.watchStops();
    restart(world);
    expect([stops, world.verdict('restarted')]).toEqual([[1], 'open']);
    world.settle();
    expect([stops, world.verdict('restarted')]).toEqual([[1, 2, 3], 'reached']);
  });

  test.for(['lost', 'unhealthy'])('gives up for good if one stays %s', (how) => {
    const world = new Ring();
    const { nodeId } = world.task('shop-db-2');
    if (how === 'lost') world.cut(nodeId);
    else world.behaviours['db-1/2'] = { health: 'unhealthy' };
    world.settle();
    const stops = world.watchStops();
    restart(world);
    world.settle();
    expect(world.verdict('restarted')).toMatch(
      /^the restart has left out shop-db-1, shop-db-3: .* shop-db-2/,
    );
    delete world.behaviours['db-1/2'];
    world.comeBack(nodeId);
    world.settle();
    expect([stops, world.running('db').length]).toEqual([[2], 3]);
  });
});

test('services with the same image and volumes of their own are spread, although one node is emptiest', () => {
  const world = new Ring();
  world.join('node4', { daemonVersion: '0.6.0' });
  world.connectNetworks();
  const names = ['a', 'b', 'c'];
  const member = (name: string) =>
    service({ volumes: [{ type: 'volume', source: name, target: '/data' }] });
  const volumes = Object.fromEntries(names.map((name) => [name, {}]));
  const services = Object.fromEntries(names.map((name) => [name, member(name)]));
  world.up(deployment(services, { name: 'trio', project: { volumes } }));
  const nodes = names.map((name) => get(world.view, 'node', world.task(`trio-${name}-1`).nodeId));
  expect(new Set(nodes).size).toBe(3);
});

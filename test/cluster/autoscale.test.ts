import { describe, expect, test } from 'vitest';
import { decideReplicas, growthPeriodMs } from '../../src/cluster/autoscale/decide.ts';
import { scalingChange } from '../../src/cluster/autoscale/observe.ts';
import { versionChanges } from '../../src/cluster/decide/changed-fields.ts';
import { decideScale } from '../../src/cluster/decide/commands.ts';
import { decideRollback, summarizeRevisions } from '../../src/cluster/decide/rollback.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import { fc } from '../property.ts';
import { deployment, service, World } from './world.ts';

const policy = { min: 1, max: 100, targets: [{ metric: 'cpu', value: 50 }], scaleDownAfterMs: 0 };
const cpu = (average: number, measured: number, isIncomplete = false) => ({
  metric: 'cpu',
  total: average * measured,
  measured,
  isIncomplete,
});

function decided(replicas: number, readings, { isUpdating = false, ...more } = {}): number {
  const memory = { replicas, recommended: [], raised: [] };
  return decideReplicas({ ...policy, ...more }, { replicas, readings, isUpdating }, { memory, nowMs: 0 })
    .replicas;
}

/** The number of containers after each step of two seconds, for the total load of that step. */
function follow(autoscale, loads: readonly number[], replicas = autoscale.min): number[] {
  let memory = null;
  return loads.map((load, step) => {
    const readings = [cpu(load / replicas, replicas)];
    ({ replicas, memory } = decideReplicas(
      autoscale,
      { replicas, readings, isUpdating: false },
      { memory, nowMs: step * 2000 },
    ));
    return replicas;
  });
}

describe('the number of containers', () => {
  test.for([
    ['doubles with twice the target', 4, cpu(100, 4), 8],
    ['halves with half the target', 4, cpu(25, 4), 2],
    ['stays 10% above the target', 20, cpu(55, 20), 20],
    ['grows just beyond that', 20, cpu(56, 20), 23],
    ['stays 10% below the target', 20, cpu(45, 20), 20],
    ['shrinks just beyond that', 20, cpu(44, 20), 18],
    ['grows by four at most if it is small', 1, cpu(900, 1), 5],
    ['doubles at most if it is large', 10, cpu(900, 10), 20],
    ['stays if the containers that are starting will take the load', 4, cpu(100, 2), 4],
    ['grows if they will not', 4, cpu(150, 2), 6],
    ['doubles if all are at their limit', 4, { ...cpu(60, 4), isAtLimit: true }, 8],
    ['does not double again while those start', 8, { ...cpu(60, 4), isAtLimit: true }, 8],
    ['grows despite a missing value', 4, cpu(100, 3, true), 6],
    ['does not shrink with a missing value', 4, cpu(1, 3, true), 4],
    ['stays without any value', 4, cpu(0, 0), 4],
  ])('%s', ([, replicas, reading, expected]) => {
    expect(decided(replicas, [reading])).toBe(expected);
  });

  test('follows the metric that needs most, and does not shrink while one is unknown', () => {
    const targets = [...policy.targets, { metric: 'memory', value: 50 }];
    expect(decided(4, [cpu(10, 4), { ...cpu(75, 4), metric: 'memory' }], { targets })).toBe(6);
    expect(decided(4, [cpu(10, 4)], { targets })).toBe(4);
    expect(decided(4, [cpu(100, 4)], { targets })).toBe(8);
  });

  test('grows during an update, but does not shrink', () => {
    expect([100, 10].map((load) => decided(4, [cpu(load, 4)], { isUpdating: true }))).toEqual([8, 4]);
  });

  test('returns to its range even without values', () => {
    expect([1, 9].map((replicas) => decided(replicas, [], { min: 2, max: 5 }))).toEqual([2, 5]);
  });

  test('shrinks to the highest recommendation of the window, which a new leader begins with the present number', () => {
    const autoscale = { ...policy, scaleDownAfterMs: 6000 };
    expect(follow(autoscale, [50, 50, 200, 50, 50, 50, 50], 8)).toEqual([8, 8, 8, 4, 4, 1, 1]);
  });
});

describe('for any policy and load', () => {
  const policies = fc
    .record({
      min: fc.integer({ min: 1, max: 5 }),
      more: fc.nat(60),
      value: fc.integer({ min: 1, max: 200 }),
      steps: fc.nat(10),
    })
    .map(({ min, more, value, steps }) => ({
      min,
      max: min + more,
      targets: [{ metric: 'cpu', value }],
      scaleDownAfterMs: steps * 2000,
    }));
  const load = fc.nat(5000);

  test('it stays in its range, grows at a bounded rate, and does not shrink soon after it grew', async () => {
    await fc.assert(
      fc.property(policies, fc.array(load, { maxLength: 60, size: 'max' }), (autoscale, loads) => {
        const counts = [autoscale.min, ...follow(autoscale, loads)];
        let grownAt = -Infinity;
        for (const [step, count] of counts.entries()) {
          expect(count).toBeGreaterThanOrEqual(autoscale.min);
          expect(count).toBeLessThanOrEqual(autoscale.max);
          const before = Math.max(
            ...counts.slice(Math.max(0, step - growthPeriodMs / 2000), step),
            autoscale.min,
          );
          if (count > counts[step - 1])
            expect(count).toBeLessThanOrEqual(Math.max(2 * counts[step - 1], before + 4));
          if (count > counts[step - 1]) grownAt = step;
          if (count < counts[step - 1])
            expect((step - grownAt) * 2000).toBeGreaterThanOrEqual(autoscale.scaleDownAfterMs);
        }
      }),
    );
  });

  test('a steady load is reached in one direction, and the number then stays and is enough', async () => {
    await fc.assert(
      fc.property(policies, load, fc.nat(60), (autoscale, steady, extra) => {
        const first = Math.min(autoscale.max, autoscale.min + extra);
        const counts = [first, ...follow(autoscale, Array(40).fill(steady), first)];
        const directions = new Set(
          counts.slice(1).map((count, step) => Math.sign(count - counts[step])),
        );
        expect(directions.has(1) && directions.has(-1)).toBe(false);
        expect(new Set(counts.slice(-15)).size).toBe(1);
        const last = counts.at(-1);
        if (last < autoscale.max)
          expect(steady / last).toBeLessThanOrEqual(1.1001 * autoscale.targets[0].value);
      }),
    );
  });

  test('noise of 4% around a load causes no flapping, even without a window', async () => {
    const noise = fc.array(fc.integer({ min: -40, max: 40 }), { minLength: 40, maxLength: 40 });
    await fc.assert(
      fc.property(fc.integer({ min: 1, max: 50 }), noise, (count, values) => {
        const loads = values.map((one) => 50 * count * (1 + one / 1000));
        expect(new Set(follow(policy, loads, count))).toEqual(new Set([count]));
      }),
    );
  });

  test('it never shrinks while a value is missing', async () => {
    await fc.assert(
      fc.property(
        fc.integer({ min: 1, max: 50 }),
        fc.nat(50),
        fc.nat(300),
        (replicas, measured, average) => {
          expect(
            decided(replicas, [cpu(average, Math.min(measured, replicas), true)]),
          ).toBeGreaterThanOrEqual(replicas);
        },
      ),
    );
  });
});

describe('an autoscaled service', () => {
  const web = (autoscale = {}, fields = {}) => ({
    web: service({ 'x-autoscale': { min: 2, max: 10, cpu: 70, ...autoscale }, ...fields }),
  });
  const stored = (world: World) => allOf(world.view, 'service')[0];
  const ids = (world: World) => allOf(world.view, 'task').map((one) => one.id);
  const history = (world: World) =>
    summarizeRevisions(world.view, 'shop').map((one) => one.changes.join());

  function up(world: World, services, more = {}): void {
    expect(world.up(deployment(services, more)).diagnostics).toEqual([]);
    world.settle(2000);
  }

  function scaledTo(to: number, services = web()): World {
    const world = new World({ daemonVersion: '0.2.0' });
    up(world, services);
    world.decide(() => [scalingChange(stored(world), { timeMs: 0, from: 2, to, reason: 'load' })]);
    world.settle();
    return world;
  }

  test('starts with min, and the same file keeps its number and its revision', () => {
    const fresh = new World({ daemonVersion: '0.2.0' });
    up(fresh, web());
    expect(ids(fresh)).toHaveLength(2);
    const world = scaledTo(6);
    const before = ids(world);
    up(world, web());
    expect([ids(world), history(world), stored(world).scalings.length]).toEqual([before, [''], 1]);
  });

  test('keeps its number through an update and a rollback, also if the file names one', () => {
    const world = scaledTo(6, web({}, { scale: 3 }));
    up(world, web({}, { scale: 3, image: 'web:2' }));
    expect(ids(world)).toHaveLength(6);
    world.decide(
      (view) => decideRollback(view, { projectName: 'shop', number: null }, world.idGenerator).changes,
    );
    world.settle(2000);
    expect([stored(world).spec.image, ids(world).length]).toEqual(['busybox', 6]);
    up(world, web({}, { scale: 4 }));
    expect(ids(world)).toHaveLength(4);
  });

  test('a change of x-autoscale replaces no container, and is in plan, history and rollback', () => {
    const world = scaledTo(6);
    const [before, old] = [ids(world), stored(world)];
    up(world, web({ max: 4, cpu: 50 }));
    expect(ids(world)).toEqual(before.slice(0, 4));
    expect(versionChanges(old, stored(world))).toEqual([
      'x-autoscale.cpu: 70 → 50',
      'x-autoscale.max: 10 → 4',
    ]);
    expect(history(world)[0]).toBe('web: x-autoscale.cpu: 70 → 50,web: x-autoscale.max: 10 → 4');
    world.decide(
      (view) => decideRollback(view, { projectName: 'shop', number: null }, world.idGenerator).changes,
    );
    world.settle();
    expect([stored(world).spec['x-autoscale'].max, ids(world)]).toEqual([10, before.slice(0, 4)]);
  });

  test('returns to the number of the file without x-autoscale', () => {
    const world = scaledTo(6);
    up(world, { web: service() });
    expect([ids(world).length, stored(world).scalings]).toEqual([1, undefined]);
  });

  test('can be scaled by hand within its range', () => {
    const world = scaledTo(6);
    const scale = (count: number) =>
      decideScale(world.view, { projectName: 'shop', replicas: { web: count } });
    expect(scale(3)).toMatchObject([{ object: { replicas: 3 } }]);
    expect(() => scale(11)).toThrow('allows 2 to 10 containers, not 11');
    expect(world.up(deployment(web(), { options: { scale: { web: 1 } } })).isRefused).toBe(true);
  });

  test.for([
    [{ max: 'ten' }, {}],
    [{}, { container_name: 'one' }],
  ])('is refused if a client sends %j', ([autoscale, fields]) => {
    expect(
      new World({ daemonVersion: '0.2.0' }).up(deployment(web(autoscale, fields))).diagnostics,
    ).toContainEqual(expect.objectContaining({ severity: 'error', code: 'CLUSTER_KEY_REFUSED' }));
  });
});

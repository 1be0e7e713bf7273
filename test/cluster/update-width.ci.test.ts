import { describe, expect, test } from 'vitest';
import type { UpdateConfig } from '../../src/model/project.ts';
import { updatePolicyOf } from '../../src/model/services/update-policy.ts';
import { course, starts, updated, web } from './update-course.ts';
import { type Behaviour, deployment, World } from './world.ts';

describe('an update without `parallelism`', () => {
  /** How many new containers start before each old one stops. */
  const waves = (behaviour: Behaviour, config?: UpdateConfig): number[] =>
    starts(
      course(web('web:1', { scale: 24 }), web('web:2', { scale: 24 }, config), {
        web: { health: 'healthy', ...behaviour },
      }).log,
    )
      .map((one) => (one.endsWith('started') ? '+' : ' '))
      .join('')
      .trim()
      .split(/ +/)
      .map((one) => one.length);

  test('one container goes first, and then a quarter at a time', () => {
    const [first, ...later] = waves({ roomForCopies: 32 });
    // The sixth one is already running when the update gets wider.
    expect([first, Math.max(...later)]).toEqual([1, 5]);
  });

  test.for<[string, Behaviour, UpdateConfig | undefined, number]>([
    ['the node has no room', { roomForCopies: 0 }, undefined, 1],
    ['the node does not tell', {}, undefined, 1],
    ['the old ones stop first', { roomForCopies: 32 }, { order: 'stop-first' }, 1],
    ['the file has a delay', { roomForCopies: 32 }, { delay: '1ms' }, 1],
    ['the file has a parallelism', { roomForCopies: 32 }, { parallelism: 1 }, 1],
    ['the first one is still monitored', { roomForCopies: 32 }, { monitor: '60s' }, 1],
  ])('it stays narrower if %s', ([, behaviour, config, widest]) => {
    expect(Math.max(...waves(behaviour, config))).toBe(widest);
  });

  test.for([3, 4])('a node with room for %i never runs more additional containers', (roomForCopies) => {
    const behaviours = { web: { health: 'healthy', roomForCopies } } as const;
    const { log } = course(web('web:1', { scale: 24 }), web('web:2', { scale: 24 }), behaviours);
    let count = 0;
    const counts = log.map(
      (one) => (count += Number(one.endsWith('created')) - Number(one.endsWith('removed'))),
    );
    expect(Math.max(...counts)).toBeLessThanOrEqual(roomForCopies);
    expect(Math.max(...counts)).toBeGreaterThan(1);
  });

  test('a rollback stays narrow if the file has slowed down updates', () => {
    const mayWiden = (config?: UpdateConfig) =>
      updatePolicyOf(web('web:1', {}, config)['web'], true).mayWiden;
    expect([undefined, { parallelism: 1 }, { delay: '1s' }].map(mayWiden)).toEqual([true, false, false]);
  });

  /** The first new container changes its behaviour some time after it was ready. */
  function withLateChange(behaviour: Behaviour, { afterMs = 1_000 } = {}) {
    const scale = 24;
    const world = new World();
    world.behaviours['web'] = { health: 'healthy', roomForCopies: 32 };
    world.up(deployment(web('web:1', { scale })));
    world.settle();
    const before = world.log.length;
    world.up(deployment(web('web:2', { scale })));
    while (!world.log.includes('shop-web-1 stopped', before)) world.tick();
    world.nowMs += afterMs;
    world.behaviours['web:2/1'] = behaviour;
    world.settle(2000);
    return { order: starts(world.log.slice(before)), state: updated(world).update?.state };
  }

  test('it stays narrow, but goes on, if the first container exits with 0 after it was ready', () => {
    const { order, state } = withLateChange({ exits: 0 });
    expect(order.map((one) => one.split(' ')[1]).join()).toBe(Array(24).fill('started,stopped').join());
    expect(state).toBe('completed');
  });

  test.for<[string, Behaviour]>([
    ['crashes', { exits: 1 }],
    ['becomes unhealthy', { health: 'unhealthy' }],
  ])('it is rolled back if the first container %s a second after it was ready', ([, behaviour]) => {
    const { order, state } = withLateChange(behaviour);
    expect(state).toBe('rollback_completed');
    expect(order).not.toContain('3-next started');
  });

  test("the answer to somebody's SIGTERM is no crash", () => {
    expect(withLateChange({ exits: 143 }).state).toBe('completed');
  });

  test('a late crash pauses no update whose version has opened the data', () => {
    const withData = { health: 'healthy', hasVolumes: true } as const;
    const world = new World();
    world.behaviours['web'] = withData;
    world.up(deployment(web('web:1', { scale: 6 })));
    world.settle();
    const before = world.log.length;
    world.up(deployment(web('web:2', { scale: 6 })));
    while (!world.log.includes('shop-web-2 stopped', before)) world.tick();
    world.behaviours['web:2/1'] = { ...withData, exits: 1 };
    world.settle(2000);
    expect(world.log).toContain('shop-web-1 exits 1');
    expect(updated(world).update?.state).toBe('completed');
  });

  test('a much later crash does not count', () => {
    expect(withLateChange({ exits: 1 }, { afterMs: 31_000 }).state).toBe('completed');
  });

  test('it gets wider on time, even if no container has any news', () => {
    const world = new World();
    world.behaviours['web'] = { health: 'healthy', roomForCopies: 32 };
    world.behaviours['web:2'] = { health: 'starting', roomForCopies: 32 };
    world.behaviours['web:2/1'] = { health: 'healthy', roomForCopies: 32 };
    world.up(deployment(web('web:1', { scale: 12 })));
    world.settle();
    world.up(deployment(web('web:2', { scale: 12 })));
    for (let tick = 0; tick < 50; tick += 1) world.tick();
    expect(world.log.filter((one) => one.endsWith('-next started'))).toHaveLength(1 + 3);
  });

  test('a bad version meets one container', () => {
    const world = new World();
    world.behaviours['web'] = { health: 'healthy', roomForCopies: 32 };
    world.up(deployment(web('web:1', { scale: 12 })));
    world.settle();
    const before = world.log.length;
    world.behaviours['web:2'] = { health: 'unhealthy', roomForCopies: 32 };
    world.up(deployment(web('web:2', { scale: 12 })));
    world.settle(2000);
    expect(starts(world.log.slice(before))).toEqual(['1-next started', '1-next stopped']);
  });
});

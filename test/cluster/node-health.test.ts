import { describe, expect, test } from 'vitest';
import { type Contacts, decideNodeHealth, decideStop } from '../../src/cluster/decide/node-health.ts';
import { allOf, get } from '../../src/cluster/state/view.ts';
import { fc } from '../property.ts';
import { World } from './world.ts';

const [downAfterMs, leaderGraceMs] = [3_500, 6_000];

function world(): World {
  const one = new World();
  one.join('node2');
  one.join('node3');
  return one;
}

function contacts(fields: Partial<Contacts>): Contacts {
  const heardMs = new Map([['node1', Infinity]]);
  const membersMs = new Map<string, number>();
  return {
    nowMs: 100_000,
    notBeforeMs: 0,
    leadsSinceMs: 0,
    heardMs,
    membersMs,
    timeMs: 5_000_000,
    ...fields,
  };
}

function downAt(one: World, at: Contacts): string[] {
  return decideNodeHealth(one.view, at).changes.map((change) =>
    change.kind === 'put' ? change.object.id : 'removed',
  );
}

describe('a node is down', () => {
  test('after 3.5 s without contact, not a millisecond earlier', () => {
    const one = world();
    const heardMs = new Map([
      ['node1', Infinity],
      ['node2', 100_000 - downAfterMs],
      ['node3', 100_001 - downAfterMs],
    ]);
    expect(downAt(one, contacts({ heardMs }))).toEqual(['node2']);
    expect(decideNodeHealth(one.view, contacts({ heardMs })).wakeAtMs).toBe(100_001);
  });

  test('and the time of its last contact is recorded by the wall clock', () => {
    const heardMs = new Map([
      ['node1', Infinity],
      ['node2', 90_000],
      ['node3', 100_000],
    ]);
    const one = world();
    one.decide((view) => decideNodeHealth(view, contacts({ heardMs })).changes);
    expect(get(one.view, 'node', 'node2')).toMatchObject({ status: 'down', lastContactMs: 4_990_000 });
    one.comeBack('node2');
    expect(get(one.view, 'node', 'node2')).not.toHaveProperty('lastContactMs');
    expect(get(one.view, 'node', 'node2')?.status).toBe('ready');
  });
});

test('a contact from before the election does not count as the last one', () => {
  const one = world();
  const at = contacts({
    leadsSinceMs: 90_000,
    heardMs: new Map([
      ['node1', Infinity],
      ['node2', 1_000],
    ]),
  });
  one.decide((view) => decideNodeHealth(view, at).changes);
  expect(get(one.view, 'node', 'node2')).toMatchObject({ status: 'down', lastContactMs: 4_990_000 });
});

test('a new leader waits for nodes that have not connected yet', () => {
  const one = world();
  const leadsSinceMs = 100_001 - leaderGraceMs;
  expect(downAt(one, contacts({ leadsSinceMs }))).toEqual([]);
  expect(decideNodeHealth(one.view, contacts({ leadsSinceMs })).wakeAtMs).toBe(100_001);
  expect(downAt(one, contacts({ leadsSinceMs: leadsSinceMs - 1 }))).toEqual(['node2', 'node3']);
});

test('a new leader does not wait for the former one if its store is silent', () => {
  const one = world();
  const leadsSinceMs = 98_000;
  const membersMs = new Map([
    ['node2', 100_000 - downAfterMs],
    ['node3', 99_900],
  ]);
  expect(downAt(one, contacts({ leadsSinceMs, membersMs }))).toEqual(['node2']);
  // Its store had no time to respond to this leader yet.
  expect(downAt(one, contacts({ leadsSinceMs: 99_500, membersMs }))).toEqual([]);
  // The store of node3 responds, but not its agent.
  const later = { nowMs: leadsSinceMs + leaderGraceMs, leadsSinceMs };
  expect(downAt(one, contacts({ ...later, membersMs: new Map([['node3', later.nowMs]]) }))).toEqual([
    'node2',
    'node3',
  ]);
});

test('a leader that was suspended reads its messages before it decides that a node is down', () => {
  const heardMs = new Map([
    ['node1', 0],
    ['node2', 0],
    ['node3', 0],
  ]);
  expect(downAt(world(), contacts({ heardMs, notBeforeMs: 100_001 }))).toEqual([]);
});

test('a node in the same process is never checked', () => {
  expect(decideNodeHealth(new World().view, contacts({}))).toEqual({ changes: [], wakeAtMs: null });
});

test('checking at the returned times finds each node down exactly once, without delay', async () => {
  const heard = fc.integer({ min: 0, max: 20_000 });
  await fc.assert(
    fc.property(heard, heard, heard, (a, b, c) => {
      const one = world();
      const heardMs = new Map([
        ['node1', a],
        ['node2', b],
        ['node3', c],
      ]);
      const found = new Map<string, number>();
      for (let nowMs: number | null = 0, asked = 0; nowMs !== null; asked += 1) {
        expect(asked).toBeLessThan(5);
        const at = contacts({ nowMs, heardMs, leadsSinceMs: 0 });
        const health = decideNodeHealth(one.view, at);
        for (const id of downAt(one, at)) found.set(id, nowMs);
        one.decide(() => health.changes);
        nowMs = health.wakeAtMs;
      }
      expect(found).toEqual(new Map([...heardMs].map(([id, ms]) => [id, ms + downAfterMs])));
      expect(allOf(one.view, 'node').every((node) => node.status === 'down')).toBe(true);
    }),
  );
});

describe('a node whose daemon has announced its stop', () => {
  const stopped = (timeMs: number): World => {
    const one = world();
    one.decide((view) => decideStop(view, 'node2', timeMs));
    return one;
  };
  /** node2 and node3 have both been silent since 100,000. */
  const after = (ms: number, fields: Partial<Contacts> = {}): Contacts => {
    const heardMs = new Map([
      ['node1', Infinity],
      ['node2', 100_000],
      ['node3', 100_000],
    ]);
    return contacts({ nowMs: 100_000 + ms, timeMs: 5_000_000 + ms, heardMs, ...fields });
  };

  test('is down after 30 s, and one that has lost power after 3.5 s', () => {
    const one = stopped(5_000_000);
    expect(downAt(one, after(downAfterMs))).toEqual(['node3']);
    expect(downAt(one, after(29_999))).toEqual(['node3']);
    expect(downAt(one, after(30_000))).toEqual(['node2', 'node3']);
  });

  test.for([
    ['is right', 0, 30_000],
    ['is an hour behind', 3_600_000, 31_000],
  ] as const)('keeps its grace period with a new leader whose clock %s', ([, aheadMs, dueMs]) => {
    const one = stopped(5_000_000 + aheadMs);
    const next = { leadsSinceMs: 101_000, heardMs: new Map([['node1', Infinity]]) };
    expect(downAt(one, after(dueMs - 1, next))).toEqual(['node3']);
    expect(downAt(one, after(dueMs, next))).toEqual(['node2', 'node3']);
  });

  test('has no grace period once it has connected again', () => {
    const one = stopped(5_000_000);
    one.join('node2');
    expect(downAt(one, after(downAfterMs))).toEqual(['node2', 'node3']);
  });
});

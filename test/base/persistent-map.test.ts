import { expect, test } from 'vitest';
import { PersistentMap } from '../../src/base/persistent-map.ts';
import { fc } from '../property.ts';

type Step = { readonly key: string; readonly value: number | null };
const steps = fc.array(
  fc.record({ key: fc.string({ maxLength: 3 }), value: fc.option(fc.integer(), { nil: null }) }),
  { maxLength: 300 },
);

function run(list: readonly Step[]): { map: PersistentMap<number>; model: Map<string, number> } {
  let map = PersistentMap.empty<number>();
  const model = new Map<string, number>();
  for (const { key, value } of list) {
    map = value === null ? map.delete(key) : map.set(key, value);
    if (value === null) model.delete(key);
    else model.set(key, value);
  }
  return { map, model };
}

test('it has the same content as a mutable map after the same operations', async () => {
  await fc.assert(
    fc.property(steps, (list) => {
      const { map, model } = run(list);
      expect(map.size).toBe(model.size);
      expect(new Map(map)).toEqual(model);
      for (const key of model.keys()) expect(map.get(key)).toBe(model.get(key));
      expect(map.get('not there at all')).toBeUndefined();
    }),
  );
});

test("changes don't affect earlier versions", async () => {
  await fc.assert(
    fc.property(steps, steps, (first, second) => {
      const { map, model } = run(first);
      let later = map;
      for (const { key, value } of second)
        later = value === null ? later.delete(key) : later.set(key, value);
      expect(new Map(map)).toEqual(model);
    }),
  );
});

test('maps with equal content iterate in the same order', () => {
  const keys = Array.from({ length: 2000 }, (_, index) => `key-${index}`);
  const forward = PersistentMap.from(keys.map((key) => [key, 1] as const));
  let backward = PersistentMap.from([...keys].reverse().map((key) => [key, 1] as const));
  backward = backward.set('extra', 1).delete('extra');
  expect([...backward.keys()]).toEqual([...forward.keys()]);
});

test('keys with equal hashes can coexist', async () => {
  // Found by brute force: the two keys in each line have the same hash.
  const alike = [
    ['key-126wu', 'key-1dwfa'],
    ['key-126wv', 'key-1dwfb'],
    ['key-126ww', 'key-1dwfc'],
  ].flat();
  await fc.assert(
    fc.property(
      fc.array(
        fc.record({ key: fc.constantFrom(...alike), value: fc.option(fc.integer(), { nil: null }) }),
        { maxLength: 40 },
      ),
      (list) => {
        const { map, model } = run(list);
        expect(map.size).toBe(model.size);
        expect(new Map(map)).toEqual(model);
        expect(new Map(PersistentMap.from(model))).toEqual(model);
        expect([...map.keys()].sort()).toEqual([...model.keys()].sort());
      },
    ),
  );
});

test('the differences of two maps are the values that only one of them has', async () => {
  const only = (a: PersistentMap<number>, b: PersistentMap<number>): number[] =>
    [...a].flatMap(([key, value]) => (b.get(key) === value ? [] : value));
  await fc.assert(
    fc.property(steps, steps, fc.nat(2_000), (first, second, size) => {
      const many = Array.from({ length: size }, (_, value) => ({ key: `${value}`, value }));
      const { map } = run([...many, ...first]);
      let later = map;
      for (const { key, value } of second)
        later = value === null ? later.delete(key) : later.set(key, value);
      for (const other of [later, run(second).map])
        expect([...map.differences(other)].sort((a, b) => a - b)).toEqual(
          [...only(map, other), ...only(other, map)].sort((a, b) => a - b),
        );
    }),
  );
});

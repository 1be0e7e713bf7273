import { expect, test } from 'vitest';
import {
  changedList,
  derivedFromLists,
  joinedLists,
  keepEqual,
  listChanges,
  mappedList,
} from '../../src/base/kept-lists.ts';
import { fc } from '../property.ts';

type Item = { readonly id: string; readonly size: number };

/** Lists that follow each other: each takes most objects from the one before, in any order. */
const histories = fc
  .array(
    fc.uniqueArray(fc.record({ id: fc.integer({ min: 0, max: 12 }), size: fc.nat(3) }), {
      selector: (one) => one.id,
    }),
  )
  .map((lists) => {
    const objects = new Map<string, Item>();
    return lists.map((list) =>
      list.map(({ id, size }) => {
        const key = `${id}/${size}`;
        const one = objects.get(key) ?? { id: String(id).padStart(2, '0'), size };
        objects.set(key, one);
        return one;
      }),
    );
  });

test('a list that follows another one gives the same as a new one, and derives only what is new', async () => {
  await fc.assert(
    fc.property(histories, (lists) => {
      let derivations = 0;
      const textOf = (one: Item): string => {
        derivations += 1;
        return `${one.id} ${one.size}`;
      };
      const copies = (one: Item): readonly string[] => Array.from({ length: one.size }, () => one.id);
      const [mapped, flat] = [mappedList(textOf), joinedLists(copies)];
      const all = derivedFromLists((list: readonly Item[]) => list.map(textOf).join());
      let before: readonly Item[] = [];
      for (const list of lists) {
        const known = derivations;
        const texts = mapped(list);
        expect(derivations - known).toBe(list.filter((one) => !before.includes(one)).length);
        expect(texts).toEqual(list.map((one) => `${one.id} ${one.size}`));
        expect(flat(list)).toEqual(list.flatMap(copies));
        expect(all(list)).toBe(texts.join());
        const { removed, added } = listChanges(before, list);
        expect(new Set(removed)).toEqual(new Set(before.filter((one) => !list.includes(one))));
        expect(added).toEqual(list.filter((one) => !before.includes(one)));
        before = list;
      }
    }),
  );
});

test('a sorted list with changes is equal to one that is sorted afterwards', async () => {
  await fc.assert(
    fc.property(histories, (lists) => {
      let now: readonly Item[] = [];
      for (const list of lists) {
        const before = new Map(now.map((one) => [one.id, one]));
        const changes = new Map(list.map((one) => [one.id, one.size === 0 ? null : one]));
        now = changedList(now, changes);
        for (const [id, one] of changes)
          if (one === null) before.delete(id);
          else before.set(id, one);
        expect(now).toEqual([...before.values()].sort((a, b) => (a.id < b.id ? -1 : 1)));
      }
    }),
  );
});

test('equal objects of an earlier list are kept', () => {
  const before = [
    { id: 'a', ips: ['1'] },
    { id: 'b', ips: [] },
  ];
  const now = [
    { id: 'b', ips: [] },
    { id: 'a', ips: ['2'] },
  ];
  const kept = keepEqual(before, now, (one) => one.id);
  expect(kept).toEqual(now);
  expect(kept.map((one) => before.indexOf(one))).toEqual([1, -1]);
});

test('lists that are made from one another give the same as new ones', async () => {
  await fc.assert(
    fc.property(histories, (lists) => {
      const copies = (one: Item): readonly Item[] => Array.from({ length: one.size }, () => one);
      const [mapped, flat] = [mappedList((one: Item) => ({ of: one })), joinedLists(copies)];
      const mappedAgain = mappedList((one: { readonly of: Item }) => one.of.id);
      let now: readonly Item[] = [];
      for (const list of lists) {
        const before = now;
        now = changedList(now, new Map(list.map((one) => [one.id, one])));
        const first = mapped(now);
        expect(first.map((one) => one.of)).toEqual(now);
        expect(mappedAgain(first)).toEqual(now.map((one) => one.id));
        expect(flat(now)).toEqual(now.flatMap(copies));
        const { removed, added } = listChanges(before, now);
        expect(removed).toEqual(before.filter((one) => !now.includes(one)));
        expect(added).toEqual(now.filter((one) => !before.includes(one)));
      }
    }),
  );
});

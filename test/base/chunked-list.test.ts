import { expect, test } from 'vitest';
import { changedChunks, chunkChanges, type Chunks, chunksOf } from '../../src/base/chunked-list.ts';
import { fc } from '../property.ts';

type Item = { readonly id: string };

const idOf = (number: number): string => String(number).padStart(4, '0');

test('a list in parts has the same objects as a plain one after any changes', async () => {
  const ids = fc.uniqueArray(fc.nat(2000).map(idOf), { maxLength: 600 });
  await fc.assert(
    fc.property(fc.array(fc.record({ put: ids, drop: ids }), { maxLength: 5 }), (history) => {
      const plain = new Map<string, Item>();
      let chunks: Chunks<Item> = [];
      for (const { put, drop } of history) {
        const changes = new Map<string, Item | null>([
          ...drop.map((id) => [id, null] as const),
          ...put.map((id) => [id, { id }] as const),
        ]);
        const [before, former] = [chunks, new Set(plain.values())];
        for (const [id, one] of changes) {
          if (one === null) plain.delete(id);
          else plain.set(id, one);
        }
        chunks = changedChunks(chunks, changes);
        expect(chunks.flat()).toEqual([...plain.values()].sort((a, b) => (a.id < b.id ? -1 : 1)));
        expect(chunks.every((one) => one.length > 0 && one.length <= 256)).toBe(true);
        const { removed, added } = chunkChanges(before, chunks);
        const now = new Set(plain.values());
        expect(new Set(removed)).toEqual(former.difference(now));
        expect(new Set(added)).toEqual(now.difference(former));
      }
    }),
    { numRuns: 30 },
  );
});

test('a change leaves the other parts as they are', () => {
  const before = chunksOf(Array.from({ length: 2000 }, (_, index) => ({ id: idOf(index) })));
  const after = changedChunks(before, new Map([[idOf(1000), { id: idOf(1000) }]]));
  expect(after.filter((one) => !before.includes(one)).length).toBe(1);
  expect(changedChunks(before, new Map([['none', null]]))).toBe(before);
});

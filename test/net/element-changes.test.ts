import { expect, test } from 'vitest';
import { runAtOnce } from '../../src/base/pacer.ts';
import { elementKey, type ElementGroup } from '../../src/net/balanced-elements.ts';
import { replaceElements } from '../../src/net/element-changes.ts';
import type { NftElement } from '../../src/os/netlink-nft.ts';
import { fc } from '../property.ts';

/** One group for each port that has members: an element for each of them. */
function groupsOf(ports: readonly (readonly number[])[]): ElementGroup[] {
  return ports.map((members, port) =>
    members.map((member, slot) => {
      const one = {
        set: 'slots',
        key: Buffer.from(`${port} ${slot}`),
        keyEnd: null,
        data: Buffer.of(member),
      };
      return [elementKey(one), one];
    }),
  );
}

/** Checks what the kernel would, and the result. Returns the sizes of the transactions. */
function transactions(former: readonly ElementGroup[], next: readonly ElementGroup[]): number[] {
  const [kernel, there] = [new Map(former.flat()), new Map(former.flat())];
  const sizes: number[] = [];
  const commit = ({ removed, added }: Record<'removed' | 'added', readonly NftElement[]>): void => {
    expect(removed.filter((one) => !kernel.delete(elementKey(one)))).toEqual([]);
    expect(added.filter((one) => kernel.has(elementKey(one)))).toEqual([]);
    for (const one of added) kernel.set(elementKey(one), one);
    sizes.push(removed.length + added.length);
  };
  const all = runAtOnce(replaceElements(there, { former, next, isBalanced: () => true, commit }));
  const lines = (map: ReadonlyMap<string, NftElement>): string =>
    [...map]
      .map(([key, one]) => `${key} ${one.data?.[0]}`)
      .sort()
      .join();
  expect([lines(kernel), lines(there)]).toEqual([lines(new Map(next.flat())), lines(kernel)]);
  expect(all.removed.length + all.added.length).toBe(sizes.reduce((sum, one) => sum + one, 0));
  return sizes;
}

test('a small change is one transaction, after which the kernel has the desired elements', async () => {
  const ports = fc.array(fc.array(fc.nat(3), { maxLength: 4 }), { maxLength: 6 }).map(groupsOf);
  await fc.assert(fc.property(ports, ports, (former, next) => transactions(former, next).length <= 1));
});

test('thousands of ports change in several transactions, none of which divides a port', () => {
  const range = (members: readonly number[]): ElementGroup[] =>
    groupsOf(Array.from({ length: 2000 }, () => members));
  expect(transactions(range([1, 2, 3]), range([4, 5, 6]))).toEqual([4002, 4002, 3996]);
  expect(transactions(range([1, 2, 3]), [])).toEqual([4000, 2000]);
});

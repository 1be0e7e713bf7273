import { expect, test } from 'vitest';
import { derived } from '../../src/base/derived.ts';

test('a value is derived once from an object', () => {
  let count = 0;
  const sizeOf = derived((list: readonly string[]) => {
    count += 1;
    return list.length;
  });
  const list = ['a', 'b'];
  expect([sizeOf(list), sizeOf(list), sizeOf([...list]), count]).toEqual([2, 2, 2, 2]);
});

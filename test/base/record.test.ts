import { expect, test } from 'vitest';
import { isEqual } from '../../src/base/record.ts';
import { stableText } from '../../src/cluster/decide/stable-text.ts';

const leaves = [null, 0, '0', false, [], {}];
const values = [...leaves, undefined].flatMap((leaf) => [
  [leaf ?? null],
  { 0: leaf },
  { a: leaf },
  { b: leaf },
  { a: leaf, b: 0 },
  { b: 0, a: leaf },
  { a: [{ a: leaf }] },
]);

test('two values are equal exactly if they are stored as the same JSON, in any order of keys', () => {
  const all = [...leaves, ...values];
  const pairs = all.flatMap((a) => all.map((b) => [a, structuredClone(b)]));
  expect(pairs.filter(([a, b]) => isEqual(a, b) !== (stableText(a) === stableText(b)))).toEqual([]);
});

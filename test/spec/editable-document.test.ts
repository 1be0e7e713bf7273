import { expect, test } from 'vitest';
import { withAdditions, writtenServices } from '../../src/spec/print/add-to-file.ts';

const start = 'services: {web: {image: busybox}}\n';
const doubling = Array.from({ length: 40 }, (_, n) => `x-${n + 1}: &a${n + 1} {<<: [*a${n}, *a${n}]}\n`);

test.for([
  ['too many bytes', `# ${'a'.repeat(2 ** 21)}`],
  ['too many levels', `x-a: ${'['.repeat(201)}${']'.repeat(201)}`],
  ['aliases that expand too far', `x-0: &a0 {a: 1}\n${doubling.join('')}`],
  ['a repeated key', 'x-a: 1\nx-a: 2'],
])('a file with %s is neither searched nor edited', ([, rest]) => {
  expect(writtenServices(start)).toEqual([{ image: 'busybox' }]);
  expect(writtenServices(start + rest)).toEqual([]);
  expect(withAdditions(start + rest, ['x-b: 1'])).toBeNull();
});

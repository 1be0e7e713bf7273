import { expect, test } from 'vitest';
import { tailFlag } from '../../src/cli/compose/options.ts';

test('`--tail` takes a number of lines, and `all` or a negative number for all of them', () => {
  expect(['0', '20', 'all', '-1', undefined].map(tailFlag)).toEqual([0, 20, null, null, null]);
  expect(() => tailFlag('many')).toThrow('--tail takes a number of lines');
});

import { expect, test, vi } from 'vitest';
import { printTotals } from '../totals.ts';

test.for([
  [2, 0, 0],
  [2, 1, 1],
  [0, 0, 1],
  [Number.NaN, 0, 1],
])('a run with %i passed and %i failed cases ends with %i', ([passed, failed, code]) => {
  using _log = vi.spyOn(console, 'log').mockReturnValue();
  expect(printTotals(passed, failed)).toBe(code);
});

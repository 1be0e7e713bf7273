import { expect, test } from 'vitest';
import { timeFlag } from '../../src/cli/compose/options.ts';

const nowMs = Date.parse('2027-01-02T12:00');

test.for([
  ['Jan 2 10:00', '2027-01-02T10:00'],
  ['Jan 3', '2027-01-03T00:00'],
  ['Dec 27 10:00:05', '2026-12-27T10:00:05'],
  ['27 December', '2026-12-27T00:00'],
  ['12/27', '2026-12-27T00:00'],
  ['12-27 08:30', '2026-12-27T08:30'],
])('%s, which has no year, is %s', ([given, meant]) => {
  expect(timeFlag('--since', given, nowMs)).toBe(Date.parse(meant));
});

test.for(['last 5', 'maybe', '13/45', '10:00', '1.5 hours'])('%s is no time', (given) => {
  expect(() => timeFlag('--since', given, nowMs)).toThrow('--since takes a time');
});

import { expect, test } from 'vitest';
import { nextTime } from '../../src/manager/schedules/next-time.ts';
import { scheduleProblem } from '../../src/model/schedules/cron.ts';
import { fc } from '../property.ts';

function times(cron: string, timezone: string, from: string, count: number): string[] {
  let ms = Date.parse(from);
  return Array.from({ length: count }, () =>
    new Date((ms = nextTime({ cron, timezone }, ms + 5))).toISOString().slice(5, 16),
  );
}

test.for([
  [
    'a time that the clocks skip runs when they have jumped',
    '30 2 * * *',
    '2027-03-27T12:00Z',
    ['03-28T01:00', '03-29T00:30'],
  ],
  [
    'a time that comes twice runs once',
    '30 2 * * *',
    '2027-10-30T12:00Z',
    ['10-31T00:30', '11-01T01:30'],
  ],
  [
    'either the day of the month or that of the week is enough',
    '0 12 1 * 7',
    '2027-01-25T12:00Z',
    ['01-31T11:00', '02-01T11:00'],
  ],
  ['29 February comes in a leap year', '0 12 29 2 *', '2027-01-01T00:00Z', ['02-29T11:00']],
])('in Paris, %s', ([, cron, from, expected]) => {
  expect(times(cron, 'Europe/Paris', from, expected.length)).toEqual(expected);
});

test.for([
  [
    'forward',
    '2027-03-28T00:10Z',
    ['03-28T00:30', '03-28T01:00', '03-28T01:30', '03-28T02:00', '03-28T02:30'],
  ],
  [
    'back',
    '2027-10-30T23:40Z',
    ['10-31T00:00', '10-31T00:30', '10-31T01:00', '10-31T01:30', '10-31T02:00'],
  ],
])('a job of every half hour has no gap when the clocks go %s', ([, from, expected]) => {
  expect(times('*/30 * * * *', 'Europe/Paris', from, 5)).toEqual(expected);
});

test('the next time is in the future, also around a change of the clocks', async () => {
  const zones = fc.constantFrom(
    ['Europe/Paris', '2027-10-31T01:00Z'],
    ['America/New_York', '2027-03-14T07:00Z'],
    ['Australia/Lord_Howe', '2027-04-03T15:00Z'],
  );
  await fc.assert(
    fc.property(
      zones,
      fc.constantFrom('* * * * *', '30 2 * * *', '45 1 * * *'),
      fc.integer({ min: -7200, max: 7200 }),
      ([timezone, change], cron, seconds) => {
        const fromMs = Date.parse(change) + seconds * 1000;
        expect(nextTime({ cron, timezone }, fromMs)).toBeGreaterThan(fromMs);
      },
    ),
  );
});

test('every expression that passes the check has a next time', async () => {
  const field = (max: number) => {
    const value = fc.oneof(fc.nat(max + 1), fc.constant(max));
    const part = fc.oneof(
      fc.constant('*'),
      value.map(String),
      fc.tuple(value, value).map(([a, b]) => `${Math.min(a, b)}-${Math.max(a, b)}`),
      fc
        .tuple(fc.constantFrom('*', `1-${max}`, '2-2'), value)
        .map(([range, step]) => `${range}/${step}`),
    );
    return fc.array(part, { minLength: 1, maxLength: 2 }).map((parts) => parts.join(','));
  };
  await fc.assert(
    fc.property(fc.tuple(...[59, 23, 31, 12, 7].map(field)), (fields) => {
      const cron = fields.join(' ');
      fc.pre(scheduleProblem({ cron }) === null);
      expect(nextTime({ cron }, 1.8e12)).toBeGreaterThan(1.8e12);
    }),
    { numRuns: 500 },
  );
});

import { expect, test } from 'vitest';
import { judgeCanary, type Observation } from '../../src/cluster/decide/updates/canary-verdict.ts';
import { type Canary, canaryOf } from '../../src/model/services/canary.ts';
import { seededRandom } from '../fakes/seeded-random.ts';
import { fc } from '../property.ts';
import { service } from './world.ts';

const usual = canaryOf(service({ 'x-canary': {} })) as Canary;
type Counts = [errors: number, requests: number];
const seen = (seconds: number, canary: Counts, previous: Counts): Observation => ({
  observedMs: seconds * 1000,
  canary: { errors: canary[0], requests: canary[1] },
  previous: { errors: previous[0], requests: previous[1] },
});

test.for<[string, Observation, string | null, Partial<Canary>?]>([
  ['a good version is tested for the whole duration', seen(59, [0, 5000], [0, 45_000]), null],
  ['and then passes', seen(60, [0, 20], [0, 180]), 'passed'],
  ['a broken one is rejected at once', seen(1, [5, 5], [0, 45]), 'rejected'],
  ['but not for two errors', seen(60, [2, 20], [0, 180]), 'passed'],
  ['errors that both versions have do not count', seen(60, [520, 1000], [4500, 9000]), 'passed'],
  ['a difference within the tolerance passes', seen(60, [800, 100_000], [0, 900_000]), 'passed'],
  ['unless there is none', seen(60, [800, 100_000], [0, 900_000]), 'rejected', { tolerancePercent: 0 }],
  ['weak evidence is not enough early', seen(30, [5, 100], [0, 900]), null],
  ['but is at the end', seen(60, [5, 100], [0, 900]), 'rejected'],
  ['without traffic there is no result', seen(60, [0, 0], [0, 0]), 'skipped'],
  ['nor with too little', seen(60, [0, 19], [0, 171]), 'skipped'],
  ['which can fail the update', seen(60, [0, 19], [0, 171]), 'rejected', { onLowTraffic: 'fail' }],
  ['few requests that all fail are a result', seen(60, [4, 4], [0, 36]), 'rejected'],
  ['a previous version without requests has no errors', seen(5, [9, 10], [0, 0]), 'rejected'],
])('%s', ([, observation, state, settings]) => {
  expect(judgeCanary({ ...usual, ...settings }, observation)?.state ?? null).toBe(state);
});

test('a version whose share of errors is not higher is never rejected', async () => {
  const counts = fc
    .tuple(fc.nat(5000), fc.nat(5000))
    .map(([bad, good]): Counts => [bad, bad + good + 1]);
  await fc.assert(
    fc.property(counts, counts, fc.nat(120), (a, b, seconds) => {
      const [better, worse] = a[0] / a[1] <= b[0] / b[1] ? [a, b] : [b, a];
      const verdict = judgeCanary({ ...usual, tolerancePercent: 0 }, seen(seconds, better, worse));
      expect(verdict?.state).not.toBe('rejected');
    }),
  );
});

/** Of 300 trials with 50 requests a second, each judged every second. */
function rejections(canaryRate: number, previousRate: number): number {
  const random = seededRandom(1);
  const add = ([errors, requests]: Counts, more: number, rate: number): Counts => [
    errors + Array.from({ length: more }, () => random.float()).filter((one) => one < rate).length,
    requests + more,
  ];
  const isRejected = (): boolean => {
    let [canary, previous]: [Counts, Counts] = [
      [0, 0],
      [0, 0],
    ];
    for (let second = 1; ; second += 1) {
      [canary, previous] = [add(canary, 5, canaryRate), add(previous, 45, previousRate)];
      const verdict = judgeCanary(usual, seen(second, canary, previous));
      if (verdict !== null) return verdict.state === 'rejected';
    }
  };
  return Array.from({ length: 300 }, isRejected).filter(Boolean).length;
}

test.for([0.002, 0.02, 0.2])(
  'with an error rate of %f in both versions, false alarms are below 2 in 100',
  (rate) => {
    expect(rejections(rate, rate)).toBeLessThan(6);
  },
);

test('a rise from 1 to 10 errors in 100 is always found', () => {
  expect(rejections(0.1, 0.01)).toBe(300);
});

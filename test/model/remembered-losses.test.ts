import { expect, test } from 'vitest';
import { rememberedLosses } from '../../src/model/backups/records.ts';
import { decideRetention } from '../../src/model/backups/retention.ts';
import { keepAll } from '../../src/model/schedules/schedules.ts';
import { fc } from '../property.ts';

const [hourMs, dayMs] = [3_600_000, 86_400_000];

/** A schedule whose record has the form that 0.7.0 stores. */
function schedule(keeping) {
  const state = { backups: [], record: undefined, count: 0 };
  const run = (sizeBytes: number, timeMs: number): string => {
    const id = `${(state.count += 1)}.`;
    const all = [...state.backups, { id, timeMs, parts: [{ name: 'db', sizeBytes }] }];
    const openLosses = rememberedLosses(state.record);
    const { expired, losses } = decideRetention(all, { ...keeping, newestId: id, openLosses });
    state.backups = all.filter((one) => !expired.includes(one.id));
    state.record = { losses, accepted: state.record?.accepted ?? [] };
    return id;
  };
  return { state, run, open: () => rememberedLosses(state.record).map((one) => one.backup) };
}

test('each loss and its last backup stay, however the data grows, until it is accepted or restored', async () => {
  const keeping = fc.record({
    keep: fc.constantFrom(1, 2, 7, keepAll),
    isFrequent: fc.boolean(),
    skipsWeekly: fc.boolean(),
  });
  const lossesAt = fc.uniqueArray(fc.constantFrom(5, 12, 30, 45), { minLength: 1 });
  const stepMs = fc.constantFrom(hourMs / 12, hourMs, dayMs, 9 * dayMs);
  await fc.assert(
    fc.property(keeping, lossesAt, stepMs, fc.boolean(), (keeping, lossesAt, stepMs, isRestored) => {
      const { state, run, open } = schedule(keeping);
      const lasts = [];
      let [sizeBytes, last] = [0, ''];
      for (let step = 0; step < 90; step += 1) {
        if (lossesAt.includes(step)) lasts.push(last);
        sizeBytes = lossesAt.includes(step) ? 100 : sizeBytes + 1e6;
        last = run(sizeBytes, step * stepMs);
        expect(open()).toEqual(expect.arrayContaining(lasts));
        expect(open()[0]).toBe(lasts.at(-1));
        expect(state.backups.map((one) => one.id)).toEqual(expect.arrayContaining(lasts));
      }
      state.record = { ...state.record, ...(isRestored ? { isRestored } : { accepted: open() }) };
      run(sizeBytes, 90 * stepMs);
      expect(open()).toEqual([]);
    }),
    { numRuns: 40 },
  );
});

test('a restore that leaves the data missing ends no loss', () => {
  const { state, run, open } = schedule({ keep: 1 });
  const [full] = [run(4e6, 0), run(0, 1)];
  state.record = { ...state.record, isRestored: true };
  run(0, 2);
  expect(open()).toEqual([full]);
});

test.for([true, false])(
  'a clock that is a year ahead leaves the weekly backups (frequent: %s)',
  (isFrequent) => {
    const { state, run } = schedule({ keep: 2, isFrequent });
    for (let day = 0; day < 60; day += 1) run(1e6, day * dayMs);
    run(1e6, 425 * dayMs);
    expect(state.backups[0].timeMs).toBeLessThan(42 * dayMs);
  },
);

import { expect, test } from 'vitest';
import { decideRetention } from '../../src/model/backups/retention.ts';
import { keepAll } from '../../src/model/schedules/schedules.ts';
import { fc } from '../property.ts';

const hourMs = 3_600_000;

/** Makes three backups an hour, and thins them out every six hours. An ID is the number of its run. */
function play(hours: number, partAt = (_run: number) => ({}), keep = 7) {
  let all = [];
  const losses = new Set();
  for (let run = 0; run <= hours * 3; run += 1) {
    const part = { name: 'volume db', origin: 'a', sizeBytes: 1e9, ...partAt(run) };
    const isPartial = part.isMissing === true;
    all.push({
      id: `${run}.`,
      run,
      timeMs: Date.UTC(2026, 0, 5) + (run * hourMs) / 3,
      isPartial,
      parts: isPartial ? [] : [part],
    });
    if (run % 18 !== 0) continue;
    const decided = decideRetention(all, { isFrequent: true, keep, newestId: `${run}.` });
    all = all.filter(({ id }) => !decided.expired.includes(id));
    for (const { backup } of decided.losses) losses.add(backup);
  }
  return { runs: all.map(({ run }) => run), losses: [...losses] };
}

test('a time has a backup from just before it, and the gaps grow with its age', () => {
  const hours = 40 * 24;
  const { runs } = play(hours);
  for (const [ageHours, gapHours] of [
    [6, 0],
    [48, 1],
    [7 * 24, 24],
    [21 * 24, 7 * 24],
  ])
    for (let run = (hours - ageHours) * 3; run <= hours * 3; run += 1)
      expect(run - runs.findLast((one) => one <= run)).toBeLessThanOrEqual(gapHours * 3);
  expect(runs.length).toBeLessThan(18 + 48 + 7 + 4);
});

test('the last backup from before each restore stays, and the others are thinned out as usual', async () => {
  const usual = play(120).runs;
  await fc.assert(
    fc.property(fc.array(fc.nat(359), { maxLength: 4 }), (lasts) => {
      const { runs } = play(120, (run) => ({ origin: String(lasts.filter((one) => one < run).length) }));
      expect(new Set(runs)).toEqual(new Set([...usual, ...lasts]));
    }),
    { numRuns: 15 },
  );
});

test('a loss is always reported with the last backup that has the data', () => {
  const { runs, losses } = play(240, (run) => (run > 100 ? { sizeBytes: 5 } : {}));
  expect(losses).toEqual(['100.']);
  expect(new Set(runs)).toEqual(new Set([...play(240).runs, 100]));
});

test('files that come and go are no loss, although the gaps outlast them', () => {
  const rotating = (run) => ({
    fileCount: 100,
    modified: { oldestMs: run * 1e6, newestMs: (run + 2) * 1e6 },
  });
  expect(play(240, rotating)).toEqual(play(240));
});

test('partial backups push out no complete one', () => {
  expect(play(240, (run) => ({ isMissing: run > 10 })).runs).toEqual(
    expect.arrayContaining([2, 5, 8, 10]),
  );
});

test('--keep all removes nothing', () => {
  expect(play(24, undefined, keepAll).runs).toHaveLength(73);
});

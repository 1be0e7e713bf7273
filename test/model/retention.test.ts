import { expect, test } from 'vitest';
import { dueShares, shareCount } from '../../src/model/backups/read-back.ts';
import { decideRetention, type SizedBackup } from '../../src/model/backups/retention.ts';
import { fc } from '../property.ts';

const db = (sizeBytes: number, origin = '1') => ({ name: 'db', origin, sizeBytes });
const files = (slot: number, sizeBytes = 5e6) => ({
  name: 'files',
  owner: { serviceName: 'web', slot },
  sizeBytes,
});
const shrunk = 'db has shrunk to less than half';

test.for([
  [[db(10e6)], [db(5e6)], undefined, false],
  [[db(0)], [db(0), files(1)], undefined, false],
  [[files(1), files(2)], [files(1)], undefined, false],
  [[files(1, 1), files(2)], [files(1, 1)], 'the newest one lacks files', false],
  [[db(1), files(1)], [files(1)], 'the newest one lacks db', false],
  [[db(10)], [db(10, '2')], 'db was replaced since', false],
  [[db(10)], [db(0, '2')], 'db was replaced since', true],
  [[db(10e6)], [db(5e6 - 1)], shrunk, true],
  [[db(1000)], [db(101)], shrunk, false],
  [[db(1000)], [db(100)], shrunk, true],
  [[db(1), files(1)], [db(0), files(1)], shrunk, true],
] as const)('%j before %j is kept because: %s; alarm: %s', ([older, newest, reason, isLoss]) => {
  const all = [
    { id: 'a', parts: older },
    { id: 'b', parts: newest },
  ];
  const { expired, kept, losses } = decideRetention(all, { keep: 1, newestId: 'b' });
  expect([[...kept.keys()][0], expired.length === 0, losses.length > 0]).toEqual([
    reason,
    reason !== undefined,
    isLoss,
  ]);
});

test('the backup just made stays although others have later dates, and without it nothing is removed', () => {
  const all = ['a', 'b', 'c'].map((id) => ({ id, parts: [db(1)] }));
  expect(decideRetention(all, { keep: 2, newestId: 'a' }).expired).toEqual(['b']);
  expect(decideRetention(all, { keep: 1, newestId: 'd' }).expired).toEqual([]);
});

test('in any history, the last backup with the data of an empty volume stays, and is reported at once', async () => {
  const size = fc.constantFrom(0, 0, 1, 900e3, 3e6, 5e6, 1e10);
  const parts = fc
    .tuple(size, fc.constantFrom('1', '1', '2'), size)
    .map(([a, origin, b]) => [db(a, origin), files(1, b)]);
  await fc.assert(
    fc.property(fc.array(parts, { maxLength: 20 }), fc.integer({ min: 1, max: 5 }), (history, keep) => {
      const made: SizedBackup[] = [];
      let stored: SizedBackup[] = [];
      for (const now of history) {
        const newest = { id: `${made.length}.`, parts: now };
        made.push(newest);
        const { expired, losses } = decideRetention([...stored, newest], { keep, newestId: newest.id });
        stored = [...stored, newest].filter(({ id }) => !expired.includes(id));
        expect(stored.slice(-keep)).toEqual(made.slice(-keep));
        expect(stored.slice(0, -keep).map((one) => one.parts)).not.toContainEqual(now);
        for (const at of [0, 1]) {
          const last = made.findLast((one) => one.parts[at].sizeBytes > 0);
          if (last === undefined || last === newest) continue;
          expect(stored).toContain(last);
          expect(losses.map((one) => one.backup)).toContain(last.id);
        }
      }
    }),
  );
});

const written = (oldest: number, newest: number) => ({
  ...db(40e6),
  fileCount: 900,
  modified: { oldestMs: oldest * 1e6, newestMs: newest * 1e6 },
});

test.for([
  ['a database at work', [written(0, 1), written(0, 2), written(0, 3)], []],
  [
    'a database that has started over',
    [written(0, 1), written(0, 2), written(3, 3), written(3, 4)],
    ['1'],
  ],
  ['a database that was restored since', [written(0, 1), written(2, 2), written(0, 3)], []],
  ['sessions, after their first alarm', [written(0, 1), written(2, 3), written(4, 5)], ['0']],
  ['a small dump that has halved', [{ ...db(5000), isDump: true }, db(2000)], ['0']],
] as const)('the losses of %s', ([, parts, expected]) => {
  const all = parts.map((part, index) => ({ id: String(index), parts: [part] }));
  const { losses, expired } = decideRetention(all, { keep: 1, newestId: String(all.length - 1) });
  expect(losses.map((one) => one.backup)).toEqual(expected);
  for (const id of expected) expect(expired).not.toContain(id);
});

test.for([1, 23, 24, 36, 168])(
  'a schedule that runs every %d hours reads all shares in a month',
  (hours) => {
    let [last, total] = [{ untilMs: 0 }, 0];
    for (let hour = hours; hour <= 30 * 24; hour += hours) {
      last = dueShares(last, hour * 3_600_000);
      total += last.count;
    }
    expect(total).toBeGreaterThanOrEqual(shareCount);
    expect(total).toBeLessThanOrEqual(30);
  },
);

const dayMs = 86_400_000;

/** Runs a schedule once a day, and returns the days of the backups that are left, and all losses. */
function daily(days: number, partOf: (day: number) => SizedBackup['parts'][number], options = {}) {
  let stored: SizedBackup[] = [];
  const alarms = new Set<string>();
  for (let day = 0; day < days; day += 1) {
    // The first day is a Monday.
    stored.push({ id: `${day}.`, timeMs: Date.UTC(2026, 0, 5 + day), parts: [partOf(day)] });
    const { expired, losses } = decideRetention(stored, { keep: 2, newestId: `${day}.`, ...options });
    stored = stored.filter((one) => !expired.includes(one.id));
    for (const one of losses) alarms.add(one.backup);
  }
  return { left: stored.map((one) => Number(one.id)), alarms: [...alarms].map(Number) };
}

test('a schedule also keeps the last backups of four weeks, and until then its first one', () => {
  expect(daily(5, () => db(100)).left).toEqual([0, 3, 4]);
  expect(daily(60, () => db(100)).left).toEqual([34, 41, 48, 55, 58, 59]);
  expect(daily(60, () => db(100), { skipsWeekly: true }).left).toEqual([58, 59]);
});

test('the gaps between weekly backups raise no alarm for logs, and end none for a database', () => {
  const days = (oldest: number, newest: number) =>
    written((oldest * dayMs) / 1e6, (newest * dayMs) / 1e6);
  expect(daily(60, (day) => days(day - 3, day), { keep: 7 }).alarms).toEqual([]);
  const { left, alarms } = daily(60, (day) => days(day < 14 ? -1 : 13.5, day));
  expect([left[0], alarms]).toEqual([13, [13]]);
});

test('the last backup from before a recovery is compared, and never removed', () => {
  const former = { id: 'a', parts: [db(40e6)], isInherited: true };
  const after = (size: number) =>
    decideRetention([former, { id: 'b', parts: [db(size)] }], { keep: 1, newestId: 'b' });
  expect(after(40e6)).toMatchObject({ expired: [], losses: [] });
  expect(after(1e6)).toMatchObject({ expired: [], losses: [{ backup: 'a' }] });
});

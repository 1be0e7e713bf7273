import { expect, test } from 'vitest';
import { backupAt, restoreTimeOf } from '../../src/cli/commands/backups/backup-at.ts';

const msOf = (time: string) => Date.parse(`2026-03-01T${time}Z`);
const all = [
  { id: 'new', timeMs: msOf('14:30:00.400'), isOwn: true },
  { id: 'partial', timeMs: msOf('14:25'), isOwn: true, isPartial: true },
  { id: 'old', timeMs: msOf('14:20'), isOwn: true },
  { id: 'staging', timeMs: msOf('10:00'), isOwn: false },
];
const choose = (options) => backupAt(all, restoreTimeOf(options, msOf('15:00')), 'shop').id;

test.for([
  ['2026-03-01T14:30:00Z', 'new'],
  ['2026-03-01T15:29:59+01:00', 'old'],
  ['20m', 'new'],
  ['40m', 'old'],
])('--at %s takes the %s backup', ([at, id]) => {
  expect(choose({ at })).toBe(id);
});

test.for([
  [{ at: '2h' }, 'its oldest one is from 2026-03-01T14:20:00Z'],
  [{ at: '2026-03-01T16:00Z' }, 'is in the future'],
  [{ at: '2026-02-30' }, 'a day that its month does not have'],
  [{ at: '2026-02-29T00:30:30+05:30' }, 'a day that its month does not have'],
  [{ at: 'Nov 31 2025 10:00' }, 'a day that its month does not have'],
  [{ at: '2026-01-31T23:30-05:00' }, 'its oldest one is'],
  [{ at: '2024-02-29' }, 'its oldest one is'],
  [{ at: '30d' }, 'its oldest one is'],
  [{ at: '1h30m' }, 'its oldest one is'],
  [{ at: '02.12.2025 14:30' }, 'can mean several times'],
  [{ at: '5' }, 'can mean several times'],
  [{ at: 'noon' }, '--at takes a time'],
  [{ at: '' }, '--at takes a time'],
  [{ at: '5m', snapshot: 'old' }, 'give one of them'],
])('%o is refused', ([options, message]) => {
  expect(() => choose(options)).toThrow(message);
});

test('a time or a date alone is local', () => {
  const nowMs = new Date(2026, 2, 1, 15).getTime();
  expect(['14:06', '2026-02-28'].map((at) => restoreTimeOf({ at }, nowMs))).toEqual([
    new Date(2026, 2, 1, 14, 6).getTime(),
    new Date(2026, 1, 28).getTime(),
  ]);
});

test('for an earlier time, the hint names the backup of another installation', () => {
  expect(() => choose({ at: '2h' })).toThrow(
    expect.objectContaining({ hint: expect.stringContaining('--snapshot staging') }),
  );
});

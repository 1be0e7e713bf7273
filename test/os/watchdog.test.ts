import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { createProgressJudge, parseThreadStat, type Sample } from '../../src/os/watchdog/progress.ts';

/** The verdict after an hour, with a sample every five seconds. */
function isWorkingAfterAnHour(sampleAt: (seconds: number) => Partial<Sample>): boolean {
  const judge = createProgressJudge();
  const samples = Array.from({ length: 720 }, (_, index) => sampleAt(index * 5));
  return samples.map((one) => judge({ turns: 0, state: 'S', cpuMs: 0, ...one })).at(-1) === true;
}

test.for<[string, (seconds: number) => Partial<Sample>, boolean]>([
  ['is idle', (seconds) => ({ turns: seconds }), true],
  ['has turns of four minutes', (s) => ({ turns: Math.floor(s / 240), cpuMs: s * 1000 }), true],
  ['gets a twentieth of a CPU for one turn', (seconds) => ({ cpuMs: seconds * 50 }), true],
  ['gets no CPU', () => ({ state: 'R' }), true],
  ['waits for a disk', () => ({ state: 'D' }), true],
  ['waits for a lock', () => ({}), false],
  ['is in an endless loop', (seconds) => ({ state: 'R', cpuMs: seconds * 1000 }), false],
])('a daemon that %s', ([, sampleAt, isWorking]) => {
  expect(isWorkingAfterAnHour(sampleAt)).toBe(isWorking);
});

test("the kernel's line about a thread is understood, whatever its name", () => {
  expect(parseThreadStat('7 (a) b) D 1 7 7 0 -1 4 9 0 0 0 120 30 5 5 20')).toEqual({
    state: 'D',
    cpuMs: 1500,
  });
  if (process.platform !== 'linux') return;
  expect(parseThreadStat(readFileSync('/proc/thread-self/stat', 'utf8')).state).toBe('R');
});

import { mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { readLogs } from '../../src/engine/logs/log-reader.ts';
import { dropOldestFile, goneBeforeMs, logFiles } from '../../src/engine/logs/log-rotation.ts';
import { positionBefore } from '../../src/engine/logs/log-search.ts';

const dir = mkdtempSync(join(tmpdir(), 'flotilla-logs-'));
afterAll(() => rmSync(dir, { recursive: true }));
const head = (ms: number) => `${new Date(ms).toISOString().replace('Z', '000000+00:00')} stdout F `;

test('the search ends at a record shortly before any time, among long, equal and damaged records', () => {
  const path = join(dir, 'long.log');
  const text = Array.from(
    { length: 1_500 },
    (_, index) =>
      `${index % 7 === 6 ? '\0' : head(Math.floor(index / 3))}${'x'.repeat((index * 7_919) % 8_192)}\n`,
  ).join('');
  writeFileSync(path, text);
  for (const ms of [...Array.from({ length: 50 }, (_, index) => index * 10), 8e12]) {
    const { offset } = positionBefore(path, ms);
    const aheadBytes = (ms < 500 ? text.indexOf(head(ms)) : text.length) - offset;
    expect([text[offset - 1] ?? '\n', aheadBytes >= 0, aheadBytes < 600_000], `${ms}`).toEqual([
      '\n',
      true,
      true,
    ]);
  }
});

test('a log gives way down to its newest file, and knows what is gone', () => {
  const path = join(dir, 'rotated.log');
  ['.2', '.1', ''].forEach((end, index) => writeFileSync(`${path}${end}`, `${head(index)}\n`));
  for (const expected of [null, 1, 2, 2]) {
    expect(goneBeforeMs(path)).toBe(expected);
    dropOldestFile(path);
  }
  expect(logFiles(path)).toEqual([path]);
});

test.for<[string, number, number, number]>([
  ['a day behind in the middle of a file', 400, 800, -1440],
  ['a day behind at the end of a file', 900, 1100, -1440],
  ['a day ahead at first', 0, 200, 1440],
  ['a year ahead for a moment', 290, 293, 525_600],
  ['set back by five hours', 500, 2000, -300],
])('a period is complete if the clock was %s', async ([name, from, to, byMinutes]) => {
  const path = join(dir, name);
  const msOf = (minute: number) => Date.UTC(2020, 0, 1, 0, minute);
  const times = Array.from({ length: 2000 }, (_, at) =>
    msOf(at >= from && at < to ? at + byMinutes : at),
  );
  for (const [file, some] of [
    [`${path}.1`, times.slice(0, 1000)],
    [path, times.slice(1000)],
  ] as const) {
    writeFileSync(file, some.map((ms) => `${head(ms)}${'x'.repeat(3000)}\n`).join(''));
    utimesSync(file, 0, some.at(-1) / 1000);
  }
  const source = { path, hasLog: true, hasEnded: () => true, onEnd: () => () => undefined };
  for (const minute of [300, 850, 1500]) {
    const [sinceMs, untilMs] = [msOf(minute), msOf(minute + 5)];
    const lines = readLogs(source, { sinceMs, untilMs, tailLines: null, follow: false });
    expect(await Array.fromAsync(lines, (one) => one.timeMs)).toEqual(
      times.filter((ms) => ms >= sinceMs && ms <= untilMs),
    );
  }
});

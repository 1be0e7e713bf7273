import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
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

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { decideRetention } from '../../src/model/backups/retention.ts';
import { isEmptied } from '../../src/model/data/data-loss.ts';
import { measureTrees } from '../../src/os/tree-size.ts';

async function redisWith(logNumber: number, sizeBytes: number) {
  const dir = mkdtempSync(join(tmpdir(), 'redis-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  writeFileSync(join(dir, `appendonly.aof.${logNumber}.incr.aof`), 'x'.repeat(sizeBytes));
  return (await measureTrees([dir])).get(dir);
}

function hasAlarm(...sizes) {
  const backups = sizes.map((one, index) => ({ id: `${index}`, parts: [{ name: 'data', ...one }] }));
  return decideRetention(backups, { keep: 7, newestId: '1' }).losses.length > 0;
}

test.for([
  ['has been rewritten', 4, false],
  ['has been cut', 3, true],
  ['has begun again', 1, true],
])(
  'a log of Redis that %s, and has number %i instead of 3, is a loss: %s',
  async ([, number, isLoss]) => {
    const [before, now] = [await redisWith(3, 2e6), await redisWith(number, 9_000)];
    expect([isEmptied(before, now), hasAlarm(before, now)]).toEqual([isLoss, isLoss]);
  },
);

test('a rewritten log excuses neither an empty Redis nor the loss of other files', async () => {
  const before = await redisWith(3, 2e6);
  expect(hasAlarm(before, await redisWith(4, 200))).toBe(true);
  expect(hasAlarm({ ...before, fileCount: 900 }, await redisWith(4, 9_000))).toBe(true);
});

test('a dump is not compared with former files', () => {
  const small = { sizeBytes: 7e3, isDump: true };
  expect(hasAlarm({ sizeBytes: 48e6 }, small)).toBe(false);
  expect(hasAlarm({ sizeBytes: 48e6, isDump: true }, small)).toBe(true);
});

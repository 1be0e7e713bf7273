import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { silentLog } from '../../src/base/log.ts';
import { keepDiskMark } from '../../src/membership/disk-mark.ts';

test('the mark says when the machine was off, to each daemon of the next boot', async () => {
  const rootDir = mkdtempSync(join(tmpdir(), 'mark-'));
  onTestFinished(() => rmSync(rootDir, { recursive: true }));
  const start = async (bootId: string, nowMs: number) => {
    const written = Promise.withResolvers();
    const clock = { nowMs: () => nowMs, after: written.resolve };
    const { offSpan } = await keepDiskMark({ rootDir, bootId, clock, log: silentLog });
    await written.promise;
    expect(readFileSync(join(rootDir, 'last-run.json'), 'utf8')).toHaveLength(256);
    return offSpan;
  };
  expect(await start('a', 1)).toBeUndefined();
  expect(await start('a', 2)).toBeUndefined();
  expect(await start('b', 5)).toEqual({ fromMs: 2, toMs: 5 });
  expect(await start('b', 7)).toEqual({ fromMs: 2, toMs: 5 });
  expect(await start('c', 9)).toEqual({ fromMs: 7, toMs: 9 });
});

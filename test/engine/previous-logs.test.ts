import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { logsToRemove } from '../../src/engine/logs/log-retention.ts';
import {
  keepPreviousLog,
  prunePreviousLogs,
  readPreviousLogs,
} from '../../src/engine/logs/previous-logs.ts';
import { fc } from '../property.ts';

const dayMs = 24 * 3_600_000;
const web = { projectName: 'shop', serviceName: 'web.1', slot: 1 };

function makeNode() {
  const root = mkdtempSync(join(tmpdir(), 'previous-logs-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const [dir, path] = [join(root, 'kept'), join(root, 'logs', 'container.log')];
  const records = (times) =>
    times.map((ms) => `${new Date(ms).toISOString()} stdout F ${ms}\n`).join('');
  return {
    dir,
    /** Each line is its own time. The first one is in a rotated file. */
    keep: (times: number[]) => {
      mkdirSync(join(root, 'logs'));
      writeFileSync(`${path}.1`, records(times.slice(0, 1)));
      writeFileSync(path, records(times.slice(1)));
      return keepPreviousLog(dir, { ...web, path, containerId: 'abc', removedMs: times.at(-1) });
    },
    read: async (range = {}) => {
      const logs = readPreviousLogs(dir, 'shop', {
        tailLines: null,
        sinceMs: null,
        untilMs: null,
        ...range,
      });
      return (
        await Array.fromAsync(logs, (one) => Array.fromAsync(one.lines, ({ text }) => text))
      ).flat();
    },
  };
}

test('whole logs are kept, and a period is read across them', async () => {
  const node = makeNode();
  await node.keep(Array.from({ length: 3000 }, (_, index) => index));
  await node.keep([4000, 5000]);
  expect(await node.read()).toHaveLength(3002);
  expect(await node.read({ sinceMs: 2999, untilMs: 4500 })).toEqual(['2999', '4000']);
});

test('a period says that lines are gone, but only if it concerns them', async () => {
  const node = makeNode();
  for (const ms of [1, 2, 3 * dayMs]) await node.keep([ms]);
  await prunePreviousLogs(node.dir, 15 * dayMs);
  expect(await node.read()).toEqual([
    expect.stringContaining('before 1970-01-01T00:00:00.002Z was removed'),
    `${3 * dayMs}`,
  ]);
  expect([await node.read({ sinceMs: 3 }), readdirSync(node.dir).length]).toEqual([[`${3 * dayMs}`], 2]);
});

test('the lines that version 0.3.0 has kept are read', async () => {
  const node = makeNode();
  await node.keep([9]);
  const line = {
    stream: 'stdout',
    timeMs: 1,
    time: '1970-01-01T00:00:00.001Z',
    text: 'old',
    isPartial: false,
  };
  writeFileSync(join(node.dir, '5,shop,web,1,abc.json'), JSON.stringify([line]));
  expect(await node.read()).toEqual(['old', '9']);
});

test('logs give way to a filling disk, the oldest first, and a noisy service displaces only its own', async () => {
  const sizes = fc.array(fc.integer({ min: 1, max: 100e6 }), { size: 'medium' });
  await fc.assert(
    fc.property(sizes, fc.integer({ min: 0, max: 10 }), (noisy, freeGb) => {
      const quiet = { ...web, serviceName: 'db', removedMs: 0, sizeBytes: 1e6 };
      const logs = noisy.map((sizeBytes, index) => ({ ...web, removedMs: index + 1, sizeBytes }));
      const removed = logsToRemove([quiet, ...logs], {
        nowMs: dayMs,
        disk: { sizeBytes: 20e9, freeBytes: freeGb * 1e9 },
      });
      const sum = (some) => some.reduce((bytes, one) => bytes + one.sizeBytes, 0);
      const keptBytes = sum([quiet, ...logs]) - sum(removed);
      expect(removed).toEqual(logs.slice(0, removed.length));
      expect(keptBytes).toBeLessThanOrEqual(freeGb * 1e9 + sum(removed) < 3e9 ? 10e6 : 1e9);
      if (freeGb > 3 && removed.length > 0) expect(keptBytes).toBeGreaterThan(900e6);
    }),
  );
});

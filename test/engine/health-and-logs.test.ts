import { describe, expect, test } from 'vitest';
import { afterProbe, healthPolicy, nextProbeMs } from '../../src/engine/health/health-policy.ts';
import { lineSplitter, parseRecord } from '../../src/engine/logs/log-format.ts';
import { fc } from '../property.ts';

const own = {
  test: { kind: 'shell' as const, line: 'true' },
  intervalMs: null,
  timeoutMs: null,
  startPeriodMs: null,
  startIntervalMs: null,
  retries: null,
};
const image = {
  test: ['CMD', 'check', '-q'],
  intervalMs: 5000,
  timeoutMs: 0,
  startPeriodMs: 0,
  startIntervalMs: 0,
  retries: 7,
};

describe('health', () => {
  test('the spec takes precedence, then the image, then the defaults', () => {
    expect(healthPolicy({ ...own, test: { kind: 'image' }, retries: 2 }, image)).toEqual({
      argv: ['check', '-q'],
      intervalMs: 5000,
      timeoutMs: 30_000,
      startPeriodMs: 0,
      startIntervalMs: 5000,
      retries: 2,
    });
    expect(healthPolicy(null, image)?.retries).toBe(7);
    expect(healthPolicy(own, null)?.argv).toEqual(['/bin/sh', '-c', 'true']);
    expect(healthPolicy({ ...own, test: { kind: 'none' } }, image)).toBeNull();
    expect(healthPolicy(null, null)).toBeNull();
    expect(healthPolicy(null, { ...image, test: ['NONE'] })).toBeNull();
  });

  test('the first checks in the start period follow each other quickly', () => {
    const policy = {
      argv: ['x'],
      intervalMs: 30_000,
      timeoutMs: 30_000,
      startPeriodMs: 60_000,
      startIntervalMs: 5_000,
      retries: 3,
    };
    const condition = { health: 'starting', failuresInARow: 0, hasBeenHealthy: false } as const;
    const delays = [0, 50, 100, 200, 4_000, 9_000, 60_000].map((sinceStartMs) =>
      nextProbeMs(condition, { sinceStartMs, policy }),
    );
    expect(delays).toEqual([25, 50, 100, 200, 4_000, 5_000, 30_000]);
    const slow = nextProbeMs(condition, {
      sinceStartMs: 0,
      policy: { ...policy, startPeriodMs: 0 },
    });
    expect(slow).toBe(30_000);
  });

  test('only consecutive failures after the start period count', () => {
    const policy = {
      argv: ['x'],
      intervalMs: 10,
      timeoutMs: 10,
      startPeriodMs: 100,
      startIntervalMs: 3,
      retries: 2,
    };
    let at = { health: 'starting' as const, failuresInARow: 0, hasBeenHealthy: false } as Parameters<
      typeof afterProbe
    >[0];
    at = afterProbe(at, false, { sinceStartMs: 99, policy });
    expect(at).toMatchObject({ health: 'starting', failuresInARow: 0 });
    expect(nextProbeMs(at, { sinceStartMs: 99, policy })).toBe(3);
    at = afterProbe(at, false, { sinceStartMs: 100, policy });
    expect(at).toMatchObject({ health: 'starting', failuresInARow: 1 });
    expect(nextProbeMs(at, { sinceStartMs: 100, policy })).toBe(10);
    expect(afterProbe(at, false, { sinceStartMs: 110, policy }).health).toBe('unhealthy');
    at = afterProbe(at, true, { sinceStartMs: 110, policy });
    at = afterProbe(at, false, { sinceStartMs: 120, policy });
    expect(at).toMatchObject({ health: 'healthy', failuresInARow: 1 });
  });
});

describe('log lines', () => {
  test('are parsed with their parts, and invalid ones are ignored', () => {
    expect(parseRecord('2026-11-21T09:52:50.543247892+00:00 stdout F hello  world')).toEqual({
      stream: 'stdout',
      time: '2026-11-21T09:52:50.543247892Z',
      timeMs: Date.parse('2026-11-21T09:52:50.543Z'),
      text: 'hello  world',
      isPartial: false,
    });
    expect(parseRecord('2026-11-21T09:52:50.5+00:00 stderr P ')).toMatchObject({
      stream: 'stderr',
      text: '',
      isPartial: true,
    });
    for (const torn of [
      '',
      'x',
      '247892+00:00 stdout F a',
      '2026-11-21T09:52:50+00:00 stdin F a',
      '2026-11-21T09:52:50+00:00 stdout X a',
    ])
      expect(parseRecord(torn), torn).toBeNull();
  });

  test('are the same for any chunk size', async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.string({ unit: 'grapheme' }).map((text) => text.replaceAll('\n', ' '))),
        fc.integer({ min: 1, max: 9 }),
        (lines, size) => {
          const bytes = Buffer.from(lines.map((line) => `${line}\n`).join(''));
          const splitter = lineSplitter(1000);
          const found: string[] = [];
          for (let at = 0; at < bytes.length; at += size)
            found.push(...splitter.push(bytes.subarray(at, at + size)));
          expect(found).toEqual(lines);
          expect(splitter.pendingBytes()).toBe(0);
        },
      ),
    );
  });
});

test('a container that an update waits for is probed early, and has as long to become healthy', () => {
  const policy = healthPolicy({ ...own, intervalMs: 300_000 }, null, true);
  if (policy === null) throw new Error('there is a check');
  let condition: Parameters<typeof afterProbe>[0] = {
    health: 'starting',
    failuresInARow: 0,
    hasBeenHealthy: false,
  };
  const times = [0];
  while (condition.health === 'starting') {
    const lastMs = times.at(-1) ?? 0;
    const sinceStartMs = lastMs + nextProbeMs(condition, { sinceStartMs: lastMs, policy });
    times.push(sinceStartMs);
    condition = afterProbe(condition, false, { sinceStartMs, policy });
  }
  expect(times.slice(1, 6)).toEqual([1000, 2000, 4000, 8000, 13_000]);
  expect(times.at(-1)).toBe(903_000);
});

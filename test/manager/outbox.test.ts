import { expect, test } from 'vitest';
import { createOutbox } from '../../src/manager/outbox.ts';

test('quick sends go at once; after a slow one, the rest waits for a timer, in order', () => {
  let nowMs = 0;
  const timers: (() => void)[] = [];
  const after = (_: number, fn: () => void): (() => void) => {
    timers.push(fn);
    return () => undefined;
  };
  const outbox = createOutbox({ monotonicMs: () => nowMs, after });
  const sent: number[] = [];
  for (const ms of [1, 2, 100, 3, 200, 4])
    outbox(() => {
      nowMs += ms;
      sent.push(ms);
    });
  expect(sent).toEqual([1, 2, 100]);
  timers.shift()?.();
  expect(sent).toEqual([1, 2, 100, 3, 200]);
  timers.shift()?.();
  expect([sent.at(-1), timers.length]).toEqual([4, 0]);
});

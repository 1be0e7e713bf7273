import { expect, test } from 'vitest';
import { silentLog } from '../../src/base/log.ts';
import { Outbox } from '../../src/manager/outbox.ts';

function outboxWithTimers() {
  const time = { nowMs: 0 };
  const timers: (() => void)[] = [];
  const after = (_: number, fn: () => void): (() => void) => {
    timers.push(fn);
    return () => undefined;
  };
  return {
    time,
    timers,
    outbox: new Outbox({ clock: { monotonicMs: () => time.nowMs, after }, log: silentLog }),
  };
}

test('quick sends go at once; after a slow one, the rest waits for a timer, in order', () => {
  const { time, timers, outbox } = outboxWithTimers();
  const sent: number[] = [];
  for (const ms of [1, 2, 100, 3, 200, 4])
    outbox.add(() => {
      time.nowMs += ms;
      sent.push(ms);
    });
  expect(sent).toEqual([1, 2, 100]);
  timers.shift()?.();
  expect(sent).toEqual([1, 2, 100, 3, 200]);
  timers.shift()?.();
  expect([sent.at(-1), timers.length]).toEqual([4, 0]);
});

test.for([
  ['until the network has taken what was sent', 0, 0],
  ['for a second at most, if a node does not read', 100e6, 1_001],
] as const)('it waits %s', ([, bytesLater, laterMs]) => {
  const { time, timers, outbox } = outboxWithTimers();
  let [bytes, isSent] = [100e6, false];
  outbox.add(() => {
    time.nowMs += 100;
    outbox.send(
      { send: () => undefined, unsentBytes: () => bytes },
      { kind: 'applied-everywhere', revision: 1 },
    );
  });
  outbox.add(() => void (isSent = true));
  timers.shift()?.();
  expect(isSent).toBe(false);
  bytes = bytesLater;
  time.nowMs += laterMs;
  timers.shift()?.();
  expect(isSent).toBe(true);
});

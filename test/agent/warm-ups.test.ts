import { expect, test } from 'vitest';
import { WarmUps } from '../../src/agent/warm-ups.ts';

/** The clock advances to the next timer. */
function warmUps(listensAtMs: number): { readonly one: WarmUps; readonly run: () => number } {
  let nowMs = 0;
  let timer: { readonly ms: number; readonly fn: () => void } | null = null;
  let ends = 0;
  const one = new WarmUps({
    clock: {
      nowMs: () => nowMs,
      monotonicMs: () => nowMs,
      sleep: async () => undefined,
      after: (ms, fn) => {
        const own = { ms, fn };
        timer = own;
        return () => void (timer === own && (timer = null));
      },
    },
    containers: {
      isListening: (_id, port) => nowMs >= (port === 80 ? 20_000 : listensAtMs),
      // It has had a UDP socket since its start.
      isServing: () => nowMs >= 50,
    },
    onEnd: () => (ends += 1),
  });
  const run = (): number => {
    for (let due = timer; due !== null; due = timer) {
      timer = null;
      nowMs += due.ms;
      due.fn();
    }
    expect(ends).toBe(1);
    return nowMs;
  };
  return { one, run };
}

test('a container that replaces another one gets connections once it listens', () => {
  const { one, run } = warmUps(500);
  one.begin('web', [{ protocol: 'tcp' }, { protocol: 'udp' }]);
  expect(one.has('web')).toBe(true);
  expect(run()).toBeLessThan(600);
  expect(one.has('web')).toBe(false);
});

test('a published port that has a route waits for that very port, as the route does', () => {
  const { one, run } = warmUps(500);
  one.begin('web', [{ protocol: 'tcp' }], [80]);
  expect(Math.floor(run() / 1000)).toBe(20);
});

test('a program that never listens is only waited for until a timeout', () => {
  const { one, run } = warmUps(Infinity);
  one.begin('worker', []);
  expect(run()).toBeLessThan(10_200);
});

test('a container that only publishes UDP ports gets packets once it has a socket for them', () => {
  const { one, run } = warmUps(Infinity);
  one.begin('syslog', [{ protocol: 'udp' }]);
  expect(run()).toBeLessThan(100);
});

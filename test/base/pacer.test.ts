import { expect, test } from 'vitest';
import { createPacer, runPaced, slicesOf, type Steps } from '../../src/base/pacer.ts';

/** Steps of 10 ms each; `pausesAtMs` records when the pacer pauses. */
function work(count: number): {
  readonly run: (signal?: AbortSignal) => Promise<string>;
  readonly pausesAtMs: number[];
} {
  let nowMs = 0;
  const pausesAtMs: number[] = [];
  const pace = createPacer({ monotonicMs: () => nowMs, sleep: async () => void pausesAtMs.push(nowMs) });
  function* steps(): Steps<string> {
    for (let step = 0; step < count; step += 1) yield void (nowMs += 10);
    return 'done';
  }
  return { run: (signal) => runPaced(steps(), pace, signal), pausesAtMs };
}

test.for([
  [2, []],
  [7, [30, 60]],
] as const)('%i steps pause at %j ms', async ([count, expected]) => {
  const { run, pausesAtMs } = work(count);
  expect(await run()).toBe('done');
  expect(pausesAtMs).toEqual(expected);
});

test('work that nobody waits for ends', async () => {
  await expect(work(7).run(AbortSignal.abort(new Error('gone')))).rejects.toThrow('gone');
});

test('slices cover a list in order', () => {
  expect([...slicesOf([1, 2, 3, 4, 5], 2)]).toEqual([[1, 2], [3, 4], [5]]);
});

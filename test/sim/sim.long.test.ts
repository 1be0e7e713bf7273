import { expect, test } from 'vitest';
import { runSeed } from './run-seed.ts';
import { scenarios } from './scenarios.ts';

test('the first seeds of the simulation pass', () => {
  const failures = Array.from({ length: 60 }, (_, at) => runSeed(at + 1)).filter(
    (result) => result.failure !== null,
  );
  expect(failures.map((result) => `SEED=${result.seed} ${result.failure}`)).toEqual([]);
});

test('regression: a second snapshot from the leader arrives before the first one is installed, because the log is full', () => {
  expect(runSeed(494).failure).toBeNull();
});

test('regression: keys are rotated several times during one slow response of the log', () => {
  expect(runSeed(1017).failure).toBeNull();
});

test('the same seed gives the same history, event for event', () => {
  const first = runSeed(8, { isTraced: true });
  expect(runSeed(8, { isTraced: true })).toEqual(first);
  expect(first.acknowledged).toBeGreaterThan(50);
});

test.for(scenarios)('$name', ({ run }) => {
  expect(run({})).toBeNull();
});

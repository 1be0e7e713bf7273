import { expect, test } from 'vitest';
import { allRunsOf } from '../../src/cluster/schedules/frequent-runs.ts';
import { putRecord } from '../../src/cluster/state/records.ts';
import { frequentRecords } from '../../src/model/schedules/schedules.ts';
import { World } from './world.ts';

test('a backup from a time when the clock was ahead hides no later failure', () => {
  const world = new World();
  const run = (state: string, timeMs: number) => ({
    id: `${timeMs}`,
    trigger: 'schedule',
    timeMs,
    state,
  });
  const runs = [run('failed', 2_000), run('succeeded', 9e9), run('succeeded', 1_000)];
  world.decide(() => [putRecord(frequentRecords, 'shop', { runs, costsMs: [] })]);
  expect(allRunsOf(world.view, 'shop', 3_000).map((one) => one.timeMs)).toEqual([2_000, 1_000, 9e9]);
});

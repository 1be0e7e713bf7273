import { expect, test } from 'vitest';
import { decideStopFailures, lastStopFailure } from '../../src/cluster/decide/updates/stop-failures.ts';
import { applyChanges } from '../../src/cluster/state/apply.ts';
import { recordsOf } from '../../src/cluster/state/records.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import { stopFailures } from '../../src/model/services/stop-failure.ts';
import { fc } from '../property.ts';
import { deployment, node, service, World } from './world.ts';

test("the newest 100 failures are kept, and neither a repeated report nor another node's changes them", async () => {
  const world = new World();
  world.up(deployment({ web: service({ scale: 110 }) }));
  const all = allOf(world.view, 'task');
  await fc.assert(
    fc.property(fc.shuffledSubarray([...all.keys()], { minLength: 95 }), fc.nat(110), (times, split) => {
      const tasks = times.map((timeMs, index) => ({
        taskId: all[index].id,
        status: { ...all[index].status, stopFailure: { timeMs, message: 'failed' } },
      }));
      let { view } = world;
      expect(decideStopFailures(view, { nodeId: 'other', tasks })).toEqual([]);
      for (const some of [tasks.slice(0, split), tasks.slice(split)]) {
        const changes = decideStopFailures(view, { ...node, tasks: some });
        ({ view } = applyChanges(view, { revision: view.revision + 1, timeMs: 0, changes }));
      }
      expect(recordsOf(view, stopFailures)).toHaveLength(Math.min(times.length, 100));
      expect(lastStopFailure(view, all[0])?.timeMs).toBe(Math.max(...times));
      expect(decideStopFailures(view, { ...node, tasks })).toEqual([]);
    }),
    { numRuns: 20 },
  );
});

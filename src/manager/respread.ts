import type { Clock } from '../base/clock.ts';
import { canGoBack, decideRespread, steadyMs } from '../cluster/decide/departures/respread.ts';
import type { Planner } from './planner.ts';
import { displacedFromOf } from '../model/task-move.ts';
import type { Controller, Due, Duty } from './runner.ts';

type Respread = Due & { readonly serviceId: string; readonly nodeId: string };

const checkMs = 1_000;
const pauseMs = 10_000;

/** Spreads the services that had to leave a node, one container at a time, once that node is steady again. */
export function respreadDuty(planner: Planner, clock: Clock): Duty {
  const controller: Controller<Respread> = {
    name: 'respread',
    concerns: ({ events }) => events.some(({ object }) => object.kind === 'node'),
    due: (view) =>
      [...view.tables.task.values()]
        .filter((task) => canGoBack(view, task))
        .map((task) => {
          const { serviceId } = task;
          const nodeId = displacedFromOf(task) ?? '';
          return { key: `${serviceId} ${nodeId}`, delayMs: steadyMs, serviceId, nodeId };
        }),
    hasRoom: (_, running) => running.length === 0,
    run: async (work, signal) => {
      while ((await planner.submit((view) => decideRespread(view, work, clock.nowMs()))).result)
        await clock.sleep(checkMs, signal);
      return pauseMs;
    },
  };
  return { isNeeded: (_, view) => view.tables.node.size > 1, load: () => Promise.resolve([controller]) };
}

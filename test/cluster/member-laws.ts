import { expect } from 'vitest';
import { isHalted } from '../../src/cluster/decide/update.ts';
import { allOf, get, type View } from '../../src/cluster/state/view.ts';
import type { World } from './world.ts';

/** By its last report, and whatever it has been told since. */
const isHealthy = (view: View, { nodeId: id, status }) =>
  get(view, 'node', id ?? '')?.status === 'ready' &&
  status.state === 'running' &&
  status.health === 'healthy';

/** Checks each entry that takes a healthy one of the three members of a service away. */
export function watchMembers(world: World, name: string): void {
  let wasHalted = false;
  world.onCommit = (events) => {
    const { view } = world;
    const works = (task) =>
      task.desired === 'running' && task.restartCount <= task.status.restartCountDone;
    const working = allOf(view, 'task').filter(
      (one) => one.serviceName === name && works(one) && isHealthy(view, one),
    );
    const halted = allOf(view, 'service').some((one) => one.name === name && isHalted(one));
    for (const { object: task, previous } of events) {
      if (task.kind !== 'task' || task.serviceName !== name || !previous || !works(previous)) continue;
      if (works(task) || !isHealthy(view, task) || get(view, 'node', task.nodeId).isUnconfirmed)
        continue;
      expect(working.length, `${task.containerName} stops while another member is out`).toBe(2);
      if (task.desired === 'removed')
        expect(wasHalted && halted, 'a failed update stops a member').toBe(false);
    }
    wasHalted = halted;
  };
}

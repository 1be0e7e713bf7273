import { isDeepStrictEqual } from 'node:util';
import type { View } from '../../src/cluster/state/view.ts';
import { assignmentOf } from '../cluster/assignment-of.ts';
import type { NodeObjects } from '../../src/model/assignment.ts';
import { comparable } from '../cluster/followers.ts';
import type { Cluster } from './cluster.ts';
import { readyMs } from './oracle.ts';

/** By then, a commit has reached every node. */
const quietMs = 500;

/**
 * Returns a function to call regularly. It checks that what each agent has put together from updates equals the
 * assignment that is derived from the whole store.
 */
export function assignmentCheck(cluster: Cluster): () => void {
  const { world } = cluster;
  let last: { readonly view: View; readonly sinceMs: number } | null = null;
  const checked = new WeakMap<NodeObjects, View>();
  return () => {
    const view = cluster.store.log.view();
    if (last?.view !== view) last = { view, sinceMs: world.nowMs };
    if (world.nowMs - last.sinceMs < quietMs) return;
    for (const machine of cluster.machines) {
      const objects = cluster.daemons.get(machine.process)?.agent.objects;
      if (
        objects === undefined ||
        checked.get(objects) === view ||
        cluster.inTouchMs(machine) <= readyMs
      )
        continue;
      if (cluster.nodeOf(machine)?.status !== 'ready') continue;
      const full = assignmentOf(view, machine.nodeId);
      // An agent keeps the containers that a restored store doesn't know, with all that they use.
      const named = new Set(full.tasks.map((one) => one.task.id));
      if (
        objects.tasks.some(
          ({ task }) => !named.has(task.id) && machine.engine.containers.get(task.containerId),
        )
      )
        continue;
      checked.set(objects, view);
      const [has, wanted] = [objects, full].map((one) => JSON.parse(JSON.stringify(comparable(one))));
      const key = Object.keys(wanted).find((one) => !isDeepStrictEqual(has[one], wanted[one]));
      if (key !== undefined)
        world.fail(
          'assignment',
          `${machine.name} has the ${key} ${JSON.stringify(has[key])} instead of ${JSON.stringify(wanted[key])}`,
        );
    }
  };
}

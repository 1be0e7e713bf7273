import { derived } from '../../../base/derived.ts';
import type { ServiceObject } from '../../../model/objects.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import { type NodeUse, noUse, plus, useOf } from '../../state/node-use.ts';
import { allOf, tasksOfService, type View } from '../../state/view.ts';

export function reservedFor({ spec }: ServiceObject): NonNullable<TaskObject['reserved']> {
  const reservations = spec.deploy?.resources?.reservations;
  return {
    nanoCpus: Math.round((reservations?.cpus ?? 0) * 1e9),
    memoryBytes: Number(reservations?.memory ?? 0),
  };
}

/** What the tasks of one slot use on one node. Only one of them is going to stay, so the largest reservation counts. */
export function useOfSlot(tasks: readonly TaskObject[]): NodeUse {
  return tasks.map(useOf).reduce(
    (all, one) => ({
      tasks: all.tasks + one.tasks,
      nanoCpus: Math.max(all.nanoCpus, one.nanoCpus),
      memoryBytes: Math.max(all.memoryBytes, one.memoryBytes),
    }),
    noUse,
  );
}

/** What the tasks use on each node, by its ID. Unlike in `view.nodeUse`, a task and its successor count once. */
export const useOfNodes: (view: View) => ReadonlyMap<string, NodeUse> = derived((view: View) => {
  const uses = new Map(allOf(view, 'node').map(({ id }) => [id, view.nodeUse.get(id) ?? noUse]));
  if (!uses.values().some(isReserving)) return uses;
  for (const service of allOf(view, 'service').filter((one) => isReserving(reservedFor(one)))) {
    const slots = Map.groupBy(tasksOfService(view, service.id), (one) => `${one.nodeId} ${one.slot}`);
    for (const tasks of slots.values().filter((some) => some.length > 1)) {
      const nodeId = tasks[0]?.nodeId ?? '';
      const use = uses.get(nodeId);
      if (use === undefined) continue;
      const others = tasks.reduce((sum, one) => plus(sum, useOf(one), -1), use);
      uses.set(nodeId, plus(others, useOfSlot(tasks), 1));
    }
  }
  return uses;
});

function isReserving({ nanoCpus, memoryBytes }: Omit<NodeUse, 'tasks'>): boolean {
  return nanoCpus > 0 || memoryBytes > 0;
}

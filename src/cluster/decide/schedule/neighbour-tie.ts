import type { ServiceObject } from '../../../model/objects.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import { get, tasksOfService, type View } from '../../state/view.ts';
import { ownNodeBindingOf } from '../node-bindings.ts';
import { isLeaving } from '../facts.ts';
import type { Tie } from './types.ts';
import { isVacated } from '../../../model/node-availability.ts';

/**
 * The node with the service's neighbours or their data; null if it can still be chosen. `placed`: tasks that
 * got a node since `view`. `dataNodeOf`: a node with a service's data. Tasks that are about to leave their node are
 * ignored.
 */
export function neighbourTieOf(
  view: View,
  neighbours: readonly ServiceObject[],
  {
    placed,
    dataNodeOf,
  }: {
    readonly placed: readonly TaskObject[];
    readonly dataNodeOf: (service: ServiceObject) => string | null;
  },
): Tie | null {
  for (const one of neighbours) {
    const nodeId = dataNodeOf(one);
    if (nodeId !== null) return tieTo(view, nodeId, one);
  }
  const counts = new Map<string, { readonly service: ServiceObject; readonly count: number }>();
  for (const service of neighbours) {
    const own = placed.filter((task) => task.serviceId === service.id);
    for (const task of [...tasksOfService(view, service.id), ...own]) {
      if (task.nodeId === null || isLeaving(task) || isGoing(view, service, task)) continue;
      const known = counts.get(task.nodeId);
      counts.set(task.nodeId, { service: known?.service ?? service, count: (known?.count ?? 0) + 1 });
    }
  }
  const [most] = [...counts].sort((a, b) => b[1].count - a[1].count || (a[0] < b[0] ? -1 : 1));
  return most === undefined ? null : tieTo(view, most[0], most[1].service);
}

export function tieTo(view: View, nodeId: string, { name }: ServiceObject): Tie {
  const hostname = get(view, 'node', nodeId)?.hostname ?? nodeId;
  return { nodeIds: [nodeId], reason: `it shares a network with ${name}, which is on ${hostname}` };
}

function isGoing(view: View, service: ServiceObject, task: TaskObject): boolean {
  const node = get(view, 'node', task.nodeId ?? '');
  const isLeft = node === undefined || isVacated(node);
  return isLeft && ownNodeBindingOf(view, service, task) === null;
}

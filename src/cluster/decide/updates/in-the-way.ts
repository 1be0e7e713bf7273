import type { ServiceObject } from '../../../model/objects.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import type { ProjectGraph } from '../facts.ts';
import { writerWaitsOf } from '../locations/handover.ts';
import { dependenciesHold } from '../verdict.ts';
import { portWaitsOf } from './passing-ports.ts';

/**
 * Returns the old containers of a service that have to end ahead of their turn. A new container waits for their data or
 * their port, and their own update waits for that container. That happens if the service depends on the heir, if two
 * services swap their data or their ports, and if the replicas of one service give a port another address.
 */
export function containersInTheWay(project: ProjectGraph, service: ServiceObject): TaskObject[] {
  const waits = [writerWaitsOf, portWaitsOf].flatMap((find) => find(project.view, service.projectName));
  const own = waits.filter(({ task }) => task.serviceId === service.id);
  if (own.length === 0) return [];
  const awaited = new Set([service.name]);
  for (const name of awaited) {
    for (const edge of project.graph.needs.get(name) ?? []) awaited.add(edge.to);
    for (const { heir, task } of waits) if (heir.name === name) awaited.add(task.serviceName);
  }
  const inTheWay = own.filter(({ heir }) => awaited.has(heir.name) && dependenciesHold(project, heir));
  return [...new Set(inTheWay.map(({ task }) => task))];
}

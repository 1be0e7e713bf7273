import { compareText } from '../../base/compare-text.ts';
import { isEqual } from '../../base/record.ts';
import type { RoutedService, RouteServer } from '../ingress/ingress.ts';

/** A routed service that the node knows already. Its routes only list the servers that are new or have changed. */
export type RoutedChange = {
  readonly service: RoutedService;
  /** The ID of a route, and that of a task which is no longer one of its servers. */
  readonly goneServers: readonly (readonly [string, string])[];
};

export function routedChangeOf(before: RoutedService, now: RoutedService): RoutedChange {
  const goneServers: [string, string][] = [];
  const routes = now.routes.map((route) => {
    const known = serversOf(before, route.id);
    const servers = route.servers.filter((one) => !isEqual(one, known.get(one.taskId)));
    for (const { taskId } of route.servers) known.delete(taskId);
    for (const taskId of known.keys()) goneServers.push([route.id, taskId]);
    return { ...route, servers };
  });
  return { service: { ...now, routes }, goneServers };
}

export function withRoutedChange(
  before: RoutedService,
  { service, goneServers }: RoutedChange,
): RoutedService {
  const routes = service.routes.map((route) => {
    const servers = serversOf(before, route.id);
    for (const [routeId, taskId] of goneServers) if (routeId === route.id) servers.delete(taskId);
    for (const one of route.servers) servers.set(one.taskId, one);
    return { ...route, servers: [...servers.values()].sort((a, b) => compareText(a.taskId, b.taskId)) };
  });
  return { ...service, routes };
}

function serversOf({ routes }: RoutedService, routeId: string): Map<string, RouteServer> {
  return new Map(routes.find(({ id }) => id === routeId)?.servers.map((one) => [one.taskId, one]));
}

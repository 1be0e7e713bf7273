import { compareText } from '../../base/compare-text.ts';
import { derived } from '../../base/derived.ts';
import { sha256Hex } from '../../base/sha256.ts';
import type { RemoteTaskState } from '../../model/assignment.ts';
import { supports } from '../../model/node-version.ts';
import type { Route, RoutedService, RouteServer } from '../../model/ingress/ingress.ts';
import { isSamePlace, lentFor } from '../../model/ingress/moved-routes.ts';
import type { ServiceObject } from '../../model/objects.ts';
import { isRouted, proxiedPorts, routesOf } from '../../model/ingress/routes.ts';
import { isClosedFor, type TaskObject } from '../../model/task-object.ts';
import { trialWeights } from '../decide/updates/canary.ts';
import { isCurrent } from '../decide/facts.ts';
import { versionOf } from '../decide/versions.ts';
import { isMacvlan } from '../lower/network-options.ts';
import { isAwaited, isSuccessor } from '../lower/rotation.ts';
import { allOf, get, servicesOfProject, tasksOfService, type View } from '../state/view.ts';
import { gatewayOf, stateOf } from './remote-tasks.ts';
import { routeContents } from './route-contents.ts';
import { routedUi, uiServiceId } from './published-ui.ts';

/** The services with routes, except those that are being removed, sorted by ID. */
export function routedServices(view: View): ServiceObject[] {
  return allOf(view, 'service').filter((one) => isRouted(one) && one.desired !== 'removed');
}

/** Nodes of version 0.1 have no proxy. */
export function hasProxy(view: View, nodeId: string): boolean {
  return supports(get(view, 'node', nodeId), 'routes');
}

/** Every node asks for the same. */
export const allRouted: (view: View) => readonly RoutedService[] = derived((view: View) =>
  [...allOf(view, 'service').map((one) => one.id), uiServiceId].flatMap(
    (id) => routedById(view, id) ?? [],
  ),
);

/** undefined if the service has no routes, or is gone. */
export function routedById(view: View, serviceId: string): RoutedService | undefined {
  if (serviceId === uiServiceId) return routedUi(view);
  const service = get(view, 'service', serviceId);
  return service !== undefined && isRouted(service) ? routedServiceOf(view, service) : undefined;
}

export function routedIdOf(serviceId: string): string {
  return `routes-${serviceId}`;
}

/** Every node asks for the same. */
const madeIn = derived<View, Map<string, RoutedService>>(() => new Map());

export function routedServiceOf(view: View, service: ServiceObject): RoutedService {
  const made = madeIn(view).get(service.id) ?? build(view, service);
  madeIn(view).set(service.id, made);
  return made;
}

function build(view: View, service: ServiceObject): RoutedService {
  const tasks = tasksOfService(view, service.id);
  const states = tasks.map((task) => ({
    state: routeStateOf(view, task),
    // A new service may have taken over the host of another one.
    isSuccessor: isSuccessor(task) || task.nodeId !== null,
  }));
  const weights = trialWeights(
    service,
    tasks.filter((_, index) => states[index]?.state === 'serving'),
  );
  const weightOf = (task: TaskObject): number =>
    weights?.[isCurrent(task, service) ? 'canary' : 'previous'] ?? 100;
  return {
    id: routedIdOf(service.id),
    serviceId: service.id,
    projectName: service.projectName,
    name: service.name,
    routes: routesOf(service.spec).map(({ dns: _dns, ...route }) => ({
      ...route,
      id: sha256Hex(`${service.id} ${route.host} ${route.path}`).slice(0, 16),
      servers: [
        ...tasks.flatMap(
          (task) => serverOf(view, { service, route, task, weight: weightOf(task) }) ?? [],
        ),
        ...borrowedServers(view, service, route),
      ].sort((a, b) => compareText(a.taskId, b.taskId)),
    })),
    isAwaited: isAwaited([], states),
    isRemoved: service.desired === 'removed',
    ...routeContents(view, service),
  };
}

/** Whether one of the service's own containers is ready for a route. */
export function isServed(view: View, service: ServiceObject, route: Route): boolean {
  return tasksOfService(view, service.id).some((task) => {
    const port = portOf(service, task, route);
    return port !== null && routeStateOf(view, task, port) === 'serving';
  });
}

/** The containers of the service that had the route before, while this one has none that is ready. */
function borrowedServers(view: View, heir: ServiceObject, own: Route): RouteServer[] {
  return servicesOfProject(view, heir.projectName).flatMap((service) => {
    const lent = service.lentRoutes;
    const route = lent && lentFor(own, { siblings: routesOf(heir.spec), lent });
    if (route === undefined || isServed(view, heir, own)) return [];
    return tasksOfService(view, service.id).flatMap(
      (task) => serverOf(view, { service, route, task, weight: 100 }) ?? [],
    );
  });
}

function serverOf(
  view: View,
  {
    service,
    route,
    task,
    weight,
  }: {
    readonly service: ServiceObject;
    readonly route: Route;
    readonly task: TaskObject;
    readonly weight: number;
  },
): RouteServer | null {
  const { id: taskId, nodeId, containerName, specHash } = task;
  const { gateway, network } = gatewayOf(view, service, task);
  const wanted = portOf(service, task, route);
  if (nodeId === null || gateway === undefined || wanted === null) return null;
  if (!hasProxy(view, nodeId) || isMacvlan(network ?? {})) return null;
  const lent = service.formerRoutes;
  const formerPort = lent && lentFor(route, { siblings: routesOf(service.spec), lent })?.port;
  const port = isClosedFor(task.status.closedPort, wanted) ? (formerPort ?? wanted) : wanted;
  return {
    taskId,
    nodeId,
    containerName,
    ip: gateway.ip,
    port,
    ...(formerPort !== undefined && { formerPort }),
    specHash,
    ...(network?.blocks === undefined ? { isLocalOnly: true } : {}),
    state: routeStateOf(view, task, port),
    weight,
  };
}

/** Requests rather wait for a container that does not listen yet, or replaces another one and is not healthy yet. */
function routeStateOf(view: View, task: TaskObject, port?: number): RemoteTaskState {
  const state = stateOf(view, task);
  if (state !== 'serving' && state !== 'running') return state;
  const { closedPort, health } = task.status;
  if (isClosedFor(closedPort, port))
    return closedPort?.isOverdue === true && health !== 'starting' ? 'idle' : 'coming';
  return health === 'starting' && task.rollout?.readyMs === null ? 'coming' : state;
}

/**
 * An update may change the image together with the route: a container of the former version keeps its port. null: its
 * version has no such route, so its node doesn't let the proxies in.
 */
function portOf(service: ServiceObject, task: TaskObject, route: Route): number | null {
  const spec = versionOf(service, task)?.spec;
  const same = routesOf(spec).find((one) => isSamePlace(one, route));
  return same?.port ?? (proxiedPorts(service, spec).includes(route.port) ? route.port : null);
}

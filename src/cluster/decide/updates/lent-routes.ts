import type { Route } from '../../../model/ingress/ingress.ts';
import { isSamePlace, lentFor } from '../../../model/ingress/moved-routes.ts';
import { isRouted, routeItemsMax, routesOf } from '../../../model/ingress/routes.ts';
import type { ServiceObject } from '../../../model/objects.ts';
import type { Service } from '../../../model/project.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import type { Change } from '../../../model/transaction.ts';
import { hasEnded } from '../../state/node-use.ts';
import { get, servicesOfProject, tasksOfService, type View } from '../../state/view.ts';
import { isServed } from '../../view/ingress.ts';
import { portRange } from '../allocate-ports.ts';
import { put } from '../draft.ts';
import { wantedSlots } from '../facts.ts';
import { isAwaitedWriter } from '../locations/handover.ts';
import type { ServiceContext } from '../slots.ts';
import { updateOrderOf } from '../update-config.ts';
import { isVacated } from '../../../model/node-availability.ts';

/*
 * When a route moves to another service of the application, the former service lends its containers to that route
 * until the new one, its heir, has a ready container. A service that is being removed stays for that long.
 */

/** For a deployment. `next`: the new definition; null if the service is removed. */
export function lentRoutesOf(
  view: View,
  existing: ServiceObject | undefined,
  next: Service | null,
): Pick<ServiceObject, 'lentRoutes'> {
  if (existing === undefined || existing.run !== undefined) return {};
  const isLost = (route: Route): boolean => !routesOf(next).some((one) => isSamePlace(one, route));
  const lost = routesOf(existing.spec).filter(isLost);
  const lentRoutes = [
    ...(existing.lentRoutes ?? []).filter(isLost),
    ...(lost.some((one) => isServed(view, existing, one)) ? lost : []),
  ].slice(0, routeItemsMax);
  return lentRoutes.length === 0 ? {} : { lentRoutes };
}

/** The service whose containers still answer for a route of this one. */
export function lenderOf(view: View, heir: ServiceObject): ServiceObject | undefined {
  if (!isRouted(heir)) return undefined;
  return servicesOfProject(view, heir.projectName).find((one) => isWaitingHeir(view, one, heir));
}

/** Out: nothing while an heir needs the containers of the service, and can start beside them. */
export function endLending(context: ServiceContext): Change[] {
  const { view, project, service, tasks } = context;
  const { lentRoutes, ...rest } = service;
  if (lentRoutes === undefined) return [];
  const heirs = [...project.services.values()].filter((one) => isWaitingHeir(view, service, one));
  const isLending =
    heirs.length > 0 &&
    tasks.some((task) => mayServe(view, task)) &&
    !needsRemovedService(context) &&
    (service.desired !== 'removed' || canStay(context, heirs));
  return isLending ? [] : [put(rest)];
}

function isWaitingHeir(view: View, { lentRoutes: lent }: ServiceObject, heir: ServiceObject): boolean {
  if (lent === undefined || heir.desired !== 'running' || !isRouted(heir)) return false;
  const siblings = routesOf(heir.spec);
  return (
    wantedSlots(heir).length > 0 &&
    siblings.some((one) => lentFor(one, { siblings, lent }) !== undefined && !isServed(view, heir, one))
  );
}

/** Nothing moves the containers of a service that is being removed, so they must not hold up a drain. */
function mayServe(view: View, task: TaskObject): boolean {
  const node = get(view, 'node', task.nodeId ?? '');
  if (node === undefined || isVacated(node)) return false;
  return task.desired === 'running' && !hasEnded(task);
}

/** Such a service has lost its name, and may have given its data to another one. */
function needsRemovedService({ project, service }: ServiceContext): boolean {
  const needs = project.graph.needs.get(service.name) ?? [];
  return needs.some((edge) => project.services.get(edge.to)?.desired === 'removed');
}

/**
 * Whether the old containers can run beside their heirs, as in a start-first update. The containers of two services
 * can't share a name, a published port or data.
 */
function canStay(
  { view, project, service, tasks }: ServiceContext,
  heirs: readonly ServiceObject[],
): boolean {
  const image = tasks.find((one) => one.status.image !== undefined)?.status.image;
  const others = [...project.services.values()].filter((one) => one.desired !== 'removed');
  const lacksRoom = ({ id }: ServiceObject): boolean =>
    tasksOfService(view, id).some((one) => one.status.error?.code === 'CLUSTER_NO_NODE');
  return (
    updateOrderOf(project, service, image, false).order === 'start-first' &&
    service.spec.container_name === undefined &&
    !isAwaitedWriter(view, service) &&
    !heirs.some((one) => one.spec.deploy?.update_config?.order === 'stop-first') &&
    !others.some((one) => sharesPort(service.spec, one.spec)) &&
    !(tasks.some((one) => one.reserved !== undefined) && heirs.some(lacksRoom))
  );
}

function sharesPort(a: Service, b: Service): boolean {
  const rangesOf = ({ ports = [] }: Service): { first: number; last: number }[] =>
    ports.flatMap((one) => portRange(one.published) ?? []);
  return rangesOf(a).some((one) =>
    rangesOf(b).some((two) => one.first <= two.last && two.first <= one.last),
  );
}

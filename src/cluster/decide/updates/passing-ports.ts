import { derived } from '../../../base/derived.ts';
import type { ServiceObject, ServiceVersion } from '../../../model/objects.ts';
import type { Service } from '../../../model/project.ts';
import { portsFromHostNetwork } from '../../../model/services/service-kinds.ts';
import type { TaskObject, TaskPort } from '../../../model/task-object.ts';
import { perProject } from '../../state/per-project.ts';
import { get, servicesOfProject, type View } from '../../state/view.ts';
import { fixedPort } from '../allocate-ports.ts';
import { isAtRest, isCurrent, isLeaving, sortedTasksInReach } from '../facts.ts';
import { clashes } from '../port-book.ts';
import { isPaused } from '../update.ts';
import { asVersionOf, knownVersions } from '../versions.ts';

/*
 * A port passes to another service, or to another address, when the compose file moves it. The new container gets a
 * node and its image, and then waits until the old one has gone.
 */

/** An old container, with the ports that its service has given up. */
type Holder = { readonly task: TaskObject; readonly ports: readonly TaskPort[] };

/** Whether a container is about to give up a port. */
export function isPassingPort(view: View, task: TaskObject): boolean {
  return holdersOf(view, task.projectName).some((one) => one.task === task);
}

/** Returns the old containers that have to go before this task gets its ports. */
export function portHoldersAwaitedBy(
  view: View,
  { spec }: ServiceObject,
  task: TaskObject,
): TaskObject[] {
  return holdersOf(view, task.projectName).flatMap(({ task: holder, ports }) => {
    const isInTheWay = (held: TaskPort): boolean =>
      (fixedPortsOf(spec).get(held.hostPort) ?? []).some(
        (wanted) =>
          clashes(held, wanted) && (holder.nodeId === task.nodeId || held.isOnEveryNode === true),
      );
    return ports.some(isInTheWay) ? holder : [];
  });
}

/** Whether a new container needs a port of another one in its slot, which therefore stops first. */
export function needsPortOf(
  view: View,
  service: ServiceObject,
  { successor, others }: { readonly successor: TaskObject; readonly others: readonly TaskObject[] },
): boolean {
  const holders = portHoldersAwaitedBy(view, service, successor);
  return others.some(
    (old) =>
      holders.some((one) => one.id === old.id) ||
      (!isLeaving(old) && portsFromHostNetwork(asVersionOf(service, old).spec, service.spec).length > 0),
  );
}

/** Whether this task needs a port on which another service still serves. That service's update may yet fail. */
export function awaitsOtherService(view: View, service: ServiceObject, task: TaskObject): boolean {
  return portHoldersAwaitedBy(view, service, task).some(
    (one) =>
      one.serviceId !== service.id &&
      !isLeaving(one) &&
      get(view, 'service', one.serviceId)?.desired !== 'removed',
  );
}

/** Lists each old container that is still to be ended, with a service whose new container only lacks its port. */
export const portWaitsOf: (
  view: View,
  projectName: string,
) => { heir: ServiceObject; task: TaskObject }[] = perProject((view, projectName) => {
  if (holdersOf(view, projectName).length === 0) return [];
  const heirs = servicesOfProject(view, projectName).filter((one) => one.desired === 'running');
  return heirs.flatMap((heir) =>
    sortedTasksInReach(view, heir.id)
      .filter((one) => isReadyForPorts(one) && isCurrent(one, heir))
      .flatMap((next) =>
        portHoldersAwaitedBy(view, heir, next).flatMap((task) => {
          // The order of the update decides within a slot.
          const isSameSlot = task.serviceId === heir.id && task.slot === next.slot;
          return isSameSlot || isLeaving(task) ? [] : { heir, task };
        }),
      ),
  );
});

/** A new container has its image, or a stopped one is to start again. */
function isReadyForPorts({ isAllocated, desired, status }: TaskObject): boolean {
  return isAllocated ? desired === 'prepared' : status.state === 'fetched';
}

const holdersOf = perProject((view, projectName): readonly Holder[] =>
  servicesOfProject(view, projectName).flatMap((service) => {
    const givenUp = portsGivenUpBy(service);
    if (givenUp.size === 0) return [];
    return sortedTasksInReach(view, service.id)
      .filter((task) => (isGone(service) || !isCurrent(task, service)) && !isAtRest(view, task))
      .map((task) => ({ task, ports: task.ports.filter((one) => givenUp.has(keyOf(one))) }))
      .filter(({ ports }) => ports.length > 0);
  }),
);

/** The ports that a former version of a service has published, and that the service no longer wants. */
const portsGivenUpBy = derived((service: ServiceObject): ReadonlySet<string> => {
  // These keep their old containers.
  if (service.lentRoutes !== undefined || isPaused(service)) return new Set();
  const keysOf = ({ spec }: ServiceVersion): string[] =>
    [...fixedPortsOf(spec).values()].flat().map(keyOf);
  const kept = new Set(isGone(service) ? [] : keysOf(service));
  return new Set(knownVersions(service).flatMap(keysOf)).difference(kept);
});

/** By their numbers on the host. */
const fixedPortsOf = derived(({ ports = [] }: Service) =>
  Map.groupBy(
    ports.flatMap((one) => fixedPort(one, false) ?? []),
    (one) => one.hostPort,
  ),
);

function isGone({ desired, replicas }: ServiceObject): boolean {
  return desired === 'removed' || replicas === 0;
}

function keyOf({ hostIp, hostPort, protocol }: TaskPort): string {
  return `${hostIp} ${hostPort}/${protocol}`;
}

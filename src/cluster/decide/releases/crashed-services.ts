import type { ServiceObject } from '../../../model/objects.ts';
import { crashesOf, exitText, isCrashing } from '../../../model/problems/crashing.ts';
import type { Release } from '../../../model/revisions/release.ts';
import { evidenceLines } from '../../../model/service-update.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import type { Change } from '../../../model/transaction.ts';
import { hasEnded } from '../../state/node-use.ts';
import { get, servicesOfProject, tasksOfService, type View } from '../../state/view.ts';
import { patch } from '../draft.ts';
import { isLeaving } from '../facts.ts';
import { factsOf } from '../locations/service-facts.ts';
import { databaseOf } from '../../../model/data/database-server.ts';
import { isRouted } from '../../../model/ingress/routes.ts';

/* A run starts the containers that have crashed, and looks at what becomes of them. */

/** For how long a run watches a container without a health check, where no trial does. */
export const watchMs = 10_000;
/** A run waits no longer for a service that it has not changed. */
const retryMsMax = 30_000;

type Service = Pick<ServiceObject, 'id'>;
type DownService = { readonly serviceName: string; readonly message: string };

export function hasCrashed(view: View, service: Service): boolean {
  return containersOf(view, service).some((one) => isDead(one) || isCrashing(one, view.timeMs));
}

/** Starts the containers that wait for their restart policy. Every deployment starts those that have exited. */
export function skipRestartDelays(view: View, projectName: string, release: Release): Change[] {
  return retriedContainers(view, projectName, release)
    .filter((one) => one.desired === 'running' && one.status.state === 'restarting')
    .map((one) => patch<'task'>(one, { restartCount: one.restartCount + 1 }));
}

/** When it is known whether the containers that a release has started again stay up. */
export function retriesJudgedAtMs(view: View, projectName: string, release: Release): number {
  const judgedMs = (task: TaskObject): number => {
    const { state, health, startedMs } = task.status;
    if (task.isDone || hasFailedAgain(task, release)) return 0;
    if (state !== 'running' || health === 'starting') return Infinity;
    return health === 'none' ? (startedMs ?? 0) + watchMs : 0;
  };
  const times = retriedContainers(view, projectName, release).map(judgedMs);
  return Math.min(Math.max(0, ...times), release.startedMs + retryMsMax);
}

/** Describes each service that a release has started in vain, with the last output of one container. */
export function failedRetries(view: View, projectName: string, release: Release): DownService[] {
  const failed = failedContainers(view, projectName, release);
  return Array.from(new Map(failed.map((one) => [one.serviceName, one])), ([serviceName, task]) => {
    const { containerName, status, lastFailure = status } = task;
    const cause =
      status.error?.message ??
      `container ${containerName} was started again, and has exited ${exitText(lastFailure)}`;
    return { serviceName, message: withLastOutput(cause, task) };
  });
}

/** Describes each of these services that has a route, but whose containers have all ended with 0. */
export function endedServers(view: View, services: readonly ServiceObject[]): DownService[] {
  return services.flatMap((service) => {
    const containers = isRouted(service) ? containersOf(view, service) : [];
    const [first] = containers;
    if (first === undefined || !containers.every((one) => one.isDone)) return [];
    const cause = `container ${first.containerName} has exited with code 0, so nothing answers on its route`;
    return { serviceName: service.name, message: withLastOutput(cause, first) };
  });
}

/** Describes each service that a run has left alone, and whose containers are all unhealthy. */
export function unhealthyServers(view: View, projectName: string, release: Release): DownService[] {
  return servicesOfProject(view, projectName).flatMap((service) => {
    const containers = release.services.includes(service.name) ? [] : containersOf(view, service);
    const [first] = containers;
    if (first === undefined || containers.some((one) => one.status.health !== 'unhealthy')) return [];
    const cause = `container ${first.containerName} is unhealthy, and no other service runs`;
    return { serviceName: service.name, message: withLastOutput(cause, first) };
  });
}

/** Describes each database that a release has added, and that only runs at its second attempt. */
export function failedFirstStarts(view: View, projectName: string, release: Release): string[] {
  const former = get(view, 'revision', release.previousId ?? '')?.services ?? {};
  return servicesOfProject(view, projectName).flatMap((service) => {
    const task = containersOf(view, service).find((one) => one.status.restarts > 0);
    if (task === undefined || Object.hasOwn(former, service.name)) return [];
    if (databaseOf(factsOf(view, service))?.isServer !== true) return [];
    const cause =
      `the database ${service.name} has exited during its first start. It runs now, but has probably skipped ` +
      'the rest of its initial scripts, which only run on an empty volume';
    return withLastOutput(cause, task);
  });
}

function withLastOutput(cause: string, { containerName, status }: TaskObject): string {
  const output = status.evidence === undefined ? [] : evidenceLines(containerName, status.evidence);
  return [cause, ...output].join('\n  ');
}

export function isAnythingUp(view: View, projectName: string, release: Release): boolean {
  const failed = failedContainers(view, projectName, release);
  return servicesOfProject(view, projectName)
    .flatMap((one) => (one.run === undefined ? containersOf(view, one) : []))
    .some(
      (one) =>
        one.status.state === 'running' && one.status.health !== 'unhealthy' && !failed.includes(one),
    );
}

/** The services without a working container after a release. One with a route is no job, so it must not end. */
export function servicesDownAfter(view: View, projectName: string, release: Release): string[] {
  const isDown = (service: ServiceObject): boolean => {
    const isOut = (task: TaskObject): boolean => {
      if (task.isDone) return isRouted(service);
      if (release.services.includes(service.name)) return isDead(task);
      return (
        hasFailedAgain(task, release) ||
        task.status.state !== 'running' ||
        task.status.health === 'unhealthy'
      );
    };
    const containers = containersOf(view, service);
    return containers.length > 0 && containers.every(isOut);
  };
  return servicesOfProject(view, projectName)
    .filter((one) => one.run === undefined && one.desired === 'running' && isDown(one))
    .map((one) => one.name);
}

function hasFailedAgain(task: TaskObject, { startedMs }: Release): boolean {
  return isDead(task) || (crashesOf(task).at(-1) ?? 0) > startedMs;
}

function isDead(task: TaskObject): boolean {
  return task.status.state === 'rejected' || (hasEnded(task) && !task.isDone);
}

function failedContainers(view: View, projectName: string, release: Release): TaskObject[] {
  return retriedContainers(view, projectName, release).filter((one) => hasFailedAgain(one, release));
}

function retriedContainers(view: View, projectName: string, { retried = [] }: Release): TaskObject[] {
  return servicesOfProject(view, projectName).flatMap((one) =>
    retried.includes(one.name) && one.desired === 'running' ? containersOf(view, one) : [],
  );
}

function containersOf(view: View, { id }: Service): TaskObject[] {
  return tasksOfService(view, id).filter((one) => !isLeaving(one));
}

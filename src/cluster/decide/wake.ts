import type { Change } from '../../model/transaction.ts';
import type { DeploymentOptions } from '../../model/deployment.ts';
import type { Service } from '../../model/project.ts';
import type { ServiceObject } from '../../model/objects.ts';
import { awaitsStart, type TaskObject } from '../../model/task-object.ts';
import { isJob } from '../../model/services/service-kinds.ts';
import { patch, put } from './draft.ts';
import { isCurrent, isLeaving } from './facts.ts';
import { hasEnded } from '../state/node-use.ts';
import { mayBeConverting } from './updates/opened-data.ts';
import { isServedFormer } from './updates/restarts.ts';
import { presentUpdate } from './update.ts';
import { endOf } from './task-history.ts';

/**
 * How `up` and `start` treat existing containers that are not running: each is started again, even a
 * completed migration, as in Compose. Only commands do this; report.ts decides what happens after a reboot.
 * Containers that could not be created, or whose node was removed, are recreated.
 */
export function wake(service: ServiceObject, tasks: readonly TaskObject[]): Change[] {
  return tasks.flatMap((task) => {
    if (isLeaving(task) || !(isCurrent(task, service) || isServedFormer(service, task))) return [];
    const isDown = task.isDone || task.desired === 'stopped' || hasEnded(task);
    if (task.status.state === 'rejected' || (isDown && task.nodeId === null))
      return [patch<'task'>(task, { desired: 'removed', ...endOf(task) })];
    const wokenRunMs = task.status.startedMs ?? 0;
    return isDown ? [patch<'task'>(task, { desired: 'prepared', isDone: false, wokenRunMs })] : [];
  });
}

/** What a deployment starts again. A job that has succeeded only runs again if it has changed. */
export function wakeByDeployment(
  service: ServiceObject,
  tasks: readonly TaskObject[],
  options: DeploymentOptions,
): Change[] {
  // NOTE: `create` starts nothing, but recreates containers that could not be created.
  const due = options.noStart ? tasks.filter((task) => task.status.state === 'rejected') : tasks;
  const failed = due.filter((task) => isToTryAgain(service, task));
  const others = due.filter(
    (task) => isCurrent(task, service) && !staysDone(service, task, options) && !failed.includes(task),
  );
  return [
    ...failed.map((task) => patch<'task'>(task, { desired: 'removed', ...endOf(task) })),
    ...wake(service, others),
  ];
}

export function staysDone(
  { spec }: ServiceObject,
  task: TaskObject,
  options: DeploymentOptions,
): boolean {
  return task.isDone && (options.noRerun === true || isJob(spec));
}

/** A container that has failed in an update is recreated, unless it may still be converting data. */
function isToTryAgain(service: ServiceObject, task: TaskObject): boolean {
  if (isLeaving(task) || !isCurrent(task, service) || task.rollout?.readyMs !== null) return false;
  const { state, health } = task.status;
  const hasFailed = state === 'restarting' || health === 'unhealthy' || (hasEnded(task) && !task.isDone);
  return hasFailed && !mayBeConverting(service.spec, task);
}

/** For a command that only starts the `named` services: the service does not wait for any other. */
export function ignoringOthers(
  spec: Service,
  named: readonly string[],
): Pick<ServiceObject, 'ignoredDependencies'> {
  const ignoredDependencies = Object.keys(spec.depends_on ?? {}).filter((one) => !named.includes(one));
  return ignoredDependencies.length === 0 ? {} : { ignoredDependencies };
}

/**
 * What `start`, `restart` and `scale` change in a service, apart from its state. They never let an update pass a
 * dependency that holds it back. `named`: the only services that the command starts; null if it waits for the others.
 */
export function asStarted(
  service: ServiceObject,
  named: readonly string[] | null,
): Pick<ServiceObject, 'ignoredDependencies' | 'failedDependency'> {
  if (presentUpdate(service)?.state === 'updating') return {};
  return {
    ...(named && ignoringOthers(service.spec, named)),
    ...(service.failedDependency != null && { failedDependency: null }),
  };
}

/** Once no container of such a command waits any more, the dependencies of the service count again. */
export function respectDependencies(service: ServiceObject, tasks: readonly TaskObject[]): Change[] {
  if (service.ignoredDependencies === undefined) return [];
  const { ignoredDependencies: _, ...rest } = service;
  return tasks.some(awaitsStart) ? [] : [put(rest)];
}

/** The tasks that a command may start. A one-off that a rollback has skipped only runs if the command names it. */
export function withoutSkipped(tasks: readonly TaskObject[], named: readonly string[]): TaskObject[] {
  return tasks.filter((task) => !isSkipped(task) || named.includes(task.serviceName));
}

/** It counts as completed, although it has never run. */
export function isSkipped({ isDone, nodeId, status }: TaskObject): boolean {
  return isDone && nodeId === null && status.startedMs === null;
}

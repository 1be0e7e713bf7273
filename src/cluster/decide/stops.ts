import type { ServiceObject } from '../../model/objects.ts';
import type { TaskObject } from '../../model/task-object.ts';
import type { Change } from '../../model/transaction.ts';
import { isAlive } from '../state/node-use.ts';
import { patch } from './draft.ts';
import { isCurrent, isLeaving, isQuiet, isWantedSlot } from './facts.ts';
import { isOutOfReach } from './relocate.ts';
import type { ServiceContext } from './slots.ts';
import { endOf } from './task-history.ts';
import { hasMembers } from './members/own-data.ts';
import { nextRestarts } from './members/restart-turns.ts';

/** Removes a service after those that depend on it, if these are also being removed. One that lends routes stays. */
export function leave(context: ServiceContext): Change[] {
  if (context.service.lentRoutes !== undefined) return [];
  const staying = context.tasks.filter((task) => !isLeaving(task));
  if (staying.length === 0 || !dependentsHaveStopped(context)) return [];
  return staying.map((task) => removal(task, context.service));
}

/** Stops the containers of a service after those that depend on it. */
export function stop(context: ServiceContext): Change[] {
  const { stopGraceMs } = context.service;
  const hastened =
    stopGraceMs === null
      ? []
      : context.tasks.filter(
          (task) => task.desired === 'stopped' && isAlive(task) && task.stopGraceMs !== stopGraceMs,
        );
  const hasten = hastened.map((task) => patch<'task'>(task, { stopGraceMs }));
  const running = context.tasks.filter(
    (task) =>
      isWantedSlot(context.service, task.slot) &&
      !task.isDone &&
      (task.desired === 'running' || task.desired === 'prepared'),
  );
  if (running.length === 0 || !dependentsHaveStopped(context)) return hasten;
  return [...hasten, ...running.map((task) => stopping(task, context.service))];
}

/** A task that is stopped no longer waits for its dependencies, so their failure is no longer its error. */
export function stopping(task: TaskObject, command: StopFields): Change {
  const { status } = task;
  return patch<'task'>(task, {
    desired: 'stopped',
    ...howToStop(task, command),
    ...(status.error?.code === 'CLUSTER_DEPENDENCY_FAILED' && { status: { ...status, error: null } }),
  });
}

/**
 * `compose restart`: in dependency order, each service after its dependencies have been restarted. Members take
 * turns. `wakeAtMs`: when to decide again even if nothing has happened.
 */
export function restart(context: ServiceContext): {
  readonly changes: Change[];
  readonly wakeAtMs: number;
} {
  const { view, service, project } = context;
  const idle = { changes: [], wakeAtMs: Infinity };
  const due = context.tasks.filter(
    (task) => !isLeaving(task) && task.restartCount < service.restartCount,
  );
  if (due.length === 0) return idle;
  const isBlocked = (project.graph.needs.get(service.name) ?? []).some((edge) => {
    const dependency = project.services.get(edge.to);
    if (dependency === undefined || dependency.desired !== 'running') return false;
    if (service.ignoredDependencies?.includes(edge.to) === true) return false;
    return (project.tasks.get(edge.to) ?? []).some(
      (task) =>
        (isRestartDue(task, dependency) && !isOutOfReach(context.view, task)) ||
        (edge.condition === 'service_healthy' &&
          task.status.state === 'running' &&
          task.status.health === 'starting'),
    );
  });
  if (isBlocked) return idle;
  const { next, wakeAtMs } = hasMembers(view, service)
    ? nextRestarts(context, due)
    : { ...idle, next: due };
  // A restart that gives up resets the service's count, so that the remaining members are no longer due.
  const restartCount =
    next === null ? Math.min(...due.map((task) => task.restartCount)) : service.restartCount;
  const changes = next?.map((task) =>
    patch<'task'>(task, { restartCount, ...howToStop(task, service) }),
  );
  return { changes: changes ?? [patch<'service'>(service, { restartCount })], wakeAtMs };
}

type StopFields = Pick<TaskObject, 'stopGraceMs' | 'stopSignal'>;

/** The fields of a service or task that change with a command to stop or restart it. */
export function howToStop(before: StopFields, command: StopFields): StopFields {
  const { stopGraceMs, stopSignal = null } = command;
  // Few commands name a signal: the field is only set for them, and reset by the next one.
  return stopSignal === (before.stopSignal ?? null) ? { stopGraceMs } : { stopGraceMs, stopSignal };
}

function isRestartDue(task: TaskObject, service: ServiceObject): boolean {
  if (isLeaving(task) || task.desired !== 'running' || task.status.state === 'rejected') return false;
  return task.restartCount < service.restartCount || task.status.restartCountDone < task.restartCount;
}

/** The services that depend on this one, and should also stop, have stopped. */
function dependentsHaveStopped(context: ServiceContext): boolean {
  return (context.project.graph.neededBy.get(context.service.name) ?? []).every((edge) => {
    const dependent = context.project.services.get(edge.from);
    if (dependent === undefined || dependent.desired === 'running') return true;
    return (context.project.tasks.get(edge.from) ?? []).every(
      (task) => hasNeverRun(task) || task.isDone || isQuiet(context.view, task),
    );
  });
}

/** It has not passed its gate yet, so nothing depends on it. */
function hasNeverRun(task: TaskObject): boolean {
  return (
    task.status.startedMs === null &&
    !isAlive(task) &&
    task.desired !== 'running' &&
    task.status.desired !== 'running' &&
    task.status.desired !== null &&
    task.desired !== 'removed'
  );
}

/** `isDraining`: it finishes the requests that have reached it. */
export function removal(task: TaskObject, service: ServiceObject, isDraining = false): Change {
  const isRolledBack = service.update?.state === 'rollback_started' && !isCurrent(task, service);
  return patch<'task'>(task, {
    desired: 'removed',
    // A running container may still have the timeout of an earlier restart.
    stopGraceMs: service.stopGraceMs ?? (task.desired === 'running' ? null : task.stopGraceMs),
    // `up --renew-anon-volumes` only concerns the containers that it replaces.
    removeVolumes: service.removeVolumes && (service.desired === 'removed' || !isCurrent(task, service)),
    ...(service.desired === 'removed' ? {} : endOf(task, isRolledBack)),
    ...(isDraining ? { isDraining } : {}),
    ...(task.desired === 'fetched' ? { isWithdrawn: true } : {}),
  });
}

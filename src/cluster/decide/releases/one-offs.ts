import type { ServiceObject, ServiceVersion } from '../../../model/objects.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import type { Change } from '../../../model/transaction.ts';
import { isAlive } from '../../state/node-use.ts';
import { type IdGenerator, patch, put } from '../draft.ts';
import { isCurrent, isLeaving, type ProjectGraph, wantedSlots } from '../facts.ts';
import { isDeclaredOneOff, isOneOff } from '../run-once.ts';
import { blankTask } from '../slots.ts';
import { endOf } from '../task-history.ts';
import { knownVersions } from '../versions.ts';
import type { Release } from '../../../model/revisions/release.ts';
import { hasTriggers } from '../../../model/services/service-kinds.ts';
import { servicesOfProject, tasksOfService, type View } from '../../state/view.ts';

/* One-off services run to their end once for a deployment, as a migration does. */

/** Whether it is a one-off that is running now. Replacing it could interrupt a migration. */
export function isMigrating({ view, tasks }: ProjectGraph, service: ServiceObject): boolean {
  const isRunning = (task: TaskObject): boolean =>
    isCurrent(task, service) &&
    task.desired === 'running' &&
    isAlive(task) &&
    task.status.restarts === 0;
  return isOneOff(view, service) && (tasks.get(service.name) ?? []).some(isRunning);
}

/** Finds the one-off that has last run to its end in a release. */
export function lastMigrationOf(
  view: View,
  projectName: string,
  { startedMs }: Pick<Release, 'startedMs'>,
): { readonly name: string; readonly finishedMs: number } | undefined {
  return servicesOfProject(view, projectName)
    .filter((one) => one.run === undefined && !hasTriggers(one.spec))
    .flatMap((one) => tasksOfService(view, one.id))
    .flatMap(({ serviceName: name, isDone, status: { finishedMs } }) =>
      isDone && finishedMs !== null && finishedMs > startedMs ? { name, finishedMs } : [],
    )
    .sort((a, b) => b.finishedMs - a.finishedMs)[0];
}

/** The one-offs among the versions of a revision. */
export function oneOffsOf(
  { services, tasks }: ProjectGraph,
  versions: Readonly<Record<string, ServiceVersion>>,
): string[] {
  const specs = Object.values(versions).map((one) => one.spec);
  return Object.entries(versions).flatMap(([name, { spec, specHash }]) => {
    const service = services.get(name);
    // NOTE: that the present version has completed is not enough: a broken server may exit with 0, too.
    const isDone = tasks.get(name)?.some((task) => task.isDone) === true;
    const hasCompleted = (service === undefined ? [] : knownVersions(service)).some(
      (one) => one.hasCompleted === true && (isDone || one.specHash === specHash),
    );
    return hasCompleted || isDeclaredOneOff(name, spec, specs) ? name : [];
  });
}

/** Makes a service count as completed without running it: each slot gets a task that is done and has no container. */
export function completeWithoutRunning(
  service: ServiceObject,
  tasks: readonly TaskObject[],
  idGenerator: IdGenerator,
): Change[] {
  const kept = tasks.filter(
    (task) => !isLeaving(task) && isCurrent(task, service) && (task.isDone || isAlive(task)),
  );
  const replaced = tasks.filter((task) => !isLeaving(task) && !kept.includes(task));
  const filled = new Set(kept.map((task) => task.slot));
  const done = (slot: number): Change => {
    const task = blankTask(service, slot, idGenerator);
    const status = { ...task.status, state: 'exited', desired: 'stopped', exitCode: 0 } as const;
    return put({ ...task, isAllocated: true, desired: 'stopped', isDone: true, status });
  };
  return [
    ...replaced.map((task) => patch<'task'>(task, { desired: 'removed', ...endOf(task) })),
    ...wantedSlots(service).flatMap((slot) => (filled.has(slot) ? [] : done(slot))),
  ];
}

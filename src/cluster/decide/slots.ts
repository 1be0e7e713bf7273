import type { ServiceObject } from '../../model/objects.ts';
import type { TaskObject } from '../../model/task-object.ts';
import { isSameVersion, type UpdateVersion } from '../../model/service-update.ts';
import { moveOf } from '../../model/task-move.ts';
import { isAlive } from '../state/node-use.ts';
import type { View } from '../state/view.ts';
import { type IdGenerator, unstored } from './draft.ts';
import { freshStatus, isCurrent, isLeaving, type ProjectGraph, versionInSlot } from './facts.ts';
import { isMovedForCrashes } from './failures.ts';
import { missesItsVolumes } from './locations/record.ts';
import { isToMove } from './relocate.ts';
import type { Slot } from './update.ts';
import { awaitsOtherService } from './updates/passing-ports.ts';
import { dependenciesHold, verdictOfRestart } from './verdict.ts';
import { followsOwner } from './stacks/gone-owners.ts';

/** What is decided about one service: its containers, and the other services of its application. */
export type ServiceContext = {
  readonly view: View;
  readonly project: ProjectGraph;
  readonly service: ServiceObject;
  /** During an update, only those of the active slots. `project.tasks` has all. */
  readonly tasks: readonly TaskObject[];
  readonly idGenerator: IdGenerator;
  readonly nowMs: number;
};

/** The tasks of a slot, and how far the replacement of its container is. */
export type FilledSlot = Slot & {
  readonly tasks: readonly TaskObject[];
  readonly outdated: readonly TaskObject[];
  readonly surplus: readonly TaskObject[];
  /** Its container with the current version failed in the update. */
  readonly hasFailed: boolean;
  /** Its container moves to another node unchanged, so it is not an update. */
  readonly isMoving: boolean;
};

/** In: slots that the service should have. */
export function slotsOf(context: ServiceContext, wanted: readonly number[]): FilledSlot[] {
  const { service, project } = context;
  const bySlot = Map.groupBy(context.tasks, (task) => task.slot);
  const isFree = dependenciesHold(project, service);
  return wanted.map((slot) => {
    const tasks = bySlot.get(slot) ?? [];
    const staying = tasks.filter((task) => !isLeaving(task));
    const current = staying.filter(
      (task) =>
        isCurrent(task, service) &&
        !followsOwner(context.view, service, task) &&
        !missesItsVolumes(context.view, service, task) &&
        !isToMove(context.view, service, task),
    );
    const outdated = staying.filter((task) => !current.includes(task));
    const [successor, ...surplus] = current.sort((a, b) => rank(a) - rank(b));
    const hasFailed = !isSameVersion(versionInSlot(service, slot), service);
    const isFetched = successor?.status.state === 'fetched' && successor.status.desired === 'fetched';
    const isRestartFree =
      !isFree &&
      successor !== undefined &&
      verdictOfRestart(project, service, successor)?.kind === 'holds';
    return {
      slot,
      tasks,
      outdated,
      surplus,
      successor,
      former: outdated.find(isServing) ?? outdated.find((task) => task.desired !== 'fetched'),
      hasFailed,
      isMoving:
        outdated.some((task) => isToMove(context.view, service, task)) &&
        outdated.every((task) => isCurrent(task, service)),
      isOutdated: !hasFailed && outdated.some(isServing),
      hasOthers: tasks.some((task) => task !== successor),
      canBegin:
        isFetched && (isFree || isRestartFree) && !awaitsOtherService(context.view, service, successor),
    };
  });
}

/** It is running, and was ready at some point, so replacing it could interrupt the service. */
export function isServing(task: TaskObject): boolean {
  return task.desired === 'running' && hasServed(task);
}

/** The same for a container that may be stopping. */
function hasServed(task: TaskObject): boolean {
  return isAlive(task) && task.rollout?.readyMs !== null && moveOf(task).kind !== 'failing';
}

/** Which of two tasks in one slot stays: the one that is further ahead. */
function rank(task: TaskObject): number {
  return { running: 0, stopped: 1, prepared: 2, fetched: 3, removed: 4 }[task.desired];
}

/**
 * The version that last served in the slot, and that a rollback restores; missing if there was
 * none.
 */
export function formerVersion(slot: FilledSlot, service: ServiceObject): UpdateVersion | undefined {
  const former = slot.outdated.find(isServing) ?? slot.tasks.find(hasServed);
  if (former !== undefined) return { specHash: former.specHash, forceCount: former.forceCount };
  const unready = slot.tasks.find((task) => task.rollout?.readyMs === null);
  if (unready !== undefined) return unready.rollout?.from;
  const moved = slot.tasks.find((task) => !isCurrent(task, service) && isMovedForCrashes(task));
  return moved && { specHash: moved.specHash, forceCount: moved.forceCount };
}

export function nameOf({ spec, projectName, name }: ServiceObject, slot: number): string {
  return spec.container_name ?? `${projectName}-${name}-${slot}`;
}

/** A new task for a slot, which has no node yet. */
export function blankTask(service: ServiceObject, slot: number, idGenerator: IdGenerator): TaskObject {
  return {
    kind: 'task',
    id: idGenerator.id(),
    ...unstored,
    projectName: service.projectName,
    serviceId: service.id,
    serviceName: service.name,
    slot,
    containerName: nameOf(service, slot),
    containerId: idGenerator.containerId(),
    ...versionInSlot(service, slot),
    restartCount: service.restartCount,
    nodeId: null,
    attachments: [],
    inheritedIps: {},
    joins: [],
    ports: [],
    isAllocated: false,
    desired: 'fetched',
    isDone: false,
    stopGraceMs: null,
    removeVolumes: false,
    status: { ...freshStatus, restartCountDone: service.restartCount },
  };
}

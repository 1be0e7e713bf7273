import { AppError } from '../../../base/app-error.ts';
import { awaitsRestore, type DataGroup, type DataHold } from '../../../model/data/data-hold.ts';
import type { ServiceObject } from '../../../model/objects.ts';
import { isJob } from '../../../model/services/service-kinds.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import type { Change } from '../../../model/transaction.ts';
import { volumeIdsOf } from '../../lower/templates.ts';
import { hasEnded, isAlive } from '../../state/node-use.ts';
import {
  allOf,
  get,
  servicesOfProject,
  tasksOfNode,
  tasksOfService,
  type View,
} from '../../state/view.ts';
import { patch, put } from '../draft.ts';
import { isCurrent, isLeaving, isQuiet, projectGraph } from '../facts.ts';
import { isPaused } from '../update.ts';
import { servicesUsing } from '../users.ts';
import { asVersionOf } from '../versions.ts';
import { activeServices, activeTasks, noneResting, type Resting } from '../updates/resting.ts';
import { lostDataOf } from './lost-data.ts';

/** Holds keep containers stopped while a command copies their data. When a hold ends, the gate starts them again. */

export function allHolds(view: View): DataHold[] {
  return allOf(view, 'node').flatMap((one) => one.holds ?? []);
}

/** The hold that keeps a task from running; undefined if there is none. */
export function holdOn(view: View, task: TaskObject): DataHold | undefined {
  return holdsOn(view, task)[0];
}

function holdsOn(view: View, task: TaskObject): DataHold[] {
  const holds = get(view, 'node', task.nodeId ?? '')?.holds ?? [];
  return holds.filter((hold) => hold.isStopping && isAffected(view, hold, task));
}

function isAffected(view: View, { serviceIds, volumeIds }: DataGroup, task: TaskObject): boolean {
  if (serviceIds.includes(task.serviceId)) return true;
  const service = get(view, 'service', task.serviceId);
  const mounted = service === undefined ? [] : volumeIdsOf(asVersionOf(service, task).refs, task);
  return mounted.some((id) => volumeIds.includes(id));
}

export function heldTasks(view: View, hold: DataGroup): TaskObject[] {
  return tasksOfNode(view, hold.nodeId).filter((task) => isAffected(view, hold, task));
}

/** Stops the containers of a project whose data is held. `resumesAlone` lasts only as long as its reason. */
export function stopHeld(view: View, projectName: string, resting: Resting = noneResting): Change[] {
  const stopping = allHolds(view).flatMap((hold) => (hold.isStopping ? heldTasks(view, hold) : []));
  const marked = activeServices(view, projectName, resting).flatMap((service) =>
    activeTasks(view, service, resting).filter((task) => task.resumesAlone === true),
  );
  return [...new Set([...stopping, ...marked])].flatMap((task) => {
    if (task.projectName !== projectName) return [];
    const holds = holdsOn(view, task);
    const isInPlace = holds.length > 0 && holds.every((hold) => hold.isInPlace === true);
    if (holds.length > 0 && task.desired === 'running' && !hasEnded(task))
      return [patch<'task'>(task, { desired: 'prepared', resumesAlone: isInPlace })];
    const isOver = task.resumesAlone === true && !(isInPlace && task.desired === 'prepared');
    return isOver ? [patch<'task'>(task, { resumesAlone: false })] : [];
  });
}

/** Whether the node has confirmed that no container with the data has a process. */
export function haveStopped(view: View, hold: DataHold): boolean {
  const isStill = (task: TaskObject): boolean =>
    hasEnded(task) || isQuiet(view, task) || (task.desired === 'fetched' && !isAlive(task));
  return get(view, 'node', hold.nodeId)?.status === 'ready' && heldTasks(view, hold).every(isStill);
}

/** Why the containers must not be interrupted at the moment; null if they can be. */
export function busyReason(view: View, hold: DataHold): string | null {
  for (const task of heldTasks(view, hold)) {
    const service = get(view, 'service', task.serviceId);
    if (service === undefined || !isAtWork(task)) continue;
    if (runsOnce(view, service)) return `${task.containerName} has not completed`;
    if (
      task.rollout !== undefined &&
      isCurrent(task, service) &&
      service.update?.endedMs === null &&
      !isPaused(service)
    )
      return `the update of ${task.containerName} has not finished`;
  }
  return null;
}

/** A container of `compose run` or of a job that a hold would wait for. Stopping its application doesn't end it. */
export function unfinishedRun(view: View, group: DataGroup): TaskObject | undefined {
  return heldTasks(view, group).find(
    (task) => isAtWork(task) && get(view, 'service', task.serviceId)?.run?.of != null,
  );
}

function isAtWork(task: TaskObject): boolean {
  return !isLeaving(task) && task.desired === 'running' && !hasEnded(task);
}

function runsOnce(view: View, { spec, run, name, projectName }: ServiceObject): boolean {
  if (isJob(spec) || run?.isAutoRemoved === true || run?.of != null) return true;
  const dependents = projectGraph(view, projectName).graph.neededBy.get(name) ?? [];
  return dependents.some((edge) => edge.condition === 'service_completed_successfully');
}

/** A volume that no node has yet gets that of the hold, unless it is lost. Errors: CLUSTER_DATA_BUSY. */
export function decideHold(view: View, hold: DataHold): Change[] {
  const other = allHolds(view).find(
    (one) =>
      one.volumeIds.some((id) => hold.volumeIds.includes(id)) ||
      one.slots.some((slot) => hold.slots.includes(slot)),
  );
  if (other !== undefined)
    throw new AppError({
      code: 'CLUSTER_DATA_BUSY',
      message: `this data is being ${other.purpose}`,
      hint: 'try again when that command has ended',
    });
  const unplaced = allOf(view, 'volume').filter(
    (one) => one.nodeId === null && hold.volumeIds.includes(one.id) && !awaitsRestore(one),
  );
  return [
    ...withHolds(view, hold.nodeId, (holds) => [...holds, hold]),
    ...unplaced.map((one) => patch<'volume'>(one, { nodeId: hold.nodeId })),
  ];
}

/** The node of the hold has the files of its lost volumes again. */
export function decideFilled(view: View, { nodeId, volumeIds }: DataHold): Change[] {
  return allOf(view, 'volume')
    .filter((one) => volumeIds.includes(one.id) && awaitsRestore(one))
    .map((one) => patch<'volume'>(one, { nodeId }));
}

/** Removes the volumes that an undone restore has made. They are empty, and would tie the next one to their nodes. */
export function decideUnmade(view: View, names: readonly string[]): Change[] {
  return allOf(view, 'volume')
    .filter((one) => names.includes(one.name) && one.desired === 'present')
    .filter(({ id }) => servicesUsing(view, 'volumes', id).every((one) => one.desired === 'removed'))
    .map((one) => patch<'volume'>(one, { desired: 'removed' }));
}

/** A restore that was undone has left lost data empty. Their services get new tasks, which wait for a node. */
export function decideLostAgain(
  view: View,
  projectName: string,
  volumeIds: readonly string[],
): Change[] {
  const volumes = allOf(view, 'volume').filter(
    (one) => volumeIds.includes(one.id) && one.desired === 'present' && one.nodeId !== null,
  );
  const users = new Set(volumes.flatMap((one) => servicesUsing(view, 'volumes', one.id)));
  const waiting = (service: ServiceObject): TaskObject[] =>
    tasksOfService(view, service.id).filter(
      ({ slot }) => users.has(service) || lostDataOf(view, service, slot).length > 0,
    );
  const placed = [...new Set([...users, ...servicesOfProject(view, projectName)])]
    .flatMap((one) => (one.run === undefined ? waiting(one) : []))
    .filter((task) => task.nodeId !== null && !isLeaving(task));
  return [
    ...volumes.map((one) => patch<'volume'>(one, { nodeId: null, isLost: true })),
    ...placed.map((task) => patch<'task'>(task, { desired: 'removed' })),
  ];
}

/** Errors: CLUSTER_DATA_BUSY. */
export function decideStopping(view: View, hold: DataHold): Change[] {
  const reason = busyReason(view, hold);
  if (reason !== null)
    throw new AppError({
      code: 'CLUSTER_DATA_BUSY',
      message: `the data can't be ${hold.purpose} now: ${reason}`,
      hint: 'try again later, or stop that container',
    });
  return withHolds(view, hold.nodeId, (holds) =>
    holds.map((one) => (one.id === hold.id ? { ...one, isStopping: true } : one)),
  );
}

export function decideRelease(view: View, isOver: (hold: DataHold) => boolean): Change[] {
  const nodeIds = new Set(allHolds(view).flatMap((hold) => (isOver(hold) ? [hold.nodeId] : [])));
  return [...nodeIds].flatMap((id) =>
    withHolds(view, id, (holds) => holds.filter((one) => !isOver(one))),
  );
}

function withHolds(
  view: View,
  nodeId: string,
  change: (holds: readonly DataHold[]) => readonly DataHold[],
): Change[] {
  const found = get(view, 'node', nodeId);
  if (found === undefined) return [];
  const { holds: before = [], ...node } = found;
  const holds = change(before);
  return [put(holds.length === 0 ? node : { ...node, holds })];
}

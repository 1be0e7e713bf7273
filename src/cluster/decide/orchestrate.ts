import type { ServiceObject } from '../../model/objects.ts';
import type { TaskObject } from '../../model/task-object.ts';
import type { ServiceUpdate } from '../../model/service-update.ts';
import type { Change } from '../../model/transaction.ts';
import { wouldRunAgain } from '../schedules/job-deployment.ts';
import { get, type View } from '../state/view.ts';
import { type IdGenerator, patch } from './draft.ts';
import {
  isAtRest,
  isCurrent,
  isLeaving,
  isVacant,
  isWantedSlot,
  projectGraph,
  wantedSlots,
} from './facts.ts';
import { dependentsToRestart, fillSlot } from './fill-slot.ts';
import { isOutOfReach, isToMove } from './relocate.ts';
import { noteFailure, noteRecovery } from './revisions.ts';
import { type ServiceContext, type FilledSlot, isServing, nameOf, slotsOf } from './slots.ts';
import { endLending } from './updates/lent-routes.ts';
import { releaseSpared } from './updates/spared-slots.ts';
import { leave, removal, restart, stop } from './stops.ts';
import { hasFailure, isPaused, presentUpdate, stepUpdate } from './update.ts';
import { holdDependents } from './updates/held-dependents.ts';
import { containersInTheWay } from './updates/in-the-way.ts';
import { isReady } from './updates/readiness.ts';
import { isServedFormer } from './updates/restarts.ts';
import { withSlotsHeld } from './updates/waiting-update.ts';
import { versionOf } from './versions.ts';
import { respectDependencies } from './wake.ts';
import { activeTasksInReach, noneResting, type Resting } from './updates/resting.ts';
import { lostSlots } from './members/deferred-slots.ts';

/** Changes, and when to decide again even if nothing has happened; null: never. */
export type Orchestration = { readonly changes: Change[]; readonly wakeAtMs: number | null };

/**
 * Creates, replaces and removes the tasks of services: one task per slot, from the version that the slot
 * should have.
 *
 * Outdated tasks are replaced in turn (update.ts): the new task pulls its image while the old one keeps
 * serving, and continues when its dependencies are ready. With `start-first`, the two run side by side until
 * the new one is ready; with `stop-first`, the new one gets the name, addresses and ports when nothing of the
 * old one is left (gate.ts). Bound: O(active tasks + edges) of the project. During an update, each idle one-off
 * service also looks at all that it needs.
 */
export function orchestrate(
  view: View,
  projectName: string,
  idGenerator: IdGenerator,
  nowMs: number,
  resting: Resting = noneResting,
): Orchestration {
  const project = projectGraph(view, projectName);
  const changes: Change[] = [];
  const wakes: number[] = [];
  const changed = new Set<string>();
  for (const name of project.order) {
    const service = project.services.get(name);
    if (service === undefined || resting.serviceIds.has(service.id)) continue;
    // The failure of a dependency has changed it, so it is decided in the next round.
    if (changed.has(service.id)) continue;
    const context: ServiceContext = {
      view,
      project,
      service,
      tasks: activeTasksInReach(view, service, resting),
      idGenerator,
      nowMs,
    };
    const returned = endLending(context);
    if (returned.length > 0) changes.push(...returned);
    else if (service.desired === 'removed') changes.push(...leave(context));
    else if (isDissolved(context))
      changes.push(patch<'service'>(service, { desired: 'removed', removeVolumes: false }));
    else if (isOver(context))
      changes.push(patch<'service'>(service, { desired: 'removed', removeVolumes: true }));
    else {
      const kept = keep(context, resting.activeSlots(view, service)?.wanted ?? wantedSlots(service));
      if (wouldRunAgain(service, context.tasks, kept.changes))
        changes.push(patch<'service'>(service, { desired: 'removed', removeVolumes: true }));
      else changes.push(...kept.changes);
      for (const one of kept.changes) if (one.kind === 'put') changed.add(one.object.id);
      if (kept.wakeAtMs !== null) wakes.push(kept.wakeAtMs);
    }
  }
  return { changes, wakeAtMs: wakes.length === 0 ? null : Math.min(...wakes) };
}

/** Another tool has removed its containers, and then one of its networks or volumes, as `docker compose down` does. */
function isDissolved({ view, service }: ServiceContext): boolean {
  const isGone = (kind: 'network' | 'volume'): boolean =>
    Object.values(service.refs[`${kind}s`]).some((id) => get(view, kind, id)?.desired !== 'present');
  return isVacant(service) && (isGone('network') || isGone('volume'));
}

/** `run --rm`: its process has ended or its hook has failed, and no restart policy applies. */
function isOver({ view, service, tasks }: ServiceContext): boolean {
  return (
    service.run?.isAutoRemoved === true &&
    tasks.some(
      (task) =>
        task.status.startedMs !== null && (isAtRest(view, task) || task.status.state === 'rejected'),
    )
  );
}

/** Whether a surplus container has to go on serving, because all containers that stay are still starting. */
function standsIn(
  { view, service }: ServiceContext,
  task: TaskObject,
  slots: readonly FilledSlot[],
): boolean {
  if (service.desired !== 'running' || !isCurrent(task, service)) return false;
  if (!isReady(task, service) || isOutOfReach(view, task)) return false;
  const isStarting = ({ desired, status, wokenRunMs }: TaskObject): boolean =>
    desired !== 'stopped' &&
    status.error === null &&
    (status.startedMs === wokenRunMs ||
      (status.restarts === 0 && (status.startedMs === null || status.health === 'starting')));
  return (
    slots.length > 0 &&
    slots.every(({ tasks }) => tasks.every((one) => isLeaving(one) || isStarting(one)))
  );
}

function keep(context: ServiceContext, wanted: readonly number[]): Orchestration {
  const { project, service, tasks, nowMs } = context;
  const released = releaseSpared(context);
  if (released.length > 0) return { changes: released, wakeAtMs: null };
  const inTheWay = containersInTheWay(project, service);
  const slots = slotsOf(context, wanted);
  // The old containers only go once the image of a new one is there.
  if (inTheWay.length > 0 && slots.some(({ successor }) => successor?.status.image !== undefined)) {
    const pauses = pause(dependentsToRestart(context));
    return { changes: [...pauses, ...inTheWay.map((task) => removal(task, service))], wakeAtMs: null };
  }
  const held = heldBack(context, slots);
  if (held !== null) return { changes: [patch<'service'>(service, { update: held })], wakeAtMs: null };
  const lost = new Set(lostSlots(context.view, service).map((one) => one.slot));
  const updated = slots.filter((one) => !one.isMoving && !lost.has(one.slot));
  const step =
    service.desired === 'running'
      ? stepUpdate(project, service, updated, {
          nowMs,
          revision: context.view.revision,
          lostCount: lost.size,
        })
      : null;
  // If the update changes the service, the content of its slots may change: that is decided in the next
  // round.
  if (step !== null && step.service !== null)
    return {
      changes: [
        patch<'service'>(service, step.service),
        ...noteResult(context, step.service),
        ...holdDependents(context, step.service),
      ],
      wakeAtMs: step.wakeAtMs,
    };
  const marks = holdDependents(context, {});
  if (marks.length > 0) return { changes: marks, wakeAtMs: null };
  const changes: Change[] = [];
  const dependentsToPause = new Set<TaskObject>();
  for (const slot of slots)
    changes.push(
      ...fillSlot(context, slot, {
        isItsTurn: slot.isMoving || step?.turns.has(slot.slot) === true,
        dependentsToPause,
      }),
    );
  for (const task of tasks)
    if (!isWantedSlot(service, task.slot) && !isLeaving(task) && !standsIn(context, task, slots))
      changes.push(removal(task, service, isServing(task) && slots.length > 0));
  changes.push(...pause([...dependentsToPause]));
  const more =
    service.desired === 'stopped' ? { changes: stop(context), wakeAtMs: Infinity } : restart(context);
  changes.push(...more.changes);
  if (changes.length === 0) changes.push(...respectDependencies(service, tasks));
  const wakeAtMs = Math.min(step?.wakeAtMs ?? Infinity, more.wakeAtMs);
  return { changes, wakeAtMs: wakeAtMs === Infinity ? null : wakeAtMs };
}

function pause(dependents: readonly TaskObject[]): Change[] {
  return dependents
    .filter((task) => task.desired === 'running')
    .map((task) => patch<'task'>(task, { desired: 'prepared' }));
}

/** Keeps the last revision informed about an update that fails, or recovers. */
function noteResult({ view, project, service }: ServiceContext, next: Partial<ServiceObject>): Change[] {
  const canary = next.update?.canary;
  const rejection =
    canary?.state === 'rejected' ? `${service.name}: rejected as a canary: ${canary.reason}` : null;
  if (hasFailure(next))
    return hasFailure(service) ? [] : noteFailure(view, service.projectName, rejection);
  const isLast = [...project.services.values()].every((one) => one === service || !hasFailure(one));
  return isPaused(service) && isLast ? noteRecovery(view, service) : [];
}

/**
 * A paused update doesn't reach the remaining slots. If a container there has to move to another node or to start
 * again, its slot stays with its version; null if there is none. A held service that is scaled up stays with its
 * former version in all slots.
 */
function heldBack(
  { view, service }: ServiceContext,
  slots: readonly FilledSlot[],
): ServiceUpdate | null {
  const update = presentUpdate(service);
  if (update === null) return null;
  const isScaledUp = slots.some(({ tasks, hasFailed }) => tasks.length === 0 && !hasFailed);
  if (service.failedDependency != null && isScaledUp && versionOf(service, update.from) !== null)
    return withSlotsHeld(
      view,
      service,
      slots.flatMap(({ slot, hasFailed, successor }) =>
        hasFailed || successor?.desired === 'running'
          ? []
          : { slot, containerName: nameOf(service, slot), ...update.from },
      ),
    );
  const isDue = (task: TaskObject): boolean =>
    isServing(task)
      ? isToMove(view, service, task)
      : isPaused(service) && task.desired !== 'running' && isServedFormer(service, task);
  const due = slots.flatMap(({ hasFailed, isMoving, outdated }) =>
    hasFailed || isMoving ? [] : (outdated.find(isDue) ?? []),
  );
  return withSlotsHeld(view, service, due);
}

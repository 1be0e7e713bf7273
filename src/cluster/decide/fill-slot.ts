import type { TaskObject } from '../../model/task-object.ts';
import type { Change } from '../../model/transaction.ts';
import { givenUpMsOf, moveOf } from '../../model/task-move.ts';
import { isAlive } from '../state/node-use.ts';
import { perNodes } from '../state/per-nodes.ts';
import { isUnproven } from './updates/canary.ts';
import { patch, put } from './draft.ts';
import { isCurrent, isLeaving, isQuiet } from './facts.ts';
import { avoidedAfter, inheritedFailures } from './failures.ts';
import { writtenData } from './updates/opened-data.ts';
import { isOutOfReach, isRebalanced, rebalanceOrderOf } from './relocate.ts';
import {
  blankTask,
  type ServiceContext,
  type FilledSlot,
  formerVersion,
  isServing,
  nameOf,
} from './slots.ts';
import { isWaitedFor, startsOf } from './run-once.ts';
import { removal } from './stops.ts';
import { type UpdateOrder, updateOrderOf } from './update-config.ts';
import { isPaused, presentUpdate } from './update.ts';
import { requestOf } from '../../model/services/docker-request.ts';
import { isAway } from '../../model/node-availability.ts';
import { get } from '../state/view.ts';
import { inheritedHostname } from './locations/hostnames.ts';
import { needsPortOf } from './updates/passing-ports.ts';
import { isReady } from './updates/readiness.ts';

/**
 * Creates the container of a slot, or replaces it step by step. `dependentsToPause`: gets the containers that have to
 * stop first.
 */
export function fillSlot(
  context: ServiceContext,
  slot: FilledSlot,
  update: { readonly isItsTurn: boolean; readonly dependentsToPause: Set<TaskObject> },
): Change[] {
  const { service } = context;
  const { successor, tasks } = slot;
  if (tasks.length === 0 && mayComeBack(context, slot.slot)) return [];
  const changes = slot.surplus.map((task) => removal(task, service));
  // A paused update does not change the remaining slots.
  if (
    slot.isOutdated &&
    !slot.isMoving &&
    isPaused(service) &&
    successor?.rollout?.isSideBySide !== true
  )
    return successor !== undefined && isUnmade(successor)
      ? [...changes, removal(successor, service)]
      : [...changes, ...(tasks.length === 1 ? takeName(service, slot.outdated[0]) : [])];
  const advanced =
    successor === undefined ? undefined : advanceSuccessor(context, slot, successor, update.isItsTurn);
  if (successor === undefined) changes.push(put(newTask(context, slot)));
  else if (advanced !== undefined && advanced !== successor)
    changes.push(patch<'task'>(successor, advanced));
  for (const task of slot.outdated) {
    if (
      !isUnmade(task) &&
      !isRelieved(context, slot, task, { successor: advanced, isItsTurn: update.isItsTurn })
    )
      continue;
    const isRenewed = service.desired === 'running' && !task.isDone && !isCurrent(task, service);
    const busy = !isUnmade(task) && (isAlive(task) || isRenewed) ? dependentsToRestart(context) : [];
    for (const dependent of busy) update.dependentsToPause.add(dependent);
    if (busy.every((dependent) => dependent.desired !== 'running' && isQuiet(context.view, dependent)))
      changes.push(
        removal(
          withWayBack(context, task),
          service,
          isServing(task) && advanced?.rollout?.isSideBySide === true,
        ),
      );
  }
  return tasks.length === 1 ? [...changes, ...takeName(service, advanced)] : changes;
}

/** The only task of a slot takes the name of the container that it has replaced. */
function takeName(service: ServiceContext['service'], task: TaskObject | undefined): Change[] {
  return task?.rollout?.isSideBySide === true
    ? [patch<'task'>(task, renamed(task, nameOf(service, task.slot), false))]
    : [];
}

/**
 * See departures/reinstate.ts. The node of a sole writer stops it by itself,
 * and work that must run once comes back through departures/resume-work.ts.
 */
function withWayBack({ view }: ServiceContext, task: TaskObject): TaskObject {
  const isReinstatable =
    isOutOfReach(view, task) &&
    isServing(task) &&
    task.isSoleWriter !== true &&
    givenUpMsOf(task) === null;
  return isReinstatable ? { ...task, isReinstatable } : task;
}

const isAnyAwaited = perNodes((nodes) =>
  nodes.some((one) => one.isAwaited === true && one.status === 'unknown'),
);

/**
 * After a restore, a node has brought a higher slot with data, so one that is still awaited may have the data of this
 * one.
 */
function mayComeBack({ view, service, project }: ServiceContext, slot: number): boolean {
  if (!isAnyAwaited(view)) return false;
  return (project.tasks.get(service.name) ?? []).some(
    (one) =>
      one.slot > slot &&
      one.status.startedMs !== null &&
      writtenData(service.spec, one.status.image) !== null,
  );
}

/**
 * Whether a container that should be replaced may stop: one that serves waits for its turn and, with
 * `start-first`, until the new one is ready.
 */
function isRelieved(
  context: ServiceContext,
  slot: FilledSlot,
  task: TaskObject,
  { successor, isItsTurn }: { readonly successor: TaskObject | undefined; readonly isItsTurn: boolean },
): boolean {
  if (successor === undefined) return false;
  if (isWaitedFor(context.view, task)) return false;
  // Waiting for a node that is down gains nothing else, nor does removing a task that can't run elsewhere.
  if (isOutOfReach(context.view, task))
    return successor.nodeId !== null && successor.nodeId !== task.nodeId;
  if (moveOf(task).kind === 'failing' && !isAlive(task)) return true;
  if (slot.hasFailed || !isServing(task)) return slot.canBegin || successor.desired !== 'fetched';
  // After a restore, a node may bring a newer container that serves already.
  if (isServing(successor) && successor.rollout?.isSideBySide === false) return true;
  if (!isItsTurn) return false;
  if (successor.rollout?.isSideBySide === true)
    return successor.rollout.readyMs !== null || needsAddressOf(context.service, successor, task);
  return slot.canBegin && orderFor(context, slot, successor) === 'stop-first';
}

/** A subnet is full, and the old container has an address on each network of the new one. */
function needsAddressOf(
  { refs }: ServiceContext['service'],
  successor: TaskObject,
  old: TaskObject,
): boolean {
  return (
    !successor.isAllocated &&
    successor.status.error?.code === 'CLUSTER_POOL_EXHAUSTED' &&
    Object.values(refs.networks).every((id) => old.attachments.some((one) => one.networkId === id))
  );
}

function isUnmade(task: TaskObject): boolean {
  return task.desired === 'fetched';
}

function orderFor(
  { view, project, service }: ServiceContext,
  slot: FilledSlot,
  successor: TaskObject,
): UpdateOrder {
  if (needsPortOf(view, service, { successor, others: slot.tasks })) return 'stop-first';
  if (
    slot.isMoving &&
    slot.outdated.some((task) => isRebalanced(view, task) && task.nodeId !== successor.nodeId)
  )
    return rebalanceOrderOf(project, service, successor.status.image).order;
  const isRollback = service.update?.state === 'rollback_started';
  return updateOrderOf(project, service, successor.status.image, isRollback).order;
}

/**
 * Lets the new container run beside the old one if the update order says so, and records when it has become
 * ready.
 */
function advanceSuccessor(
  context: ServiceContext,
  slot: FilledSlot,
  successor: TaskObject,
  isItsTurn: boolean,
): TaskObject {
  const { service, nowMs } = context;
  const { rollout } = successor;
  if (rollout === undefined) {
    // The old container may have been starting when this one was created, and may be serving by now.
    const from = slot.isOutdated ? formerVersion(slot, service) : undefined;
    return from === undefined
      ? successor
      : { ...successor, rollout: { isSideBySide: false, readyMs: null, from } };
  }
  const isUnchecked =
    successor.desired === 'fetched' || (rollout.isSideBySide && successor.status.health === 'starting');
  if (isUnchecked && rollout.isHealthIgnored !== true && isAllUnhealthy(context, slot))
    return { ...successor, rollout: { ...rollout, isHealthIgnored: true } };
  const isCanary = rollout.isSideBySide && slot.isOutdated && !slot.isMoving && isUnproven(service);
  if (rollout.readyMs === null && !isCanary && isReady(successor, service))
    return { ...successor, rollout: { ...rollout, readyMs: nowMs } };
  // A container that failed while it was monitored has to prove itself again.
  const hasFailed = presentUpdate(service)?.kept?.some((one) => one.slot === slot.slot) === true;
  if (hasFailed && rollout.readyMs !== null && !isReady(successor, service))
    return { ...successor, rollout: { ...rollout, readyMs: null } };
  if (rollout.isSideBySide || !isItsTurn || !slot.isOutdated || !slot.canBegin) return successor;
  if (orderFor(context, slot, successor) === 'stop-first') return successor;
  return sideBySide(successor, nameOf(service, slot.slot), slot.tasks);
}

/** Lets a replacement run beside the other tasks of its slot, if one of the slot's two names is free. */
export function sideBySide(
  successor: TaskObject,
  name: string,
  tasks: readonly TaskObject[],
): TaskObject {
  // A container that an earlier update left running beside the one it replaces may still have the first name.
  const free = [`${name}-next`, name].find((one) =>
    tasks.every((task) => task === successor || task.containerName !== one),
  );
  // Programs that run at the same time tell each other apart by their host names.
  const { hostname: _, ...unnamed } = successor;
  return free === undefined ? successor : renamed(unnamed, free, true);
}

/** The old version fails its own health check everywhere, and the file has no rules for updates. */
function isAllUnhealthy({ service, tasks }: ServiceContext, slot: FilledSlot): boolean {
  if (service.spec.deploy?.update_config !== undefined || service.update?.state !== 'updating')
    return false;
  const isUnhealthy = (task: TaskObject): boolean => task.status.health === 'unhealthy';
  return (
    slot.outdated.some((one) => isServing(one) && isUnhealthy(one)) &&
    tasks.every((one) => isCurrent(one, service) || !isServing(one) || isUnhealthy(one))
  );
}

function renamed(task: TaskObject, containerName: string, isSideBySide: boolean): TaskObject {
  const attachments = task.attachments.map((one) => ({
    ...one,
    aliases: one.aliases.map((alias) => (alias === task.containerName ? containerName : alias)),
  }));
  const { rollout } = task;
  return {
    ...task,
    containerName,
    attachments: attachments.length === 0 ? task.attachments : attachments,
    ...(rollout === undefined ? {} : { rollout: { ...rollout, isSideBySide } }),
  };
}

/**
 * Running tasks of services that must be restarted when this one is replaced (`depends_on.restart`), and of
 * those that depend on these in the same way.
 */
export function dependentsToRestart(context: ServiceContext): TaskObject[] {
  const found: TaskObject[] = [];
  const seen = new Set<string>([context.service.name]);
  const queue = [context.service.name];
  for (let name = queue.shift(); name !== undefined; name = queue.shift()) {
    for (const edge of context.project.graph.neededBy.get(name) ?? []) {
      if (!edge.isRestarted || seen.has(edge.from)) continue;
      seen.add(edge.from);
      queue.push(edge.from);
      if (context.project.services.get(edge.from)?.desired !== 'running') continue;
      for (const task of context.project.tasks.get(edge.from) ?? []) {
        if (
          !isLeaving(task) &&
          !task.isDone &&
          (isAlive(task) || (task.desired === 'prepared' && !isQuiet(context.view, task)))
        )
          found.push(task);
      }
    }
  }
  return found;
}

function newTask(context: ServiceContext, slot: FilledSlot): TaskObject {
  const { service, idGenerator } = context;
  const from = slot.hasFailed ? undefined : formerVersion(slot, service);
  const avoidedNodes = avoidedAfter(slot.tasks, context.view.timeMs);
  const displacedFrom = slot.outdated.find((task) =>
    isAway(get(context.view, 'node', task.nodeId ?? '')),
  )?.nodeId;
  const givenUp = slot.tasks.findLast(
    (task) => givenUpMsOf(task) !== null && !task.isDone && isCurrent(task, service),
  );
  const hostname = inheritedHostname(context.view, service, slot);
  return {
    ...blankTask(service, slot.slot, idGenerator),
    ...(hostname === undefined ? {} : { hostname }),
    inheritedIps: Object.fromEntries([
      ...Object.entries(requestOf(service.spec).FormerAddresses),
      ...slot.tasks.flatMap((task) => [
        ...Object.entries(task.inheritedIps),
        ...task.attachments.map((one) => [one.networkId, one.ip] as const),
      ]),
    ]),
    ...(from === undefined ? {} : { rollout: { isSideBySide: false, readyMs: null, from } }),
    ...(avoidedNodes.length === 0 ? {} : { avoidedNodes }),
    ...inheritedFailures(
      slot.outdated.filter((task) => isCurrent(task, service)),
      context.view.timeMs,
    ),
    ...(givenUp === undefined ? {} : { otherStarts: startsOf(givenUp) }),
    ...(displacedFrom == null ? {} : { displacedFrom }),
  };
}

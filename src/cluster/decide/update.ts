import type { ServiceObject } from '../../model/objects.ts';
import type { TaskObject } from '../../model/task-object.ts';
import { isSameVersion, type ServiceUpdate, type UpdateVersion } from '../../model/service-update.ts';
import {
  beginTrial,
  isOnTrial,
  isUnproven,
  policyAfterRejection,
  reasonAgainstTrial,
} from './updates/canary.ts';
import { versionDifferences } from './changed-fields.ts';
import { isCurrent, isLeaving, isSettled, type ProjectGraph, wantedSlots } from './facts.ts';
import { isMovedForCrashes } from './failures.ts';
import { isAlive } from '../state/node-use.ts';
import { updatePolicyOf, type UpdatePolicy } from '../../model/services/update-policy.ts';
import { fail, failuresOf, reasonOfFailure } from './updates/update-failure.ts';
import { countToBegin, goesOnAtMs, widensAtMs } from './updates/width.ts';
import { presentVersion, versionOf } from './versions.ts';
import type { View } from '../state/view.ts';
import { hasMembers } from './members/own-data.ts';
import { nextMembers } from './members/update-turns.ts';
import { isReady, servesWell } from './updates/readiness.ts';

/** The containers of one slot, from the perspective of an update. */
export type Slot = {
  readonly slot: number;
  /** The container with the new version. */
  readonly successor: TaskObject | undefined;
  /** The container with another version, unless it is being removed. */
  readonly former: TaskObject | undefined;
  /** Whether a container with another version is serving. */
  readonly isOutdated: boolean;
  /** Whether a container is stopping or waiting to be replaced. */
  readonly hasOthers: boolean;
  /** Whether the image and the dependencies of the new container are ready. */
  readonly canBegin: boolean;
};

export type UpdateStep = {
  /** Changed fields of the service: the progress of the update, or the version that it rolls back to. */
  readonly service: Partial<ServiceObject> | null;
  /** Slots whose container may be replaced now. */
  readonly turns: ReadonlySet<number>;
  /** When to check again even if nothing has happened. */
  readonly wakeAtMs: number | null;
};

/** `lostCount`: the slots that wait for a lost node. */
type Moment = { readonly nowMs: number; readonly revision: number; readonly lostCount: number };

const idle: UpdateStep = { service: null, turns: new Set(), wakeAtMs: null };

/**
 * Decides which containers an update replaces next: `parallelism` slots at a time or more (width.ts), the next ones
 * `delay` after a new container has become ready. Broken ones come first, and members have stricter rules (members/).
 * If a new container fails, update-failure.ts decides. In: the slots that don't wait for a lost node.
 * Units: milliseconds of the leader's clock. Source: swarmkit, manager/orchestrator/update (idea); Compose
 * spec, `update_config`.
 */
export function stepUpdate(
  project: ProjectGraph,
  service: ServiceObject,
  slots: readonly Slot[],
  now: Moment,
): UpdateStep {
  const { nowMs } = now;
  const outdated = slots.filter((one) => one.isOutdated);
  const update = presentUpdate(service);
  // Containers can become outdated without a new version, as when the owner of their network is replaced.
  const isDueAgain = update?.endedMs != null && !isToRetry(update) && outdated.length > 0;
  if (update === null || isDueAgain) {
    // The replacement for a container on a lost node is no update, because it has the same version.
    const isNew = ({ rollout }: TaskObject): boolean =>
      rollout?.readyMs === null && !isSameVersion(rollout.from, service);
    const due = slots.filter(
      ({ successor, isOutdated, hasOthers }) =>
        isOutdated || (successor === undefined ? hasOthers : isNew(successor)),
    );
    const tasks = project.tasks.get(service.name) ?? [];
    if (due.length > 0) return { ...idle, service: { update: begin(service, tasks, due, now) } };
    return { ...idle, service: undone(service, nowMs) };
  }
  const recoveredMs = recoveryOf(project.view, service, update, slots);
  if (recoveredMs !== null && recoveredMs <= nowMs)
    return { ...idle, service: { update: resumed(update) } };
  if (update.endedMs !== null && outdated.length === 0) return { ...idle, wakeAtMs: recoveredMs };
  const isRollback = update.state.startsWith('rollback');
  const policy = updatePolicyOf(service.spec, isRollback);
  const begun = slots.filter(hasBegun);
  const failed = new Set(failuresOf(update).map((one) => one.slot));
  const hasOldLeft = outdated.some((one) => !hasBegun(one));
  const isAwaited = hasOldLeft && hasMembers(project.view, service);
  const watch = { project, update, policy, nowMs, hasOldLeft, isAwaited };
  const failures = slots.flatMap(({ slot, successor: task, former }) => {
    const reason = task === undefined || failed.has(slot) ? null : reasonOfFailure(task, service, watch);
    return task === undefined || reason === null ? [] : [{ task, former, reason }];
  });
  if (failures.length > 0)
    return { ...idle, service: fail(project, service, { update, failures, policy, nowMs }) };
  // A paused update starts no further replacements, but finishes those in progress.
  if (update.endedMs !== null)
    return { ...idle, turns: new Set(begun.map((one) => one.slot)), wakeAtMs: recoveredMs };
  const state = { update, policy, slots, begun, outdated, nowMs, lostCount: now.lostCount };
  const tried = stepTrial(project, service, state);
  return tried === null ? advance(project, service, state) : { ...idle, service: tried };
}

/** Ends an update whose service has returned to the version that its containers still have; null if there is none. */
function undone({ update }: ServiceObject, nowMs: number): Partial<ServiceObject> | null {
  return update?.endedMs === null
    ? { update: { ...update, state: 'rollback_completed', endedMs: nowMs } }
    : null;
}

/** Ends a trial that can't take place, and fails the update of a rejected version; null if neither is due. */
function stepTrial(
  project: ProjectGraph,
  service: ServiceObject,
  state: UpdateState,
): Partial<ServiceObject> | null {
  const { update, policy, begun, outdated, nowMs } = state;
  if (isOnTrial(service)) {
    const reason = reasonAgainstTrial(
      project,
      service,
      outdated.map((one) => one.successor),
    );
    return reason === null ? null : { update: { ...update, canary: { state: 'skipped', reason } } };
  }
  if (!isUnproven(service)) return null;
  const reason = `was rejected as a canary: ${update.canary?.reason ?? ''}`;
  const failures = begun.flatMap(({ successor: task, former }) =>
    task === undefined ? [] : { task, former, reason },
  );
  return failures.length === 0
    ? null
    : fail(project, service, { update, failures, policy: policyAfterRejection(service, policy), nowMs });
}

/** The update in progress, or the one that led to the current version; null if it has not begun. */
export function presentUpdate(service: ServiceObject): ServiceUpdate | null {
  const { update } = service;
  return update != null && isSameVersion(update.to, service) ? update : null;
}

/** Whether the last update of a service has failed. */
export function hasFailure({ update }: Pick<Partial<ServiceObject>, 'update'>): boolean {
  return (update?.message ?? null) !== null;
}

/** Whether its update waits for a dependency that has failed. */
export function isUpdateHeld(service: ServiceObject): boolean {
  return service.failedDependency != null && presentUpdate(service)?.state === 'updating';
}

export function isPaused(service: ServiceObject): boolean {
  const state = presentUpdate(service)?.state;
  return state === 'paused' || state === 'rollback_paused';
}

/** Whether the next deployment of the same version tries the update again. */
export function isToRetry(update: ServiceUpdate): boolean {
  return (
    update.state === 'paused' || update.state === 'rollback_paused' || failuresOf(update).length > 0
  );
}

/** A failed update has ended: containers of other versions stay until the next deployment. */
export function isHalted(service: ServiceObject): boolean {
  const update = presentUpdate(service);
  return update !== null && update.endedMs !== null && isToRetry(update);
}

/** Nothing is replaced any more: the service is settled, or its update has halted with a container in each slot. */
export function isSteady(service: ServiceObject, tasks: readonly TaskObject[]): boolean {
  if (isSettled(service, tasks)) return true;
  const filled = new Set(tasks.filter((task) => !isLeaving(task)).map((task) => task.slot));
  return isHalted(service) && wantedSlots(service).every((slot) => filled.has(slot));
}

/**
 * Whether a paused update may continue if its containers were only slow. It may not if the file asks for the pause, or
 * if the service has members.
 */
export function canResume(
  view: View,
  service: ServiceObject,
  { state, failures, kept = [] }: ServiceUpdate,
): boolean {
  return (
    state === 'paused' &&
    failures.length === 0 &&
    kept.length > 0 &&
    updatePolicyOf(service.spec, false).failureAction === 'safe-rollback' &&
    !hasMembers(view, service)
  );
}

/** The moment after the last failed container has become ready; null if the update can't resume. */
function recoveryOf(
  view: View,
  service: ServiceObject,
  update: ServiceUpdate,
  slots: readonly Slot[],
): number | null {
  if (!canResume(view, service, update)) return null;
  const times = failuresOf(update).map(({ slot }) => {
    const task = slots.find((one) => one.slot === slot)?.successor;
    return task !== undefined && isReady(task, service) ? (task.rollout?.readyMs ?? Infinity) : Infinity;
  });
  // NOTE: at the very moment, it is still monitored, and its earlier restarts would fail it again.
  return times.includes(Infinity) ? null : Math.max(...times) + 1;
}

function resumed({
  kept: _kept,
  heldBecause: _held,
  evidence: _evidence,
  ...update
}: ServiceUpdate): ServiceUpdate {
  return { ...update, state: 'updating', endedMs: null, message: null };
}

function begin(
  service: ServiceObject,
  tasks: readonly TaskObject[],
  outdated: readonly Slot[],
  { nowMs, revision }: Moment,
): ServiceUpdate {
  const former = tasks
    // A container that was never ready stands for the version that served before it.
    .flatMap((task) =>
      task.rollout?.readyMs === null
        ? [task.rollout.from]
        : isAlive(task) || isMovedForCrashes(task)
          ? [task]
          : [],
    )
    .filter((one) => !isSameVersion(one, service))
    .sort((a, b) => rankOf(a, service) - rankOf(b, service))[0];
  return {
    state: 'updating',
    to: { specHash: service.specHash, forceCount: service.forceCount },
    from: { specHash: former?.specHash ?? '', forceCount: former?.forceCount ?? 0 },
    revision,
    startedMs: nowMs,
    endedMs: null,
    total: outdated.length,
    failures: [],
    message: null,
    ...causeOf(service, tasks),
    ...beginTrial(service, tasks),
  };
}

const changesMax = 20;

function causeOf(service: ServiceObject, tasks: readonly TaskObject[]): Pick<ServiceUpdate, 'cause'> {
  const old = tasks.find((task) => !isCurrent(task, service));
  const version = old === undefined ? null : versionOf(service, old);
  if (version === null) return {};
  if (version.specHash === service.specHash) return { cause: 'command' };
  const changes = versionDifferences(version, presentVersion(service));
  return { cause: { changes: changes.slice(0, changesMax), count: changes.length } };
}

/**
 * A rollback goes to the last version that was rolled out completely, even if some container has another one.
 */
function rankOf({ specHash }: UpdateVersion, { previous }: ServiceObject): number {
  return specHash === previous?.specHash ? 0 : 1;
}

type UpdateState = {
  readonly update: ServiceUpdate;
  readonly policy: UpdatePolicy;
  readonly slots: readonly Slot[];
  readonly begun: readonly Slot[];
  readonly outdated: readonly Slot[];
  readonly lostCount: number;
  readonly nowMs: number;
};

function advance(project: ProjectGraph, service: ServiceObject, state: UpdateState): UpdateStep {
  const { update, policy, begun, nowMs } = state;
  // Nothing waits for a slot in which the update has failed.
  const failedMs = new Map([
    ...update.failures.map((one) => [one.slot, -Infinity] as const),
    ...(update.kept ?? []).map((one) => [one.slot, one.failedMs] as const),
  ]);
  const nextMs = ({ slot, successor }: Slot): number =>
    (failedMs.get(slot) ?? successor?.rollout?.readyMs ?? Infinity) + policy.delayMs;
  const busy = begun.filter((one) => nextMs(one) > nowMs);
  const waiting = state.outdated.filter((one) => !hasBegun(one));
  const { view } = project;
  const { next, wakeAtMs } = hasMembers(view, service)
    ? nextMembers(
        { view, service, nowMs },
        {
          slots: state.slots.filter((one) => !failedMs.has(one.slot)),
          waiting,
          busy,
          lostCount: state.lostCount,
          parallelism: policy.parallelism,
        },
      )
    : {
        next: nextReplicas({ project, service }, state, { waiting, busy }),
        wakeAtMs: earliest([goesOnAtMs(service, state), widensAtMs(state)], nowMs) ?? Infinity,
      };
  const turns = new Set([...begun, ...next].map((one) => one.slot));
  if (waiting.length > 0)
    return { service: null, turns, wakeAtMs: earliest([...busy.map(nextMs), wakeAtMs], nowMs) };
  const isReplaced = state.slots.every(({ slot, successor, hasOthers, isOutdated }) =>
    failedMs.has(slot) ? !hasOthers || isOutdated : !hasOthers && successor?.rollout?.readyMs !== null,
  );
  if (!isReplaced) return { service: null, turns, wakeAtMs: null };
  const provenMs = Math.max(
    update.startedMs,
    ...begun.map(({ successor }) => (successor?.rollout?.readyMs ?? 0) + policy.monitorMs),
  );
  if (provenMs > nowMs) return { service: null, turns, wakeAtMs: provenMs };
  const isRollback = update.state === 'rollback_started';
  const done: ServiceUpdate = {
    ...update,
    state: isRollback ? 'rollback_completed' : 'completed',
    endedMs: nowMs,
  };
  return { service: { update: done }, turns, wakeAtMs: null };
}

/** The slots that an update replaces next. Broken ones come first. */
function nextReplicas(
  context: { readonly project: ProjectGraph; readonly service: ServiceObject },
  state: UpdateState,
  { waiting, busy }: Readonly<Record<'waiting' | 'busy', readonly Slot[]>>,
): Slot[] {
  const isBroken = ({ former }: Slot): boolean => former !== undefined && !servesWell(former);
  const isFetching = ({ successor, canBegin }: Slot): boolean =>
    !canBegin && successor?.status.error === null;
  const broken = waiting.filter(isBroken);
  const others = broken.some(isFetching) ? [] : waiting.filter((one) => !isBroken(one));
  const ready = [...broken, ...others].filter((one) => one.canBegin);
  return ready.slice(0, countToBegin(context, state, { waiting: ready, busyCount: busy.length }));
}

/** Its old container has stopped or is stopping, or the new one is running beside it. */
function hasBegun({ successor, isOutdated }: Slot): boolean {
  return successor?.rollout !== undefined && (successor.rollout.isSideBySide || !isOutdated);
}

function earliest(times: readonly number[], nowMs: number): number | null {
  const later = times.filter((one) => one > nowMs && one !== Infinity);
  return later.length === 0 ? null : Math.min(...later);
}

import type { ServiceObject } from '../../model/objects.ts';
import type { TaskObject } from '../../model/task-object.ts';
import type {
  ServiceUpdate,
  TaskEvidence,
  UpdateFailure,
  UpdateVersion,
} from '../../model/service-update.ts';
import { isCurrent } from './facts.ts';
import { hasEnded, isAlive } from '../state/node-use.ts';
import { hasHealthcheck, updatePolicyOf, type UpdatePolicy } from './update-config.ts';
import { onPresentNetworks, versionOf, withFormerVersion } from './versions.ts';

/** The containers of one slot, from the perspective of an update. */
export type Slot = {
  readonly slot: number;
  /** The container with the new version. */
  readonly successor: TaskObject | undefined;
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

type Moment = { readonly nowMs: number; readonly revision: number };

const idle: UpdateStep = { service: null, turns: new Set(), wakeAtMs: null };

/**
 * Decides which containers an update replaces next: `parallelism` slots at a time, the next ones `delay`
 * after a new container has become ready. If a new container fails, its slot goes back to the previous
 * version; above `max_failure_ratio`, the update is paused or rolled back.
 * Units: milliseconds of the leader's clock. Source: swarmkit, manager/orchestrator/update (idea); Compose
 * spec, `update_config`.
 */
export function stepUpdate(
  service: ServiceObject,
  tasks: readonly TaskObject[],
  slots: readonly Slot[],
  now: Moment,
): UpdateStep {
  const { nowMs } = now;
  const outdated = slots.filter((one) => one.isOutdated);
  const update = presentUpdate(service);
  if (update === null) {
    const due = slots.filter(
      ({ successor, isOutdated, hasOthers }) =>
        isOutdated || (successor === undefined ? hasOthers : successor.rollout?.readyMs === null),
    );
    return due.length === 0 ? idle : { ...idle, service: { update: begin(service, tasks, due, now) } };
  }
  if (update.endedMs !== null && outdated.length === 0) return idle;
  const isRollback = update.state.startsWith('rollback');
  const policy = updatePolicyOf(service.spec, isRollback);
  const begun = slots.filter(hasBegun);
  const failures = slots.flatMap((one) => failureIn(one, policy, nowMs));
  if (failures.length > 0)
    return { ...idle, service: fail(service, tasks, { update, failures, policy, nowMs }) };
  // A paused update starts no further replacements, but finishes those in progress.
  if (update.endedMs !== null) return { ...idle, turns: new Set(begun.map((one) => one.slot)) };
  return advance({ update, policy, slots, begun, outdated, nowMs });
}

/** The update in progress, or the one that led to the current version; null if it has not begun. */
export function presentUpdate(service: ServiceObject): ServiceUpdate | null {
  const { update } = service;
  return update != null && isSameVersion(update.to, service) ? update : null;
}

export function isPaused(service: ServiceObject): boolean {
  const state = presentUpdate(service)?.state;
  return state === 'paused' || state === 'rollback_paused';
}

/** Whether the next deployment of the same version tries the update again. */
export function isToRetry({ state, failures }: ServiceUpdate): boolean {
  return state === 'paused' || state === 'rollback_paused' || failures.length > 0;
}

function isSameVersion(a: UpdateVersion, b: UpdateVersion): boolean {
  return a.specHash === b.specHash && a.forceCount === b.forceCount;
}

function begin(
  service: ServiceObject,
  tasks: readonly TaskObject[],
  outdated: readonly Slot[],
  { nowMs, revision }: Moment,
): ServiceUpdate {
  const former = tasks
    .filter((task) => isAlive(task) && !isCurrent(task, service))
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
  };
}

/**
 * A rollback goes to the last version that was rolled out completely, even if some container has another one.
 */
function rankOf(task: TaskObject, { previous }: ServiceObject): number {
  return task.specHash === previous?.specHash ? 0 : 1;
}

type UpdateState = {
  readonly update: ServiceUpdate;
  readonly policy: UpdatePolicy;
  readonly slots: readonly Slot[];
  readonly begun: readonly Slot[];
  readonly outdated: readonly Slot[];
  readonly nowMs: number;
};

function advance(state: UpdateState): UpdateStep {
  const { update, policy, begun, nowMs } = state;
  const nextMs = ({ successor }: Slot): number =>
    (successor?.rollout?.readyMs ?? Infinity) + policy.delayMs;
  const busy = begun.filter((one) => nextMs(one) > nowMs);
  const free = Math.max(0, policy.parallelism - busy.length);
  const waiting = state.outdated.filter((one) => !hasBegun(one));
  const next = waiting.filter((one) => one.canBegin).slice(0, free);
  const turns = new Set([...begun, ...next].map((one) => one.slot));
  if (waiting.length > 0) return { service: null, turns, wakeAtMs: earliest(busy.map(nextMs), nowMs) };
  const isReplaced = state.slots.every(
    (one) =>
      !one.hasOthers && (one.successor?.rollout === undefined || one.successor.rollout.readyMs !== null),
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

/** Its old container has stopped or is stopping, or the new one is running beside it. */
function hasBegun({ successor, isOutdated }: Slot): boolean {
  return successor?.rollout !== undefined && (successor.rollout.isSideBySide || !isOutdated);
}

function earliest(times: readonly number[], nowMs: number): number | null {
  const later = times.filter((one) => one > nowMs && one !== Infinity);
  return later.length === 0 ? null : Math.min(...later);
}

/** Whether a container accepts requests: it is running, and its health check, if it has one, has passed. */
export function isReady(task: TaskObject, service: ServiceObject): boolean {
  const { status } = task;
  if (task.isDone) return true;
  if (task.desired !== 'running' || status.desired !== 'running' || status.state !== 'running')
    return false;
  return (
    status.health === 'healthy' ||
    (status.health === 'none' && !hasHealthcheck(service.spec, status.image))
  );
}

function failureIn({ slot, successor }: Slot, policy: UpdatePolicy, nowMs: number): UpdateFailure[] {
  if (successor?.rollout === undefined) return [];
  const { readyMs, from } = successor.rollout;
  if (readyMs !== null && readyMs + policy.monitorMs < nowMs) return [];
  const reason = reasonOfFailure(successor, policy);
  return reason === null ? [] : [{ slot, containerName: successor.containerName, reason, from }];
}

function reasonOfFailure(task: TaskObject, policy: UpdatePolicy): string | null {
  const { status } = task;
  const code = status.exitCode ?? '?';
  if (status.state === 'rejected')
    return `could not be started: ${status.error?.message ?? 'no reason was given'}`;
  if (status.desired !== 'running' || task.desired !== 'running') return null;
  if (hasEnded(task) && !task.isDone) return `exited (${code})`;
  if (status.restarts >= policy.restartsMax) return `keeps exiting (${code})`;
  return status.state === 'running' && status.health === 'unhealthy' ? 'is unhealthy' : null;
}

function fail(
  service: ServiceObject,
  tasks: readonly TaskObject[],
  state: {
    readonly update: ServiceUpdate;
    readonly failures: readonly UpdateFailure[];
    readonly policy: UpdatePolicy;
    readonly nowMs: number;
  },
): Partial<ServiceObject> {
  const { update, policy, nowMs } = state;
  const failures = [...update.failures, ...state.failures];
  const isTolerated =
    update.endedMs !== null || failures.length / update.total <= policy.maxFailureRatio;
  if (isTolerated) return { update: { ...update, failures } };
  const isRollback = update.state === 'rollback_started';
  if (policy.failureAction === 'continue') {
    // The message of a rollback says why it was necessary.
    if (isRollback) return { update: { ...update, failures } };
    const evidence = { ...update.evidence, ...evidenceOf(tasks, failures.slice(0, namedMax)) };
    return { update: { ...update, failures, message: messageOf(failures), evidence } };
  }
  const message = messageOf(state.failures);
  const evidence = evidenceOf(tasks, state.failures);
  const former = isRollback ? null : versionOf(service, update.from);
  const canGoBack = former !== null && former.specHash !== service.specHash;
  if (policy.failureAction === 'rollback' && canGoBack) {
    const version = onPresentNetworks(service, former);
    const back: ServiceUpdate = {
      ...update,
      state: 'rollback_started',
      to: { specHash: version.specHash, forceCount: update.from.forceCount },
      from: update.to,
      failures: [],
      message,
      evidence,
    };
    return {
      ...withFormerVersion(service, tasks, version),
      forceCount: update.from.forceCount,
      update: back,
    };
  }
  const paused = isRollback ? 'rollback_paused' : 'paused';
  return { update: { ...update, state: paused, endedMs: nowMs, failures, message, evidence } };
}

/** Of several failures, the first ones are named. */
const namedMax = 3;

function messageOf(failures: readonly UpdateFailure[]): string {
  const named = failures
    .slice(0, namedMax)
    .map((one) => `container ${one.containerName} ${one.reason}`)
    .join('; ');
  return failures.length > namedMax ? `${named}; and ${failures.length - namedMax} more` : named;
}

function evidenceOf(
  tasks: readonly TaskObject[],
  failures: readonly UpdateFailure[],
): Readonly<Record<string, TaskEvidence>> {
  return Object.fromEntries(
    tasks.flatMap(({ containerName, status }) =>
      status.evidence !== undefined && failures.some((one) => one.containerName === containerName)
        ? [[containerName, status.evidence]]
        : [],
    ),
  );
}

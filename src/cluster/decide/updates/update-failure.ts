import { routesOf } from '../../../model/ingress/routes.ts';
import type { ServiceObject } from '../../../model/objects.ts';
import type {
  KeptFailure,
  ServiceUpdate,
  TaskEvidence,
  UpdateFailure,
} from '../../../model/service-update.ts';
import { closedPortFix } from '../../../model/ingress/closed-port.ts';
import { listenMsMax, type TaskObject } from '../../../model/task-object.ts';
import { isRestartFar } from '../../restart.ts';
import { hasEnded } from '../../state/node-use.ts';
import { get } from '../../state/view.ts';
import type { ProjectGraph } from '../facts.ts';
import { heirOf } from '../locations/handover.ts';
import {
  mayBeConverting,
  possibleWriters,
  reasonAgainstRollback,
  withSuperseded,
} from './opened-data.ts';
import type { UpdatePolicy } from '../../../model/services/update-policy.ts';
import { onPresentNetworks, versionOf, withFormerVersion } from '../versions.ts';

/** A new container that has failed, and the old one if that is still there. */
export type Failure = {
  readonly task: TaskObject;
  readonly former: TaskObject | undefined;
  readonly reason: string;
};

type Watch = Pick<Failing, 'update' | 'policy' | 'nowMs'> & {
  readonly project: ProjectGraph;
  readonly hasOldLeft: boolean;
  /** Old members wait for the new ones to be sound, so each failure counts. */
  readonly isAwaited: boolean;
};

/** After the time of `monitor`, only a crash counts, and only if a rollback can still spare old containers. */
function isWatched(task: TaskObject, service: ServiceObject, watch: Watch): boolean {
  const { project, update, policy, nowMs, hasOldLeft } = watch;
  const readyForMs = nowMs - (task.rollout?.readyMs ?? nowMs);
  if (readyForMs <= policy.monitorMs) return true;
  if (!hasOldLeft || readyForMs > policy.crashWatchMs || !hasCrashed(task)) return false;
  const former = versionOf(service, update.from);
  if (former === null || former.specHash === service.specHash) return false;
  return reasonAgainstRollback(project, service, former) === null;
}

/** A worker may exit with 0 after each job, and 143 is the answer to somebody's SIGTERM. */
const harmlessExitCodes: readonly number[] = [0, 143];

function hasCrashed({ status: { state, exitCode, health }, rollout }: TaskObject): boolean {
  if (rollout?.isHealthIgnored === true) return false;
  const isDown = state === 'exited' || state === 'restarting';
  return isDown ? !harmlessExitCodes.includes(exitCode ?? 0) : health === 'unhealthy';
}

/** Why a new container counts as failed; null if it doesn't, or is no longer monitored. */
export function reasonOfFailure(task: TaskObject, service: ServiceObject, watch: Watch): string | null {
  const { status, rollout } = task;
  const { policy } = watch;
  if (!watch.isAwaited && (rollout === undefined || !isWatched(task, service, watch))) return null;
  const code = status.exitCode ?? '?';
  if (status.state === 'rejected')
    return `could not be started: ${status.error?.message ?? 'no reason was given'}`;
  if (status.desired !== 'running' || task.desired !== 'running') return null;
  if (hasEnded(task) && !task.isDone) return `exited (${code})`;
  if (isRestartFar(task, service.spec) && code !== 0) return `exited (${code})`;
  // Its node holds this restart back, so that the data stays as it is.
  const isHeld = status.state === 'restarting' && status.isDataUntouched === true;
  if (status.restarts + Number(isHeld) >= policy.restartsMax) return `keeps exiting (${code})`;
  const deafness = reasonOfClosedPort(task, service);
  if (deafness !== null || rollout?.isHealthIgnored === true) return deafness;
  return status.state === 'running' && status.health === 'unhealthy' ? 'is unhealthy' : null;
}

/** A container has failed if it still does not listen for a route, unless its health check gives it more time. */
export function reasonOfClosedPort(task: TaskObject, service: ServiceObject): string | null {
  const { closedPort, state, health } = task.status;
  if (closedPort?.isOverdue !== true || state !== 'running' || health === 'starting') return null;
  // A route can get another port while its container stays. The last report is then about a former revision.
  const spec = versionOf(service, task)?.spec;
  if (!routesOf(spec).some((one) => one.port === closedPort.port)) return null;
  const fix = closedPortFix(service.name, closedPort, spec);
  const reason = `does not accept connections from other hosts on port ${closedPort.port}`;
  return fix === null ? `${reason} after ${listenMsMax / 1000} s` : `${reason}; ${fix}`;
}

/** The failures so far, in the order of their slots. */
export function failuresOf({ failures, kept = [] }: ServiceUpdate): (UpdateFailure | KeptFailure)[] {
  return [...failures, ...kept].sort((a, b) => a.slot - b.slot);
}

type Failing = {
  readonly update: ServiceUpdate;
  readonly failures: readonly Failure[];
  readonly policy: UpdatePolicy;
  readonly nowMs: number;
};

/**
 * Applies `failure_action` to new failures. Only a rollback starts an old version again; otherwise, a slot keeps the
 * container that it has.
 */
export function fail(
  project: ProjectGraph,
  service: ServiceObject,
  state: Failing,
): Partial<ServiceObject> {
  const { policy, nowMs } = state;
  const tasks = project.tasks.get(service.name) ?? [];
  const update = withFailures(service, state);
  // An atomic deployment returns the service at once. Otherwise, its containers may start again.
  const isAtomic = get(project.view, 'project', service.projectName)?.release?.state === 'open';
  const staying = (fields: Partial<ServiceUpdate>): Partial<ServiceObject> => ({
    ...withSuperseded(service, isAtomic ? possibleWriters(project, service) : tasks),
    update: { ...update, ...fields },
  });
  const all = failuresOf(update);
  if (update.endedMs !== null || all.length / update.total <= policy.maxFailureRatio) return staying({});
  const named = all.slice(0, namedMax).map((one) => one.containerName);
  const failed = tasks.filter((task) => named.includes(task.containerName));
  const message = messageOf(all);
  if (update.state === 'rollback_started') {
    // The message of a rollback says why it was necessary.
    if (policy.failureAction === 'continue') return staying({});
    return staying({
      state: 'rollback_paused',
      endedMs: nowMs,
      message: `${update.message ?? ''}; with the previous version, ${message}`,
      evidence: { ...update.evidence, ...evidenceOf(failed, ' (previous version)') },
    });
  }
  const evidence = { ...update.evidence, ...evidenceOf(failed, '') };
  if (policy.failureAction === 'continue') return staying({ message, evidence });
  const paused = { state: 'paused', endedMs: nowMs, message, evidence } as const;
  const former = versionOf(service, update.from);
  if (policy.failureAction === 'pause' || former?.specHash === service.specHash) return staying(paused);
  const heldBecause =
    policy.failureAction === 'safe-rollback' ? reasonAgainstRollback(project, service, former) : null;
  if (heldBecause !== null) return staying({ ...paused, heldBecause });
  if (former === null) return staying(paused);
  const heir = heirOf(project, service, { former, sinceMs: update.startedMs });
  if (heir !== undefined && (heir.isDatabase || policy.failureAction === 'safe-rollback'))
    return staying({ ...paused, heldBecause: `service ${heir.name} takes over its data` });
  const version = onPresentNetworks(service, former);
  const { forceCount } = update.from;
  const back = {
    to: { specHash: version.specHash, forceCount },
    from: update.to,
    failures: [],
    kept: [],
  };
  return {
    ...withFormerVersion(service, tasks, version),
    forceCount,
    update: { ...update, ...back, state: 'rollback_started', message, evidence },
  };
}

/** An old container that is still there stays, and the new one is removed, unless it may be converting data. */
function withFailures(
  { spec }: ServiceObject,
  { update, failures: found, nowMs }: Failing,
): ServiceUpdate {
  const failures = [...update.failures];
  const kept = [...(update.kept ?? [])];
  for (const { task, former, reason } of found) {
    const { slot, containerName } = task;
    if (former === undefined || mayBeConverting(spec, task))
      kept.push({ slot, containerName, reason, failedMs: nowMs });
    else {
      const { specHash, forceCount } = former;
      failures.push({ slot, containerName, reason, from: { specHash, forceCount } });
    }
  }
  return { ...update, failures, ...(kept.length === 0 ? {} : { kept }) };
}

/** Of several failures, the first ones are named. */
const namedMax = 3;

function messageOf(failures: readonly (UpdateFailure | KeptFailure)[]): string {
  const named = failures
    .slice(0, namedMax)
    .map((one) => `container ${one.containerName} ${one.reason}`)
    .join('; ');
  return failures.length > namedMax ? `${named}; and ${failures.length - namedMax} more` : named;
}

function evidenceOf(
  tasks: readonly TaskObject[],
  suffix: string,
): Readonly<Record<string, TaskEvidence>> {
  return Object.fromEntries(
    tasks.flatMap(({ containerName, status: { evidence } }) =>
      evidence === undefined ? [] : [[`${containerName}${suffix}`, evidence]],
    ),
  );
}

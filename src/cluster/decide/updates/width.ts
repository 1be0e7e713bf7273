import type { ServiceObject } from '../../../model/objects.ts';
import type { ServiceUpdate } from '../../../model/service-update.ts';
import { isOfStack } from '../../../model/services/service-kinds.ts';
import {
  provenRunMs,
  type UpdatePolicy,
  updateWidthMax,
} from '../../../model/services/update-policy.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import { hasEnded } from '../../state/node-use.ts';
import type { ProjectGraph } from '../facts.ts';
import { updateOrderOf } from '../update-config.ts';
import { failuresOf } from './update-failure.ts';

/** A part of `Slot` in update.ts. */
type Slot = { readonly successor: TaskObject | undefined; readonly hasOthers: boolean };

type Progress = {
  readonly update: ServiceUpdate;
  readonly policy: UpdatePolicy;
  readonly begun: readonly Slot[];
  readonly nowMs: number;
};

/** The most containers that an update of this service replaces at a time. */
export function widthMaxOf(
  { replicas }: ServiceObject,
  { parallelism, mayWiden }: UpdatePolicy,
): number {
  return mayWiden ? Math.max(1, Math.min(Math.ceil(replicas / 4), updateWidthMax)) : parallelism;
}

/**
 * How many of the waiting slots may begin, in their order. Beyond `parallelism`, they only may when one new container
 * has proved itself, the old ones keep serving, and their nodes have the memory for both.
 */
export function countToBegin(
  { project, service }: { readonly project: ProjectGraph; readonly service: ServiceObject },
  progress: Progress,
  { waiting, busyCount }: { readonly waiting: readonly Slot[]; readonly busyCount: number },
): number {
  const { update, policy, begun, nowMs } = progress;
  if (goesOnAtMs(service, progress) > nowMs) return 0;
  const usualCount = Math.max(0, policy.parallelism - busyCount);
  if (widensAtMs(progress) > nowMs) return usualCount;
  const isRollback = update.state === 'rollback_started';
  // The node of each new container that runs beside an old one, which may be finishing its requests.
  const doubledOn = begun.flatMap(({ successor, hasOthers }) => (hasOthers ? [successor?.nodeId] : []));
  const candidates = waiting.slice(0, Math.max(0, widthMaxOf(service, policy) - busyCount));
  for (const [index, { successor }] of candidates.entries()) {
    const { order } = updateOrderOf(project, service, successor?.status.image, isRollback);
    // One more container on a node is what any start-first update needs.
    const room = Math.max(1, successor?.status.roomForCopies ?? 0);
    const hasRoom = doubledOn.filter((nodeId) => nodeId === successor?.nodeId).length < room;
    if (index >= usualCount && (order === 'stop-first' || !hasRoom)) return index;
    doubledOn.push(successor?.nodeId);
  }
  return candidates.length;
}

/**
 * When the second container of a stack's service may be replaced. Without a health check, the first one has to run for
 * a moment, or a version that crashes after a second would replace them all. Swarm's steps take that long anyway.
 */
export function goesOnAtMs(service: ServiceObject, { update, policy, begun }: Progress): number {
  const [first, second] = begun.flatMap((one) => one.successor ?? []);
  const readyMs = first?.rollout?.readyMs;
  const isChecked = first?.status.health !== 'none' || policy.parallelism !== 1;
  if (!isOfStack(service.spec) || update.state !== 'updating' || isChecked) return 0;
  if (first === undefined || second !== undefined || readyMs == null) return 0;
  // After a crash, wait as long as a crash can still fail the update.
  const hasCrashed = first.lastFailure !== undefined;
  return readyMs + (hasCrashed ? Math.max(policy.monitorMs, policy.crashWatchMs) : provenRunMs);
}

/** Without `update_config`, the time of `monitor` is 0, but a version may fail with its first requests. */
const provingMsMin = 3_000;

/**
 * When an update may get wider: a while after the first new container became ready. Infinity if any has failed, has
 * ended, has been restarted or is unhealthy.
 */
export function widensAtMs({ update, policy, begun }: Progress): number {
  const isSound = begun.every(({ successor }) => successor !== undefined && isUntroubled(successor));
  if (!policy.mayWiden || !isSound || failuresOf(update).length > 0) return Infinity;
  const firstReadyMs = begun.reduce(
    (first, { successor }) => Math.min(first, successor?.rollout?.readyMs ?? Infinity),
    Infinity,
  );
  return firstReadyMs + Math.max(policy.monitorMs, provingMsMin);
}

function isUntroubled(task: TaskObject): boolean {
  const { restarts, state, health } = task.status;
  return restarts === 0 && state !== 'restarting' && health !== 'unhealthy' && !hasEnded(task);
}

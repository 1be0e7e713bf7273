import { AppError } from '../../../base/app-error.ts';
import { copyLabels, type LeftVolume } from '../../../model/data/data-hold.ts';
import { isPathVolume } from '../../../model/data/path-volume.ts';
import { leaseOf } from '../../../model/standby/lease.ts';
import { ageMsMax, standbyKey, rebootMsMax } from '../../../model/standby/policy.ts';
import { ageText, standbyRecords } from '../../../model/standby/standby.ts';
import type { VolumeObject } from '../../../model/objects.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import type { Change } from '../../../model/transaction.ts';
import { hasEnded, isAlive } from '../../state/node-use.ts';
import { putRecord } from '../../state/records.ts';
import { get, type View } from '../../state/view.ts';
import { type IdGenerator, patch } from '../draft.ts';
import { findVolume, groupOf, servicesOf, volumesOf } from '../locations/groups.ts';
import { handOver, leftCopies, obstacleOn, tasksOfGroup } from '../locations/move.ts';
import { restoreObstacle } from '../locations/restoring.ts';
import { stoppedMs } from '../locations/sole-writers.ts';
import { failoverDelayMs } from './fencing.ts';
import { copyOf, type Standby, standbyNamed, tiedGroupOf, uncopiedVolumes } from './groups.ts';
import { withoutRuns } from './rounds.ts';
import { isHandedOver, isRebootAwaited } from './handover.ts';

export type Promotion = Standby & {
  readonly copy: NonNullable<ReturnType<typeof copyOf>>;
  /** Those of the group's volumes. */
  readonly names: readonly string[];
  /** Those of `names` that only come along as companions: no service ties them to the volume that was asked for. */
  readonly companions: readonly string[];
  /** The volume's node stops the containers by itself when it loses contact. */
  readonly isFenced: boolean;
  /** The volume's node has shut down, and has sent this copy after its last write. */
  readonly hasAllWrites: boolean;
  /** Until then, a fenced container may still write on the lost node. 0 if there is no such container. */
  readonly writesUntilMs: number;
};

type Installed = {
  readonly promotion: Promotion;
  readonly left: readonly LeftVolume[];
  readonly isAuto: boolean;
  readonly nowMs: number;
};

type Loss = { readonly copiedMs: number; readonly lostMs: number };

/** Errors: CLUSTER_VOLUME_NOT_FOUND, CLUSTER_PROMOTION_REFUSED. */
export function planPromotion(view: View, name: string): Promotion {
  const refuse = (reason: string, hint: string | undefined): AppError =>
    new AppError({
      code: 'CLUSTER_PROMOTION_REFUSED',
      message: `volume ${name} can't be promoted: ${reason}`,
      hint,
    });
  const tiedIds = tiedGroupOf(view, findVolume(view, name)).volumeIds;
  const whole = standbyNamed(view, name);
  if (whole === undefined)
    throw refuse(
      'it has no standby copy',
      `to get one, add ${standbyKey} to the volume: see docs/standby.md`,
    );
  const standby = withoutSoundCompanions(view, whole, name);
  const copy = copyOf(view, standby);
  const { failure } = standby.record;
  if (copy?.volumes.some((one) => one.name === name) !== true)
    throw refuse(
      `no standby copy has been made yet${failure === undefined ? '' : ` (${failure.message})`}`,
      failure?.hint ?? `flotilla volume inspect ${name}`,
    );
  // If the node is lost during a restore, the copy has the only former data.
  const isUp = get(view, 'node', standby.group.nodeId)?.status === 'ready';
  const restore = isUp ? restoreObstacle(view, standby.group) : null;
  if (restore !== null) throw refuse(restore.reason, restore.hint);
  const obstacle = obstacleOn(view, withoutRuns(view, standby.group), copy.node);
  if (obstacle !== null)
    throw refuse(`its copy is on ${copy.node.hostname}, and ${obstacle.reason}`, obstacle.hint);
  const isFenced = standby.policy.failover === 'auto' && unfencedWriter(view, standby) === undefined;
  const names = volumesOf(view, standby.group).map((one) => one.name);
  const companions = volumesOf(view, standby.group).flatMap((one) =>
    one.name === name || tiedIds.includes(one.id) ? [] : one.name,
  );
  return {
    ...standby,
    copy,
    names,
    companions,
    isFenced,
    hasAllWrites: isHandedOver(view, standby),
    writesUntilMs: writesUntilMs(view, standby),
  };
}

/** Narrows the promotion of an emptied volume to the emptied ones, so that their companions lose no writes. */
function withoutSoundCompanions(view: View, standby: Standby, name: string): Standby {
  const {
    group,
    record: { emptied = [] },
  } = standby;
  if (!emptied.includes(name) || get(view, 'node', group.nodeId)?.status !== 'ready') return standby;
  const volumeIds = volumesOf(view, group).flatMap((one) => (emptied.includes(one.name) ? one.id : []));
  return { ...standby, group: groupOf(view, { nodeId: group.nodeId, volumeIds, serviceIds: [] }) };
}

function writesUntilMs(view: View, { group }: Standby): number {
  const node = get(view, 'node', group.nodeId);
  if (node?.status !== 'down') return 0;
  const fenced = tasksOfGroup(view, group).filter((task) => task.isSoleWriter === true);
  return Math.max(0, ...fenced.map((task) => stoppedMs(view, node, task)));
}

function unfencedWriter(view: View, { group }: Standby): TaskObject | undefined {
  return tasksOfGroup(view, group).find(
    (task) =>
      (isAlive(task) || (task.desired === 'running' && !hasEnded(task))) && !isKnownAsFenced(task),
  );
}

/**
 * Whether a task's node is known to stop it when it is cut off. A node that reports no lease may have lost contact just
 * before the task got one.
 */
function isKnownAsFenced(task: TaskObject): boolean {
  const { desired, leaseMs } = task.status;
  const runsWithoutLease = (desired === 'running' || isAlive(task)) && leaseMs === undefined;
  return task.isSoleWriter === true && (leaseOf(task) === null || !runsWithoutLease);
}

/**
 * Makes the copy the volumes that count, and replaces the containers. The former node keeps its volumes under other
 * names. In: a promotion whose files are installed on their node.
 */
export function decidePromotion(
  view: View,
  { promotion, left, isAuto, nowMs }: Installed,
  ids: IdGenerator,
): Change[] {
  const { volume, record, copy } = promotion;
  const staying = uncopiedVolumes(view, promotion).map((one) => one.id);
  const volumeIds = promotion.group.volumeIds.filter((id) => !staying.includes(id));
  const group = { ...promotion.group, volumeIds };
  const former = group.nodeId === '' ? {} : { formerNodeId: group.nodeId };
  const loss = promotion.hasAllWrites ? null : lossOf(view, promotion);
  // The former node keeps a path where it is, so no volume can record its loss.
  const paths = left.map((one) => one.name).filter(isPathVolume);
  const lost = loss !== null &&
    paths.length > 0 && { lostWrites: { ...loss, paths, nodeId: group.nodeId } };
  const names = isAuto ? promotion.names : promotion.companions;
  const asked = promotion.names.filter((one) => !names.includes(one));
  const done = {
    promoted: { names, copiedMs: copy.timeMs, timeMs: nowMs },
    askedMs: Object.fromEntries(asked.map((one) => [one, nowMs])),
  };
  const copies = group.nodeId === '' ? [] : leftCopies(view, { group, to: copy.node, left }, ids);
  return [
    ...handOver(view, { group, to: copy.node, copies: copies.map((one) => withLoss(one, loss)) }, ids),
    ...servicesOf(view, group).flatMap((one) =>
      one.run === undefined ? [] : [patch<'service'>(one, { desired: 'removed' })],
    ),
    putRecord(standbyRecords, volume.id, { nodeIds: record.nodeIds, ...former, ...lost, ...done }),
  ];
}

/** Nobody may be watching a failover, so `status` names the lost writes. null after a manual promotion. */
function lossOf(view: View, { policy, group, copy }: Promotion): Loss | null {
  const lostMs = get(view, 'node', group.nodeId)?.lastContactMs;
  return policy.failover === 'auto' && lostMs != null ? { copiedMs: copy.timeMs, lostMs } : null;
}

function withLoss(copy: VolumeObject, loss: Loss | null): VolumeObject {
  if (loss === null) return copy;
  const labels = {
    ...copy.labels,
    [copyLabels.copiedMs]: String(loss.copiedMs),
    [copyLabels.lostMs]: String(loss.lostMs),
  };
  return { ...copy, labels };
}

/**
 * When the copy takes over without a command, or why it doesn't; null unless the failover is `auto` and the node is
 * down. `watchedSinceMs`: when this leader began. After a power cut of all nodes, each gets the whole delay to return.
 */
export function autoFailover(
  view: View,
  standby: Standby,
  watchedSinceMs: number,
): { readonly dueMs: number } | { readonly reason: string } | null {
  const { group, policy } = standby;
  const from = get(view, 'node', group.nodeId);
  const copy = copyOf(view, standby);
  if (policy.failover !== 'auto' || from?.status !== 'down' || copy === null) return null;
  if (from.isAwaited === true) return { reason: 'the cluster was restored from a backup' };
  const lostMs = from.lastContactMs ?? from.updatedMs;
  if (lostMs - copy.timeMs > ageMsMax(policy))
    return { reason: `the copy lacks the last ${ageText(lostMs - copy.timeMs)}` };
  if (copy.isBeforeRestore === true) return { reason: 'a backup was restored after the copy was made' };
  const [missing] = uncopiedVolumes(view, standby);
  if (missing !== undefined) return { reason: `the copy lacks volume ${missing.name}` };
  const unfenced = unfencedWriter(view, standby);
  if (unfenced !== undefined) return { reason: `${unfenced.containerName} may still be writing` };
  // The node may not have heard of a shorter delay.
  const delayMs = Math.max(
    failoverDelayMs(view, standby),
    writesUntilMs(view, standby) - lostMs,
    isRebootAwaited(view, standby) ? rebootMsMax : 0,
  );
  return { dueMs: Math.max(lostMs, watchedSinceMs) + delayMs };
}

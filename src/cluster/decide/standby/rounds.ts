import { AppError } from '../../../base/app-error.ts';
import { copyLabels, type DataGroup } from '../../../model/data/data-hold.ts';
import type { NodeObject } from '../../../model/objects.ts';
import { rebootMsMax } from '../../../model/standby/policy.ts';
import {
  type CopiedVolume,
  type StandbyCopy,
  type StandbyRecord,
  standbyRecords,
} from '../../../model/standby/standby.ts';
import type { Change } from '../../../model/transaction.ts';
import { putRecord, recordsOf } from '../../state/records.ts';
import { allOf, get, type View } from '../../state/view.ts';
import { servicesOf } from '../locations/groups.ts';
import {
  lastingObstacle,
  type Obstacle,
  obstacleOn,
  othersByLoad,
  versionObstacle,
} from '../locations/move.ts';
import { restoreObstacle } from '../locations/restoring.ts';
import { copyOf, type Standby, standbysOf, uncopiedVolumes } from './groups.ts';

/**
 * The node that gets the next copy: the one that had the volumes before a promotion, the one that has the last copy,
 * or the least busy one that could run the services. Errors: CLUSTER_STANDBY_FAILED.
 */
export function standbyNode(view: View, standby: Standby, nowMs: number): NodeObject {
  const { record } = standby;
  const group = withoutRuns(view, standby.group);
  const from = get(view, 'node', group.nodeId);
  const own =
    (from === undefined ? null : versionObstacle(from, 'standby')) ?? lastingObstacle(view, group);
  if (own !== null) throw failure(own);
  requireNoRestore(view, group);
  const present = copyOf(view, standby)?.node;
  // Another node would need all files, so a reboot is waited for.
  if (
    present?.status === 'down' &&
    present.availability !== 'drain' &&
    nowMs - (present.lastContactMs ?? 0) < rebootMsMax
  )
    throw failure({
      reason: `${present.hostname}, which has the copy, is down`,
      hint: `start ${present.hostname} again; after five minutes, another node gets the copy`,
    });
  const rank = ({ id }: NodeObject): number =>
    id === record.formerNodeId ? 0 : id === present?.id ? 1 : id === record.failure?.nodeId ? 3 : 2;
  const reasons: string[] = [];
  for (const node of othersByLoad(view, group).sort((a, b) => rank(a) - rank(b))) {
    const obstacle = versionObstacle(node, 'standby') ?? obstacleOn(view, group, node);
    if (obstacle === null) return node;
    reasons.push(`${node.hostname}: ${obstacle.reason}`);
  }
  throw failure({
    reason:
      reasons.length === 0
        ? 'there is no other node'
        : `no other node can take over (${reasons.join('; ')})`,
    hint: "the copy needs a second node that is active, and meets the services' constraints: start or add one",
  });
}

/** Errors: CLUSTER_STANDBY_FAILED. */
export function requireNoRestore(view: View, group: DataGroup): void {
  const obstacle = restoreObstacle(view, group);
  if (obstacle !== null) throw failure(obstacle);
}

/** Containers of `run` are bound to their node, and end with a promotion. */
export function withoutRuns(view: View, group: DataGroup): DataGroup {
  const services = servicesOf(view, group).filter((one) => one.run === undefined);
  return { ...group, serviceIds: services.map((one) => one.id) };
}

function failure({ reason, hint }: Obstacle): AppError {
  return new AppError({ code: 'CLUSTER_STANDBY_FAILED', message: reason, hint });
}

/**
 * The volumes of a copy whose node now has others under their names, although no move or restore has replaced them:
 * a disk was lost, or a node was given up. The copy may have the only files that are left, so it is kept.
 */
export function orphansOf(
  view: View,
  copy: StandbyCopy,
  present: readonly CopiedVolume[],
): CopiedVolume[] {
  const wasKept = (name: string): boolean =>
    allOf(view, 'volume').some(
      (one) => one.labels[copyLabels.of] === name && one.createdMs > copy.timeMs,
    );
  return copy.volumes.filter(
    ({ name, createdMs }) =>
      present.some((one) => one.name === name && one.createdMs !== createdMs) && !wasKept(name),
  );
}

/** Marks the copies of these records, because a restore is about to replace the files that they were made from. */
export function decideOutdated(view: View, ids: readonly string[]): Change[] {
  return recordsOf(view, standbyRecords).flatMap(({ key, value }) =>
    value.copy === undefined || !ids.includes(key)
      ? []
      : [putRecord(standbyRecords, key, { ...value, copy: { ...value.copy, isBeforeRestore: true } })],
  );
}

/** The record after a round. `formerNodeId` has had its chance once a round has gone there. */
export function afterRound(
  { failure: _failure, formerNodeId, ...record }: StandbyRecord,
  result: Pick<StandbyRecord, 'copy' | 'failure'>,
): StandbyRecord {
  const nodeId = result.copy?.nodeId ?? result.failure?.nodeId;
  const isWaiting = formerNodeId !== undefined && formerNodeId !== nodeId;
  return { ...record, ...result, ...(isWaiting ? { formerNodeId } : {}) };
}

/**
 * The keys of the records whose files can go: the volume is gone, it has neither `x-standby` nor a copy, or the copy of
 * another volume has its files.
 */
export function obsoleteRecords(view: View): string[] {
  const standbys = standbysOf(view);
  return recordsOf(view, standbyRecords)
    .map((one) => one.key)
    .filter((id) => {
      const standby = standbys.find((one) => one.group.volumeIds.includes(id));
      // A backup may be older than `x-standby`. If its restore is undone, the key returns.
      if (standby === undefined)
        return restoreObstacle(view, { volumeIds: [id], serviceIds: [] }) === null;
      return standby.volume.id !== id && !uncopiedVolumes(view, standby).some((one) => one.id === id);
    });
}

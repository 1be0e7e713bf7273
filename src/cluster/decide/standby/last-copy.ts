import { AppError } from '../../../base/app-error.ts';
import { asideSuffix } from '../../../model/backups/records.ts';
import { copyLabels } from '../../../model/data/data-hold.ts';
import { type DataSize, isEmptied } from '../../../model/data/data-loss.ts';
import { type CopiedVolume, standbyRecords } from '../../../model/standby/standby.ts';
import type { Change } from '../../../model/transaction.ts';
import { putRecord } from '../../state/records.ts';
import { allOf, get, type View } from '../../state/view.ts';
import { findVolume } from '../locations/groups.ts';
import { endangeredVolumes, forgottenPaths, originalsOf, type Standby, standbyNamed } from './groups.ts';
import { orphansOf } from './rounds.ts';

/** What a node has now. `sizes`: of each named volume; 0 if the node lacks it. */
export type Measured = {
  readonly volumes: readonly CopiedVolume[];
  readonly sizes: Readonly<Record<string, DataSize>>;
};

/**
 * What prevents the replacement or the removal of a copy. `emptied`: the copy has to stay for these volumes, so that
 * it can be promoted. `toKeep`: these parts have to become volumes of their own first.
 */
export function judgeCopy(
  view: View,
  { record, group }: Standby,
  now: Measured,
): { readonly emptied: readonly string[]; readonly toKeep: readonly CopiedVolume[] } {
  const { copy } = record;
  if (copy === undefined || get(view, 'node', copy.nodeId) === undefined)
    return { emptied: [], toKeep: [] };
  const emptied = originalsOf(view, record).flatMap(({ name }) => {
    // A copy without sizes may have any data.
    const before = copy.sizes?.[name] ?? { sizeBytes: 1 };
    return isEmptied(before, now.sizes[name] ?? before) ? name : [];
  });
  const isToPromote =
    copy.sizes !== undefined && copy.nodeId !== group.nodeId && copy.isBeforeRestore !== true;
  if (emptied.length > 0 && isToPromote) return { emptied, toKeep: [] };
  // The node has booted from an older disk since, so only the copy has the writes in between.
  const { stateMs = Infinity, noticedMs = 0 } = get(view, 'node', copy.fromNodeId)?.olderDisk ?? {};
  if (copy.timeMs > stateMs && copy.timeMs < noticedMs) return { emptied: [], toKeep: copy.volumes };
  const orphans = [...orphansOf(view, copy, now.volumes), ...forgottenPaths(view, record)];
  // The group may have moved away from a companion, whose node has failed since.
  const stranded = endangeredVolumes(view, record).filter((one) => one.nodeId !== group.nodeId);
  const names = [...emptied, ...stranded.map((one) => one.name)];
  return {
    emptied: [],
    toKeep: copy.volumes.filter((one) => orphans.includes(one) || names.includes(one.name)),
  };
}

/** Maps the volumes of a copy that is older than a restore to the kept volumes that have their former files. */
export function replacedVolumesOf(
  view: View,
  { record: { copy }, group }: Standby,
): Map<string, string> {
  if (copy?.isBeforeRestore !== true) return new Map();
  const kept = allOf(view, 'volume')
    .filter(
      (one) => one.nodeId === group.nodeId && one.createdMs > copy.timeMs && asideSuffix.test(one.name),
    )
    .sort((a, b) => b.createdMs - a.createdMs);
  // After several restores, the first kept volume has the files of the copy.
  return new Map(
    kept.flatMap(({ name, labels: { [copyLabels.of]: of = '' } }) =>
      copy.volumes.some((one) => one.name === of) ? [[of, name] as const] : [],
    ),
  );
}

/**
 * Lets the next round replace or remove the copy, or ends the report of the writes that a path has lost in a failover.
 * Errors: CLUSTER_VOLUME_NOT_FOUND, CLUSTER_STANDBY_FAILED.
 */
export function decideAcceptedLoss(view: View, name: string): Change[] {
  findVolume(view, name);
  const standby = standbyNamed(view, name);
  if (standby?.record.lostWrites !== undefined) {
    const { lostWrites: _lostWrites, ...others } = standby.record;
    return [putRecord(standbyRecords, standby.volume.id, others)];
  }
  const { emptied, copy, failure: _, ...rest } = standby?.record ?? { nodeIds: [] };
  if (standby === undefined || emptied === undefined || copy === undefined)
    throw new AppError({
      code: 'CLUSTER_STANDBY_FAILED',
      message: `no standby copy has found a loss of data in volume ${name}`,
      hint: 'flotilla status',
    });
  const sizes = { ...copy.sizes, ...Object.fromEntries(emptied.map((one) => [one, { sizeBytes: 0 }])) };
  return [putRecord(standbyRecords, standby.volume.id, { ...rest, copy: { ...copy, sizes } })];
}

import { derived } from '../../../base/derived.ts';
import { isSameJson } from '../../../base/record.ts';
import { type DataGroup, isOldCopy } from '../../../model/data/data-hold.ts';
import type { NodeObject, VolumeObject } from '../../../model/objects.ts';
import { policyOf, type StandbyPolicy, undeclaredPolicy } from '../../../model/standby/policy.ts';
import {
  type CopiedVolume,
  type StandbyCopy,
  type StandbyRecord,
  standbyRecords,
} from '../../../model/standby/standby.ts';
import { recordOf, recordsOf } from '../../state/records.ts';
import { allOf, get, type View } from '../../state/view.ts';
import { groupOf, volumesOf } from '../locations/groups.ts';
import { servicesUsing } from '../users.ts';
import { isPathVolume } from '../../../model/data/path-volume.ts';
import { declaredPaths, pathVolumesNamed } from '../locations/path-volumes.ts';

/**
 * A volume with `x-standby`, all that moves together with it, and the companions that its copy has. The group is copied
 * and promoted as a whole.
 */
export type Standby = {
  /** Its ID is the key of the record. */
  readonly volume: VolumeObject;
  /** Without a node, if no container has needed the volume yet, or if its node was removed. */
  readonly group: DataGroup;
  readonly policy: StandbyPolicy;
  readonly record: StandbyRecord;
  /** false: `x-standby` is gone. The last copy stays until the node has shown that it still has the data. */
  readonly isDeclared: boolean;
};

const declaredIn = derived((volumes: readonly VolumeObject[]) =>
  volumes.filter((one) => one.desired === 'present' && policyOf(one) !== null && !isOldCopy(one)),
);

function declaredVolumes(view: View): readonly VolumeObject[] {
  return declaredIn(allOf(view, 'volume'));
}

/** If a group has several volumes with the key, one that has a copy already stands for it. */
export const standbysOf: (view: View) => readonly Standby[] = derived((view: View) => {
  const volumeIds = recordsOf(view, standbyRecords).flatMap(({ key, value }) => (value.copy ? key : []));
  const copied = volumesOf(view, { volumeIds }).filter((one) => one.desired === 'present');
  const all = [...new Set([...declaredVolumes(view), ...declaredPaths(view), ...copied])].flatMap(
    (one) => standbyOf(view, one) ?? [],
  );
  const rank = ({ record }: Standby): number =>
    record.emptied ? 0 : record.copy ? 1 : record.formerNodeId || record.promoted ? 2 : 3;
  const size = ({ group }: Standby): number => group.volumeIds.length;
  const found: Standby[] = [];
  for (const one of all.sort((a, b) => rank(a) - rank(b) || size(b) - size(a)))
    if (!found.some(({ group }) => group.volumeIds.includes(one.volume.id))) found.push(one);
  return found;
});

function standbyOf(view: View, volume: VolumeObject): Standby | null {
  const record = recordOf(view, standbyRecords, volume.id)?.value ?? { nodeIds: [] };
  // The services that have tied the volumes of a copy together may be gone when the copy is needed.
  const needed = endangeredVolumes(view, record).flatMap(({ id }) =>
    recordOf(view, standbyRecords, id)?.value.copy === undefined ? id : [],
  );
  const group =
    volume.nodeId === null
      ? { nodeId: '', volumeIds: unplacedIds(view, volume, record), slots: [], serviceIds: [] }
      : groupOf(view, {
          nodeId: volume.nodeId,
          volumeIds: [volume.id, ...needed, ...copiedCompanions(view, volume, record)],
          serviceIds: [],
        });
  const policy = strictestPolicy(view, group);
  if (policy === null && record.copy === undefined) return null;
  return { volume, group, policy: policy ?? undeclaredPolicy, record, isDeclared: policy !== null };
}

/** null: no volume of the group has `x-standby`. */
function strictestPolicy(view: View, group: DataGroup): StandbyPolicy | null {
  const policies = volumesOf(view, group).flatMap((one) => policyOf(one) ?? []);
  if (policies.length === 0) return null;
  return {
    everyMs: Math.min(...policies.map((one) => one.everyMs)),
    pauseMsMax: Math.min(...policies.map((one) => one.pauseMsMax)),
    failover: policies.every((one) => one.failover === 'auto') ? 'auto' : 'manual',
    failoverAfterMs: Math.max(...policies.map((one) => one.failoverAfterMs)),
  };
}

/** A volume and all that services tie to it, without its companions. */
export function tiedGroupOf(view: View, { id, nodeId }: VolumeObject): DataGroup {
  return groupOf(view, { nodeId: nodeId ?? '', volumeIds: [id], serviceIds: [] });
}

/** Companions are volumes of one application on one node, with equal `x-standby`. They are copied at one moment. */
export function areCompanions(view: View, a: VolumeObject, b: VolumeObject): boolean {
  if (
    a.id === b.id ||
    a.projectName === null ||
    a.projectName !== b.projectName ||
    a.nodeId !== b.nodeId
  )
    return false;
  const [left, right] = [a, b].map((one) => strictestPolicy(view, tiedGroupOf(view, one)));
  return left !== null && isSameJson(left, right);
}

/** The IDs of a volume's companions for which its copy is the newest one. */
function copiedCompanions(view: View, volume: VolumeObject, record: StandbyRecord): string[] {
  const { copy } = record;
  if (copy === undefined || copy.volumes.length < 2) return [];
  const newer = recordsOf(view, standbyRecords).flatMap(({ value: { copy: other } }) =>
    other !== undefined && other.timeMs > copy.timeMs ? other.volumes.map((one) => one.name) : [],
  );
  return originalsOf(view, record)
    .filter((one) => !newer.includes(one.name) && areCompanions(view, volume, one))
    .map((one) => one.id);
}

/** The named volumes and the paths of a copy that nobody has removed since. */
export function originalsOf(view: View, { copy }: StandbyRecord): VolumeObject[] {
  const paths = (copy?.volumes ?? []).flatMap(({ name }) =>
    isPathVolume(name) ? pathVolumesNamed(view, name) : [],
  );
  return [...allOf(view, 'volume'), ...paths].filter(
    ({ name, desired, createdMs }) =>
      desired === 'present' &&
      copy?.volumes.some((one) => one.name === name) === true &&
      createdMs <= copy.timeMs,
  );
}

/** The volumes whose only data may be in this copy: their node is down or gone, or a volume was emptied. */
export function endangeredVolumes(view: View, record: StandbyRecord): VolumeObject[] {
  return originalsOf(view, record).filter(
    ({ nodeId }) => record.emptied !== undefined || get(view, 'node', nodeId ?? '')?.status !== 'ready',
  );
}

function unplacedIds(view: View, volume: VolumeObject, { copy }: StandbyRecord): string[] {
  const isCopied = ({ name }: VolumeObject): boolean =>
    copy?.volumes.some((one) => one.name === name) === true;
  return allOf(view, 'volume')
    .filter(
      (one) => one.nodeId === null && one.desired === 'present' && (one === volume || isCopied(one)),
    )
    .map((one) => one.id);
}

/** The paths of a copy whose node was given up, or has forgotten them. The copy may have their last files. */
export function forgottenPaths(view: View, record: StandbyRecord): CopiedVolume[] {
  const known = originalsOf(view, record).map((one) => one.name);
  return (record.copy?.volumes ?? []).filter(({ name }) => isPathVolume(name) && !known.includes(name));
}

export function standbyNamed(view: View, name: string): Standby | undefined {
  return standbysOf(view).find(({ group }) => volumesOf(view, group).some((one) => one.name === name));
}

/** The copy, if it is on another node of the cluster than the volumes. */
export function copyOf(
  view: View,
  { group, record: { copy } }: Standby,
): (StandbyCopy & { readonly node: NodeObject }) | null {
  const node = get(view, 'node', copy?.nodeId ?? '');
  return copy === undefined || node === undefined || node.id === group.nodeId ? null : { ...copy, node };
}

/** The named volumes of the group that its copy lacks, because they were added later. */
export function uncopiedVolumes(view: View, { group, record }: Standby): VolumeObject[] {
  return volumesOf(view, group).filter(
    ({ name }) => record.copy?.volumes.some((one) => one.name === name) !== true,
  );
}

/** A name by which the copy can be promoted; undefined if it has none of the group's named volumes. */
export function copiedName(view: View, standby: Standby): string | undefined {
  const lacking = uncopiedVolumes(view, standby).map((one) => one.id);
  return [standby.volume, ...volumesOf(view, standby.group)].find(({ id }) => !lacking.includes(id))
    ?.name;
}

/** Whether a service of the project has data with `x-standby`. */
export function declaresStandby(view: View, projectName: string): boolean {
  return (
    declaredPaths(view, projectName).length > 0 ||
    declaredVolumes(view).some(({ id }) =>
      servicesUsing(view, 'volumes', id).some((one) => one.projectName === projectName),
    )
  );
}

/** The standbys that have left the group of this record, and whose only copy is still in that record. */
export function leaversOf(view: View, id: string): Standby[] {
  const record = recordOf(view, standbyRecords, id)?.value;
  if (record?.copy === undefined || view.tables.node.size < 2) return [];
  const { fromNodeId } = record.copy;
  if (get(view, 'node', fromNodeId)?.status !== 'ready') return [];
  return standbysOf(view).filter(
    (one) =>
      one.record.copy === undefined &&
      one.group.nodeId === fromNodeId &&
      originalsOf(view, record).some((volume) => one.group.volumeIds.includes(volume.id)),
  );
}

/** The groups that a standby has left, and whose records still have its only copy. */
export function formerGroupsOf(view: View, standby: Standby): Standby[] {
  return standbysOf(view).filter((one) => leaversOf(view, one.volume.id).includes(standby));
}

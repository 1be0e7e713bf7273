import { derived } from '../../../base/derived.ts';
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

/** A volume with `x-standby`, and all that moves together with it. The group is copied and promoted as a whole. */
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
  const rank = ({ record }: Standby): number => (record.emptied ? 0 : record.copy ? 1 : 2);
  const found: Standby[] = [];
  for (const one of all.sort((a, b) => rank(a) - rank(b)))
    if (!found.some(({ group }) => group.volumeIds.includes(one.volume.id))) found.push(one);
  return found;
});

/** The strictest settings of the group's volumes apply. */
function standbyOf(view: View, volume: VolumeObject): Standby | null {
  const record = recordOf(view, standbyRecords, volume.id)?.value ?? { nodeIds: [] };
  // The services that have tied the volumes of a copy together may be gone when the copy is needed.
  const needed = endangeredVolumes(view, record).flatMap(({ id }) =>
    recordOf(view, standbyRecords, id)?.value.copy === undefined ? id : [],
  );
  const group =
    volume.nodeId === null
      ? { nodeId: '', volumeIds: unplacedIds(view, volume, record), slots: [], serviceIds: [] }
      : groupOf(view, { nodeId: volume.nodeId, volumeIds: [volume.id, ...needed], serviceIds: [] });
  const policies = volumesOf(view, group).flatMap((one) => policyOf(one) ?? []);
  if (policies.length === 0)
    return record.copy === undefined
      ? null
      : { volume, group, policy: undeclaredPolicy, record, isDeclared: false };
  const policy: StandbyPolicy = {
    everyMs: Math.min(...policies.map((one) => one.everyMs)),
    pauseMsMax: Math.min(...policies.map((one) => one.pauseMsMax)),
    failover: policies.every((one) => one.failover === 'auto') ? 'auto' : 'manual',
  };
  return { volume, group, policy, record, isDeclared: true };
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

/** How the services of a project would fail over to a standby copy, by their IDs. */
export function failoversOf(view: View, projectName: string): Map<string, StandbyPolicy['failover']> {
  if (view.tables.node.size < 2) return new Map();
  const volumes = declaredVolumes(view).filter(({ id }) =>
    servicesUsing(view, 'volumes', id).some((one) => one.projectName === projectName),
  );
  const standbys = [...volumes, ...declaredPaths(view, projectName)].flatMap(
    (one) => standbyOf(view, one) ?? [],
  );
  return new Map(
    standbys.flatMap(({ group, policy }) => group.serviceIds.map((id) => [id, policy.failover])),
  );
}

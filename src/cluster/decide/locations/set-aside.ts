import { copyRecords } from '../../../model/backups/records.ts';
import {
  type AnonymousVolume,
  copyLabels,
  isOldCopy,
  isSetAside,
  keptName,
} from '../../../model/data/data-hold.ts';
import { supports } from '../../../model/node-version.ts';
import type { VolumeObject } from '../../../model/objects.ts';
import { hasStackLabel, isOfStack } from '../../../model/services/service-kinds.ts';
import type { Change } from '../../../model/transaction.ts';
import { recordOf } from '../../state/records.ts';
import { allOf, get, servicesOfProject, type View, volumesOfProject } from '../../state/view.ts';
import { type IdGenerator, patch } from '../draft.ts';
import { standbyNamed, standbysOf } from '../standby/groups.ts';
import { servicesUsing } from '../users.ts';
import { slotOf } from './groups.ts';
import { keptVolume } from './move.ts';
import { type Location, locationsOf } from './record.ts';
import { applicationScheduleOf, backupScheduleOf, isVolumeLeftOut } from './rescue.ts';
import { recordedOwner } from '../../../model/access/ownership.ts';
import { removalRecords } from '../../../model/removed-applications.ts';

export type Dropping = {
  readonly projectName: string;
  /** Those to set aside. Only their nodes know them. */
  readonly anonymousVolumes?: readonly AnonymousVolume[];
  /** Also those without a backup or a copy, as when a push lacks a service and nobody has asked for its removal. */
  readonly areAllKept?: boolean;
};

/** Whether a volume is a plain directory, which its node can rename instead of deleting it. */
export function canBeSetAside(view: View, volume: VolumeObject): boolean {
  const { nodeId, desired, options } = volume;
  if (nodeId === null || desired !== 'present' || isOldCopy(volume) || Object.keys(options).length > 0)
    return false;
  return supports(get(view, 'node', nodeId), 'keptVolumes');
}

/** A backup schedule or a standby copy shows that a volume matters, so its removal can be undone. */
export function isToSetAside(view: View, volume: VolumeObject): boolean {
  const { name, projectName } = volume;
  if (!canBeSetAside(view, volume)) return false;
  return (
    isBeingRemoved(view, projectName) ||
    backupScheduleOf(view, name) !== undefined ||
    (applicationScheduleOf(view, projectName) !== undefined && !isVolumeLeftOut(view, volume)) ||
    standbyNamed(view, name)?.record.copy !== undefined
  );
}

/** Whether `down -v` sets all volumes aside: for a stack, because Docker keeps them, and for named services. */
export function keepsAllVolumes(view: View, projectName: string, services: readonly string[]): boolean {
  return (
    services.length > 0 ||
    servicesOfProject(view, projectName).some((one) => isOfStack(one.spec)) ||
    volumesOfProject(view, projectName).some(hasStackLabel)
  );
}

/** `app rm` keeps all the data of an application. */
export function isBeingRemoved(view: View, projectName: string | null): boolean {
  const removal = recordOf(view, removalRecords, projectName ?? '')?.value;
  return removal !== undefined && removal.untilMs === undefined;
}

/** The records to store with these changes. A node renames a removed volume to such a record, and deletes nothing. */
export function volumesSetAside(
  view: View,
  changes: readonly Change[],
  ids: IdGenerator,
  isKept: typeof isToSetAside = isToSetAside,
): VolumeObject[] {
  return changes.flatMap((one) => {
    if (one.kind !== 'put' || one.object.kind !== 'volume' || one.object.desired !== 'removed')
      return [];
    const volume = get(view, 'volume', one.object.id);
    if (volume === undefined || !isKept(view, volume)) return [];
    const { name, nodeId, projectName, key } = volume;
    const nodes = allOf(view, 'node').filter(
      ({ id, data = [] }) => id === nodeId || data.some(({ source }) => source === volume.id),
    );
    const labels = {
      [copyLabels.removedId]: volume.id,
      ...(projectName !== null && { [copyLabels.owner]: `${projectName}/${key}` }),
      ...(nodes.length > 1 && { [copyLabels.perNode]: '' }),
    };
    return nodes.flatMap((node) =>
      !supports(node, 'keptVolumes')
        ? []
        : keptRecord(view, { name, labels, nodeId: node.id, ownerName: recordedOwner(volume) }, ids),
    );
  });
}

/** What `down -v` does with the files that restores have replaced: those of a copy go, and the others are named. */
export function replacedAfterDown(
  view: View,
  {
    projectName,
    removeVolumes,
    services,
  }: {
    readonly projectName: string;
    readonly removeVolumes: boolean;
    readonly services: readonly string[];
  },
): { readonly changes: readonly Change[]; readonly left: readonly string[] } {
  if (!removeVolumes || services.length > 0 || isBeingRemoved(view, projectName))
    return { changes: [], left: [] };
  const names = volumesOfProject(view, projectName).map((one) => one.name);
  const replaced = allOf(view, 'volume').filter(
    (one) =>
      isOldCopy(one) &&
      !isSetAside(one) &&
      one.desired === 'present' &&
      (one.ownerName === projectName || names.includes(one.labels[copyLabels.of] ?? '')) &&
      servicesUsing(view, 'volumes', one.id).length === 0,
  );
  const copy = recordOf(view, copyRecords, projectName)?.value;
  return copy === undefined || copy.hasOwnFile === true
    ? { changes: [], left: replaced.map((one) => one.name) }
    : { changes: replaced.map((one) => patch<'volume'>(one, { desired: 'removed' })), left: [] };
}

/** The slots of an application whose anonymous volumes are kept, for example for their backup schedule. */
export function slotsToSetAside(view: View, { projectName, areAllKept = false }: Dropping): Location[] {
  const isEachKept =
    areAllKept ||
    applicationScheduleOf(view, projectName) !== undefined ||
    isBeingRemoved(view, projectName);
  const copied = standbysOf(view).flatMap(({ record, group }) =>
    record.copy === undefined ? [] : group.slots,
  );
  return locationsOf(view, projectName).filter(
    (one) =>
      one.kind === 'anonymous' &&
      (isEachKept || copied.includes(slotOf(one))) &&
      supports(get(view, 'node', one.nodeId), 'keptVolumes'),
  );
}

/**
 * Adds the records under which nodes keep the protected anonymous volumes that these changes drop. The volumes of a
 * node that has not answered keep their names.
 */
export function withAnonymousSetAside(
  view: View,
  dropping: Dropping & { readonly changes: readonly Change[] },
  ids: IdGenerator,
): { readonly changes: readonly Change[]; readonly kept: readonly VolumeObject[] } {
  const { changes, projectName, anonymousVolumes = [] } = dropping;
  const slots = Map.groupBy(slotsToSetAside(view, dropping), (one) => one.source);
  const renamed = allOf(view, 'volume').flatMap(({ labels }) =>
    copyLabels.createdMs in labels ? (labels[copyLabels.removedId] ?? []) : [],
  );
  const kept: VolumeObject[] = [];
  const keep = (own: readonly Location[], how: 'deleted' | 'abandoned' | 'renewed'): void => {
    for (const { name, nodeId, createdMs, slot, target } of anonymousVolumes) {
      const owner = own.find((one) => slotOf(one) === slot);
      if (owner === undefined || renamed.includes(name)) continue;
      if (kept.some((one) => one.labels[copyLabels.removedId] === name)) continue;
      if (how === 'renewed' && !supports(get(view, 'node', nodeId), 'keptRenewedVolumes')) continue;
      const labels = {
        [copyLabels.removedId]: name,
        [copyLabels.owner]: `${projectName}/${owner.serviceName}/${owner.slot}`,
        [copyLabels.target]: target,
        // NOTE: a renewal may fail and leave the volume in use. So its node only renames it instead of deleting it.
        ...(how !== 'renewed' && { [copyLabels.createdMs]: String(createdMs) }),
        ...(how === 'abandoned' && { [copyLabels.lasting]: '' }),
      };
      kept.push(keptRecord(view, { name, labels, nodeId, ownerName: projectName }, ids));
    }
  };
  const spared = changes.map((change): Change => {
    if (change.kind !== 'put') return change;
    if (change.object.kind !== 'service') return change;
    const { id, desired, removeVolumes } = change.object;
    const own = slots.get(id);
    if (own === undefined) return change;
    if (desired !== 'removed') {
      if (removeVolumes) keep(own, 'renewed');
      return change;
    }
    keep(own, removeVolumes || isBeingRemoved(view, projectName) ? 'deleted' : 'abandoned');
    return patch<'service'>(change.object, { removeVolumes: false });
  });
  for (const change of changes) {
    if (change.kind !== 'put' || change.object.kind !== 'task' || !change.object.removeVolumes) continue;
    const { serviceId, slot } = change.object;
    keep(slots.get(serviceId)?.filter((one) => one.slot === slot) ?? [], 'renewed');
  }
  return { changes: spared, kept };
}

export function keptRecord(
  view: View,
  { name, labels, ...rest }: Omit<Parameters<typeof keptVolume>[0], 'id'>,
  ids: IdGenerator,
): VolumeObject {
  const id = ids.id();
  const kept = keptName(name, { verb: 'removed', nowMs: view.timeMs, id });
  return keptVolume({ id, name: kept, labels: { [copyLabels.of]: name, ...labels }, ...rest });
}

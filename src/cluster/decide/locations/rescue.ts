import { isLeftOut, isReplicated, leftOutLabel, loadHintOf } from '../../../model/backups/backup-key.ts';
import { lastBackupRecords, restoreRecords } from '../../../model/backups/records.ts';
import { dataText, type NodeData } from '../../../model/data/data-record.ts';
import type { NodeObject, ServiceObject, VolumeObject } from '../../../model/objects.ts';
import type { Volume } from '../../../model/project.ts';
import type { RecordObject } from '../../../model/record.ts';
import { type BackupRecord, backupRecords } from '../../../model/schedules/schedules.ts';
import { autoscaleOf } from '../../../model/services/autoscale.ts';
import { isJobRun } from '../../../model/services/service-kinds.ts';
import { standbyRecords } from '../../../model/standby/standby.ts';
import { recordOf, recordsOf } from '../../state/records.ts';
import {
  allOf,
  get,
  revisionsOfProject,
  servicesOfProject,
  type View,
  volumesOfProject,
} from '../../state/view.ts';
import { isGlobal } from '../neighbours.ts';
import type { Tie } from '../schedule/types.ts';
import { copiedName, copyOf, standbysOf, uncopiedVolumes } from '../standby/groups.ts';
import { servicesUsing } from '../users.ts';
import { dataOfGroup, hasCopies, volumesOf } from './groups.ts';
import { isLocalVolume, writtenPaths } from './mounts.ts';
import { currentData, dataName, serviceLabel } from './node-data.ts';
import { locationsOf } from './record.ts';
import { restoreObstacle } from './restoring.ts';
import { isTemplate } from '../../lower/templates.ts';
import { isCopiedElsewhere, memberVolumes, renewCommandOf } from '../members/member-volumes.ts';
import { hasMembers, ownVolumeKeys } from '../members/own-data.ts';

/** A way to get data back without its node. */
export type Rescue = {
  readonly data: NodeData;
  /** Where the data comes from: `the backups of schedule nightly`. */
  readonly source: string;
  /** Brings the data back once the node is removed; for a standby copy, before that. */
  readonly command: string;
  /** The services that use the data. */
  readonly users: readonly ServiceObject[];
  /** Whether the command needs a running container, as a dump does. */
  readonly needsContainer: boolean;
  /** Whether the user has to copy the files after the command. The services stay stopped until then. */
  readonly isByHand?: boolean;
  /** The node that has a standby copy. */
  readonly standby?: NodeObject;
};

/** How the data of a node can be rescued if the node is lost. Every hint that gives up a node has to ask here. */
export function rescuesOf(view: View, node: NodeObject): Rescue[] {
  const sources = [
    recordsOf(view, backupRecords),
    recordsOf(view, lastBackupRecords),
    recordsOf(view, standbyRecords),
  ];
  if (sources.every((one) => one.length === 0)) return [];
  return soleData(view, node).flatMap((data) => {
    const copy = fromStandby(view, node.id, data);
    if (copy?.standby?.status === 'ready') return copy;
    return fromBackup(view, data) ?? fromApplication(view, node.id, data) ?? copy ?? [];
  });
}

/** The data of a node, except what a working replica on another node also has. */
export function soleData(view: View, node: NodeObject): NodeData[] {
  return currentData(view, node).filter((data) => !isCopiedElsewhere(view, node.id, data));
}

export const recoveryAdvice =
  'if all former machines are lost, join the new ones, and run `flotilla backup recover`';

/** The nodes of a restored store, as long as none of them has connected, and schedules wait for their data. */
export function nodesToRecover(view: View): NodeObject[] {
  const former = (allOf(view, 'cluster')[0]?.restore?.nodeIds ?? []).flatMap(
    (id) => get(view, 'node', id) ?? [],
  );
  return isRecoveryDue(view) ? former : [];
}

/** Whether `backup recover` has work left. It removes the former nodes first, so they may be gone. */
export function isRecoveryDue(view: View): boolean {
  const ids = allOf(view, 'cluster')[0]?.restore?.nodeIds ?? [];
  const former = ids.flatMap((id) => get(view, 'node', id) ?? []);
  // The schedule of the store is no reason to give nodes up, but the command ends by resuming it.
  const isWaiting = recordsOf(view, backupRecords).some(
    ({ value }) => value.pausedMs !== undefined && ('name' in value.plan.source || former.length === 0),
  );
  return (
    ids.length > 0 && isWaiting && former.every((one) => one.isAwaited === true && one.role === 'worker')
  );
}

/** Whether the application's data is being restored, or `backup recover` has yet to restore it. */
export function awaitsItsData(view: View, projectName: string): boolean {
  if (recordOf(view, restoreRecords, projectName) !== null) return true;
  const schedule = applicationScheduleOf(view, projectName);
  return (
    schedule !== undefined &&
    recordOf(view, backupRecords, schedule.name)?.value.pausedMs !== undefined &&
    isRecoveryDue(view)
  );
}

/** Whether services wait for this rescue once the node is removed. A dump needs its service on an empty volume. */
export function isAwaited({ standby, needsContainer }: Rescue): boolean {
  return standby === undefined && !needsContainer;
}

/** Keeps services and jobs off a lost volume. Containers of `run`, and `compose restore`, are there to fill it. */
export function lossTies(view: View, service: ServiceObject, { id, name }: VolumeObject): Tie[] {
  if (
    (service.run !== undefined && !isJobRun(service)) ||
    restoreObstacle(view, { volumeIds: [id], serviceIds: [service.id] }) !== null
  )
    return [];
  const data = { kind: 'volume', name, services: [] } as const;
  const restore = restoreCommandOf(view, data) ?? `flotilla volume restore ${name}`;
  const reason =
    `its volume ${name} was lost with its node; restore it: ${restore}; ` +
    `or, to start with an empty volume: flotilla volume rm ${name}`;
  return [{ nodeIds: [], reason }];
}

/** For data whose node has been removed. */
export function restoreCommandOf(view: View, data: NodeData): string | undefined {
  return (fromBackup(view, data) ?? fromApplication(view, '', data))?.command;
}

/** `name`: of a volume, or of a service with anonymous volumes. */
export function backupScheduleOf(view: View, name: string): RecordObject<BackupRecord> | undefined {
  return recordsOf(view, backupRecords).find(
    ({ value: { plan } }) => plan.source.kind === 'volume' && plan.source.name === name,
  );
}

type ApplicationSource = Extract<BackupRecord['plan']['source'], { readonly kind: 'application' }>;

export function applicationScheduleOf(
  view: View,
  projectName: string | null,
): { readonly name: string; readonly source: ApplicationSource } | undefined {
  for (const {
    key: name,
    value: {
      plan: { source },
    },
  } of recordsOf(view, backupRecords))
    if (source.kind === 'application' && source.name === projectName) return { name, source };
  return undefined;
}

/** The repository of a volume's own schedule, or else that of an application which has the volume. */
export function scheduledRepositoryOf(
  view: View,
  name: string,
): ApplicationSource['repository'] | undefined {
  const source = backupScheduleOf(view, name)?.value.plan.source;
  if (source?.kind === 'volume') return source.repository;
  const volumes = allOf(view, 'volume').filter((one) => one.name === name);
  return [...volumes, ...usersOf(view, { kind: 'volume', name, services: [] })]
    .flatMap((one) => applicationScheduleOf(view, one.projectName) ?? [])
    .at(0)?.source.repository;
}

/** The commands that remove a node and bring its data back. No service starts on an empty volume in between. */
export function rescueHint(view: View, all: readonly Rescue[], removal: string): string {
  const rescues = all.filter((one) => one.standby === undefined);
  const promotions = new Set(all.flatMap((one) => (one.standby === undefined ? [] : one.command)));
  // The other members of a service keep working, and the lost one waits for its data.
  const paused = [...new Set(rescues.flatMap((one) => (one.needsContainer ? [] : one.users)))]
    .filter(
      (one) =>
        one.replicas > 0 && one.run === undefined && !isGlobal(one) && autoscaleOf(one.spec) === null,
    )
    .filter((one) => !hasMembers(view, one));
  const scale = (countOf: (service: ServiceObject) => number): string[] =>
    paused.length === 0
      ? []
      : [
          `flotilla service scale ${paused.map((one) => `${labelOf(view, one)}=${countOf(one)}`).join(' ')}`,
        ];
  const isChained = (one: Rescue): boolean => !one.needsContainer && one.isByHand !== true;
  const byHand = rescues.filter((one) => one.isByHand === true).map((one) => one.command);
  const resume = scale((one) => one.replicas);
  const commands = [
    ...promotions,
    ...scale(() => 0),
    // After a promotion, the node can stay: it has the last writes, should it return.
    ...(rescues.length === 0 ? [] : [removal]),
    ...new Set(rescues.filter(isChained).map((one) => one.command)),
    ...(byHand.length === 0 ? resume : []),
  ];
  const what = all.map((one) => `${dataText(one.data)} from ${one.source}`).join(' and ');
  // The user has to complete these commands, so they can't be part of the chain.
  const later = [
    ...(byHand.length === 0 ? [] : [...new Set(byHand), ...resume]),
    ...rescues.filter((one) => one.needsContainer).map((one) => one.command),
  ];
  const text = [`if the node is lost, restore ${what}: ${commands.join(' && ')}`, ...later].join(
    '; then: ',
  );
  const renewals = rescues.flatMap(({ data }) => renewCommandOf(view, data.name) ?? []);
  return renewals.length === 0
    ? text
    : `${text}; or, if the other replicas can fill an empty volume: ${renewals.join(' && ')}`;
}

function fromStandby(view: View, nodeId: string, data: NodeData): Rescue | null {
  const standby = standbysOf(view).find(
    ({ group }) =>
      group.nodeId === nodeId &&
      dataOfGroup(view, group).some((one) => one.kind === data.kind && one.name === data.name),
  );
  const copy = standby === undefined ? null : copyOf(view, standby);
  if (standby === undefined || copy === null) return null;
  const name = copiedName(view, standby);
  if (name === undefined || uncopiedVolumes(view, standby).some((one) => one.name === data.name))
    return null;
  return {
    data,
    source: `the standby copy on ${copy.node.hostname}`,
    command: `flotilla volume promote ${name}`,
    users: usersOf(view, data),
    needsContainer: false,
    standby: copy.node,
  };
}

function fromBackup(view: View, data: NodeData): Rescue | null {
  const schedule = backupScheduleOf(view, data.name);
  const last = lastBackupOf(view, `volume/${data.name}`, data);
  if (schedule === undefined && last === undefined) return null;
  const source = schedule?.value.plan.source;
  const isDump = source?.kind === 'volume' ? source.command !== undefined : last?.isDump === true;
  return {
    data,
    source: sourceText(schedule?.key),
    command: `flotilla volume restore ${data.name}${isDump ? " --load 'COMMAND THAT READS THE DUMP'" : ''}`,
    users: usersOf(view, data),
    needsContainer: isDump,
  };
}

/** A backup that was made by hand counts if it is of this volume, and not of an earlier one with its name. */
function lastBackupOf(
  view: View,
  key: string,
  { kind, name }: NodeData,
): { readonly isDump?: boolean | undefined } | undefined {
  const last = recordOf(view, lastBackupRecords, key)?.value;
  if (kind !== 'volume') return key.startsWith('application/') ? last : undefined;
  if (last === undefined || !Object.hasOwn(last.origins, name)) return undefined;
  return allOf(view, 'volume').some((one) => one.name === name && one.createdMs <= last.timeMs)
    ? last
    : undefined;
}

function sourceText(schedule: string | undefined): string {
  return schedule === undefined ? 'its last backup' : `the backups of schedule ${schedule}`;
}

function fromApplication(view: View, nodeId: string, data: NodeData): Rescue | null {
  const users = usersOf(view, data);
  const projectName = users
    .map((one) => one.projectName)
    .find(
      (one) =>
        (applicationScheduleOf(view, one) ?? lastBackupOf(view, `application/${one}`, data)) !==
        undefined,
    );
  if (projectName === undefined || users.every((one) => leavesOut(view, one, data))) return null;
  const source = sourceText(applicationScheduleOf(view, projectName)?.name);
  const rescue = { data, source, users, needsContainer: false };
  const newer = [
    ...survivingVolumes(view, nodeId, projectName),
    ...survivingMounts(view, nodeId, projectName),
  ];
  // Whoever has begun a restore of the application wants the older data.
  if (newer.length === 0 || recordOf(view, restoreRecords, projectName) !== null)
    return { ...rescue, command: `flotilla backup restore -p ${projectName}` };
  const { kind, name } = data;
  const [load] = users.flatMap((one) => loadHintOf(declarationOf(view, one, name)) ?? []);
  if (
    kind === 'volume' &&
    // A dump is loaded into a running service, which can't start without its lost paths.
    (load === undefined || users.every((one) => writtenPaths(one.spec).length === 0)) &&
    !users.some((one) => isReplicated(declarationOf(view, one, name))) &&
    !allOf(view, 'volume').some((one) => one.name === name && hasCopies(view, one))
  ) {
    const restore = `flotilla volume restore ${name}`;
    if (load === undefined) return { ...rescue, command: restore };
    // A dump needs its service on an empty volume.
    const counts = users
      .flatMap((one) =>
        one.run === undefined && !hasMembers(view, one) ? `${labelOf(view, one)}=1` : [],
      )
      .join(' ');
    const start = `flotilla volume rm ${name}${counts === '' ? '' : ` && flotilla service scale ${counts}`}`;
    return {
      ...rescue,
      command: `${start} && ${restore} --load ${load}`,
      isByHand: true,
    };
  }
  const command =
    `flotilla backup restore -p ${projectName}-rescue --from ${projectName}, and copy the lost files from ` +
    `that application (a restore of ${projectName} itself would put older data into ${newer.join(', ')})`;
  return { ...rescue, command, isByHand: true };
}

/** The names of the volumes that `compose restore` would replace, although they outlive this node. */
function survivingVolumes(view: View, nodeId: string, projectName: string): string[] {
  const names = servicesOfProject(view, projectName).flatMap((service) =>
    mountedVolumes(view, service).flatMap((volume) => {
      const data = { kind: 'volume', name: volume.name, services: [] } as const;
      if (volume.nodeId === null || !isLocalVolume(volume) || leavesOut(view, service, data)) return [];
      const holder =
        volume.nodeId === nodeId
          ? fromStandby(view, nodeId, data)?.standby
          : get(view, 'node', volume.nodeId);
      return holder?.status === 'ready' ? volume.name : [];
    }),
  );
  return [...new Set(names)].sort();
}

/** Lists the volumes of a service. If each replica has its own, each is listed with that replica's node. */
function mountedVolumes(view: View, service: ServiceObject): VolumeObject[] {
  const own = ownVolumeKeys(view, service).flatMap((key) => memberVolumes(view, service, key));
  return [
    ...volumesOf(view, { volumeIds: Object.values(service.refs.volumes) }),
    ...own.map(({ volume, nodeId }) => ({ ...volume, nodeId })),
  ];
}

/** The same for paths and anonymous volumes. */
function survivingMounts(view: View, nodeId: string, projectName: string): string[] {
  const services = servicesOfProject(view, projectName);
  const texts = locationsOf(view, projectName).flatMap((one) => {
    const service = services.find(({ name }) => name === one.serviceName);
    const data = { kind: one.kind, name: dataName(view, one), services: [] };
    if (one.kind === 'volume' || service === undefined || leavesOut(view, service, data)) return [];
    return one.nodeId !== nodeId && get(view, 'node', one.nodeId)?.status === 'ready'
      ? dataText({ ...data, services: [labelOf(view, service)] })
      : [];
  });
  return [...new Set(texts)].sort();
}

/** Whether the last declaration of a volume has `x-backup: false`. */
export function isVolumeLeftOut(view: View, { projectName, key, labels }: VolumeObject): boolean {
  const declared = revisionsOfProject(view, projectName ?? '').find((one) => key in one.volumes)
    ?.volumes[key];
  return declared === undefined ? leftOutLabel in labels : isLeftOut(declared);
}

/** Whether `x-backup: false` keeps this data of a service out of the backups. */
export function leavesOut(view: View, service: ServiceObject, { kind, name }: NodeData): boolean {
  if (kind === 'path')
    return (service.spec.volumes ?? []).some((one) => one.source === name && isLeftOut(one));
  return isLeftOut(declarationOf(view, service, name));
}

function declarationOf(
  view: View,
  { projectName, refs }: ServiceObject,
  name: string,
): Volume | undefined {
  // A volume that was made of a template has its key.
  const isMade = (key: string): boolean =>
    volumesOfProject(view, projectName).some((one) => one.name === name && one.key === key);
  const [key] =
    Object.entries(refs.volumes).find(([one, id]) =>
      isTemplate(id) ? isMade(one) : get(view, 'volume', id)?.name === name,
    ) ?? [];
  return key === undefined ? undefined : revisionsOfProject(view, projectName)[0]?.volumes[key];
}

export function usersOf(view: View, { kind, name, services }: NodeData): ServiceObject[] {
  if (kind !== 'volume')
    return allOf(view, 'service').filter((one) => services.includes(labelOf(view, one)));
  return allOf(view, 'volume')
    .filter((one) => one.name === name)
    .flatMap((one) => servicesUsing(view, 'volumes', one.id));
}

function labelOf(view: View, { projectName, name }: ServiceObject): string {
  return serviceLabel(view, { projectName, serviceName: name });
}

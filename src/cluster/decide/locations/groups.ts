import { AppError } from '../../../base/app-error.ts';
import { noSuch } from '../../../base/error-fact.ts';
import { volumesSourcesOf } from '../../../model/services/borrowed.ts';
import { type DataGroup, isOldCopy } from '../../../model/data/data-hold.ts';
import type { NodeData } from '../../../model/data/data-record.ts';
import type { ServiceObject, VolumeObject } from '../../../model/objects.ts';
import { filledPathsOf } from '../../lower/project-files.ts';
import { volumeIdsOf } from '../../lower/templates.ts';
import { allOf, get, tasksOfNode, tasksOfService, type View } from '../../state/view.ts';
import { isLeaving } from '../facts.ts';
import { isGlobal, neighboursOf } from '../neighbours.ts';
import { servicesUsing } from '../users.ts';
import { asVersionOf } from '../versions.ts';
import { isLocalVolume } from './mounts.ts';
import { serviceLabel } from './node-data.ts';
import { type Location, locationsOf } from './record.ts';
import { isPathVolume } from '../../../model/data/path-volume.ts';
import {
  pathVolumesNamed,
  projectPathsOf,
  servicesWithPath,
  unmountedProjectPaths,
  volumeWithId,
} from './path-volumes.ts';

type Seed = Pick<DataGroup, 'nodeId' | 'volumeIds' | 'serviceIds'>;

/**
 * All that has to leave a node together with some volumes or services: the services that mount these volumes, their
 * other volumes, their neighbours, and both sides of `volumes_from`.
 */
export function groupOf(view: View, { nodeId, ...seed }: Seed): DataGroup {
  const volumeIds = new Set<string>();
  const services = new Map<string, ServiceObject>();
  const addVolume = (id: string): void => {
    const volume = volumeWithId(view, id);
    if (volumeIds.has(id) || volume?.nodeId !== nodeId || !isPresentAndLocal(volume)) return;
    volumeIds.add(id);
    for (const one of usersOfVolume(view, volume)) services.set(one.id, one);
  };
  for (const one of servicesOf(view, seed)) services.set(one.id, one);
  for (const id of seed.volumeIds) addVolume(id);
  const loans = loansOn(view, nodeId);
  for (const service of services.values()) {
    const serviceIds = loans.filter((pair) => pair.includes(service.id)).flat();
    for (const one of servicesOf(view, { serviceIds })) services.set(one.id, one);
    const tasks = tasksOfService(view, service.id).filter((task) => !isLeaving(task));
    for (const id of Object.values(service.refs.volumes)) addVolume(id);
    for (const { id } of projectPathsOf(view, service)) addVolume(id);
    // A path that nobody has written to yet has to be on one node, too.
    for (const path of filledPathsOf(service.refs))
      for (const one of servicesWithPath(view, service.projectName, path))
        if (!isGlobal(one)) services.set(one.id, one);
    for (const task of tasks)
      for (const { refs } of [service, asVersionOf(service, task)])
        volumeIdsOf(refs, task).forEach(addVolume);
    for (const one of neighboursOf(view, service)) services.set(one.id, one);
  }
  const slots = [...services.values()].flatMap((service) =>
    anonymousOf(view, service).flatMap((one) => (one.nodeId === nodeId ? [slotOf(one)] : [])),
  );
  return {
    nodeId,
    volumeIds: [...volumeIds].sort(),
    slots: slots.sort(),
    serviceIds: [...services.keys()].sort(),
  };
}

export function usersOfVolume(
  view: View,
  { id, name, projectName }: VolumeObject,
): readonly ServiceObject[] {
  return isPathVolume(name)
    ? servicesWithPath(view, projectName ?? '', name)
    : servicesUsing(view, 'volumes', id);
}

/** The IDs of two services for each container on a node that mounts the volumes of another one. */
function loansOn(view: View, nodeId: string): string[][] {
  const tasks = tasksOfNode(view, nodeId).filter((task) => !isLeaving(task));
  return tasks.flatMap((task) => {
    const service = get(view, 'service', task.serviceId);
    const sources = service === undefined ? [] : volumesSourcesOf(asVersionOf(service, task).spec);
    return sources.flatMap(({ kind, name }) => {
      const lender =
        kind === 'service'
          ? tasks.find((one) => one.projectName === task.projectName && one.serviceName === name)
          : (tasks.find((one) => one.containerName === name) ??
            tasks.find((one) => one.containerId.startsWith(name)));
      return lender === undefined ? [] : [[task.serviceId, lender.serviceId]];
    });
  });
}

/** The groups of all volumes on a node, named and anonymous, and of its paths in projects, without old copies. */
export function groupsOnNode(view: View, nodeId: string): DataGroup[] {
  const groups: DataGroup[] = [];
  for (const volume of [...allOf(view, 'volume'), ...unmountedProjectPaths(view, nodeId)])
    if (volume.nodeId === nodeId && isPresentAndLocal(volume) && !isOldCopy(volume))
      if (!groups.some((one) => one.volumeIds.includes(volume.id)))
        groups.push(groupOf(view, { nodeId, volumeIds: [volume.id], serviceIds: [] }));
  for (const service of allOf(view, 'service'))
    if (nodesWithOwnData(view, service).includes(nodeId) && service.desired !== 'removed')
      if (!groups.some((one) => one.serviceIds.includes(service.id)))
        groups.push(groupOf(view, { nodeId, volumeIds: [], serviceIds: [service.id] }));
  return groups;
}

/**
 * The groups of a volume, of a path, or of the anonymous volumes and project paths of a service, which may be on
 * several nodes. None for a volume that no node has yet. Errors: CLUSTER_VOLUME_NOT_FOUND, CLUSTER_MOVE_REFUSED.
 */
export function groupsNamed(view: View, name: string): DataGroup[] {
  const service = allOf(view, 'service').find(
    (one) => serviceLabel(view, { projectName: one.projectName, serviceName: one.name }) === name,
  );
  const nodeIds = new Set(service === undefined ? [] : nodesWithOwnData(view, service));
  const isVolume = allOf(view, 'volume').some((one) => one.name === name && one.desired === 'present');
  if (service !== undefined && nodeIds.size > 0 && !isVolume)
    return [...nodeIds].map((nodeId) =>
      groupOf(view, { nodeId, volumeIds: [], serviceIds: [service.id] }),
    );
  const volume = findVolume(view, name);
  if (!isLocalVolume(volume))
    throw new AppError({
      code: 'CLUSTER_MOVE_REFUSED',
      message: `volume ${name} is on shared storage, so every node has it`,
      hint: 'to move its services, change their constraints or drain their node',
    });
  const { nodeId } = volume;
  return nodeId === null ? [] : [groupOf(view, { nodeId, volumeIds: [volume.id], serviceIds: [] })];
}

/** Errors: CLUSTER_VOLUME_NOT_FOUND. */
export function findVolume(view: View, name: string): VolumeObject {
  const [volume, other] = isPathVolume(name)
    ? pathVolumesNamed(view, name)
    : allOf(view, 'volume').filter((one) => one.name === name && one.desired === 'present');
  if (isPathVolume(name) && (volume === undefined || other !== undefined))
    throw new AppError({
      code: 'CLUSTER_VOLUME_NOT_FOUND',
      message: `${name} is not a path that one application writes to, on one node`,
      hint: pathHint(view, name),
    });
  if (volume !== undefined) return volume;
  throw new AppError({
    code: 'CLUSTER_VOLUME_NOT_FOUND',
    ...noSuch('volume', name),
    hint: 'flotilla volume ls --all-nodes lists the volumes, and flotilla volume kept the kept ones',
  });
}

/** Whether several containers have a volume of their own with this record, as those of a global service do. */
export function hasCopies(view: View, { id, nodeId }: VolumeObject): boolean {
  return allOf(view, 'node').some(
    (node) =>
      node.id !== nodeId &&
      node.data?.some((one) => one.kind === 'volume' && one.source === id) === true,
  );
}

export function dataOfGroup(view: View, group: DataGroup): NodeData[] {
  const anonymous = servicesOf(view, group)
    .filter(({ id }) => group.slots.some((slot) => slot.startsWith(`${id}/`)))
    .map(({ projectName, name }) => serviceLabel(view, { projectName, serviceName: name }));
  return [
    ...volumesOf(view, group).map((one): NodeData => {
      const { name } = one;
      if (!isPathVolume(name)) return { kind: 'volume', name, services: [] };
      const services = usersOfVolume(view, one).map((user) =>
        serviceLabel(view, { ...user, serviceName: user.name }),
      );
      return { kind: 'path', name, services: services.length > 0 ? services : [one.projectName ?? ''] };
    }),
    ...anonymous.map((name): NodeData => ({ kind: 'anonymous', name, services: [name] })),
  ];
}

export function volumesOf(view: View, { volumeIds }: Pick<DataGroup, 'volumeIds'>): VolumeObject[] {
  return volumeIds.flatMap((id) => volumeWithId(view, id) ?? []);
}

export function servicesOf(view: View, { serviceIds }: Pick<DataGroup, 'serviceIds'>): ServiceObject[] {
  return serviceIds
    .flatMap((id) => get(view, 'service', id) ?? [])
    .filter((one) => one.desired !== 'removed');
}

export function slotOf({ source, slot }: Pick<Location, 'source' | 'slot'>): string {
  return `${source}/${slot}`;
}

function nodesWithOwnData(view: View, service: ServiceObject): string[] {
  return [...anonymousOf(view, service), ...projectPathsOf(view, service)].flatMap(
    (one) => one.nodeId ?? [],
  );
}

function anonymousOf(view: View, { id, projectName }: ServiceObject): Location[] {
  return locationsOf(view, projectName).filter((one) => one.kind === 'anonymous' && one.source === id);
}

function isPresentAndLocal(volume: VolumeObject): boolean {
  return volume.desired === 'present' && isLocalVolume(volume);
}

/** `status` shows paths relative to their application, which is seldom the directory of the command. */
function pathHint(view: View, given: string): string {
  const ending = given.slice(given.lastIndexOf('/'));
  const paths = allOf(view, 'node').flatMap(({ data = [] }) => data.map((one) => one.source));
  const similar = [...new Set(paths)].filter((one) => one !== given && one.endsWith(ending));
  return similar.length > 0
    ? `name the whole path, such as ${similar.join(' or ')}`
    : 'name the whole path that a service mounts, as `flotilla node inspect --pretty NODE` lists it';
}

import type { AssignedTask } from '../../model/assignment.ts';
import { copyLabels } from '../../model/data/data-hold.ts';
import type {
  ConfigObject,
  NetworkObject,
  SecretObject,
  ServiceObject,
  VolumeObject,
  PinnedImage,
} from '../../model/objects.ts';
import type { TaskObject } from '../../model/task-object.ts';
import { leftPathsOf } from '../decide/locations/left-paths.ts';
import { versionOf } from '../decide/versions.ts';
import { allOf, get, tasksOfNode, type View } from '../state/view.ts';
import { isTemplate, volumeIdsOf } from '../lower/templates.ts';
import { filledPathsOf } from '../lower/project-files.ts';

/** Without what changes with each address that the manager allocates. */
export function sentNetwork({ blockCursors: _, ...network }: NetworkObject): NetworkObject {
  return { ...network, addressCursor: null, version: 0, updatedMs: 0 };
}

export function assignedTask(view: View, task: TaskObject): AssignedTask {
  const service = get(view, 'service', task.serviceId);
  const project = get(view, 'project', task.projectName);
  const version = service === undefined ? null : versionOf(service, task);
  return {
    task,
    service: {
      id: task.serviceId,
      name: task.serviceName,
      projectName: task.projectName,
      workingDir: project?.workingDir ?? '',
      ...(project?.ownDir === undefined ? {} : { ownDir: project.ownDir }),
      ...(filledPathsOf(version?.refs).length > 0 ? { hasPlacedFiles: true } : {}),
      configFiles: project?.configFiles ?? [],
      ...(service?.run === undefined ? {} : { run: service.run }),
      ...(service?.keepsTemplates === true ? { keepsTemplates: true } : {}),
      ...(service?.formerRoutePorts === undefined ? {} : { formerRoutePorts: service.formerRoutePorts }),
      ...(task.desired === 'removed' && project?.desired === 'present' && service?.run === undefined
        ? { keepsLog: true }
        : {}),
    },
    spec: version?.spec ?? null,
    refs: version?.refs ?? null,
    image: version?.image ?? null,
    secrets: found<SecretObject>(
      Object.values(version?.refs.secrets ?? {}).map((id) => get(view, 'secret', id)),
    ),
    configs: found<ConfigObject>(
      Object.values(version?.refs.configs ?? {}).map((id) => get(view, 'config', id)),
    ),
    isInRotation: task.desired === 'running',
  };
}

/** The images that the tasks of a node were deployed with, by ID. */
export function imagesOfNode(view: View, nodeId: string): ReadonlyMap<string, PinnedImage> {
  return new Map(
    tasksOfNode(view, nodeId).flatMap((task) => {
      const service = get(view, 'service', task.serviceId);
      const image = service === undefined ? null : versionOf(service, task)?.image;
      return image === null || image === undefined ? [] : [[image.id, image] as const];
    }),
  );
}

export function networksOf({ task }: AssignedTask): string[] {
  return task.attachments.map((one) => one.networkId);
}

export function volumesOf({ refs, task }: AssignedTask): string[] {
  // With their templates, which a restore needs.
  return [...new Set([...Object.values(refs?.volumes ?? {}), ...volumeIdsOf(refs, task)])];
}

export function leavingVolumes(view: View, nodeId: string): VolumeObject[] {
  const volumes = allOf(view, 'volume').filter((volume) => isLeavingNode(volume, nodeId));
  return [...volumes, ...leftPathsOf(get(view, 'node', nodeId))];
}

/** A volume to remove that the node has, or may have; or the new name of one that a move or a removal leaves there. */
export function isLeavingNode({ id, desired, nodeId, labels }: VolumeObject, ofNodeId: string): boolean {
  if (nodeId === ofNodeId && (copyLabels.movedTo in labels || copyLabels.removedId in labels))
    return true;
  return desired === 'removed' && !isTemplate(id) && (nodeId === ofNodeId || nodeId === null);
}

/** True if the node would get the same content: a new revision alone is not sent. */
export function isSameTask(a: AssignedTask, b: AssignedTask): boolean {
  return (
    isSameDesired(a.task, b.task) &&
    a.spec === b.spec &&
    a.refs === b.refs &&
    a.image === b.image &&
    a.service.run === b.service.run &&
    a.service.keepsTemplates === b.service.keepsTemplates &&
    a.service.keepsLog === b.service.keepsLog &&
    a.service.formerRoutePorts === b.service.formerRoutePorts &&
    a.isInRotation === b.isInRotation
  );
}

/**
 * An agent does not need its own status reports, except that connections don't wait for a task with an error.
 * Objects are frozen, so the same reference means the same value.
 */
function isSameDesired(a: TaskObject, b: TaskObject): boolean {
  return (
    a === b ||
    (a.id === b.id &&
      a.desired === b.desired &&
      a.status.error?.code === b.status.error?.code &&
      a.restartCount === b.restartCount &&
      a.stopGraceMs === b.stopGraceMs &&
      a.stopSignal === b.stopSignal &&
      a.isDraining === b.isDraining &&
      a.isWithdrawn === b.isWithdrawn &&
      a.isFirstOfVersion === b.isFirstOfVersion &&
      a.rollout?.isSideBySide === b.rollout?.isSideBySide &&
      a.joins === b.joins &&
      a.specHash === b.specHash &&
      // The restart policy only ends an unhealthy container that no update is waiting for.
      (a.rollout?.readyMs === null) === (b.rollout?.readyMs === null) &&
      a.containerName === b.containerName &&
      a.removeVolumes === b.removeVolumes &&
      a.isSoleWriter === b.isSoleWriter &&
      a.awaitsLeader === b.awaitsLeader &&
      a.leaseMs === b.leaseMs &&
      a.hasBackup === b.hasBackup &&
      a.resumesAlone === b.resumesAlone &&
      a.attachments === b.attachments &&
      a.ports === b.ports &&
      a.isAllocated === b.isAllocated)
  );
}

function found<T>(objects: readonly (T | undefined)[]): T[] {
  return objects.filter((object) => object !== undefined);
}

/** Objects are frozen, so identity means equality. */
export function isSameDefinition(a: ServiceObject, b: ServiceObject): boolean {
  return (
    a.spec === b.spec &&
    a.refs === b.refs &&
    a.image === b.image &&
    a.run === b.run &&
    a.keepsTemplates === b.keepsTemplates &&
    a.formerRoutePorts === b.formerRoutePorts &&
    a.previous === b.previous &&
    a.versions === b.versions &&
    a.addresses === b.addresses &&
    (a.replicas === 1) === (b.replicas === 1) &&
    (a.desired === 'removed') === (b.desired === 'removed')
  );
}

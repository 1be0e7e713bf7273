import { isWithin } from '../../../base/absolute-path.ts';
import { cleanPath } from '../../../base/clean-path.ts';
import { sharedLabel } from '../../../model/data/data-record.ts';
import { writesBorrowedVolumes } from '../../../model/services/borrowed.ts';
import type { ServiceVersion, VolumeObject } from '../../../model/objects.ts';
import type { Extensions, Mount, Project, Service } from '../../../model/project.ts';
import type { TaskImage } from '../../../model/task-object.ts';
import { isDeployedMount } from '../../lower/project-files.ts';
import { isVolatile, projectDirsOf, readAlone } from '../../../model/data/mount-kinds.ts';
import { allOf, get, type View } from '../../state/view.ts';

/** Which mounts of a service can have data that only one node has. */

/** A bind mount of a path on the node. */
export type BoundPath = {
  readonly source: string;
  readonly target: string;
  readonly isWritable: boolean;
};

/** Mounts of these types are remote: every node can reach the same files. */
const sharedTypes: ReadonlySet<string> = new Set(['nfs', 'nfs4', 'cifs', 'smb3', 'ceph', 'glusterfs']);

/** Whether the volume's data is on a single node. */
export function isLocalVolume(volume: Pick<VolumeObject, 'options' | 'labels'>): boolean {
  return !sharedTypes.has(volume.options['type'] ?? '') && !isSharedVolume(volume);
}

/** The user says that every node has its device. Without one, it is a directory of one node. */
export function isSharedVolume({ options, labels }: Pick<VolumeObject, 'options' | 'labels'>): boolean {
  return labels[sharedLabel] === 'true' && options['device'] !== undefined;
}

export function isDeclaredShared(declared: Extensions): boolean {
  return declared['x-shared'] === true;
}

/** Without files that travel with the deployment, and paths that every node has. */
export function boundPaths({ spec, refs }: Pick<ServiceVersion, 'spec' | 'refs'>): BoundPath[] {
  return hostPaths((spec.volumes ?? []).filter((one) => !isDeployedMount(refs, one)));
}

/** Writable mounts never travel with the deployment. */
export function writtenPaths(spec: Service): BoundPath[] {
  return hostPaths(spec.volumes ?? []).filter((one) => one.isWritable);
}

function hostPaths(mounts: readonly Mount[]): BoundPath[] {
  return mounts
    .map(readAlone)
    .flatMap(({ kind, ...path }) =>
      kind === 'path' || (kind === 'host' && !isVolatile(path.source)) ? path : [],
    );
}

/**
 * A volume that the image declares is an anonymous one, unless the service mounts something else there. So are those
 * of `volumes_from`, whose names only the node knows.
 */
export function hasAnonymousVolumes(spec: Service, image: TaskImage | undefined): boolean {
  if (writesBorrowedVolumes(spec) || anonymousTargets(spec, image).length > 0) return true;
  // Older nodes don't report the targets.
  if (image?.hasVolumes !== true || image.volumes !== undefined) return false;
  return (spec.volumes ?? []).every((one) => one.read_only === true) && (spec.tmpfs ?? []).length === 0;
}

/** Lists where a container has writable anonymous volumes: from the compose file, and from its image. */
export function anonymousTargets(
  { volumes: mounts = [], tmpfs = [] }: Pick<Service, 'volumes' | 'tmpfs'>,
  image: Pick<TaskImage, 'volumes'> | undefined,
): string[] {
  const own = mounts.flatMap(({ type, source = '', target = '', read_only: isReadOnly }) =>
    type === 'volume' && source === '' && isReadOnly !== true ? cleanPath(target) : [],
  );
  if (image?.volumes === undefined) return own;
  const inMemory = tmpfs.map((one) => one.split(':')[0] ?? '');
  const covered = new Set([...mounts.map((one) => one.target ?? ''), ...inMemory].map(cleanPath));
  return [
    ...own,
    ...image.volumes.map((one) => cleanPath(`/${one}`)).filter((one) => !covered.has(one)),
  ];
}

/** Whether a deployment would create the volume `key` as one empty directory, which can then be given files. */
export function isNewLocalVolume(view: View, project: Project, key: string): boolean {
  const {
    name = `${project.name}_${key}`,
    driver_opts: options,
    external,
  } = project.volumes?.[key] ?? {};
  const isPlain = options === undefined && external !== true && !name.includes('{{');
  return isPlain && !allOf(view, 'volume').some((one) => one.name === name);
}

/** Whether a container that mounts one of these paths sees files of the other. */
export function isOverlapping(a: string, b: string): boolean {
  return isWithin(a, b) || isWithin(b, a);
}

/** Whether a path lies in the directory from which an application was deployed, or in its own directory. */
export function isProjectPath(view: View, projectName: string, path: string): boolean {
  const dirs = projectDirsOf(get(view, 'project', projectName) ?? { workingDir: '' });
  return dirs.some((dir) => isWithin(dir, path));
}

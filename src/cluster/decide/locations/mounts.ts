import { isWithin } from '../../../base/absolute-path.ts';
import { cleanPath } from '../../../base/clean-path.ts';
import { sharedLabel } from '../../../model/data/data-record.ts';
import { writesBorrowedVolumes } from '../../../model/services/borrowed.ts';
import type { ServiceVersion, VolumeObject } from '../../../model/objects.ts';
import type { Extensions, Mount, Service } from '../../../model/project.ts';
import type { TaskImage } from '../../../model/task-object.ts';
import { isDeployedMount } from '../../lower/project-files.ts';
import { isVolatile, projectDirsOf, readAlone } from '../../../model/data/mount-kinds.ts';
import { get, type View } from '../../state/view.ts';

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
  if (writesBorrowedVolumes(spec)) return true;
  const mounts = spec.volumes ?? [];
  const writable = mounts.filter((one) => one.read_only !== true);
  if (writable.some((one) => one.type === 'volume' && (one.source ?? '') === '')) return true;
  if (image?.hasVolumes !== true) return false;
  const inMemory = (spec.tmpfs ?? []).map((one) => one.split(':')[0] ?? '');
  // Older nodes don't report the targets.
  if (image.volumes === undefined) return writable.length + inMemory.length === 0;
  const covered = new Set([...mounts.map((one) => one.target ?? ''), ...inMemory].map(cleanPath));
  return image.volumes.some((target) => !covered.has(cleanPath(`/${target}`)));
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

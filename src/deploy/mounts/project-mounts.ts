import { projectDirOf, readMounts, type ReadMount } from '../../model/data/mount-kinds.ts';
import type { Deployment } from '../../model/deployment.ts';

export type Mounting = Pick<Deployment, 'project' | 'workingDir' | 'checkoutDir' | 'isConfined'>;

/**
 * How the files of a project reach its containers.
 * - `here`: the caller is on the node that deploys, which has the files.
 * - `remote`: the caller has them on another machine, and sends writable paths before the deployment.
 * - `checkout`: a push. Writable paths are part of the revision, so that a rollback brings their files back.
 */
export type Way = 'here' | 'remote' | 'checkout';

export function mountsOf(deployment: Mounting): ReadMount[] {
  return readMounts(deployment.project, projectDirOf(deployment));
}

export function isOfProject({ kind }: ReadMount): boolean {
  return kind === 'source' || kind === 'project-data';
}

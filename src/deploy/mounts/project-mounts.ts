import { relative } from 'node:path';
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

/** A path of the project as its compose file has it: `./conf`. */
export function shownPath({ workingDir }: Pick<Deployment, 'workingDir'>, path: string): string {
  const name = relative(workingDir, path);
  return name === '' ? '.' : name.startsWith('../') || name === '..' ? name : `./${name}`;
}

/** `a, b, c and 4 more`. */
export function firstOf(names: readonly string[]): string {
  const shown = names.slice(0, 5).join(', ');
  return names.length > 5 ? `${shown} and ${names.length - 5} more` : shown;
}

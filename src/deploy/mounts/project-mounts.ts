import { isWithin } from '../../base/absolute-path.ts';
import { projectDirOf, readMounts, type ReadMount, sourcesOf } from '../../model/data/mount-kinds.ts';
import type { Deployment } from '../../model/deployment.ts';
import type { LoadedProject } from '../load-project.ts';

export type Mounting = Pick<
  Deployment,
  'project' | 'workingDir' | 'checkoutDir' | 'isConfined' | 'isRemote'
>;

/**
 * Where the files of a project are.
 * - `here`: the caller is on the node that deploys, which has the files.
 * - `remote`: the caller has them on another machine.
 * - `checkout`: they are those of a pushed commit.
 */
export type Way = 'here' | 'remote' | 'checkout';

export function mountsOf(deployment: Mounting): ReadMount[] {
  return readMounts(deployment.project, projectDirOf(deployment));
}

/** The same, but a path also counts as written if a service writes to it whose profile is not active. */
export function allMountsOf({
  deployment,
  inactiveServices,
}: Pick<LoadedProject, 'deployment' | 'inactiveServices'>): ReadMount[] {
  const { services } = deployment.project;
  return readMounts({ services: { ...inactiveServices, ...services } }, projectDirOf(deployment));
}

export function isOfProject({ kind }: ReadMount): boolean {
  return kind === 'source' || kind === 'project-data';
}

/** Lists the read-only paths that only have written paths below them, each with the outermost of those. */
export function partlyWritten(mounts: readonly ReadMount[]): Map<string, string[]> {
  const written = sourcesOf(
    mounts.filter((one) => one.isWritable),
    'project-data',
  );
  const outermost = written.filter((path) =>
    written.every((one) => one === path || !isWithin(one, path)),
  );
  return new Map(
    sourcesOf(mounts, 'project-data')
      .filter((path) => written.every((one) => !isWithin(one, path)))
      .map((path) => [path, outermost.filter((one) => isWithin(path, one))]),
  );
}

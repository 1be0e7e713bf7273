import { isWithin } from '../../base/absolute-path.ts';
import {
  pathOf,
  projectDirOf,
  readMounts,
  type ReadMount,
  sourcesOf,
} from '../../model/data/mount-kinds.ts';
import type { Deployment } from '../../model/deployment.ts';
import type { LoadedProject } from '../load-project.ts';
import type { Mount } from '../../model/project.ts';
import type { Access } from '../access.ts';
import type { Origin } from '../origin.ts';
import { placeholders } from '../../model/data/sent-files.ts';
import { entriesIn } from '../../os/compose-host.ts';
import { statFileSync } from '../../os/sync-files.ts';

export type Mounting = Pick<
  Deployment,
  'project' | 'workingDir' | 'checkoutDir' | 'isConfined' | 'isRemote'
>;

export type Delivering = {
  readonly loaded: LoadedProject;
  readonly origin: Origin;
  /** The services that are deployed. */
  readonly names: readonly string[];
  readonly access: Access;
  /** The cluster keeps files with their revision, wherever they come from. */
  readonly isPlaced: boolean;
  /** The containers start right after the deployment. */
  readonly isStarted?: boolean;
  /** Nothing is deployed, so nothing is refused. */
  readonly isLenient?: boolean;
};

export function mountsOf(deployment: Mounting): ReadMount[] {
  return readMounts(deployment.project, projectDirOf(deployment));
}

/**
 * The same, but with the services whose profiles are not active, because they may write to a path at any time. A tool
 * or a test that mounts the whole project doesn't turn all of it into data.
 */
export function allMountsOf({
  deployment,
  inactiveServices,
}: Pick<LoadedProject, 'deployment' | 'inactiveServices'>): ReadMount[] {
  const isPart = (mount: Mount): boolean => !isWithin(pathOf(mount) ?? '/', deployment.workingDir);
  const inactive = Object.entries(inactiveServices).map(
    ([name, one]) => [name, { ...one, volumes: (one.volumes ?? []).filter(isPart) }] as const,
  );
  const services = { ...Object.fromEntries(inactive), ...deployment.project.services };
  return readMounts({ services }, projectDirOf(deployment));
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

/** Whether a path is a file, or a directory with more than placeholders somewhere below it. */
export function hasRealFiles(path: string): boolean {
  const found = statFileSync(path);
  if (found?.isDirectory !== true) return found != null;
  return entriesIn(path).some((one) =>
    one.isDirectory() ? hasRealFiles(`${path}/${one.name}`) : !placeholders.has(one.name),
  );
}

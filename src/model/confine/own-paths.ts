import { isWithin, relativePath } from '../../base/absolute-path.ts';
import { cleanPath } from '../../base/clean-path.ts';
import { type ProjectDirs, projectDirOf, readMounts } from '../data/mount-kinds.ts';
import { filledPathOf } from '../data/file-keys.ts';
import type { Deployment } from '../deployment.ts';
import { AppError } from '../../base/app-error.ts';
import { mountName } from '../data/mount-table.ts';

/** These templates can't produce `..`. */
export const plainTemplates: RegExp = /\{\{\s*\.(?:Task\.Slot|Node\.ID)\s*\}\}/g;

/** Whether a mount of this path needs no permit. The node keeps links from leading out: os/paths/own-dir.ts. */
export function isOwnPath(path: string, ownDir: string | undefined): boolean {
  const isPlain = path === cleanPath(path) && !path.replace(plainTemplates, '').includes('{{');
  return ownDir !== undefined && isPlain && isWithin(ownDir, path);
}

/** Where a path of a deployer's project lies on the node. */
export function ownPathOf(path: string, projectDir: string, ownDir: string): string {
  return ownDir + path.slice(projectDir.length);
}

/** What decides where the paths of a project from another machine lie on the nodes. */
export type Places = {
  readonly ownDir: string;
  /** The directories from which the application has been deployed. */
  readonly dirs: readonly string[];
  /**
   * The paths that it has used, with those that it mounts now first. `isOfProject`: the path may be that of a project
   * in a directory which is no longer known.
   */
  readonly used: readonly (Mounted & { readonly isOfProject: boolean })[];
  /** Whether a path that the application hasn't used keeps the place that it has on the caller's machine. */
  readonly stays: (path: string) => boolean;
};

type Mounted = { readonly source: string; readonly target: string };

/**
 * Finds the place of a project's path on the nodes. A path that the application has used stays where it is, from
 * whichever directory it is deployed, and a new one lies in the own directory. `dir`: where the project's directory is
 * then.
 */
export function placeOf(
  mount: Mounted,
  given: ProjectDirs,
  places: Places,
): { path: string; dir: string } {
  const { ownDir, used } = places;
  const { workingDir } = given;
  const own = isWithin(ownDir, workingDir)
    ? workingDir
    : ownPathOf(workingDir, projectDirOf(given), ownDir);
  const relative = relativePath(workingDir, mount.source);
  const choices = [workingDir, ...places.dirs, own].map((dir) => ({
    dir,
    path: cleanPath(`${dir}/${relative}`),
  }));
  const tail = `/${relative.replace(/^(?:\.\.\/)*/, '')}`;
  for (const { source, target, isOfProject } of used) {
    const same = choices.find(({ path }) => path === source);
    if (same !== undefined) return same;
    const isInUnknownDir = isOfProject && choices.every(({ dir }) => !isWithin(dir, source));
    if (!isInUnknownDir || target !== mount.target) continue;
    if (relative === '' && source === ownDir) return { path: source, dir: source };
    if (relative !== '' && source.endsWith(tail))
      return { path: source, dir: source.slice(0, -tail.length) };
  }
  // Paths that lie in each other share their files, so they have to be in one directory.
  for (const { source } of used) {
    const around = choices.find(
      ({ dir, path }) => isWithin(dir, source) && (isWithin(path, source) || isWithin(source, path)),
    );
    if (around !== undefined) return around;
  }
  return places.stays(mount.source)
    ? { path: mount.source, dir: workingDir }
    : { path: cleanPath(`${own}/${relative}`), dir: own };
}

/**
 * Gives the paths of a project that are not copied their places on the nodes. Errors: CLUSTER_DATA_LEFT_BEHIND if two
 * of them would become one.
 */
export function withPlaces<Given extends Deployment>(deployment: Given, places: Places): Given {
  const { project, workingDir, checkoutDir, files } = deployment;
  const projectDir = projectDirOf(deployment);
  if (!isWithin(projectDir, workingDir)) return deployment;
  const mounts = readMounts(project, projectDir).filter(
    ({ kind }) => kind === 'source' || kind === 'project-data',
  );
  const inPlace = mounts.filter((one) => files?.[one.source] === undefined);
  const isUsed = (path = ''): boolean => places.used.some((one) => one.source === path);
  const placeAll = (known: Places): Map<string, ReturnType<typeof placeOf>> => {
    const found = new Map<string, ReturnType<typeof placeOf>>();
    // A path may have several mounts, of which only one is known.
    for (const mount of inPlace)
      if (!isUsed(found.get(mount.source)?.path))
        found.set(mount.source, placeOf(mount, deployment, known));
    return found;
  };
  // One path may reveal a directory that is no longer known, and that the paths in and around it have to share.
  const first = placeAll(places);
  const revealed = [...first].flatMap(([source, one]) => (isWithin(workingDir, source) ? one.dir : []));
  const second = placeAll({ ...places, dirs: [...places.dirs, ...revealed] });
  const placed = new Map([...second, ...[...first].filter(([, one]) => isUsed(one.path))]);
  if ([...placed].every(([source, { path }]) => source === path)) return deployment;
  refuseMerged(placed, workingDir);
  const dirs = [...placed.values()].map((one) => one.dir);
  const dir = dirs.find((one) => !isWithin(places.ownDir, one)) ?? dirs[0] ?? workingDir;
  const place = (path: string): string =>
    placed.get(path)?.path ??
    (mounts.some((one) => one.source === path)
      ? cleanPath(`${dir}/${relativePath(workingDir, path)}`)
      : path);
  const placeKey = (key: string): string => {
    const path = filledPathOf(key) ?? key;
    return place(path) + key.slice(path.length);
  };
  const services = Object.entries(project.services).map(([name, spec]) => {
    const volumes = spec.volumes?.map((one) =>
      one.source === undefined ? one : { ...one, source: place(one.source) },
    );
    return [name, volumes === undefined ? spec : { ...spec, volumes }];
  });
  const below = workingDir.slice(projectDir.length);
  const top =
    checkoutDir !== undefined && below !== '' && dir.endsWith(below) ? dir.slice(0, -below.length) : '';
  return {
    ...deployment,
    project: { ...project, services: Object.fromEntries(services) },
    workingDir: dir,
    ...(checkoutDir !== undefined && { checkoutDir: top === '' ? dir : top }),
    ...(files && {
      files: Object.fromEntries(Object.entries(files).map(([key, one]) => [placeKey(key), one])),
    }),
  };
}

function refuseMerged(placed: ReadonlyMap<string, { readonly path: string }>, workingDir: string): void {
  for (const [path, same] of Map.groupBy(placed, ([, one]) => one.path)) {
    if (same.length === 1) continue;
    throw new AppError({
      code: 'CLUSTER_DATA_LEFT_BEHIND',
      message:
        `${same.map(([source]) => mountName(source, workingDir)).join(' and ')} would both be ${path} on ` +
        'the node',
      hint: 'give the new one another name',
    });
  }
}

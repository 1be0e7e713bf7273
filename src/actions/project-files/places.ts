import { listPathOnNode } from '../../api/nodes.ts';
import { isWithin } from '../../base/absolute-path.ts';
import { isLimited } from '../../model/access/user.ts';
import { isOwnPath, type Places, withPlaces } from '../../model/confine/own-paths.ts';
import { fillKey, hasFilesOf } from '../../model/data/file-keys.ts';
import { pathsOf, projectDirOf, readAlone } from '../../model/data/mount-kinds.ts';
import { placeholders } from '../../model/data/sent-files.ts';
import type { Deployment, PreparedDeployment } from '../../model/deployment.ts';
import type { Caller } from '../caller.ts';
import { ownDirFor, staysInPlace } from '../confine/own-dir.ts';
import type { ManagerContext } from '../context.ts';
import { pathsInPlace } from '../../cluster/lower/project-files.ts';

type Asked = {
  readonly project: string;
  readonly paths: readonly string[];
  readonly isConfined: boolean;
};

/** Maps a project's paths to their places on the nodes, if it comes from another machine, a push or a deployer. */
export async function onItsPlaces<Given extends Deployment>(
  context: ManagerContext,
  deployment: Given,
  caller: Caller,
): Promise<Given & Pick<PreparedDeployment, 'ownDir' | 'hasPlaces'>> {
  const { project, files = {} } = deployment;
  const isConfined = isLimited(caller.user) || deployment.isConfined === true;
  const paths = [...new Set(Object.values(project.services).flatMap(pathsOf))].filter(
    (one) => isWithin(projectDirOf(deployment), one) && files[one] === undefined,
  );
  const places =
    paths.length > 0 && (await placesOf(context, { project: project.name, paths, isConfined }, caller));
  if (!places) return deployment;
  const placed = withPlaces(deployment, places);
  const hasOwn = Object.values(placed.project.services)
    .flatMap(pathsOf)
    .some((one) => isOwnPath(one, places.ownDir));
  return { ...placed, hasPlaces: true, ...(hasOwn && { ownDir: places.ownDir }) };
}

/**
 * Collects what `placeOf` needs to know; null if a node is too old for own directories. `paths`: as the caller has
 * them.
 */
export async function placesOf(
  context: ManagerContext,
  asked: Asked,
  caller: Caller,
): Promise<Places | null> {
  const { queries } = context;
  const { project, paths, isConfined } = asked;
  const ownDir = ownDirFor(context, project);
  if (ownDir === undefined) return null;
  const services = queries.services(project).filter((one) => one.desired !== 'removed');
  const mounted = services.flatMap(({ spec, refs }) =>
    (spec.volumes ?? []).map(readAlone).flatMap(({ kind, source, target, isWritable }) => {
      const isOfProject = hasFilesOf(refs, fillKey(source));
      return kind === 'path' && (isWritable || isOfProject) ? { source, target, isOfProject } : [];
    }),
  );
  const recorded = queries
    .all('node')
    .flatMap(({ data = [] }) => data.filter((one) => one.projectName === project && one.kind === 'path'))
    // After `down`, a directory that has the data itself keeps it.
    .sort(
      (a, b) =>
        Number(paths.includes(b.source)) - Number(paths.includes(a.source)) || b.sinceMs - a.sinceMs,
    )
    .map(({ source, target }) => ({ source, target, isOfProject: services.length === 0 }));
  const revisions = queries.all('revision').filter((one) => one.projectName === project);
  const dirs = [queries.get('project', project), ...revisions].flatMap((one) => one?.workingDir || []);
  const used = [...mounted, ...recorded];
  const unused = paths.filter((path) => used.every((one) => one.source !== path));
  const stays = isConfined
    ? staysInPlace(context, project)
    : await withFilesOnNode(
        context,
        { paths: unused, mounted: pathsInPlace(queries.services(project)) },
        caller,
      );
  return { ownDir, dirs: [...new Set(dirs)], used, stays };
}

/**
 * Returns a test for the paths that the server already has. An admin may have put the data on the server first, at the
 * path that it has on the admin's machine.
 */
async function withFilesOnNode(
  { node }: ManagerContext,
  { paths, mounted }: Readonly<Record<'paths' | 'mounted', readonly string[]>>,
  { nodeId, signal }: Caller,
): Promise<(path: string) => boolean> {
  const found: string[] = [];
  for (const path of paths) {
    const entries = await node(nodeId).call(listPathOnNode, { body: { path } }, signal);
    // Only the node that runs its service may have a path that is mounted read-only.
    if (mounted.includes(path) || entries.some((one) => !placeholders.has(one.name))) found.push(path);
  }
  return (path) => found.some((one) => isWithin(one, path));
}

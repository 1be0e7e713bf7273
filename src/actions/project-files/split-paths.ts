import { isWithin, relativePath } from '../../base/absolute-path.ts';
import { isOverlapping } from '../../cluster/decide/locations/mounts.ts';
import { sourceOfRevision } from '../../cluster/decide/revisions/kept-source.ts';
import { pathsInPlace } from '../../cluster/lower/project-files.ts';
import { revisionsOfProject, servicesOfProject, type View, allOf } from '../../cluster/state/view.ts';
import { pathsOf, type ProjectDirs, projectDirOf } from '../../model/data/mount-kinds.ts';
import type { PreparedDeployment } from '../../model/deployment.ts';
import type { ChangeEvent } from '../../model/progress.ts';

/** A mounted path. `isCopy`: containers get a read-only copy of the project's files instead. */
type MountedPath = { readonly onNode: string; readonly onLaptop: string; readonly isCopy: boolean };

/** Warns of each new path that another application also mounts on the laptop, but not on the node. */
export function* splitPathWarnings(
  view: View,
  { project, loadedFrom, ownDir, files = {} }: PreparedDeployment,
): Generator<ChangeEvent, void, undefined> {
  if (loadedFrom === undefined) return;
  const present = new Set(servicesOfProject(view, project.name).flatMap(({ spec }) => pathsOf(spec)));
  const added = new Set(Object.values(project.services).flatMap(pathsOf)).difference(present);
  if (added.size === 0) return;
  const others = allOf(view, 'project')
    .filter((one) => one.name !== project.name)
    .flatMap((other) => mountedBy(view, other).map((one) => ({ ...one, name: other.name })));
  for (const onNode of added) {
    const own = { onNode, onLaptop: laptopPathOf(onNode, ownDir, loadedFrom), isCopy: onNode in files };
    const other = others.find((one) => isSplit(own, one));
    if (other === undefined) continue;
    yield {
      kind: 'warning',
      code: 'CLI_REMOTE_MOUNT',
      message:
        `${other.name} also mounts ${relativePath(loadedFrom.workingDir, other.onLaptop) || '.'}, but on the server, ` +
        `${project.name} gets a directory of its own. If they should share one, ` +
        (other.isCopy
          ? `let ${other.name} mount ${onNode}`
          : `let ${project.name} mount ${other.onNode}`) +
        ' instead, on the same node',
    };
  }
}

function isSplit(a: MountedPath, b: MountedPath): boolean {
  if (a.isCopy || b.isCopy) return a.isCopy !== b.isCopy && a.onLaptop === b.onLaptop;
  return isOverlapping(a.onLaptop, b.onLaptop) && !isOverlapping(a.onNode, b.onNode);
}

function mountedBy(
  view: View,
  { name, ownDir }: { readonly name: string; readonly ownDir?: string },
): MountedPath[] {
  const services = servicesOfProject(view, name);
  const paths = services.flatMap(({ spec }) => pathsOf(spec));
  const [revision] = revisionsOfProject(view, name);
  const source = paths.length === 0 || revision === undefined ? null : sourceOfRevision(view, revision);
  if (source?.isRemote !== true) return [];
  const inPlace = pathsInPlace(services);
  return paths
    .map((onNode) => ({
      onNode,
      onLaptop: laptopPathOf(onNode, ownDir, source),
      isCopy: !inPlace.includes(onNode),
    }))
    .filter((one) => isWithin(projectDirOf(source), one.onLaptop));
}

function laptopPathOf(path: string, ownDir: string | undefined, dirs: ProjectDirs): string {
  return ownDir !== undefined && isWithin(ownDir, path)
    ? projectDirOf(dirs) + path.slice(ownDir.length)
    : path;
}

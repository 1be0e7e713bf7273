import { isWithin } from '../../../base/absolute-path.ts';
import type { Diagnostic } from '../../../base/diagnostic.ts';
import { select } from '../../../graph/selection.ts';
import type { PreparedDeployment } from '../../../model/deployment.ts';
import type { PathChange } from '../../../model/data/data-record.ts';
import { allOf, get, revisionsOfProject, servicesOfProject, type View } from '../../state/view.ts';
import { isGlobal } from '../neighbours.ts';
import { problem } from '../stack-objects.ts';
import { writtenPaths } from './mounts.ts';
import { serviceLabel } from './node-data.ts';
import { type Location, locationsOf } from './record.ts';

/**
 * The mounts for which a deployment names another path than the one that has the service's data. `./data` does so
 * whenever the file is deployed from another directory.
 */
export function pathChanges(view: View, deployment: PreparedDeployment): PathChange[] {
  const { project, options, workingDir, nodeId, run } = deployment;
  const locations = locationsOf(view, project.name).filter((one) => one.kind === 'path');
  if (locations.length === 0) return [];
  const byService = Map.groupBy(locations, (one) => one.serviceName);
  const deployed = new Map(
    servicesOfProject(view, project.name).flatMap((one) =>
      one.desired === 'removed' ? [] : [[one.name, writtenPaths(one.spec)]],
    ),
  );
  const known = new Set(locations.map((one) => one.source));
  const formerDirs = revisionsOfProject(view, project.name)
    .map((one) => one.workingDir)
    .filter((dir) => dir !== '');
  const { all } = select(project, { services: options.services, withDependencies: !options.noDeps });
  const changes = all.flatMap((name) => {
    const spec = project.services[name];
    if (spec === undefined || (deployed.has(name) && options.noRecreate)) return [];
    const serviceName = (run?.service === name ? run.of : null) ?? name;
    const present = deployed.get(serviceName);
    return writtenPaths(spec).flatMap(({ source, target }) => {
      const own = (byService.get(serviceName) ?? []).filter((one) => one.target === target);
      const mounted = present?.find((one) => one.target === target)?.source;
      const tail = relativePart(workingDir, source);
      // A service that has not run yet, such as a migration, means the data of the others.
      const ofOthers = (): Location[] =>
        known.has(source)
          ? []
          : locations.filter((one) => formerDirs.some((dir) => one.source === dir + tail));
      const isOnDeployer = nodeId !== undefined && isWithin(workingDir, source) && !isGlobal({ spec });
      const candidates = own.length === 0 && isOnDeployer ? ofOthers() : own;
      // After a rollback, the service mounts another path than the one that the file names.
      const meant =
        mounted === undefined || mounted.endsWith(tail)
          ? []
          : own.filter(
              (one) => one.source === source || formerDirs.some((dir) => one.source === dir + tail),
            );
      const left = [candidates, meant].flatMap((some) => leftBehind(some, { mounted, source }));
      return left.map((from) => ({
        serviceName: from.serviceName,
        from: { nodeId: from.nodeId, path: from.source, sinceMs: from.sinceMs },
        to: { nodeId: isOnDeployer ? nodeId : from.nodeId, path: source },
        needsCopy:
          // On a laptop, the project's directory has the code of a second checkout.
          (source !== workingDir || isCluster(view)) &&
          (deployment.versions === undefined
            ? from.source.endsWith(tail) && isUnasked(view, deployment, from.source)
            : isSameInFile(formerDirs, from.source, source)) &&
          // On a laptop, `down` in one checkout and `up` in another is how people switch between them.
          (deployed.get(from.serviceName)?.some((one) => one.source === from.source) === true ||
            meant.includes(from) ||
            isCluster(view)),
      }));
    });
  });
  return [...new Map(changes.map((one) => [JSON.stringify(one), one])).values()];
}

/** The data that a mount has had last, once for each node. `mounted`: its path in the deployed service. */
function leftBehind(
  locations: readonly Location[],
  { mounted, source }: { readonly mounted: string | undefined; readonly source: string },
): Location[] {
  const had = locations.filter((one) => one.source === mounted);
  const candidates = had.length > 0 ? had : locations;
  if (mounted === source || candidates.some((one) => one.source === source)) return [];
  const newest = candidates.toSorted((a, b) => b.sinceMs - a.sinceMs)[0];
  const last = candidates.filter((one) => one.source === newest?.source);
  return [...new Map(last.map((one) => [one.nodeId, one])).values()];
}

/**
 * Whether this path can have been replaced although nobody has edited the file.
 * NOTE: the project's directory alone doesn't tell, because a command for one service changes it for all.
 */
function isUnasked(view: View, { project, workingDir }: PreparedDeployment, path: string): boolean {
  if (workingDir === '') return false;
  return !isWithin(workingDir, path) || get(view, 'project', project.name)?.workingDir !== workingDir;
}

/** For a rollback: whether two paths only differ because their revisions came from different directories. */
function isSameInFile(dirs: readonly string[], a: string, b: string): boolean {
  return dirs.some((one) =>
    dirs.some((other) => one !== other && relativePart(one, a) === relativePart(other, b)),
  );
}

/** Also a cluster of one node, after `swarm init`. */
function isCluster(view: View): boolean {
  const nodes = allOf(view, 'node');
  return nodes.length > 1 || nodes.some((one) => one.address !== null);
}

/** What the file says about a path, without its dots: `/data` for `./data` and for `../data`. */
function relativePart(workingDir: string, path: string): string {
  let common = workingDir;
  while (common !== '' && !isWithin(common, path))
    common = common.slice(0, Math.max(0, common.lastIndexOf('/')));
  return path.slice(common.length);
}

/** Rejects a change of directory that leaves data behind, and warns of all other changes of paths. */
export function checkPathChanges(view: View, deployment: PreparedDeployment): Diagnostic[] {
  return pathChanges(view, deployment).map(({ serviceName, from, to, needsCopy }) => {
    const hostname = (id: string): string => get(view, 'node', id)?.hostname ?? id;
    const on = (id: string): string => (allOf(view, 'node').length > 1 ? ` on ${hostname(id)}` : '');
    const had = `service ${serviceName} has its data in ${from.path}${on(from.nodeId)}`;
    const path = `services.${serviceName}.volumes`;
    const missing = deployment.missingFiles?.find(
      (one) => one.nodeId === from.nodeId && one.path === from.path,
    );
    if (!needsCopy || missing?.names.length === 0)
      return problem({
        severity: 'warning',
        code: 'CLUSTER_DATA_LEFT_BEHIND',
        message: `service ${serviceName} had its data in ${from.path}${on(from.nodeId)}, and gets ${to.path} instead`,
        path,
      });
    const lacks = missing === undefined ? "can't be compared with it" : lackText(missing.names);
    const label = serviceLabel(view, { projectName: deployment.project.name, serviceName });
    const giveUp = isCluster(view)
      ? `remove ${label}, then: flotilla node update --forget-data ${from.path} ${hostname(from.nodeId)}`
      : `first: flotilla compose down ${serviceName}`;
    const keep =
      deployment.versions === undefined
        ? `write ${from.path} in the file`
        : 'deploy the former version from the present directory';
    return problem({
      code: 'CLUSTER_DATA_LEFT_BEHIND',
      message: `${had}, but would get ${to.path}${on(to.nodeId)}, which ${lacks}`,
      hint:
        `${keep}, or stop the service, set aside any files in ${to.path} and copy the data; ` +
        `to start without it, ${giveUp}`,
      path,
    });
  });
}

function lackText(names: readonly string[]): string {
  if (names.includes('.')) return 'is missing or older';
  return `lacks the latest ${names.slice(0, 3).join(', ')}${names.length > 3 ? ' and more' : ''}`;
}

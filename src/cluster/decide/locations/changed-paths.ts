import type { Diagnostic } from '../../../base/diagnostic.ts';
import { select } from '../../../graph/selection.ts';
import type { PreparedDeployment } from '../../../model/deployment.ts';
import type { PathChange } from '../../../model/data-record.ts';
import type { Service } from '../../../model/project.ts';
import { allOf, get, servicesOfProject, type View } from '../../state/view.ts';
import { isGlobal } from '../neighbours.ts';
import { problem } from '../stack-objects.ts';
import { isWithin, writtenPaths } from './mounts.ts';
import { serviceLabel } from './node-data.ts';
import { type Location, locationsOf } from './record.ts';

/**
 * The mounts for which a deployment names another path than the one that has the service's data. `./data` does so
 * whenever the file is deployed from another directory.
 */
export function pathChanges(view: View, deployment: PreparedDeployment): PathChange[] {
  const { project, options, workingDir, nodeId } = deployment;
  const locations = locationsOf(view, project.name).filter((one) => one.kind === 'path');
  if (locations.length === 0) return [];
  const byService = Map.groupBy(locations, (one) => one.serviceName);
  const services = new Map(
    servicesOfProject(view, project.name).flatMap((one) =>
      one.desired === 'removed' ? [] : [[one.name, one]],
    ),
  );
  const { all } = select(project, { services: options.services, withDependencies: !options.noDeps });
  return all.flatMap((serviceName) => {
    const [spec, existing] = [project.services[serviceName], services.get(serviceName)];
    if (spec === undefined || (existing !== undefined && options.noRecreate)) return [];
    return writtenPaths(spec).flatMap(({ source, target }) =>
      leftBehind(byService.get(serviceName) ?? [], existing?.spec, { source, target }).map((from) => {
        const isOnDeployer = nodeId !== undefined && isWithin(workingDir, source) && !isGlobal({ spec });
        return {
          serviceName,
          from: { nodeId: from.nodeId, path: from.source, sinceMs: from.sinceMs },
          to: { nodeId: isOnDeployer ? nodeId : from.nodeId, path: source },
          needsCopy:
            isUnasked(view, deployment, existing !== undefined) &&
            isSameRelative(workingDir, from.source, source),
        };
      }),
    );
  });
}

/** One location for each node. `present`: the deployed definition, if the service exists. */
function leftBehind(
  own: readonly Location[],
  present: Service | undefined,
  { source, target }: { readonly source: string; readonly target: string },
): Location[] {
  const atTarget = own.filter((one) => one.target === target);
  const mounted =
    present === undefined ? undefined : writtenPaths(present).find((one) => one.target === target);
  const had = atTarget.filter((one) => one.source === mounted?.source);
  const candidates = had.length > 0 ? had : atTarget;
  if (mounted?.source === source || candidates.some((one) => one.source === source)) return [];
  const newest = candidates.toSorted((a, b) => b.sinceMs - a.sinceMs)[0];
  const last = candidates.filter((one) => one.source === newest?.source);
  return [...new Map(last.map((one) => [one.nodeId, one])).values()];
}

/** Whether the path can have changed although nobody has edited the file. */
function isUnasked(
  view: View,
  { project, workingDir, versions }: PreparedDeployment,
  isDeployed: boolean,
): boolean {
  if (versions !== undefined || workingDir === '') return false;
  if (isDeployed) return get(view, 'project', project.name)?.workingDir !== workingDir;
  // On a laptop, `down` in one checkout and `up` in another is how people switch between them.
  return isCluster(view);
}

/** Also a cluster of one node, after `swarm init`. */
function isCluster(view: View): boolean {
  const nodes = allOf(view, 'node');
  return nodes.length > 1 || nodes.some((one) => one.address !== null);
}

/** Whether `from` ends with what the file says about `to`: `data` for `./data` and for `../data`. */
function isSameRelative(workingDir: string, from: string, to: string): boolean {
  let common = workingDir;
  while (common !== '' && !isWithin(common, to))
    common = common.slice(0, Math.max(0, common.lastIndexOf('/')));
  return from.endsWith(to.slice(common.length));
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
    return problem({
      code: 'CLUSTER_DATA_LEFT_BEHIND',
      message: `${had}, but would get ${to.path}${on(to.nodeId)}, which ${lacks}`,
      hint: `write ${from.path} in the file, or stop the service and copy the data; to start without it, ${giveUp}`,
      path,
    });
  });
}

function lackText(names: readonly string[]): string {
  if (names.includes('.')) return 'is missing or older';
  return `lacks the latest ${names.slice(0, 3).join(', ')}${names.length > 3 ? ' and more' : ''}`;
}

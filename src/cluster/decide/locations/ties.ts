import type { ServiceObject, VolumeObject } from '../../../model/objects.ts';
import { allOf, get, servicesOfProject, tasksOfService, type View } from '../../state/view.ts';
import { isGlobal } from '../neighbours.ts';
import type { Tie } from '../schedule/types.ts';
import { type BoundPath, boundPaths, isLocalVolume, isOverlapping, isProjectPath } from './mounts.ts';
import { type Location, ownerName } from './record.ts';
import { importNodeOf, projectNodeOf, savedNodesOf } from './restoring.ts';
import { filledPathsOf } from '../../lower/project-files.ts';
import { isLeaving } from '../facts.ts';
import { unmetConstraint } from '../schedule/filters.ts';

/**
 * `required`: the container doesn't start anywhere else. `preferred`: it only starts elsewhere if its own requirements
 * rule these nodes out.
 */
export type DataTies = { readonly required: readonly Tie[]; readonly preferred: readonly Tie[] };

/**
 * The nodes on which a slot of a service finds its paths and anonymous volumes. In: the locations of the
 * application's data. Returns a function, because a service can have thousands of slots.
 */
export function dataTiesOf(
  view: View,
  service: ServiceObject,
  locations: readonly Location[],
): (slot: number) => DataTies {
  // Each container of a global service has the data of its own node.
  if (isGlobal(service)) return () => ({ required: [], preferred: [] });
  const nodeId = importNodeOf(view, service.projectName);
  if (nodeId !== undefined)
    return () => ({ required: [tieOf(view, 'Docker has run it', [{ nodeId }])], preferred: [] });
  const name = ownerName(service);
  const own = locations.filter((one) => one.serviceName === name);
  const bySlot = Map.groupBy(service.run === undefined ? own : [], (one) => one.slot);
  const paths = boundPaths(service).map((path) => ({
    path,
    otherwise: newcomerTies(view, service, path, locations),
  }));
  const savedNodes = savedNodesOf(view, service.projectName, service.name);
  return (slot) => {
    const had = bySlot.get(slot) ?? [];
    const anonymous = had.filter((one) => one.kind === 'anonymous');
    const ties = paths.map(({ path, otherwise }): DataTies => {
      const found = seenThrough(path, had);
      if (found.length > 0) return { required: [pathTie(view, path.source, found)], preferred: [] };
      const isFree = otherwise.required.length + otherwise.preferred.length === 0;
      // The file names another path: if the files were moved there, then on the node that had them.
      const former = had.filter((one) => one.kind === 'path' && one.target === path.target).slice(-1);
      return isFree
        ? { required: [], preferred: former.map((one) => pathTie(view, one.source, [one])) }
        : otherwise;
    });
    const preferred = ties.flatMap((one) => one.preferred);
    const saved = preferred.length > 0 ? [] : available(view, [savedNodes.get(slot) ?? '']);
    return {
      required: [
        ...(anonymous.length === 0 ? [] : [tieOf(view, 'its anonymous volumes are', anonymous)]),
        ...ties.flatMap((one) => one.required),
      ],
      preferred: saved.length > 0 ? [tieOf(view, 'its backup was made', saved)] : preferred,
    };
  };
}

/** For a slot that has not had this path yet. */
function newcomerTies(
  view: View,
  service: ServiceObject,
  path: BoundPath,
  locations: readonly Location[],
): DataTies {
  const name = ownerName(service);
  const own = seenThrough(
    path,
    locations.filter((one) => one.serviceName === name),
  );
  const isSpread =
    service.run === undefined && (asksToSpread(service) || /\{\{\s*\.(Task|Node)\./.test(path.source));
  // Replicas that have the path on several nodes don't share its files, so another one needs none of them.
  const isShared = service.run !== undefined || new Set(own.map((one) => one.nodeId)).size === 1;
  if (own.length > 0 && isShared && !isSpread)
    return { required: [pathTie(view, path.source, own)], preferred: [] };
  const others = seenThrough(
    path,
    locations.filter((one) => one.serviceName !== name),
  );
  const nodeId = projectNodeOf(view, service.projectName);
  if (nodeId !== undefined && isProjectPath(view, service.projectName, path.source)) {
    const found = own.length > 0 ? own : others;
    const tie =
      found.length > 0
        ? pathTie(view, path.source, found)
        : newPathTie(view, service, path, { projectNodeId: nodeId, locations });
    return { required: [tie], preferred: [] };
  }
  // A one-off container is often bound to the node that got the command, which must not overrule the data.
  if (service.run !== undefined && others.length > 0)
    return { required: [pathTie(view, path.source, others)], preferred: [] };
  // No container has written to these files, so none waits for their node.
  const holders = available(view, service.nodesWithFiles ?? []);
  if (holders.length > 0 && own.length === 0 && others.every((one) => one.source !== path.source))
    return { required: [], preferred: [pathTie(view, path.source, holders)] };
  const isFree = others.length === 0 || own.length > 0 || isSpread;
  return { required: [], preferred: isFree ? [] : [pathTie(view, path.source, others)] };
}

/**
 * Chooses the node for a path of the project that has no data yet. By default, that is the node that has deployed it.
 * If the revision has the files, the path follows the data and the constraints of `linkedServices`.
 */
function newPathTie(
  view: View,
  service: ServiceObject,
  { source }: BoundPath,
  {
    projectNodeId,
    locations,
  }: { readonly projectNodeId: string; readonly locations: readonly Location[] },
): Tie {
  if (!filledPathsOf(service.refs).includes(source)) {
    if (get(view, 'node', projectNodeId) !== undefined)
      return pathTie(view, source, [{ nodeId: projectNodeId }]);
    const reason =
      `its files in ${source} were in the project's directory on a removed node; deploy the project again, ` +
      `or restore it: flotilla backup restore -p ${service.projectName}`;
    return { nodeIds: [], reason };
  }
  const sharers = linkedServices(view, service);
  const constraints = sharers.flatMap(({ spec }) => spec.deploy?.placement?.constraints ?? []);
  const fitting = allOf(view, 'node').filter((one) => unmetConstraint(constraints, one) === undefined);
  const placed = sharers.flatMap(({ id }) => tasksOfService(view, id).filter((one) => !isLeaving(one)));
  const [first] = available(
    view,
    fitting.map((one) => one.id),
  );
  const withData = new Set(nodesWithDataOf(view, service, locations));
  const chosen =
    (withData.has(projectNodeId) ? undefined : fitting.find(({ id }) => withData.has(id))) ??
    fitting.find(({ id }) => id === projectNodeId) ??
    fitting.find(({ id }) => placed.some((one) => one.nodeId === id));
  const nodeId = chosen?.id ?? first?.nodeId ?? projectNodeId;
  return tieOf(view, `its path ${source} is going to be`, [{ nodeId }]);
}

/** The nodes that have data of a service, or of those that have to run beside it. */
export function nodesWithDataOf(
  view: View,
  service: ServiceObject,
  locations: readonly Location[],
): string[] {
  const sharers = linkedServices(view, service);
  const names = new Set(sharers.map(ownerName));
  return [
    ...locations.flatMap((one) => (names.has(one.serviceName) ? one.nodeId : [])),
    ...sharers.flatMap((one) => localVolumesOf(view, one).flatMap(({ nodeId }) => nodeId ?? [])),
  ];
}

/** The service, and all that share a volume or a path of the project with it, also by way of others. */
export function linkedServices(view: View, service: ServiceObject): ServiceObject[] {
  const { projectName } = service;
  const all = servicesOfProject(view, projectName).filter(
    (one) => one.desired !== 'removed' && !isGlobal(one),
  );
  const linked = new Map([[service.id, service]]);
  for (const one of linked.values()) {
    const paths = boundPaths(one).filter(({ source }) => isProjectPath(view, projectName, source));
    const volumeIds = localVolumesOf(view, one).map(({ id }) => id);
    const isSharing = (other: ServiceObject): boolean =>
      boundPaths(other).some(({ source }) => paths.some((path) => isOverlapping(path.source, source))) ||
      Object.values(other.refs.volumes).some((id) => volumeIds.includes(id));
    for (const other of all) if (!linked.has(other.id) && isSharing(other)) linked.set(other.id, other);
  }
  return [...linked.values()];
}

function localVolumesOf(view: View, { refs }: ServiceObject): VolumeObject[] {
  return Object.values(refs.volumes)
    .flatMap((id) => get(view, 'volume', id) ?? [])
    .filter(isLocalVolume);
}

/** Those of these nodes that take containers now. */
function available(view: View, nodeIds: readonly string[]): Pick<Location, 'nodeId'>[] {
  return nodeIds.flatMap((nodeId) => {
    const { status, availability, shutdown } = get(view, 'node', nodeId) ?? {};
    return status === 'ready' && availability === 'active' && shutdown === undefined ? { nodeId } : [];
  });
}

/** The file wants the replicas on different nodes. */
function asksToSpread({ spec, replicas }: ServiceObject): boolean {
  const { max_replicas_per_node: most = 0, preferences = [] } = spec.deploy?.placement ?? {};
  const hasHostPort = (spec.ports ?? []).some(
    (one) => one.mode === 'host' && one.published !== undefined,
  );
  return replicas > 1 && (most > 0 || preferences.length > 0 || hasHostPort);
}

/** The locations of this very path; if there are none, those of paths above and below it. */
function seenThrough({ source }: BoundPath, locations: readonly Location[]): Location[] {
  const related = locations.filter((one) => one.kind === 'path' && isOverlapping(one.source, source));
  const same = related.filter((one) => one.source === source);
  return same.length > 0 ? same : related;
}

function pathTie(view: View, path: string, found: readonly Pick<Location, 'nodeId'>[]): Tie {
  return tieOf(view, `its files in ${path} are`, found);
}

function tieOf(view: View, what: string, found: readonly Pick<Location, 'nodeId'>[]): Tie {
  const nodeIds = [...new Set(found.map((one) => one.nodeId))];
  const names = nodeIds.map((id) => get(view, 'node', id)?.hostname ?? id);
  return { nodeIds, reason: `${what} on ${names.join(' and ')}` };
}

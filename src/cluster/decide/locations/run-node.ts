import type { Deployment } from '../../../model/deployment.ts';
import type { ServiceObject, VolumeObject } from '../../../model/objects.ts';
import type { Service } from '../../../model/project.ts';
import { allOf, get, type View } from '../../state/view.ts';
import { isGlobal } from '../neighbours.ts';
import { unmetConstraint } from '../schedule/filters.ts';
import { servicesUsing } from '../users.ts';
import { volumeKeysOf } from '../stack-refs.ts';
import { boundPaths, isLocalVolume, isOverlapping } from './mounts.ts';
import { locationsOf } from './record.ts';

const noRefs = { networks: {}, volumes: {}, secrets: {}, configs: {} };

/**
 * The node for a container of `run` or `compose run`: `ownId`, unless it mounts a volume or a path of its application
 * that only other nodes have.
 */
export function nodeOfRun(
  view: View,
  {
    project,
    run,
  }: Pick<Deployment, 'project'> & { readonly run?: { readonly service: string } | undefined },
  ownId: string,
): string {
  const spec = project.services[run?.service ?? ''];
  if (spec === undefined || view.tables.node.size < 2) return ownId;
  const names = volumeKeysOf(spec).map((key) => project.volumes?.[key]?.name ?? key);
  const volume = allOf(view, 'volume').find(
    (one) =>
      names.includes(one.name) && one.desired === 'present' && one.nodeId !== null && isLocalVolume(one),
  );
  if (volume?.nodeId != null) {
    // A node that a global service has left only has an old copy.
    const specs = [spec, ...usersOf(view, volume).map((one) => one.spec)];
    const fitting = nodesForRun(view, volume).filter((id) => isAllowedOn(view, id, specs));
    return fitting.includes(ownId) ? ownId : (fitting[0] ?? volume.nodeId);
  }
  const paths = boundPaths({ spec, refs: noRefs });
  const nodeIds = locationsOf(view, project.name)
    .filter(
      (one) => one.kind === 'path' && paths.some(({ source }) => isOverlapping(source, one.source)),
    )
    .map((one) => one.nodeId);
  return nodeIds.includes(ownId) ? ownId : (nodeIds[0] ?? ownId);
}

/** Lists the nodes on which a one-off container may use a volume. Copies only count if all its users are global. */
export function nodesForRun(view: View, volume: VolumeObject): string[] {
  const users = usersOf(view, volume);
  const all = nodesWithVolume(view, volume);
  return users.length > 0 && users.every(isGlobal) ? all : all.slice(0, 1);
}

/** Lists the node of a volume, and then the nodes on which a service has a copy of that volume. */
export function nodesWithVolume(view: View, { id, nodeId, projectName }: VolumeObject): string[] {
  const copies = locationsOf(view, projectName ?? '').filter(
    (one) => one.kind === 'volume' && one.source === id,
  );
  return [...(nodeId === null ? [] : [nodeId]), ...copies.map((one) => one.nodeId)];
}

function usersOf(view: View, volume: VolumeObject): ServiceObject[] {
  return servicesUsing(view, 'volumes', volume.id).filter((one) => one.run === undefined);
}

/** Whether a node meets the constraints of all these services. */
function isAllowedOn(view: View, nodeId: string, specs: readonly Service[]): boolean {
  const node = get(view, 'node', nodeId);
  const constraints = specs.flatMap((one) => one.deploy?.placement.constraints ?? []);
  return node !== undefined && unmetConstraint(constraints, node) === undefined;
}

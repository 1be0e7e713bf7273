import { AppError } from '../../../base/app-error.ts';
import { sha256Hex } from '../../../base/sha256.ts';
import {
  copyLabels,
  type DataGroup,
  type DataMove,
  type LeftVolume,
} from '../../../model/data/data-hold.ts';
import { type DataRecord, dataText } from '../../../model/data/data-record.ts';
import type { NodeObject, ServiceObject, VolumeObject } from '../../../model/objects.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import type { Change } from '../../../model/transaction.ts';
import { noUse } from '../../state/node-use.ts';
import { allOf, get, tasksOfService, type View } from '../../state/view.ts';
import { converge } from '../converge.ts';
import { Draft, type IdGenerator, patch, put, unstored } from '../draft.ts';
import { resultOf, staysEnded } from '../ended-tasks.ts';
import { isCurrent, isLeaving } from '../facts.ts';
import { isGlobal } from '../neighbours.ts';
import { unmetConstraint } from '../schedule/filters.ts';
import { stableText } from '../stable-text.ts';
import { endOf } from '../task-history.ts';
import { isPaused } from '../update.ts';
import { dataOfGroup, groupOf, hasCopies, servicesOf, slotOf, volumesOf } from './groups.ts';
import { withLeftPaths } from './left-paths.ts';
import { boundPaths, isOverlapping } from './mounts.ts';
import { serviceLabel } from './node-data.ts';
import { locationsOf, recordOf } from './record.ts';
import { restoreObstacle } from './restoring.ts';
import { rollbackCommand } from '../updates/update-text.ts';
import { recordedOwner } from '../../../model/access/ownership.ts';
import { isPathVolume } from '../../../model/data/path-volume.ts';
import { isWithin } from '../../../base/absolute-path.ts';
import { shellWord } from '../../../base/shell-word.ts';
import { isSystemPath } from '../../../model/data/system-paths.ts';
import type { Feature } from '../../../model/node-features.ts';
import { nodeGap } from '../../../model/node-version.ts';

/**
 * The move of a group to a node; without one, to the least busy node that can run its services.
 * Errors: CLUSTER_MOVE_REFUSED.
 */
export function planMove(view: View, group: DataGroup, to: NodeObject | null): DataMove {
  const data = dataOfGroup(view, group);
  const refuse = ({ reason, hint }: Obstacle, where = ''): AppError =>
    new AppError({
      code: 'CLUSTER_MOVE_REFUSED',
      message: `${data.map(dataText).join(', ')} can't move${where}: ${reason}`,
      hint,
    });
  const own = ownObstacle(view, group);
  if (own !== null) throw refuse(own);
  const reasons: string[] = [];
  for (const node of to === null ? othersByLoad(view, group) : [to]) {
    const obstacle = obstacleOn(view, group, node);
    if (obstacle === null) return { group, data, toNodeId: node.id };
    if (to !== null) throw refuse(obstacle, ` to ${node.hostname}`);
    reasons.push(`${node.hostname}: ${obstacle.reason}`);
  }
  throw refuse({ reason: reasons.join('; ') || 'there is no other node', hint: 'flotilla node ls' });
}

/** The other nodes, the least busy one first. */
export function othersByLoad(view: View, { nodeId }: DataGroup): NodeObject[] {
  const load = ({ id }: NodeObject): number => (view.nodeUse.get(id) ?? noUse).tasks;
  return allOf(view, 'node')
    .filter((one) => one.id !== nodeId)
    .sort((a, b) => load(a) - load(b));
}

export type Obstacle = { readonly reason: string; readonly hint: string };

/** What keeps a group on its node, wherever it would go. */
function ownObstacle(view: View, group: DataGroup): Obstacle | null {
  const paused = servicesOf(view, group).flatMap((one) => pauseObstacle(view, one) ?? []);
  return lastingObstacle(view, group) ?? restoreObstacle(view, group) ?? paused[0] ?? null;
}

/** The same without a restore or a paused update. */
export function lastingObstacle(view: View, group: DataGroup): Obstacle | null {
  const from = get(view, 'node', group.nodeId);
  if (from?.status !== 'ready')
    return {
      reason: `its node ${from?.hostname ?? group.nodeId} is down`,
      hint: 'start that node, or restore a backup: see docs/recovery.md',
    };
  const mounted = volumesOf(view, group).find((one) => Object.keys(one.options).length > 0);
  if (mounted !== undefined)
    return {
      reason: `volume ${mounted.name} mounts ${mounted.options['device'] ?? 'a device'} of its node`,
      hint: 'only volumes without driver_opts are moved: see "Bind mounts" in docs/data.md',
    };
  const copied = volumesOf(view, group).find((one) => hasCopies(view, one) || one.id.includes(from.id));
  if (copied !== undefined)
    return {
      reason: `each node has its own volume ${copied.name}`,
      hint: 'see "Limits" in docs/data.md',
    };
  const paths = pathsIn(view, group);
  const ofOther = (from.data ?? []).find((one) =>
    paths.some(
      ({ name, projectName }) =>
        one.projectName !== projectName && !isSystemPath(one.source) && isOverlapping(one.source, name),
    ),
  );
  if (ofOther !== undefined)
    return {
      reason: `another application writes to ${ofOther.source}, too`,
      hint: `if that has ended: flotilla node update --forget-data ${shellWord(ofOther.source)} ${from.hostname}`,
    };
  const obstacles = servicesOf(view, group).flatMap(
    (one) => serviceObstacle(view, one, { from, paths }) ?? [],
  );
  return obstacles[0] ?? pathVersionObstacle(view, group, from);
}

function pathsIn(view: View, group: DataGroup): VolumeObject[] {
  return volumesOf(view, group).filter((one) => isPathVolume(one.name));
}

function pathVersionObstacle(view: View, group: DataGroup, node: NodeObject): Obstacle | null {
  return pathsIn(view, group).length > 0 ? versionObstacle(node, 'pathMoves') : null;
}

export function versionObstacle(node: NodeObject, feature: Feature): Obstacle | null {
  const gap = nodeGap(node, feature);
  return gap && { reason: gap.message, hint: gap.hint };
}

/** `paths`: those that move with it. */
function serviceObstacle(
  view: View,
  service: ServiceObject,
  { from, paths }: { readonly from: NodeObject; readonly paths: readonly VolumeObject[] },
): Obstacle | null {
  const name = labelOf(view, service);
  if (isGlobal(service))
    return {
      reason: `${name} is global, and has its own data on each node`,
      hint: 'nothing has to move',
    };
  if (service.run !== undefined)
    return {
      reason: `the container ${name} of \`run\` has to be on the same node, and stays where it is`,
      hint: `remove it first: flotilla rm -f ${name}`,
    };
  const written = locationsOf(view, service.projectName).filter(
    (one) =>
      one.kind === 'path' &&
      one.nodeId === from.id &&
      !paths.some(({ name }) => isWithin(name, one.source)),
  );
  const path = boundPaths(service).find(
    (one) =>
      !paths.some(({ name }) => name === one.source) &&
      written.some(({ source }) => isOverlapping(source, one.source)),
  );
  if (path !== undefined)
    return {
      reason: `${name} also needs ${path.source} on ${from.hostname}, which does not move with it`,
      hint: 'see "Bind mounts" in docs/data.md',
    };
  return null;
}

function pauseObstacle(view: View, service: ServiceObject): Obstacle | null {
  const name = labelOf(view, service);
  const isBehind = (task: TaskObject): boolean => !isLeaving(task) && !isCurrent(task, service);
  return isPaused(service) && tasksOfService(view, service.id).some(isBehind)
    ? {
        reason: `the update of ${name} is paused, and its new containers would get the version that failed`,
        hint: `deploy a version that works, or: ${rollbackCommand(view, service)}`,
      }
    : null;
}

/** The part of `obstacleOn` that is quick to check: the node's state and version, and the services' constraints. */
export function evidentObstacleOn(view: View, group: DataGroup, to: NodeObject): Obstacle | null {
  if (to.status !== 'ready') return { reason: 'it is down', hint: 'flotilla node ls' };
  if (to.availability !== 'active')
    return {
      reason: `its availability is ${to.availability}`,
      hint: `flotilla node update --availability active ${to.hostname}`,
    };
  const outdated = pathVersionObstacle(view, group, to);
  if (outdated !== null) return outdated;
  for (const service of servicesOf(view, group)) {
    const unmet = unmetConstraint(service.spec.deploy?.placement?.constraints ?? [], to);
    if (unmet !== undefined)
      return {
        reason: `it does not satisfy ${unmet} of ${labelOf(view, service)}`,
        hint: "change the constraint or the node's labels first",
      };
  }
  return null;
}

export function obstacleOn(view: View, group: DataGroup, to: NodeObject): Obstacle | null {
  const evident = evidentObstacleOn(view, group, to);
  if (evident !== null) return evident;
  // The scheduler knows all other reasons.
  let count = 0;
  const next = (): string => `trial${(count += 1)}`;
  const ids = { id: next, containerId: next };
  const draft = new Draft(view, view.timeMs);
  draft.apply(handOver(view, { group, to, copies: [] }, ids));
  converge(draft, [], ids);
  const moved = new Set(tasksOfGroup(view, group).map((task) => `${task.serviceId}/${task.slot}`));
  const error = servicesOf(view, group)
    .flatMap(({ id }) => tasksOfService(draft.view, id))
    .filter((task) => task.nodeId === null && moved.has(`${task.serviceId}/${task.slot}`))
    .find((task) => task.status.error?.code === 'CLUSTER_NO_NODE')?.status.error;
  return error == null ? null : { reason: error.message, hint: error.hint ?? 'flotilla node ls' };
}

/**
 * Makes the copy on the other node the one that counts, and replaces the containers. The former node keeps its volumes
 * under other names. In: a move whose containers have stopped, and whose copy is complete and durable.
 * Errors: CLUSTER_MOVE_REFUSED if the move is no longer the one that was planned.
 */
export function decideMove(
  view: View,
  { move, left }: { readonly move: DataMove; readonly left: readonly LeftVolume[] },
  ids: IdGenerator,
): Change[] {
  const group = groupOf(view, move.group);
  const to = get(view, 'node', move.toNodeId);
  const dataOf = ({ volumeIds, slots }: DataGroup): string => stableText([volumeIds, slots]);
  if (to === undefined || dataOf(group) !== dataOf(move.group))
    throw new AppError({
      code: 'CLUSTER_MOVE_REFUSED',
      message: 'another command has changed the services or nodes during the move, so nothing was moved',
      hint: 'run the command again',
    });
  planMove(view, group, to);
  return handOver(view, { group, to, copies: leftCopies(view, { group, to, left }, ids) }, ids);
}

/** The records under whose names the former node keeps its volumes. */
export function leftCopies(
  view: View,
  {
    group,
    to,
    left,
  }: { readonly group: DataGroup; readonly to: NodeObject; readonly left: readonly LeftVolume[] },
  ids: IdGenerator,
): VolumeObject[] {
  const moved = { [copyLabels.movedTo]: to.id, [copyLabels.movedMs]: String(view.timeMs) };
  return left.map(({ name, createdMs, copyName, slot }) => {
    const labels = {
      [copyLabels.of]: name,
      // Without this label, the node renames nothing.
      ...(isPathVolume(name) ? {} : { [copyLabels.createdMs]: String(createdMs) }),
      ...moved,
      ...(slot === undefined ? {} : { [copyLabels.slot]: slot }),
    };
    const original = volumesOf(view, group).find((one) => one.name === name);
    const service = get(view, 'service', slot?.split('/')[0] ?? '');
    const ownerName = original === undefined ? (service?.projectName ?? null) : recordedOwner(original);
    return keptVolume({ id: ids.id(), name: copyName, labels, nodeId: group.nodeId, ownerName });
  });
}

export function keptVolume(
  given: Required<Pick<VolumeObject, 'id' | 'name' | 'labels' | 'nodeId' | 'ownerName'>>,
): VolumeObject {
  const shape = { driver: 'local', options: {}, labels: given.labels };
  const specHash = sha256Hex(stableText(shape));
  return {
    kind: 'volume',
    ...unstored,
    ...shape,
    ...given,
    projectName: null,
    key: given.name,
    desired: 'present',
    specHash,
  };
}

/** `copies`: the result of `leftCopies`. */
export function handOver(
  view: View,
  {
    group,
    to,
    copies,
  }: { readonly group: DataGroup; readonly to: NodeObject; readonly copies: readonly VolumeObject[] },
  ids: IdGenerator,
): Change[] {
  const from = get(view, 'node', group.nodeId);
  const paths = pathsIn(view, group);
  const isMoved = (one: DataRecord): boolean =>
    one.kind === 'anonymous'
      ? group.slots.includes(slotOf(one))
      : paths.some(
          ({ name, projectName }) => one.projectName === projectName && isWithin(name, one.source),
        );
  const projectNames = new Set(
    [...servicesOf(view, group), ...paths].map((one) => one.projectName ?? ''),
  );
  const records = [...projectNames].flatMap((projectName) =>
    locationsOf(view, projectName)
      .filter((one) => one.nodeId === group.nodeId && isMoved(one))
      .map(recordOf),
  );
  const leftPaths = copies.filter((one) => isPathVolume(one.name));
  return [
    ...copies.flatMap((one) => (isPathVolume(one.name) ? [] : put(one))),
    ...volumesOf(view, group).flatMap((one) =>
      isPathVolume(one.name) ? [] : patch<'volume'>(one, { nodeId: to.id }),
    ),
    ...(from === undefined || records.length === 0
      ? []
      : [
          patch<'node'>(from, {
            data: (from.data ?? []).filter((one) => !isMoved(one)),
            ...(leftPaths.length > 0 && { leftPaths: withLeftPaths(from, leftPaths) }),
          }),
          patch<'node'>(to, { data: [...(to.data ?? []).filter((one) => !isMoved(one)), ...records] }),
        ]),
    ...tasksOfGroup(view, group).flatMap((task) => [
      patch<'task'>(task, { desired: 'removed', removeVolumes: false, ...endOf(task) }),
      // A job that has ended doesn't run again.
      ...resultOf(view, task, ids, staysEnded(view, task)),
    ]),
  ];
}

export function tasksOfGroup(view: View, group: DataGroup): TaskObject[] {
  return group.serviceIds
    .flatMap((id) => tasksOfService(view, id))
    .filter((task) => task.nodeId === group.nodeId && !isLeaving(task));
}

function labelOf(view: View, { projectName, name, run, spec }: ServiceObject): string {
  return run === undefined
    ? serviceLabel(view, { projectName, serviceName: name })
    : (spec.container_name ?? name);
}

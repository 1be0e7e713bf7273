import type { HeldObjects } from '../../../model/assignment.ts';
import type { ClusterRestore } from '../../../model/data/cluster-restore.ts';
import { copyLabels } from '../../../model/data/data-hold.ts';
import type { DataRecord } from '../../../model/data/data-record.ts';
import type { ServiceObject, VolumeObject } from '../../../model/objects.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import type { Change } from '../../../model/transaction.ts';
import { type Templated, volumeIdsOf } from '../../lower/templates.ts';
import { allOf, get, tasksOfNode, tasksOfService, type View } from '../../state/view.ts';
import { Draft, patch, put } from '../draft.ts';
import { isLeaving, mayHaveRun } from '../facts.ts';
import { newNode } from '../node-facts.ts';
import type { Tie } from '../schedule/types.ts';
import { servicesUsing } from '../users.ts';
import { asVersionOf } from '../versions.ts';
import { slotOf } from './groups.ts';
import { isInLeftPath, withLeftPaths } from './left-paths.ts';
import { isLocalVolume } from './mounts.ts';
import { writtenBy } from './record.ts';

/** After a restore, what nodes have tells of the moves since the backup. */

/** In: the copy that a move since the backup has left on a node. The volume is where its last move took it. */
export function movedAway(view: View, { labels, nodeId }: VolumeObject): Change[] {
  const name = labels[copyLabels.of];
  const volumes = allOf(view, 'volume');
  const known = volumes.find((one) => one.name === name && one.desired === 'present');
  const to = lastTargetOf(volumes, name);
  if (known?.nodeId !== nodeId || to === undefined) return [];
  // If its new node was removed after the restore, the volume was given up with that node.
  const isGone =
    allOf(view, 'cluster')[0]?.restore?.nodeIds.includes(to) === true &&
    get(view, 'node', to) === undefined;
  return [...awaitUnknown(view, to), patch<'volume'>(known, { nodeId: isGone ? null : to })];
}

/**
 * Lists a node that joined after the backup, and has data. Like any node that is down, it can then return, or be given
 * up with `node rm --force`.
 */
function awaitUnknown(view: View, nodeId: string): Change[] {
  const [cluster] = allOf(view, 'cluster');
  const restore = cluster?.restore;
  if (
    cluster === undefined ||
    restore === undefined ||
    restore.nodeIds.includes(nodeId) ||
    get(view, 'node', nodeId) !== undefined
  )
    return [];
  return [
    put({
      ...newNode(nodeId, 'worker'),
      status: 'down',
      lastContactMs: restore.timeMs,
      isAwaited: true,
    }),
    patch<'cluster'>(cluster, { restore: { ...restore, nodeIds: [...restore.nodeIds, nodeId] } }),
  ];
}

/** The volume was moved since the backup, or its node was given up: this node has what was written after that. */
export function movedHere(
  view: View,
  held: VolumeObject,
  { nodeId, restore }: { readonly nodeId: string; readonly restore: ClusterRestore },
): Change[] {
  const known = get(view, 'volume', held.id);
  if (known?.desired !== 'present' || held.nodeId !== nodeId || known.nodeId === nodeId) return [];
  const isDoubted = known.nodeId === null || get(view, 'node', known.nodeId)?.isAwaited === true;
  if (isDoubted) return [patch<'volume'>(known, { nodeId })];
  if (held.version <= restore.revision || known.version > restore.revision) return [];
  const strays = servicesUsing(view, 'volumes', known.id)
    .filter((service) => service.places === undefined && isLocalVolume(known))
    .flatMap((service) => tasksOfService(view, service.id))
    .filter((task) => task.nodeId === known.nodeId);
  return [
    patch<'volume'>(known, { nodeId }),
    ...strays.map((task) => patch<'task'>(task, { desired: 'removed' })),
  ];
}

/** As `movedAway`, for the copy of an anonymous volume. */
export function slotMovedAway(view: View, { labels, nodeId }: VolumeObject): Change[] {
  const isMoved = isOfSlot(labels[copyLabels.slot] ?? '');
  return moveRecords(view, { fromId: nodeId ?? '', toId: labels[copyLabels.movedTo] }, isMoved);
}

/** As `movedAway`, for paths. `held`: all that the node has left, which replaces what the backup says. */
export function pathsMovedAway(view: View, nodeId: string, held: readonly VolumeObject[]): Change[] {
  const node = get(view, 'node', nodeId);
  if (node === undefined || held.length + (node.leftPaths?.length ?? 0) === 0) return [];
  const draft = new Draft(view, view.timeMs);
  draft.apply([patch<'node'>(node, { leftPaths: withLeftPaths({ ...node, leftPaths: [] }, held) })]);
  const all = allOf(draft.view, 'node').flatMap((one) => one.leftPaths ?? []);
  for (const left of held) {
    const own = all.filter((one) => one.ownerName === left.ownerName);
    const toId = lastTargetOf(own, left.labels[copyLabels.of]);
    draft.apply(moveRecords(draft.view, { fromId: nodeId, toId }, isInLeftPath(left)));
  }
  return draft.changes();
}

/** The node to which the last move has taken a volume or a path, according to the copies that moves have left. */
function lastTargetOf(copies: readonly VolumeObject[], name: string | undefined): string | undefined {
  const movedMs = (one: VolumeObject): number => Number(one.labels[copyLabels.movedMs] ?? 0);
  const [last] = copies
    .filter((one) => one.labels[copyLabels.of] === name)
    .sort((a, b) => movedMs(b) - movedMs(a));
  return last?.labels[copyLabels.movedTo];
}

function moveRecords(
  view: View,
  { fromId, toId = fromId }: { readonly fromId: string; readonly toId: string | undefined },
  isMoved: (record: DataRecord) => boolean,
): Change[] {
  const from = get(view, 'node', fromId);
  const records = from?.data?.filter(isMoved) ?? [];
  if (from === undefined || records.length === 0 || toId === fromId) return [];
  const draft = new Draft(view, view.timeMs);
  draft.apply(awaitUnknown(view, toId));
  const to = get(draft.view, 'node', toId);
  if (to === undefined) return [];
  draft.apply([
    patch<'node'>(from, { data: (from.data ?? []).filter((one) => !isMoved(one)) }),
    patch<'node'>(to, { data: [...(to.data ?? []).filter((one) => !isMoved(one)), ...records] }),
  ]);
  return draft.changes();
}

/**
 * A container that is newer than the backup has the anonymous volumes of its slot, so other nodes don't. The same holds
 * for a path that the backup only knows on other nodes.
 */
export function slotMovedHere(view: View, taskId: string): Change[] {
  const task = get(view, 'task', taskId);
  if (task === undefined || isLeaving(task) || !mayHaveRun(task)) return [];
  const isOwnVolume = isOfSlot(slotOf({ source: task.serviceId, slot: task.slot }));
  const isOwnPath = isNewPathOf(view, task);
  const isMoved = (one: DataRecord): boolean => isOwnVolume(one) || isOwnPath(one);
  return allOf(view, 'node').flatMap((node) =>
    node.id === task.nodeId || node.data?.some(isMoved) !== true
      ? []
      : [patch<'node'>(node, { data: node.data.filter((one) => !isMoved(one)) })],
  );
}

function isNewPathOf(view: View, task: TaskObject): (record: DataRecord) => boolean {
  const service = get(view, 'service', task.serviceId);
  if (service === undefined || service.places !== undefined) return () => false;
  const known = get(view, 'node', task.nodeId ?? '')?.data ?? [];
  const paths = writtenBy(view, service, task).filter(
    ({ kind, source }) => kind === 'path' && !known.some((one) => one.source === source),
  );
  return (record) =>
    paths.some(
      ({ source, projectName, serviceName, slot }) =>
        record.source === source &&
        record.projectName === projectName &&
        record.serviceName === serviceName &&
        record.slot === slot,
    );
}

/**
 * Notes the data that the backup has on a node, and that the node shows no sign of: a move may have taken it to a node
 * that is still awaited. In: the views before and after the adoption of what it has.
 */
export function noteMissing(
  { before, after }: { readonly before: View; readonly after: View },
  { nodeId, held }: { readonly nodeId: string; readonly held: HeldObjects },
): Change[] {
  const [cluster] = allOf(after, 'cluster');
  if (cluster?.restore === undefined) return [];
  const { missing: known = [] } = cluster.restore;
  const present = new Set([
    ...held.volumes.map((one) => one.id),
    ...held.tasks.map(({ task }) => slotOf({ source: task.serviceId, slot: task.slot })),
  ]);
  // NOTE: a node only tells of the volumes that its containers mount.
  const ids = tasksOfNode(before, nodeId).flatMap((task) => {
    const service = get(before, 'service', task.serviceId);
    if (service === undefined || isLeaving(task) || !mayHaveRun(task)) return [];
    return dataIdsOf(asVersionOf(service, task), task).filter((id) => !present.has(id));
  });
  const isAnyAwaited = allOf(after, 'node').some((one) => one.isAwaited === true && one.id !== nodeId);
  const missing = [...known, ...ids.map((id) => ({ nodeId, id }))].filter(
    (one) => isAnyAwaited && isRecorded(after, one),
  );
  return missing.length + known.length === 0
    ? []
    : [patch<'cluster'>(cluster, { restore: { ...cluster.restore, missing } })];
}

/** A slot whose data is missing gets no node until all nodes have come back or were removed. */
export function missingTies(view: View, service: ServiceObject, slot: number): Tie[] {
  const { id: serviceId, name: serviceName, projectName, places } = service;
  const missing = places === undefined ? (allOf(view, 'cluster')[0]?.restore?.missing ?? []) : [];
  const lost = missing.find((one) => {
    const task = { id: '', projectName, serviceId, serviceName, slot, nodeId: one.nodeId };
    return dataIdsOf(service, task).includes(one.id) && isRecorded(view, one);
  });
  if (lost === undefined) return [];
  const awaited = allOf(view, 'node').flatMap((one) => (one.isAwaited === true ? [one.hostname] : []));
  const reason =
    `its data may have been moved from ${get(view, 'node', lost.nodeId)?.hostname} to a node that has not connected ` +
    `since the restore (${awaited.join(', ')}): bring these back, or remove them with \`flotilla node rm\``;
  return awaited.length === 0 ? [] : [{ nodeIds: [], reason }];
}

function dataIdsOf({ refs }: Pick<ServiceObject, 'refs'>, task: Templated): string[] {
  return [slotOf({ source: task.serviceId, slot: task.slot }), ...volumeIdsOf(refs, task)];
}

function isRecorded(
  view: View,
  { nodeId, id }: { readonly nodeId: string; readonly id: string },
): boolean {
  const volume = get(view, 'volume', id);
  if (volume !== undefined) return volume.nodeId === nodeId && isLocalVolume(volume);
  return get(view, 'node', nodeId)?.data?.some(isOfSlot(id)) === true;
}

function isOfSlot(slot: string): (record: DataRecord) => boolean {
  return (record) => record.kind === 'anonymous' && slotOf(record) === slot;
}

import { compareText } from '../../../base/compare-text.ts';
import { derived } from '../../../base/derived.ts';
import { volumesSourcesOf, writesBorrowedVolumes } from '../../../model/services/borrowed.ts';
import { isLeftOut } from '../../../model/backups/backup-key.ts';
import { pathOf } from '../../../model/data/mount-kinds.ts';
import type { DataRecord } from '../../../model/data/data-record.ts';
import type { NodeObject, ServiceObject } from '../../../model/objects.ts';
import { isStandalone } from '../../../model/standalone.ts';
import type { TaskImage, TaskObject } from '../../../model/task-object.ts';
import type { Change } from '../../../model/transaction.ts';
import { volumeIdOf } from '../../lower/templates.ts';
import { perNodes } from '../../state/per-nodes.ts';
import { perProject } from '../../state/per-project.ts';
import { get, servicesOfProject, tasksOfService, type View } from '../../state/view.ts';
import { patch } from '../draft.ts';
import { isLeaving, mayHaveRun, neverRan } from '../facts.ts';
import { asVersionOf, knownVersions } from '../versions.ts';
import { isCopy } from './copies.ts';
import { hasAnonymousVolumes, isLocalVolume, isProjectPath, writtenPaths } from './mounts.ts';
import { activeSlots } from '../updates/active-slots.ts';

export type Location = DataRecord & { readonly nodeId: string };

/** Records of paths that no service mounts any more, for each node; the oldest ones are dropped. */
export const unusedRecordsMax = 500;
/** All records of a node are part of one object of the store. */
const recordsLengthMax = 1_000_000;

/**
 * Where the containers of an application have data: what the nodes' records say, and what follows from its present
 * containers. Bound: O(its records + its tasks × their mounts).
 */
export const locationsOf: (view: View, projectName: string) => readonly Location[] =
  perProject(findLocations);

function findLocations(view: View, projectName: string): Location[] {
  // Such a container never moves, and has no successor.
  if (isStandalone(projectName)) return [];
  const services = servicesOfProject(view, projectName);
  const nodes = nodesWithRecords(view).get(projectName) ?? [];
  const isVoid = voidVolumes(view, nodes.length === 0 ? [] : services);
  const recorded = nodes.flatMap((node) =>
    recordsOf(node, projectName)
      .filter((one) => !isObsolete(view, one, node.id) && !(one.kind === 'anonymous' && isVoid(one)))
      .map((one) => ({ ...one, nodeId: node.id })),
  );
  const implied = services.flatMap((service) =>
    tasksWithData(view, service).flatMap((task) =>
      !isLeaving(task) && mayHaveRun(task) ? writtenBy(view, service, task) : [],
    ),
  );
  const seen = new Set<string>();
  return [...recorded, ...implied].filter((one) => !seen.has(keyOf(one)) && seen.add(keyOf(one)));
}

/** All tasks that may have data, or have completed. Resting slots have no anonymous volumes. */
function tasksWithData(view: View, service: ServiceObject): readonly TaskObject[] {
  const active = knownVersions(service).some((one) => mayWriteNodeData(service, one))
    ? null
    : activeSlots(view, service);
  return active?.tasks ?? tasksOfService(view, service.id);
}

/**
 * Whether a container of this version may write to a path of its node, to volumes of `volumes_from`, or to a copy of a
 * volume. High slots get a copy first, so the slot `Infinity` tells whether any does.
 */
function mayWriteNodeData(
  { places }: ServiceObject,
  { spec, refs }: Pick<ServiceObject, 'spec' | 'refs'>,
): boolean {
  return (
    writtenPaths(spec).length > 0 ||
    writesBorrowedVolumes(spec) ||
    Object.values(refs.volumes).some((id) => places !== undefined || isCopy(id, spec, Infinity))
  );
}

/**
 * Writes the locations of an application's data into the records of the nodes. This happens in the entry that lets a
 * container start, because a node can write data and be lost before it reports the start.
 */
export function recordData(view: View, projectName: string): Change[] {
  const byNode = Map.groupBy(locationsOf(view, projectName), (one) => one.nodeId);
  const recorded = (nodesWithRecords(view).get(projectName) ?? []).map((one) => one.id);
  const lacksMark = (one: DataRecord): boolean =>
    one.kind === 'path' &&
    one.projectName === projectName &&
    one.isInProject !== true &&
    isProjectPath(view, projectName, one.source);
  const marked = (one: DataRecord): DataRecord => (lacksMark(one) ? { ...one, isInProject: true } : one);
  return [...new Set([...recorded, ...byNode.keys()])].sort().flatMap((nodeId) => {
    const node = get(view, 'node', nodeId);
    if (node === undefined) return [];
    const keyHere = (one: DataRecord): string => keyOf({ ...one, nodeId: node.id });
    const locations = byNode.get(node.id) ?? [];
    const wanted = new Set(locations.map(keyOf));
    const before = new Set(recordsOf(node, projectName).map(keyHere));
    const added = locations.filter((one) => !before.has(keyOf(one))).map(recordOf);
    const isAnyGone = [...before].some((key) => !wanted.has(key));
    if (added.length === 0 && !isAnyGone && !locations.some(lacksMark)) return [];
    const rest = (node.data ?? []).filter(
      (one) => one.projectName !== projectName || wanted.has(keyHere(one)),
    );
    const data = withoutOldest(view, [...rest, ...added].map(marked));
    if (JSON.stringify(data).length <= recordsLengthMax) return [patch<'node'>(node, { data })];
    // The data of existing containers is known without records.
    return isAnyGone ? [patch<'node'>(node, { data: rest })] : [];
  });
}

/**
 * In: a task that was being removed by the time its start was reported. Only that report may have told that its image
 * declares volumes. They don't count if the slot has had others since.
 */
export function recordLateStart(view: View, task: TaskObject): Change[] {
  const [service, node] = [get(view, 'service', task.serviceId), get(view, 'node', task.nodeId ?? '')];
  if (service === undefined || node === undefined || service.desired === 'removed') return [];
  if (task.removeVolumes || anonymousOfSlot(view, task).length > 0) return [];
  const added = writtenBy(view, service, task).filter((one) => one.kind === 'anonymous');
  const data = [...(node.data ?? []), ...added.map(recordOf)];
  return added.length > 0 && JSON.stringify(data).length <= recordsLengthMax
    ? [patch<'node'>(node, { data })]
    : [];
}

/** It got its node before the anonymous volumes of its slot were known, and they are on another one. */
export function missesItsVolumes(view: View, service: ServiceObject, task: TaskObject): boolean {
  if (task.desired !== 'fetched' || task.nodeId === null || view.tables.node.size < 2) return false;
  if (service.places !== undefined || service.run !== undefined) return false;
  const had = anonymousOfSlot(view, task);
  return had.length > 0 && had.every((one) => one.nodeId !== task.nodeId);
}

const anonymousBySlot = derived((locations: readonly Location[]) =>
  Map.groupBy(
    locations.filter((one) => one.kind === 'anonymous'),
    (one) => `${one.serviceName} ${one.slot}`,
  ),
);

function anonymousOfSlot(view: View, { projectName, serviceName, slot }: TaskObject): Location[] {
  return anonymousBySlot(locationsOf(view, projectName)).get(`${serviceName} ${slot}`) ?? [];
}

/** What the container of a task writes to on its node, once it runs. */
export function writtenBy(view: View, service: ServiceObject, task: TaskObject): Location[] {
  const { nodeId, projectName, id: taskId, createdMs: sinceMs } = task;
  if (nodeId === null) return [];
  const { spec, refs } = asVersionOf(service, task);
  const hasAnonymous = hasAnonymousVolumes(spec, knownImageOf(view, task));
  if (!mayWriteNodeData(service, { spec, refs }) && !hasAnonymous) return [];
  const isOneOff = service.run !== undefined;
  const copies = Object.values(refs.volumes)
    .filter((id) => service.places !== undefined || isCopy(id, spec, task.slot))
    .map((id) => volumeIdOf(id, task));
  const lenders = volumesSourcesOf(spec).flatMap(({ kind, name, isReadOnly }) =>
    kind === 'service' && !isReadOnly
      ? servicesOfProject(view, projectName).filter((one) => one.name === name)
      : [],
  );
  const paths = [spec, ...lenders.map((one) => one.spec)].flatMap((one) => writtenPaths(one));
  const leftOut = (spec.volumes ?? []).filter(isLeftOut).map(pathOf);
  const written: Pick<DataRecord, 'kind' | 'source' | 'target' | 'isLeftOut'>[] = [
    ...paths.map(({ source, target }) => ({
      kind: 'path' as const,
      source,
      target,
      ...((isOneOff || leftOut.includes(source)) && { isLeftOut: leftOut.includes(source) }),
    })),
    ...copies
      .filter((id) => isLocalVolume(get(view, 'volume', id) ?? { options: {}, labels: {} }))
      .map((source) => ({ kind: 'volume' as const, source, target: '' })),
  ];
  if (!isOneOff && hasAnonymous && !hasLeftNothing(task))
    written.push({ kind: 'anonymous', source: service.id, target: '' });
  const owner = { projectName, serviceName: ownerName(service), slot: isOneOff ? 0 : task.slot };
  return written.map((one) => ({ ...one, ...owner, taskId, sinceMs, nodeId }));
}

/** The image of a task. If its node was lost before it reported that, a replica of the same version tells. */
function knownImageOf(
  view: View,
  { status, nodeId, serviceId, specHash }: TaskObject,
): TaskImage | undefined {
  if (status.image !== undefined || get(view, 'node', nodeId ?? '')?.status !== 'down')
    return status.image;
  return tasksOfService(view, serviceId).find((one) => one.specHash === specHash && one.status.image)
    ?.status.image;
}

/** A container of `compose run` has the data of the service that it was copied from. */
export function ownerName({ name, run }: ServiceObject): string {
  return run?.of ?? name;
}

/** It has completed without writing to its anonymous volumes. */
export function hasLeftNothing({ isDone, status }: TaskObject): boolean {
  return isDone && status.areVolumesEmpty === true;
}

/** Lists in the store never change, so each is only divided once. */
const recordsByProject = derived((data: readonly DataRecord[]) =>
  Map.groupBy(data, (one) => one.projectName),
);

/** By project, sorted by ID. */
const nodesWithRecords = perNodes((nodes) => {
  const found = new Map<string, NodeObject[]>();
  for (const node of nodes.toSorted((a, b) => compareText(a.id, b.id)))
    for (const name of node.data === undefined ? [] : recordsByProject(node.data).keys()) {
      if (!found.has(name)) found.set(name, []);
      found.get(name)?.push(node);
    }
  return found;
});

/** Oldest first. Some may be obsolete until the next decision about the application. */
export function recordsOf({ data }: NodeObject, projectName: string): readonly DataRecord[] {
  return data === undefined ? [] : (recordsByProject(data).get(projectName) ?? []);
}

export function recordOf(location: Location): DataRecord {
  const { nodeId: _, ...record } = location;
  return record;
}

function keyOf({ nodeId, kind, serviceName, slot, source }: Location): string {
  return `${nodeId} ${kind} ${serviceName} ${slot} ${source}`;
}

/** The data was never written, has been deleted, or can't be mounted again. */
function isObsolete(view: View, { kind, source, taskId }: DataRecord, nodeId: string): boolean {
  const volume = kind === 'volume' ? get(view, 'volume', source) : undefined;
  // It is this node's turn to remove its copy.
  if (volume?.desired === 'removed' && volume.nodeId === nodeId) return true;
  const first = get(view, 'task', taskId);
  if (first !== undefined && neverRan(first)) return true;
  return kind !== 'path' && get(view, kind === 'volume' ? 'volume' : 'service', source) === undefined;
}

/** Returns whether the anonymous volumes of a slot are known to be empty, or are of no use any more. */
function voidVolumes(view: View, services: readonly ServiceObject[]): (record: DataRecord) => boolean {
  const outgrown = new Set(services.filter((one) => hasOutgrownVolumes(view, one)).map((one) => one.id));
  const empty = new Set(
    services.flatMap((service) =>
      tasksWithData(view, service)
        .filter(hasLeftNothing)
        .map(({ slot }) => `${service.id} ${slot}`),
    ),
  );
  return ({ source, slot }) => outgrown.has(source) || empty.has(`${source} ${slot}`);
}

/** All containers of the service have been updated to a version without anonymous volumes. */
function hasOutgrownVolumes(view: View, service: ServiceObject): boolean {
  const { update, specHash, spec } = service;
  if (update?.to.specHash !== specHash || update.endedMs === null || update.message !== null)
    return false;
  const tasks = tasksOfService(view, service.id);
  const isWithout = ({ status, ...task }: TaskObject): boolean =>
    task.specHash === specHash && status.image !== undefined && !hasAnonymousVolumes(spec, status.image);
  return tasks.length > 0 && tasks.every(isWithout);
}

function withoutOldest(view: View, records: readonly DataRecord[]): readonly DataRecord[] {
  if (records.length <= unusedRecordsMax) return records;
  const unused = [...Map.groupBy(records, (one) => one.projectName)].flatMap(([projectName, own]) => {
    const mounted = new Set(
      servicesOfProject(view, projectName)
        .flatMap(knownVersions)
        .flatMap(({ spec }) => writtenPaths(spec).map((one) => one.source)),
    );
    return own.filter((one) => one.kind === 'path' && !mounted.has(one.source));
  });
  const dropped = new Set(unused.sort((a, b) => b.sinceMs - a.sinceMs).slice(unusedRecordsMax));
  return records.filter((one) => !dropped.has(one));
}

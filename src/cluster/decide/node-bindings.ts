import type { ServiceObject, VolumeObject } from '../../model/objects.ts';
import { supports } from '../../model/node-version.ts';
import type { TaskObject } from '../../model/task-object.ts';
import { volumeIdsOf } from '../lower/templates.ts';
import { allOf, get, tasksOfService, type View } from '../state/view.ts';
import { isLeaving, mayHaveRun } from './facts.ts';
import {
  boundPaths,
  hasAnonymousVolumes,
  isLocalVolume,
  isOverlapping,
  isProjectPath,
} from './locations/mounts.ts';
import { hasLeftNothing, recordsOf } from './locations/record.ts';
import { neighboursOf } from './neighbours.ts';
import { asVersionOf } from './versions.ts';
import { isVacated } from '../../model/node-availability.ts';

/**
 * The volume of this name, preferably of the given application. One that is being removed can still be kept, unless its
 * node is down: the user already knows that its data is removed later, so a new volume takes its place.
 */
export function volumeNamed(
  view: View,
  name: string,
  projectName: string | null = null,
): VolumeObject | undefined {
  const named = allOf(view, 'volume').filter(
    (one) => one.name === name && !(one.desired === 'removed' && isOnLostNode(view, one)),
  );
  return (
    named.find((one) => one.projectName === projectName && one.desired === 'present') ??
    named.find((one) => one.desired === 'present') ??
    named[0]
  );
}

function isOnLostNode(view: View, volume: VolumeObject): boolean {
  const { nodeId } = volume;
  return nodeId !== null && isLocalVolume(volume) && get(view, 'node', nodeId)?.status === 'down';
}

/**
 * Nodes that have yet to remove an old volume with the name of one that a slot uses. Volumes of the same name
 * share a directory, so the data of the new one would be lost with the old one.
 */
export function oldVolumesOf(
  view: View,
  { id: serviceId, projectName, name: serviceName, refs }: ServiceObject,
  slot: number,
): { readonly nodeId: string; readonly name: string }[] {
  const ids = volumeIdsOf(refs, { id: '', projectName, serviceId, serviceName, slot, nodeId: null });
  const names = new Set(ids.map((id) => get(view, 'volume', id)?.name));
  return ids.length === 0
    ? []
    : allOf(view, 'volume').flatMap(({ id, name, nodeId, desired }) =>
        desired === 'removed' && nodeId !== null && names.has(name) && !ids.includes(id)
          ? [{ nodeId, name }]
          : [],
      );
}

/**
 * Why a task can't move to another node: it, or a service that has to run on the same node, has data there.
 * null if it can move.
 */
export function nodeBindingOf(view: View, service: ServiceObject, task: TaskObject): string | null {
  const own = ownNodeBindingOf(view, service, task);
  if (own !== null) return own;
  for (const neighbour of neighboursOf(view, service)) {
    for (const other of tasksOfService(view, neighbour.id)) {
      const binding =
        other.nodeId === task.nodeId && !isLeaving(other)
          ? ownNodeBindingOf(view, neighbour, other)
          : null;
      if (binding !== null) return `it shares a network with ${neighbour.name}, and ${binding}`;
    }
  }
  return null;
}

export function ownNodeBindingOf(view: View, service: ServiceObject, task: TaskObject): string | null {
  const { spec, refs } = asVersionOf(service, task);
  const node = get(view, 'node', task.nodeId ?? '');
  if (task.isSoleWriter === true && !supports(node, 'fencing'))
    return "its node's version doesn't stop the writer of shared storage";
  const records = node === undefined ? [] : recordsOf(node, task.projectName);
  for (const id of volumeIdsOf(refs, task)) {
    const volume = get(view, 'volume', id);
    const hasCopy = (): boolean =>
      service.places === undefined && records.some((one) => one.source === id);
    if (volume !== undefined && isLocalVolume(volume) && (volume.nodeId === task.nodeId || hasCopy()))
      return `the data of its volume ${volume.name} is there`;
  }
  const bind = boundPaths({ spec, refs }).find(
    ({ source, isWritable }) =>
      isWritable ||
      isProjectPath(view, service.projectName, source) ||
      records.some((one) => one.kind === 'path' && isOverlapping(one.source, source)),
  );
  if (bind !== undefined) return `its files in ${bind.source} are there`;
  const hasVolumes =
    (mayHaveRun(task) && !hasLeftNothing(task) && hasAnonymousVolumes(spec, task.status.image)) ||
    records.some(
      (one) => one.kind === 'anonymous' && one.source === service.id && one.slot === task.slot,
    );
  return hasVolumes ? 'its anonymous volumes are there' : null;
}

/** Whether a task stays on a node that is drained or down, because its data is only there. */
export function staysOnVacatedNode(view: View, task: TaskObject): boolean {
  const [node, service] = [get(view, 'node', task.nodeId ?? ''), get(view, 'service', task.serviceId)];
  return isVacated(node) && service !== undefined && nodeBindingOf(view, service, task) !== null;
}

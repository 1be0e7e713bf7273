import type { NodeObject, ServiceObject, ServicePlace } from '../../model/objects.ts';
import type { Change } from '../../model/transaction.ts';
import { allOf, tasksOfService, type View } from '../state/view.ts';
import { patch, put } from './draft.ts';
import { isCurrent, isLeaving } from './facts.ts';
import { recordsOf } from './locations/record.ts';
import { isGlobal } from './neighbours.ts';
import { hasArchitecture, neededArchitecture } from './schedule/architectures.ts';
import { matchesConstraint, parseConstraint } from './schedule/constraint.ts';
import { activeServices, noneResting, type Resting } from './updates/resting.ts';
import { isAvailable } from '../../model/node-availability.ts';

/**
 * Gives global services a slot for each node: new nodes get one when they are ready, and a drained or removed
 * node loses its own, unless its job has completed: it would run again when the node is active. A node that is down
 * keeps its container, but gets no new one: after an update, or `down` and `up`, it gets one when it is back. On a
 * cluster of one node, such a service is one with one container.
 */
export function placeGlobals(view: View, projectName: string, resting: Resting = noneResting): Change[] {
  const nodes = allOf(view, 'node');
  return activeServices(view, projectName, resting).flatMap((service) => {
    // It was global until its update failed.
    if (!isGlobal(service)) return service.places === undefined ? [] : [put(withoutPlaces(service))];
    if (service.places === undefined && nodes.length < 2) return [];
    const places = placesOf(view, service, nodes);
    const isSame = JSON.stringify(places) === JSON.stringify(service.places);
    return isSame ? [] : [patch<'service'>(service, { places, replicas: places.length })];
  });
}

function withoutPlaces({ places: _, ...service }: ServiceObject): ServiceObject {
  return service;
}

function placesOf(view: View, service: ServiceObject, nodes: readonly NodeObject[]): ServicePlace[] {
  const tasks = tasksOfService(view, service.id);
  const known =
    service.places ?? tasks.flatMap(({ slot, nodeId }) => (nodeId === null ? [] : [{ slot, nodeId }]));
  const needed = neededArchitecture(service, nodes);
  const fitting = nodes.filter(
    (node) => node.availability !== 'drain' && fits(service, node) && hasArchitecture(node, needed),
  );
  const places: ServicePlace[] = [];
  for (const node of nodes) {
    const own = known.find((one) => one.nodeId === node.id);
    const current = tasks.filter(
      (one) => one.slot === own?.slot && !isLeaving(one) && isCurrent(one, service),
    );
    const isKept = fitting.includes(node)
      ? node.status === 'ready' || current.some((one) => one.nodeId === node.id || one.isDone)
      : current.some((one) => one.isDone);
    if (own !== undefined && isKept) places.push({ slot: own.slot, nodeId: node.id });
  }
  const taken = new Set([...places, ...tasks.filter((task) => !isLeaving(task))].map((one) => one.slot));
  // A container gets the anonymous volumes of the one that had its slot.
  const reserved = new Map(
    nodes.flatMap((node) =>
      recordsOf(node, service.projectName)
        .filter((one) => one.kind === 'anonymous' && one.source === service.id)
        .map((one) => [node.id, one.slot] as const),
    ),
  );
  const reservedSlots = new Set(reserved.values());
  for (const node of fitting) {
    const isNew = !places.some((one) => one.nodeId === node.id);
    if (!isNew || !isAvailable(node)) continue;
    let slot = reserved.get(node.id) ?? 1;
    while (taken.has(slot) || (slot !== reserved.get(node.id) && reservedSlots.has(slot))) slot += 1;
    taken.add(slot);
    places.push({ slot, nodeId: node.id });
  }
  return places.sort((a, b) => a.slot - b.slot);
}

function fits({ spec }: ServiceObject, node: NodeObject): boolean {
  return (spec.deploy?.placement?.constraints ?? []).every((text) => {
    const constraint = parseConstraint(text);
    return constraint.ok && matchesConstraint(constraint.value, node);
  });
}

import { readsApiSocket, refersToHost } from '../../../model/data/mount-kinds.ts';
import { boundDevice } from '../../../model/machine-survey.ts';
import { isAvailable } from '../../../model/node-availability.ts';
import type { ServiceObject } from '../../../model/objects.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import { allOf, get, servicesOfProject, tasksOfService, type View } from '../../state/view.ts';
import { isCurrent, isLeaving } from '../facts.ts';
import { homeOf } from '../locations/home.ts';
import { asksForReplicas, hostNeedsOf } from '../locations/host-needs.ts';
import { boundPaths, isLocalVolume } from '../locations/mounts.ts';
import type { Tie } from './types.ts';

/** `placed`: the tasks that got a node since the view. `dataNodeOf`: a node with a service's data. */
type Placements = {
  readonly placed: () => readonly TaskObject[];
  readonly dataNodeOf: (service: ServiceObject) => string | null;
};

type Wanted = { readonly nodeId: string | undefined; readonly reason: string };

/**
 * The node on which a service's containers see what they would see on one machine; null if any node will do, or if that
 * node takes no containers now. It is only a preference, and nothing waits for it. See `staysHome` for the slots.
 */
export function homeTieOf(view: View, service: ServiceObject, placements: Placements): Tie | null {
  if (view.tables.node.size < 2) return null;
  const { nodeId, reason = '' } = wantedNode(view, service, placements) ?? {};
  return nodeId !== undefined && takesTasks(view, nodeId) ? { nodeIds: [nodeId], reason } : null;
}

export function staysHome({ spec }: ServiceObject, slot: number): boolean {
  return slot === 1 || !asksForReplicas(spec);
}

/** Why a container should not be moved to even out the load, or because it crashes; null if it may move. */
export function homeBindingOf(view: View, service: ServiceObject, task: TaskObject): string | null {
  const tie = homeTieOf(view, service, { placed: () => [], dataNodeOf: () => null });
  return staysHome(service, task.slot) && tie?.nodeIds[0] === task.nodeId ? tie.reason : null;
}

function wantedNode(view: View, service: ServiceObject, placements: Placements): Wanted | null {
  const needs = hostNeedsOf(view, service);
  if (needs === null) return null;
  const { uses, partners, watcher } = needs;
  for (const partner of partners) {
    const nodeId = nodeOf(view, partner, placements);
    if (nodeId !== undefined) return { nodeId, reason: `it shares a path with ${partner.name}` };
  }
  if (watcher !== undefined && uses.length === 0)
    return {
      nodeId: nodeOf(view, watcher, placements) ?? wantedNode(view, watcher, placements)?.nodeId,
      reason: `${watcher.name} only sees the containers of that node`,
    };
  if (readsApiSocket(service.spec)) {
    // Applications are placed one by one, so all have to agree on the node that stands in for a lost home.
    const nodeIds = [
      homeOf(view, service.projectName) ?? '',
      ...allOf(view, 'node')
        .map((one) => one.id)
        .sort(),
    ];
    return {
      nodeId: nodeIds.find((id) => takesTasks(view, id)),
      reason: "it reads Docker's socket there",
    };
  }
  const used = uses[0] ?? pathAtHome(view, service);
  return used === undefined
    ? null
    : { nodeId: homeOf(view, service.projectName), reason: `it uses ${used} there` };
}

/** A path that no other node is known to have, or a new volume of an application that refers to its host. */
function pathAtHome(view: View, service: ServiceObject): string | undefined {
  const [path] = boundPaths(service);
  if (path !== undefined) return path.source;
  const volumes = Object.values(service.refs.volumes)
    .flatMap((id) => get(view, 'volume', id) ?? [])
    .filter((one) => one.nodeId === null && isLocalVolume(one));
  const bound = volumes.find((one) => boundDevice(one.options) !== undefined);
  if (bound !== undefined) return boundDevice(bound.options);
  // After `down`, only the data tells where the home was.
  const marksHome =
    volumes.length > 0 &&
    servicesOfProject(view, service.projectName).some((one) => refersToHost(one.spec));
  return marksHome ? volumes[0]?.name : undefined;
}

/** Where a service is going to stay. A container that is about to be replaced doesn't count. */
function nodeOf(
  view: View,
  service: ServiceObject,
  { placed, dataNodeOf }: Placements,
): string | undefined {
  const tasks = [
    ...tasksOfService(view, service.id),
    ...placed().filter((one) => one.serviceId === service.id),
  ]
    .filter((one) => !isLeaving(one) && isCurrent(one, service) && takesTasks(view, one.nodeId ?? ''))
    .sort((a, b) => a.slot - b.slot || b.createdMs - a.createdMs);
  return dataNodeOf(service) ?? tasks[0]?.nodeId ?? undefined;
}

function takesTasks(view: View, nodeId: string): boolean {
  const node = get(view, 'node', nodeId);
  return node !== undefined && isAvailable(node);
}

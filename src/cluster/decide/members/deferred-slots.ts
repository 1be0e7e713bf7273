import { firstOf } from '../../../base/units.ts';
import type { NodeObject, ServiceObject } from '../../../model/objects.ts';
import { isJob } from '../../../model/services/service-kinds.ts';
import { updatePolicyOf } from '../../../model/services/update-policy.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import { tasksOfService, type View } from '../../state/view.ts';
import { isAnyNodeDown, isCurrent, isLeaving, isWantedSlot, sortedTasksInReach } from '../facts.ts';
import { isToMove } from '../relocate.ts';
import { isSteady, presentUpdate } from '../update.ts';
import { activeSlots } from '../updates/active-slots.ts';
import { hasMembers } from './own-data.ts';
import { isOut } from './soundness.ts';
import { downNode, nodeWithRoomFor } from './lost-nodes.ts';

/* The slots that follow when a lost node is back. Neither a dependent nor a command waits for them. */

/** A slot that can only be filled when `node` is back. */
export type LostSlot = {
  readonly slot: number;
  readonly containerName: string;
  readonly node: NodeObject;
};

/** The slots that wait for a node that is down. None if all of them do: the service itself is down then. */
export function lostSlots(view: View, service: ServiceObject): LostSlot[] {
  if (!isAnyNodeDown(view) || service.desired !== 'running' || isJob(service.spec)) return [];
  if (service.places !== undefined && !hasMembers(view, service)) return [];
  // A global service gives up the slot of a lost node when it is updated.
  const tasks =
    service.places === undefined
      ? (activeSlots(view, service)?.inReach ?? sortedTasksInReach(view, service.id)).filter(
          (task) => !isLeaving(task) && isWantedSlot(service, task.slot),
        )
      : tasksOfService(view, service.id);
  const bySlot = Map.groupBy(tasks, (task) => task.slot);
  const lost = [...bySlot].flatMap(([slot, own]) => {
    const node = nodeAwaitedBy(view, service, own);
    return node === undefined ? [] : { slot, containerName: own[0]?.containerName ?? '', node };
  });
  return lost.length < bySlot.size ? lost : [];
}

/** The lost node that the tasks of one slot wait for, if any. */
function nodeAwaitedBy(
  view: View,
  service: ServiceObject,
  tasks: readonly TaskObject[],
): NodeObject | undefined {
  const placed = tasks.filter((task) => task.nodeId !== null);
  if (placed.some((task) => task.isDone || downNode(view, task.nodeId) === undefined)) return undefined;
  const refused = tasks.find((task) => task.nodeId === null && task.status.error !== null);
  if (refused !== undefined) return nodeWithRoomFor(view, refused);
  return downNode(view, placed.find((task) => !isToMove(view, service, task))?.nodeId ?? null);
}

/**
 * The members that an update leaves running, because lost members already use up its `parallelism`. Their successors
 * have their images.
 */
export function sparedMembers(view: View, service: ServiceObject): TaskObject[] {
  const update = presentUpdate(service);
  if (update?.endedMs !== null || !hasMembers(view, service)) return [];
  const { parallelism } = updatePolicyOf(service.spec, update.state === 'rollback_started');
  if (lostSlots(view, service).length < parallelism) return [];
  const staying = sortedTasksInReach(view, service.id).filter((task) => !isLeaving(task));
  const hasSuccessor = ({ slot }: TaskObject): boolean =>
    staying.some(
      (one) => one.slot === slot && isCurrent(one, service) && one.status.state === 'fetched',
    );
  const moment = { view, service, nowMs: view.timeMs };
  return staying.filter(
    (task) => !isCurrent(task, service) && !isOut(moment, task) && hasSuccessor(task),
  );
}

export function deferredSlots(view: View, service: ServiceObject): number[] {
  const lost = lostSlots(view, service);
  return lost.length === 0 ? [] : [...lost, ...sparedMembers(view, service)].map((one) => one.slot);
}

/** The tasks that something may wait for, and whether none of them is being replaced. */
export function withoutDeferred(
  view: View,
  service: ServiceObject,
  all: readonly TaskObject[],
): { readonly tasks: readonly TaskObject[]; readonly isSteady: boolean } {
  const deferred = deferredSlots(view, service).filter((slot) => isWantedSlot(service, slot));
  if (deferred.length === 0) return { tasks: all, isSteady: isSteady(service, all) };
  const tasks = all.filter((task) => !deferred.includes(task.slot));
  const vacantSlots = [...(service.vacantSlots ?? []), ...deferred];
  return { tasks, isSteady: isSteady({ ...service, vacantSlots }, tasks) };
}

/** What a command says about the slots that it has not waited for: one sentence for each lost node. */
export function deferralTexts(view: View, service: ServiceObject): string[] {
  const byNode = Map.groupBy(lostSlots(view, service), (one) => one.node.hostname);
  const spared = sparingText(view, service);
  return [
    ...[...byNode].map(
      ([hostname, lost]) =>
        `node ${hostname} is down; ${namesOf(lost)} ${lost.length === 1 ? 'follows' : 'follow'} when it is back`,
    ),
    ...(spared === null ? [] : [`the update of service ${service.name} waits: ${spared}`]),
  ];
}

/** Why an update spares members; null if it spares none. */
export function sparingText(view: View, service: ServiceObject): string | null {
  const spared = sparedMembers(view, service);
  if (spared.length === 0) return null;
  const lost = namesOf(lostSlots(view, service));
  return `it only replaces ${namesOf(spared)} after ${lost}, because each replica has its own data`;
}

function namesOf(all: readonly { readonly containerName: string }[]): string {
  return firstOf(all.map((one) => one.containerName));
}

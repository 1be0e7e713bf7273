import { derived } from '../../../base/derived.ts';
import { isAvailable } from '../../../model/node-availability.ts';
import type { ServiceObject } from '../../../model/objects.ts';
import { updatePolicyOf } from '../../../model/services/update-policy.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import { moveOf } from '../../../model/task-move.ts';
import { perNodes } from '../../state/per-nodes.ts';
import { get, sortById, tasksOfService, type View } from '../../state/view.ts';
import { isCurrent, isWantedSlot, sortTasks, wantedSlots, withoutLost } from '../facts.ts';
import { hasAnonymousVolumes } from '../locations/mounts.ts';
import { isMisplaced } from '../schedule/misplaced.ts';
import { presentUpdate } from '../update.ts';
import { asVersionOf } from '../versions.ts';
import { isUnproven } from './canary.ts';
import { failuresOf } from './update-failure.ts';
import { widthMaxOf } from './width.ts';
import { hasMembers } from '../members/own-data.ts';
import { servesWell } from './readiness.ts';

/** A part of a service, in the orders of `wantedSlots`, `tasksOfService` and `sortedTasksInReach`. */
export type ActiveSlots = {
  readonly wanted: readonly number[];
  readonly tasks: readonly TaskObject[];
  readonly inReach: readonly TaskObject[];
};

/**
 * The slots that a step of an update has to read; null: all of them. Most slots rest: they are queued for their turn,
 * or are already replaced. The pace only depends on as many queued slots as may begin at once, on as many that were
 * replaced last, and on the first that was replaced. These also stand for the others when a decider asks whether any
 * container is old, or has started.
 * Bound: O(active slots + tasks that differ from the last call). The result does not depend on earlier calls.
 */
export function activeSlots(view: View, service: ServiceObject): ActiveSlots | null {
  return hasMembers(view, service) ? null : (bookOf(service)?.active(view) ?? null);
}

/** The tasks of any slot, by ID; null if `activeSlots` is. */
export function tasksOfSlot(
  view: View,
  service: ServiceObject,
  slot: number,
): readonly TaskObject[] | null {
  return hasMembers(view, service) ? null : (bookOf(service)?.tasksOf(view, slot) ?? null);
}

/** The steps of an update don't write the service, so its book lasts until the update ends or fails. */
const bookOf = derived((service: ServiceObject): SlotBook | null => {
  const { desired, places, spared, lentRoutes, run, replicas, spec } = service;
  const update = presentUpdate(service);
  if (desired !== 'running' || update?.endedMs !== null || failuresOf(update).length > 0) return null;
  if ((places ?? spared ?? lentRoutes ?? run) !== undefined || isUnproven(service)) return null;
  const width = widthMaxOf(service, updatePolicyOf(spec, update.state === 'rollback_started'));
  return replicas > width ? new SlotBook(service, width) : null;
});

/** The slots of each kind are sorted by `rank`, and then by their numbers. */
type Place = { readonly kind: 'busy' | 'queued' | 'replaced'; readonly rank: number };
type Entry = Place & { readonly slot: number; readonly tasks: readonly TaskObject[] };

/** The slots of a service in the view that was last asked about, which may be a draft or an earlier revision. */
class SlotBook {
  readonly #service: ServiceObject;
  readonly #width: number;
  readonly #entries = new Map<number, Entry>();
  readonly #lists: Record<Place['kind'], Entry[]> = { busy: [], queued: [], replaced: [] };
  #tables: View['tables'] | null = null;
  #active: ActiveSlots | null = null;

  constructor(service: ServiceObject, width: number) {
    this.#service = service;
    this.#width = width;
  }

  active(view: View): ActiveSlots {
    this.#follow(view);
    if (this.#active !== null) return this.#active;
    const { busy, queued, replaced } = this.#lists;
    const firstAt = positionOf(replaced, { kind: 'replaced', rank: 0, slot: 0, tasks: [] });
    const standIns = new Set([...replaced.slice(firstAt, firstAt + 1), ...replaced.slice(-this.#width)]);
    const entries = [...standIns, ...busy, ...queued.slice(0, this.#width)];
    const tasks = entries.sort((a, b) => a.slot - b.slot).flatMap((one) => one.tasks);
    return (this.#active = {
      wanted: entries.map((one) => one.slot).filter((slot) => isWantedSlot(this.#service, slot)),
      inReach: sortTasks(withoutLost(view, tasks)),
      tasks: sortById(tasks),
    });
  }

  tasksOf(view: View, slot: number): readonly TaskObject[] {
    this.#follow(view);
    return this.#entries.get(slot)?.tasks ?? [];
  }

  #follow(view: View): void {
    const before = this.#tables;
    if (before === view.tables) return;
    // After an error, the next call reads everything again.
    this.#tables = null;
    if (before?.node === view.tables.node) this.#readChanges(view, before);
    else this.#readAll(view);
    this.#tables = view.tables;
  }

  #readChanges(view: View, before: View['tables']): void {
    const { id, replicas } = this.#service;
    let count = 0;
    for (const task of view.tables.task.differences(before.task)) {
      // Other services may have changed more tasks than this one has.
      if ((count += 1) > 4 * replicas) return this.#readAll(view);
      if (task.serviceId !== id) continue;
      const others = this.#entries.get(task.slot)?.tasks.filter((one) => one !== task) ?? [];
      const isPresent = get(view, 'task', task.id) === task;
      this.#set(view, task.slot, isPresent ? sortById([...others, task]) : others);
    }
  }

  #readAll(view: View): void {
    this.#entries.clear();
    this.#active = null;
    for (const list of Object.values(this.#lists)) list.length = 0;
    const bySlot = Map.groupBy(tasksOfService(view, this.#service.id), (one) => one.slot);
    for (const slot of new Set([...wantedSlots(this.#service), ...bySlot.keys()]))
      this.#set(view, slot, bySlot.get(slot) ?? []);
  }

  #set(view: View, slot: number, tasks: readonly TaskObject[]): void {
    this.#active = null;
    const old = this.#entries.get(slot);
    if (old !== undefined) this.#lists[old.kind].splice(positionOf(this.#lists[old.kind], old), 1);
    this.#entries.delete(slot);
    if (tasks.length === 0 && !isWantedSlot(this.#service, slot)) return;
    const entry = { ...this.#placeOf(view, tasks), slot, tasks };
    this.#entries.set(slot, entry);
    this.#lists[entry.kind].splice(positionOf(this.#lists[entry.kind], entry), 0, entry);
  }

  /** NOTE: it may only read the service, the nodes and these tasks, because no other change makes it run again. */
  #placeOf(view: View, tasks: readonly TaskObject[]): Place {
    const [service, busy] = [this.#service, { kind: 'busy', rank: 0 } as const];
    const [serving, next] = [tasks.find(servesWell), tasks.find(awaitsTurn)];
    if (serving === undefined || !tasks.every((one) => isOrdinary(view, service, one))) return busy;
    if (isCurrent(serving, service))
      return tasks.length === 1 && serving.status.restarts === 0
        ? { kind: 'replaced', rank: serving.rollout?.readyMs ?? -1 }
        : busy;
    const isQueued = tasks.length === 2 && next !== undefined && isCurrent(next, service);
    return isQueued ? { kind: 'queued', rank: 0 } : busy;
  }
}

/** Where an entry is in a sorted list, or belongs. */
function positionOf(list: readonly Entry[], entry: Entry): number {
  let [low, high] = [0, list.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    const { rank, slot } = list[middle] ?? entry;
    if ((rank - entry.rank || slot - entry.slot) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

function awaitsTurn({ desired, status, rollout, isAllocated }: TaskObject): boolean {
  const isFetched = desired === 'fetched' && status.desired === 'fetched' && status.state === 'fetched';
  return isFetched && !isAllocated && rollout?.readyMs === null;
}

/** Only the update has anything to decide about the task. */
function isOrdinary(view: View, service: ServiceObject, task: TaskObject): boolean {
  const networkIds = Object.values(service.refs.networks);
  return (
    waitsForNothing(view, service, task) &&
    isWantedSlot(service, task.slot) &&
    !task.isDone &&
    task.resumesAlone !== true &&
    task.rollout?.isSideBySide !== true &&
    task.attachments.every((one) => networkIds.includes(one.networkId)) &&
    !hasAnonymousVolumes(asVersionOf(service, task).spec, task.status.image)
  );
}

/**
 * A restart waits for the dependencies, and a move for the data of neighbours. A port that is only on its own node may
 * be waiting for another service to release it on the others.
 */
export function waitsForNothing(view: View, service: ServiceObject, task: TaskObject): boolean {
  return (
    task.restartCount >= service.restartCount &&
    activeNodeIds(view).has(task.nodeId ?? '') &&
    !isMisplaced(service, task, get(view, 'node', task.nodeId ?? '')) &&
    task.status.error === null &&
    task.joins.length === 0 &&
    moveOf(task).kind === 'none' &&
    task.ports.every((one) => one.isOnEveryNode)
  );
}

const activeNodeIds = perNodes(
  (nodes) => new Set(nodes.flatMap((one) => (isAvailable(one) ? one.id : []))),
);

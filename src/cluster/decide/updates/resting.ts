import type { ServiceObject, StoredObject } from '../../../model/objects.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import type { StoreEvent } from '../../../model/transaction.ts';
import { servicesOfProject, tasksOfService, type View } from '../../state/view.ts';
import type { Draft } from '../draft.ts';
import { crowdedSlots, sortedTasksInReach } from '../facts.ts';
import { type ActiveSlots, activeSlots, waitsForNothing } from './active-slots.ts';

/** What the deciders skip, because they would decide nothing about it. */
export type Resting = {
  readonly serviceIds: ReadonlySet<string>;
  /** The slots of another service that are not skipped; null: all. */
  readonly activeSlots: (view: View, service: ServiceObject) => ActiveSlots | null;
};

export const noneResting: Resting = { serviceIds: new Set(), activeSlots: () => null };

export function activeTasks(
  view: View,
  service: ServiceObject,
  resting: Resting,
): readonly TaskObject[] {
  return resting.activeSlots(view, service)?.tasks ?? tasksOfService(view, service.id);
}

export function activeTasksInReach(
  view: View,
  service: ServiceObject,
  resting: Resting,
): readonly TaskObject[] {
  return resting.activeSlots(view, service)?.inReach ?? sortedTasksInReach(view, service.id);
}

export function activeServices(view: View, projectName: string, resting: Resting): ServiceObject[] {
  return servicesOfProject(view, projectName).filter((one) => !resting.serviceIds.has(one.id));
}

/**
 * Most decisions are a report about a few containers, or a step of an update. Those can't affect another service whose
 * containers all run and wait for nothing. Any other change may affect every service.
 * In: a draft of a view in which everything is decided.
 */
export class RestingServices {
  readonly #draft: Draft;
  /** The IDs of services that the draft has changed, or their tasks; null: it has other changes, too. */
  #touched: Set<string> | null = new Set();
  #seenEvents = 0;
  /** For services that are not touched. */
  readonly #isAtRest = new Map<string, boolean>();

  constructor(draft: Draft) {
    this.#draft = draft;
  }

  /** Valid until the draft changes. */
  of(projectName: string): Resting {
    const events = this.#draft.events();
    for (const event of this.#touched === null ? [] : events.slice(this.#seenEvents)) this.#note(event);
    this.#seenEvents = events.length;
    const [touched, { view }] = [this.#touched, this.#draft];
    if (touched === null) return noneResting;
    const resting = servicesOfProject(view, projectName).filter((service) => {
      if (touched.has(service.id)) return false;
      const isResting = this.#isAtRest.get(service.id) ?? isAtRest(view, service);
      this.#isAtRest.set(service.id, isResting);
      return isResting;
    });
    return { serviceIds: new Set(resting.map((one) => one.id)), activeSlots };
  }

  #note(event: StoreEvent): void {
    const { object } = event;
    if (object.kind === 'task') this.#touched?.add(object.serviceId);
    else if (event.kind === 'remove' || !isProgress(event.previous, object)) this.#touched = null;
    else if (object.kind === 'service') this.#touched?.add(object.id);
  }
}

/** What the steps of an update write, apart from tasks. */
const progressKeys: Partial<Record<StoredObject['kind'], readonly string[]>> = {
  service: ['version', 'updatedMs', 'update', 'versions'],
  network: ['version', 'updatedMs', 'addressCursor', 'blocks', 'blockCursors'],
};

function isProgress(before: StoredObject | null, now: StoredObject): boolean {
  const keys = progressKeys[now.kind];
  if (before === null || keys === undefined) return false;
  // It begins to span nodes.
  if (before.kind === 'network' && now.kind === 'network' && !before.blocks !== !now.blocks)
    return false;
  return Object.keys({ ...before, ...now }).every(
    (key) => keys.includes(key) || Reflect.get(before, key) === Reflect.get(now, key),
  );
}

function isAtRest(view: View, service: ServiceObject): boolean {
  const { id, desired, update, lentRoutes } = service;
  const isUpdated = update == null || (update.endedMs !== null && update.message === null);
  if (desired !== 'running' || !isUpdated || lentRoutes !== undefined) return false;
  const tasks = tasksOfService(view, id);
  const rests = (task: TaskObject): boolean =>
    task.desired === 'running' &&
    task.status.state === 'running' &&
    waitsForNothing(view, service, task);
  // A replacement waits for the dependents.
  return tasks.every(rests) && crowdedSlots(tasks).size === 0;
}

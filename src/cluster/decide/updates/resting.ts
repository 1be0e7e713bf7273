import type { ServiceObject, StoredObject } from '../../../model/objects.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import type { StoreEvent } from '../../../model/transaction.ts';
import { perNodes } from '../../state/per-nodes.ts';
import { servicesOfProject, tasksOfService, type View } from '../../state/view.ts';
import type { Draft } from '../draft.ts';
import { crowdedSlots } from '../facts.ts';
import { isAvailable } from '../../../model/node-availability.ts';

/** The IDs of services that the deciders skip, because they would decide nothing about them. */
export type Resting = ReadonlySet<string>;

export const noneResting: Resting = new Set();

export function activeServices(view: View, projectName: string, resting: Resting): ServiceObject[] {
  return servicesOfProject(view, projectName).filter((one) => !resting.has(one.id));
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
    return new Set(resting.map((one) => one.id));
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
  const { id, desired, update, restartCount, lentRoutes } = service;
  const isUpdated = update == null || (update.endedMs !== null && update.message === null);
  if (desired !== 'running' || !isUpdated || lentRoutes !== undefined) return false;
  const [tasks, active] = [tasksOfService(view, id), activeNodeIds(view)];
  // A restart waits for the dependencies, a replacement for the dependents, and a move for the data of neighbours.
  const rests = (task: TaskObject): boolean =>
    task.restartCount >= restartCount && active.has(task.nodeId ?? '') && waitsForNothing(task);
  return tasks.every(rests) && crowdedSlots(tasks).size === 0;
}

const activeNodeIds = perNodes(
  (nodes) => new Set(nodes.flatMap((one) => (isAvailable(one) ? one.id : []))),
);

/** A port that is only on its own node may be waiting for another service to release it on the others. */
function waitsForNothing({
  desired,
  status,
  joins,
  ports,
  rebalanceUntilMs,
  misplacedBecause,
}: TaskObject): boolean {
  return (
    desired === 'running' &&
    status.state === 'running' &&
    status.error === null &&
    joins.length === 0 &&
    rebalanceUntilMs === undefined &&
    misplacedBecause === undefined &&
    ports.every((one) => one.isOnEveryNode)
  );
}

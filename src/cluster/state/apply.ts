import { PersistentMap } from '../../base/persistent-map.ts';
import type { Change, Transaction, Outcome, StoreEvent } from '../../model/transaction.ts';
import type { ServiceObject, StoredObject } from '../../model/objects.ts';
import type { TaskObject } from '../../model/task-object.ts';
import type { ObjectKind } from '../../model/object-base.ts';
import { guestOf } from '../../model/services/compose-labels.ts';
import { withChange } from './node-use.ts';
import { Outcomes } from './outcomes.ts';
import {
  addressKeyOf,
  containerKeyOf,
  emptyView,
  generationRequests,
  outcomeOf,
  portsByBlock,
  type Requests,
  type View,
} from './view.ts';

export type Applied = {
  readonly view: View;
  readonly events: readonly StoreEvent[];
  readonly outcome: Outcome;
};

/**
 * The state machine. It never fails and is deterministic, because decisions were made before; the entry only
 * contains the result. If the expected versions don't match, only the revision changes, and the outcome names
 * the object. `revision` is the entry's index in the log, and becomes the version of everything that it
 * writes.
 */
export function applyTransaction(view: View, revision: number, entry: Transaction): Applied {
  const known = outcomeOf(view, entry.requestId);
  if (known !== undefined) return { view: { ...view, revision }, events: [], outcome: known };
  const timeMs = Math.max(view.timeMs, entry.timeMs);
  const conflict = findConflict(view, revision, entry.changes);
  if (conflict !== null)
    return {
      view: { ...view, revision, timeMs, requests: remember(view.requests, entry.requestId, conflict) },
      events: [],
      outcome: conflict,
    };
  const { events, ...written } = writeAll(view, { revision, timeMs, changes: entry.changes });
  const outcome: Outcome = { kind: 'applied', revision };
  return {
    view: {
      revision,
      timeMs,
      ...written,
      requests: remember(view.requests, entry.requestId, outcome),
    },
    events,
    outcome,
  };
}

/** Writes changes without checking their expected versions. */
export function applyChanges(
  view: View,
  options: { readonly revision: number; readonly timeMs: number; readonly changes: readonly Change[] },
): { readonly view: View; readonly events: readonly StoreEvent[] } {
  const { events, ...written } = writeAll(view, options);
  const { revision, timeMs } = options;
  return { view: { revision, timeMs, ...written, requests: view.requests }, events };
}

/** The operations of entries. */
export type Written = Pick<View, 'tables' | 'indexes' | 'nodeUse'>;

/** NOTE: this runs for every entry, so it only copies what changes. */
function writeAll(
  view: View,
  options: { readonly revision: number; readonly timeMs: number; readonly changes: readonly Change[] },
): Written & { readonly events: readonly StoreEvent[] } {
  const { revision, timeMs } = options;
  const events: StoreEvent[] = [];
  let next: Written = view;
  for (const change of options.changes) {
    const previous = currentOf(next, change);
    if (change.kind === 'put') {
      const object = stamp(change.object, {
        revision,
        timeMs,
        createdMs: previous?.createdMs ?? timeMs,
      });
      next = write(next, object.kind, object.id, previous, object);
      events.push({ kind: 'put', object, previous: previous ?? null });
    } else if (previous !== undefined) {
      next = write(next, change.objectKind, change.id, previous, null);
      events.push({ kind: 'remove', object: previous });
    }
  }
  return { tables: next.tables, indexes: next.indexes, nodeUse: next.nodeUse, events };
}

/** The state before these events. */
export function undoEvents(view: View, events: readonly StoreEvent[]): Written {
  let before: Written = view;
  for (const event of events.toReversed()) {
    const { kind, id } = event.object;
    before =
      event.kind === 'put'
        ? write(before, kind, id, event.object, event.previous)
        : write(before, kind, id, undefined, event.object);
  }
  return before;
}

/** Adds objects unchanged, including version and times: for loading a snapshot. */
export function restoreObjects(objects: Iterable<StoredObject>): Written {
  const { tables, indexes, nodeUse: noUses } = emptyView();
  let nodeUse = noUses;
  const rows = new Map<ObjectKind, [string, StoredObject][]>();
  const ids = new Map<IndexName, Map<string, [string, true][]>>();
  for (const object of objects) {
    listIn(rows, object.kind, () => []).push([object.id, object]);
    nodeUse = withChange(nodeUse, null, object);
    for (const [name, key] of indexKeys(object))
      listIn(
        listIn(ids, name, () => new Map<string, [string, true][]>()),
        key,
        () => [],
      ).push([object.id, true]);
  }
  const filledTables = Object.fromEntries(
    [...rows].map(([kind, pairs]) => [kind, PersistentMap.from(pairs)]),
  );
  const filledIndexes = Object.fromEntries(
    [...ids].map(([name, byKey]) => [
      name,
      PersistentMap.from([...byKey].map(([key, pairs]) => [key, PersistentMap.from(pairs)] as const)),
    ]),
  );
  return {
    tables: { ...tables, ...filledTables },
    indexes: { ...indexes, ...filledIndexes },
    nodeUse,
  };
}

function listIn<K, V>(map: Map<K, V>, key: K, make: () => V): V {
  let found = map.get(key);
  if (found === undefined) {
    found = make();
    map.set(key, found);
  }
  return found;
}

function findConflict(view: View, revision: number, changes: readonly Change[]): Outcome | null {
  for (const change of changes) {
    if (change.ifVersion === null) continue;
    const found = currentOf(view, change)?.version ?? 0;
    if (found !== change.ifVersion) {
      const [objectKind, id] =
        change.kind === 'put' ? [change.object.kind, change.object.id] : [change.objectKind, change.id];
      return { kind: 'conflict', revision, objectKind, id, expected: change.ifVersion, found };
    }
  }
  return null;
}

function currentOf(view: Written, change: Change): StoredObject | undefined {
  return change.kind === 'put'
    ? view.tables[change.object.kind].get(change.object.id)
    : view.tables[change.objectKind].get(change.id);
}

function stamp(
  object: StoredObject,
  stamps: { readonly revision: number; readonly timeMs: number; readonly createdMs: number },
): StoredObject {
  return { ...object, version: stamps.revision, createdMs: stamps.createdMs, updatedMs: stamps.timeMs };
}

function write(
  view: Written,
  kind: ObjectKind,
  id: string,
  previous: StoredObject | undefined,
  object: StoredObject | null,
): Written {
  // NOTE: the table of a kind only contains objects of that kind; TypeScript can't infer that from the index.
  const table = view.tables[kind] as PersistentMap<StoredObject>;
  const tables = { ...view.tables, [kind]: object === null ? table.delete(id) : table.set(id, object) };
  return {
    tables,
    indexes: reindex(view.indexes, previous, object),
    nodeUse: withChange(view.nodeUse, previous ?? null, object),
  };
}

type Indexes = View['indexes'];
type IndexName = keyof Indexes;

function reindex(
  indexes: Indexes,
  previous: StoredObject | undefined,
  object: StoredObject | null,
): Indexes {
  if (previous !== undefined && object !== null && hasSameKeys(previous, object)) return indexes;
  const before = previous === undefined ? [] : indexKeys(previous);
  const after = object === null ? [] : indexKeys(object);
  const id = object?.id ?? previous?.id ?? '';
  let next = indexes;
  for (const [name, key] of before) {
    if (after.some((one) => one[0] === name && one[1] === key)) continue;
    const rest = next[name].get(key)?.delete(id);
    next = {
      ...next,
      [name]: rest === undefined || rest.size === 0 ? next[name].delete(key) : next[name].set(key, rest),
    };
  }
  for (const [name, key] of after) {
    if (before.some((one) => one[0] === name && one[1] === key)) continue;
    next = {
      ...next,
      [name]: next[name].set(key, (next[name].get(key) ?? PersistentMap.empty<true>()).set(id, true)),
    };
  }
  return next;
}

/** True for most changes, which are reports: a fast check of the kinds of keys. */
function hasSameKeys(a: StoredObject, b: StoredObject): boolean {
  if (a.kind === 'task' && b.kind === 'task')
    return (
      a.desired === b.desired &&
      a.serviceId === b.serviceId &&
      a.containerId === b.containerId &&
      a.nodeId === b.nodeId &&
      a.attachments === b.attachments &&
      a.ports === b.ports &&
      a.isAllocated === b.isAllocated
    );
  return (
    a.kind === 'service' &&
    b.kind === 'service' &&
    a.spec === b.spec &&
    a.refs === b.refs &&
    a.addresses === b.addresses
  );
}

function indexKeys(object: StoredObject): readonly (readonly [IndexName, string])[] {
  switch (object.kind) {
    case 'task':
      return keysOfTask(object);
    case 'service':
      return keysOfService(object);
    case 'network':
      return object.projectName === null ? [] : [['networksByProject', object.projectName]];
    case 'volume':
      return object.projectName === null ? [] : [['volumesByProject', object.projectName]];
    case 'secret':
      return object.projectName === null ? [] : [['secretsByProject', object.projectName]];
    case 'config':
      return object.projectName === null ? [] : [['configsByProject', object.projectName]];
    case 'definition':
      return [['definitionsByProject', object.projectName]];
    case 'revision':
      return [['revisionsByProject', object.projectName]];
    case 'record':
      return [['recordsByCollection', object.collection]];
    case 'cluster':
    case 'node':
    case 'project':
      return [];
  }
}

function keysOfTask(task: TaskObject): (readonly [IndexName, string])[] {
  const { serviceId, nodeId, projectName, attachments, ports, desired, isAllocated } = task;
  const keys: (readonly [IndexName, string])[] = [
    ['tasksByService', serviceId],
    ['tasksByContainer', containerKeyOf(task.containerId)],
  ];
  if (nodeId !== null) {
    keys.push(['tasksByNode', nodeId]);
    if (ports.length > 0) for (const key of portsByBlock(ports).keys()) keys.push(['tasksByPort', key]);
  }
  for (const { networkId, ip, ip6 } of attachments) {
    keys.push(['tasksByNetwork', networkId], ['tasksByAddress', addressKeyOf(ip)]);
    if (ip6 !== null) keys.push(['tasksByAddress', addressKeyOf(ip6)]);
  }
  const isWaiting = isAllocated
    ? desired === 'fetched' || (desired === 'prepared' && ports.length > 0)
    : desired !== 'removed';
  if (isWaiting) keys.push(['waitingTasks', projectName]);
  return keys;
}

function keysOfService(service: ServiceObject): (readonly [IndexName, string])[] {
  const keys: (readonly [IndexName, string])[] = [['servicesByProject', service.projectName]];
  for (const id of networksOf(service)) keys.push(['servicesByNetwork', id]);
  const guest = guestOf(service);
  if (guest !== null) keys.push(['guestsByProject', guest.projectName]);
  return keys;
}

function networksOf({ refs, addresses }: ServiceObject): Set<string> {
  return new Set([...Object.values(refs.networks), ...(addresses ?? []).map((one) => one.networkId)]);
}

function remember(requests: Requests, requestId: string, outcome: Outcome): Requests {
  const sequence = requests.nextSequence;
  const isFirst = sequence > 0 && sequence % generationRequests === 0;
  return {
    newer: (isFirst ? Outcomes.from([]) : requests.newer).with(requestId, outcome),
    older: isFirst ? requests.newer : requests.older,
    nextSequence: sequence + 1,
  };
}

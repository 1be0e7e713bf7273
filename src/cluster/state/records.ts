import { assert } from '../../base/assert.ts';
import { parseTolerant, problemsText } from '../../base/shape.ts';
import type { Collection, RecordObject } from '../../model/record.ts';
import type { Change, StoreEvent } from '../../model/transaction.ts';
import { get, recordsOfCollection, type View } from './view.ts';

// NOTE: the casts in this file hold because `putRecord` checks each value against the shape of its collection.

export function recordOf<Value>(
  view: View,
  of: Collection<Value>,
  key: string,
): RecordObject<Value> | null {
  return (get(view, 'record', idOf(of, key)) as RecordObject<Value> | undefined) ?? null;
}

/** Sorted by key. */
export function recordsOf<Value>(view: View, of: Collection<Value>): readonly RecordObject<Value>[] {
  return recordsOfCollection(view, of.name) as RecordObject<Value>[];
}

export function putRecord<Value>(of: Collection<Value>, key: string, value: NoInfer<Value>): Change {
  const parsed = parseTolerant(of.shape, value, of.name);
  assert(parsed.kind === 'parsed', parsed.kind === 'parsed' ? '' : problemsText(parsed.problems));
  const stamps = { version: 0, createdMs: 0, updatedMs: 0 };
  const object = {
    kind: 'record',
    id: idOf(of, key),
    ...stamps,
    collection: of.name,
    key,
    value,
  } as const;
  return { kind: 'put', object, ifVersion: null };
}

export function removeRecord(of: Collection<unknown>, key: string): Change {
  return { kind: 'remove', objectKind: 'record', id: idOf(of, key), ifVersion: null };
}

/** Whether a commit has written or removed a record of this collection. */
export function changesCollection(events: readonly StoreEvent[], of: Collection<unknown>): boolean {
  return events.some(({ object }) => object.kind === 'record' && object.collection === of.name);
}

function idOf(of: Collection<unknown>, key: string): string {
  return `${of.name}/${key}`;
}

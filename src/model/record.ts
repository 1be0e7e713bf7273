import type { Shape } from '../base/shape.ts';
import type { ObjectBase } from './object-base.ts';

/**
 * What managers keep besides applications, such as users and certificates. Nodes are not sent records, and no decider
 * runs because one has changed. Its ID is `collection/key`, so unlike other IDs, it can return after a removal.
 */
export type RecordObject<Value = unknown> = ObjectBase<'record'> & {
  readonly collection: string;
  readonly key: string;
  readonly value: Value;
};

/** Records of one type. The name is stored, so it never changes, and new fields of the shape are optional. */
export type Collection<Value> = { readonly name: string; readonly shape: Shape<Value> };

export function collection<Value>(name: string, shape: Shape<Value>): Collection<Value> {
  return { name, shape };
}

/** Whether one of the objects is a record of one of the collections. */
export function hasRecordOf(
  objects: readonly { readonly kind: string; readonly collection?: string }[],
  ...collections: readonly Collection<unknown>[]
): boolean {
  return objects.some(
    (one) => one.kind === 'record' && collections.some(({ name }) => name === one.collection),
  );
}

/** The feature level of the store that records need. */
export const recordsLevel = 2;

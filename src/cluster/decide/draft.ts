import type { Change, StoreEvent } from '../../model/transaction.ts';
import type { ObjectOfKind, StoredObject } from '../../model/objects.ts';
import type { ObjectKind } from '../../model/object-base.ts';
import { applyChanges } from '../state/apply.ts';
import { get, type View } from '../state/view.ts';

/** Generates IDs. Injected, so that the same input gives the same result. */
export type IdGenerator = {
  /** An id for an object: 25 characters of base 36. */
  readonly id: () => string;
  /** 64 hexadecimal characters. */
  readonly containerId: () => string;
};

/**
 * Decisions that are not committed yet: each decider sees those of the previous ones, and all of them become
 * one entry. The draft changes; the view that it started from does not.
 */
export class Draft {
  readonly base: View;
  #view: View;
  readonly #touched = new Map<string, { readonly kind: ObjectKind; readonly id: string }>();
  /** The leader's clock at the time of the decision. */
  readonly nowMs: number;
  readonly #wakes = new Map<string, number | null>();
  readonly #events: StoreEvent[] = [];

  constructor(base: View, nowMs: number) {
    this.base = base;
    this.#view = base;
    this.nowMs = nowMs;
  }

  get view(): View {
    return this.#view;
  }

  /** Returns whether there was anything to apply. */
  apply(changes: readonly Change[]): boolean {
    if (changes.length === 0) return false;
    for (const change of changes) {
      const [kind, id] =
        change.kind === 'put'
          ? ([change.object.kind, change.object.id] as const)
          : ([change.objectKind, change.id] as const);
      this.#touched.set(keyOf(kind, id), { kind, id });
    }
    const applied = applyChanges(this.#view, {
      revision: this.base.revision + 1,
      timeMs: Math.max(this.base.timeMs, this.nowMs),
      changes,
    });
    this.#view = applied.view;
    for (const event of applied.events) this.#events.push(event);
    return true;
  }

  /**
   * Sets when to decide about a project again even if nothing has happened; null: never. The last call wins.
   */
  wake(projectName: string, atMs: number | null): void {
    this.#wakes.set(projectName, atMs);
  }

  /** The wake-up times of the projects that were decided about. */
  wakes(): ReadonlyMap<string, number | null> {
    return this.#wakes;
  }

  /** All applied changes, in order. */
  events(): readonly StoreEvent[] {
    return this.#events;
  }

  /** Keys of the objects that have been changed; see `isOf`. */
  touched(): ReadonlySet<string> {
    return new Set(this.#touched.keys());
  }

  /**
   * The difference between the base view and the draft: one change per object, with the version that it was
   * decided on. Sorted by kind and ID.
   */
  changes(): Change[] {
    const changes: Change[] = [];
    for (const key of [...this.#touched.keys()].sort()) {
      const touched = this.#touched.get(key);
      if (touched === undefined) continue;
      const before = get(this.base, touched.kind, touched.id);
      const after = get(this.#view, touched.kind, touched.id);
      if (after !== undefined)
        changes.push({
          kind: 'put',
          object: { ...after, version: before?.version ?? 0 },
          ifVersion: before?.version ?? 0,
        });
      else if (before !== undefined)
        changes.push({
          kind: 'remove',
          objectKind: touched.kind,
          id: touched.id,
          ifVersion: before.version,
        });
    }
    return changes;
  }
}

/** Whether a change affects one of the given objects. */
export function isOf(touched: ReadonlySet<string>, change: Change): boolean {
  return touched.has(
    change.kind === 'put'
      ? keyOf(change.object.kind, change.object.id)
      : keyOf(change.objectKind, change.id),
  );
}

function keyOf(kind: ObjectKind, id: string): string {
  return `${kind}/${id}`;
}

/** A change that replaces an existing object. */
export function put(object: StoredObject): Change {
  return { kind: 'put', object, ifVersion: null };
}

export function remove(object: StoredObject): Change {
  return { kind: 'remove', objectKind: object.kind, id: object.id, ifVersion: null };
}

/** A change of some fields. */
export function patch<Kind extends ObjectKind>(
  object: ObjectOfKind<Kind>,
  fields: Partial<ObjectOfKind<Kind>>,
): Change {
  // NOTE: an object of a kind with fields of the same kind is of that kind; TypeScript can't follow a spread
  // of a generic.
  return put({ ...object, ...fields } as StoredObject);
}

/** The fields of a new object that are set when it is stored. */
export const unstored = { version: 0, createdMs: 0, updatedMs: 0 } as const;

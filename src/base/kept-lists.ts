import { compareText } from './compare-text.ts';
import { partitionPoint } from './partition-point.ts';
import { isEqual } from './record.ts';

/**
 * A list of tens of thousands of objects is replaced as a whole whenever one of them changes. These functions compare
 * it with the list before, and only derive again what depends on a changed object. Comparing takes about a nanosecond
 * for each object, or no time if these functions made the list from the one before. Objects must be immutable, so that
 * the same object means the same value, and a list must not contain one twice.
 */

/** How a list was made: from another one, by replacing the objects at some places. */
type Origin = { readonly list: WeakRef<readonly unknown[]>; readonly places: readonly number[] };
const origins = new WeakMap<readonly unknown[], Origin>();

/**
 * The places at which two lists differ, in order. If they have the same length, these are the same places in both.
 * Otherwise, they are all those between the common start and the common end.
 */
type Difference = { readonly former: readonly number[]; readonly next: readonly number[] };

function differenceOf(before: readonly unknown[], now: readonly unknown[]): Difference {
  if (before === now) return { former: [], next: [] };
  const origin = origins.get(now);
  const places =
    origin?.list.deref() === before
      ? origin.places
      : before.length === now.length
        ? unequalPlaces(before, now)
        : null;
  if (places !== null) return { former: places, next: places };
  const { start, end } = sameEnds(before, now);
  return { former: range(start, before.length - end), next: range(start, now.length - end) };
}

function unequalPlaces(a: readonly unknown[], b: readonly unknown[]): readonly number[] {
  const places: number[] = [];
  for (let place = 0; place < a.length; place += 1) if (a[place] !== b[place]) places.push(place);
  return places;
}

function range(from: number, to: number): readonly number[] {
  return Array.from({ length: to - from }, (_, offset) => from + offset);
}

function itemsAt<T>(list: readonly T[], places: readonly number[]): readonly T[] {
  return places.map((place) => list[place] as T);
}

/** The objects that only one of two lists has. */
export function listChanges<T extends object>(
  before: readonly T[],
  now: readonly T[],
): { readonly removed: readonly T[]; readonly added: readonly T[] } {
  const { former, next } = differenceOf(before, now);
  const removed = new Set(itemsAt(before, former));
  const added = itemsAt(now, next).filter((one) => !removed.delete(one));
  return { removed: [...removed], added };
}

/**
 * Returns a function that derives a value from each object of a list, and keeps the values of objects that were in
 * the list before. If none has changed, it returns the same list again.
 */
export function mappedList<T extends object, R>(
  derive: (one: T) => R,
): (list: readonly T[]) => readonly R[] {
  let before: readonly T[] = [];
  let values: readonly R[] = [];
  return (now) => {
    const { former, next } = differenceOf(before, now);
    const known = new Map(former.map((place) => [before[place], values[place] as R]));
    const derived = itemsAt(now, next).map((one) =>
      known.has(one) ? (known.get(one) as R) : derive(one),
    );
    values =
      former.length === next.length
        ? withValues(
            values,
            derived.map((value, index) => ({ place: next[index] ?? 0, value })),
          )
        : spliced(values, former[0] ?? next[0] ?? 0, former.length, derived);
    before = now;
    return values;
  };
}

/**
 * Returns a function that joins a list of each object. In: `pick`, which only reads: it is called again for objects
 * that have not changed.
 */
export function joinedLists<T extends object, R>(
  pick: (one: T) => readonly R[],
): (list: readonly T[]) => readonly R[] {
  let before: readonly T[] = [];
  let joined: readonly R[] = [];
  /** Where the values of each object begin; null: to be counted. */
  let starts: readonly number[] | null = null;
  return (now) => {
    const { former, next } = differenceOf(before, now);
    const first = former[0] ?? next[0] ?? 0;
    const were = itemsAt(before, former).map(pick);
    const are = itemsAt(now, next).map(pick);
    const isInPlace =
      were.length === are.length && were.every((one, index) => one.length === are[index]?.length);
    if (!isInPlace || are.some((one) => one.length > 0)) starts ??= startsOf(before.map(pick));
    if (isInPlace) {
      const startOf = (index: number): number => starts?.[next[index] ?? 0] ?? 0;
      joined = withValues(
        joined,
        are.flatMap((values, index) =>
          values.map((value, offset) => ({ place: startOf(index) + offset, value })),
        ),
      );
    } else {
      // The objects between the changed ones are joined again, too.
      const count = before.slice(first, (former.at(-1) ?? first - 1) + 1).flatMap(pick).length;
      const values = now.slice(first, (next.at(-1) ?? first - 1) + 1).flatMap(pick);
      joined = spliced(joined, starts?.[first] ?? joined.length, count, values);
      starts = null;
    }
    before = now;
    return joined;
  };
}

function startsOf(lists: readonly (readonly unknown[])[]): readonly number[] {
  let start = 0;
  return lists.map((one) => (start += one.length) - one.length);
}

/** Replaces values. In: their places, in order. If all are the same as before, it returns the same list. */
function withValues<T>(
  list: readonly T[],
  values: readonly { readonly place: number; readonly value: T }[],
): readonly T[] {
  const changed = values.filter(({ place, value }) => list[place] !== value);
  if (changed.length === 0) return list;
  const next = list.slice();
  for (const { place, value } of changed) next[place] = value;
  origins.set(next, { list: new WeakRef(list), places: changed.map((one) => one.place) });
  return next;
}

/** Replaces `count` values by others. */
function spliced<T>(
  list: readonly T[],
  from: number,
  count: number,
  values: readonly T[],
): readonly T[] {
  return list.slice(0, from).concat(values, list.slice(from + count));
}

/**
 * Replaces, adds and removes objects of a list that is sorted by ID. If there is nothing to do, it returns the same
 * list.
 */
export function changedList<T extends { readonly id: string }>(
  list: readonly T[],
  changes: ReadonlyMap<string, T | null>,
): readonly T[] {
  const places = [...changes]
    .map(([id, value]) => {
      const place = partitionPoint(list, (one) => compareText(one.id, id) < 0);
      return { id, value, place, isThere: list[place]?.id === id };
    })
    .filter(({ value, isThere }) => value !== null || isThere)
    .sort((a, b) => compareText(a.id, b.id));
  if (places.every(({ value, isThere }) => value !== null && isThere))
    return withValues(
      list,
      places.flatMap(({ place, value }) => (value === null ? [] : [{ place, value }])),
    );
  let start = 0;
  const parts = places.map(({ value, place, isThere }) => {
    const unchanged = list.slice(start, place);
    start = isThere ? place + 1 : place;
    return value === null ? unchanged : unchanged.concat(value);
  });
  return [...parts, list.slice(start)].flat();
}

/** How many objects are the same at the start, and after these, at the end. */
function sameEnds(
  a: readonly unknown[],
  b: readonly unknown[],
): { readonly start: number; readonly end: number } {
  const least = Math.min(a.length, b.length);
  let start = 0;
  while (start < least && a[start] === b[start]) start += 1;
  let end = 0;
  while (end < least - start && a[a.length - 1 - end] === b[b.length - 1 - end]) end += 1;
  return { start, end };
}

/** Replaces objects by those of an earlier list with the same key, if they are equal. In: plain data. */
export function keepEqual<T extends object>(
  before: readonly T[],
  now: readonly T[],
  keyOf: (one: T) => string,
): readonly T[] {
  const { removed, added } = listChanges(before, now);
  if (added.length === 0) return now;
  const known = new Map(removed.map((one) => [keyOf(one), one]));
  const former = new Map(
    added.flatMap((one) => {
      const found = known.get(keyOf(one));
      return found !== undefined && isEqual(found, one) ? [[one, found] as const] : [];
    }),
  );
  return former.size === 0 ? now : now.map((one) => former.get(one) ?? one);
}

/** Returns a function that derives a value from lists, and keeps it while these have the same objects. */
export function derivedFromLists<Lists extends readonly (readonly unknown[])[], R>(
  derive: (...lists: Lists) => R,
): (...lists: Lists) => R {
  let known: { readonly lists: Lists; readonly value: R } | null = null;
  return (...lists) => {
    if (known === null || !lists.every((list, index) => isSameList(list, known?.lists[index] ?? [])))
      known = { lists, value: derive(...lists) };
    return known.value;
  };
}

function isSameList(a: readonly unknown[], b: readonly unknown[]): boolean {
  const { former, next } = differenceOf(a, b);
  return former.length + next.length === 0;
}

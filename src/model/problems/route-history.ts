import { integer, listOf, object, optional, text, type ValueOf } from '../../base/shape.ts';

/** A proxy counts requests in slots of this length, and keeps the last five minutes. */
export const slotMs = 5_000;
export const slotsMax = 60;

/** The requests that a proxy has passed to the containers of a route within one slot. */
export type Slot = {
  readonly requests: number;
  /** Responses with a status from 500 to 599. */
  readonly errors: number;
  /** By how many the requests without a response have grown. Negative: earlier ones have got theirs. */
  readonly unanswered: number;
  /** By how many the requests in flight have grown, without new WebSockets. */
  readonly unfinished: number;
};

export const emptySlot: Slot = { requests: 0, errors: 0, unanswered: 0, unfinished: 0 };

export function sumOfSlots(slots: readonly Slot[]): Slot {
  const sum = (key: keyof Slot): number => slots.reduce((total, one) => total + one[key], 0);
  return {
    requests: sum('requests'),
    errors: sum('errors'),
    unanswered: sum('unanswered'),
    unfinished: sum('unfinished'),
  };
}

/** The slots of a route on one node, newest first, as a list for each key. A list of zeros is left out. */
export type RouteHistory = ValueOf<typeof routeHistoryShape>;
export const routeHistoryShape = object({
  routeId: text,
  requests: listOf(integer),
  errors: optional(listOf(integer)),
  unanswered: optional(listOf(integer)),
  unfinished: optional(listOf(integer)),
  /** For how long each slot has had a request that waits for a container, until now. */
  waitingMs: optional(integer),
  /** The containers that have failed requests in the last half minute. */
  failingTaskIds: listOf(text),
});

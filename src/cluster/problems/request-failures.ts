import {
  emptySlot,
  type RouteHistory,
  type Slot,
  slotMs,
  slotsMax,
  sumOfSlots,
} from '../../model/problems/route-history.ts';

/** The requests of a route since they began to fail. */
export type RequestFailure = {
  /** What most of the failed requests have in common. */
  readonly symptom: 'errors' | 'unanswered' | 'unfinished';
  readonly failed: number;
  readonly requests: number;
  readonly ageMs: number;
};

type Rule = {
  readonly symptoms: readonly RequestFailure['symptom'][];
  readonly windowMs: number;
  /** More than this share of the requests has to fail. */
  readonly share: number;
  readonly failedMin: number;
};

/** The first that matches counts. */
const rules: readonly Rule[] = [
  // A few clients that begin to poll also wait for a response.
  { symptoms: ['errors', 'unanswered'], windowMs: 60_000, share: 0.05, failedMin: 6 },
  { symptoms: ['errors'], windowMs: 60_000, share: 0.05, failedMin: 3 },
  // A site with one request a minute.
  { symptoms: ['errors', 'unanswered'], windowMs: slotsMax * slotMs, share: 0.5, failedMin: 3 },
  // Downloads and streams of events also stay open, so it takes many.
  { symptoms: ['unfinished'], windowMs: 60_000, share: 0.05, failedMin: 20 },
];

/** A burst of errors within fewer slots is over before anybody could act. */
const badSlotsMin = 3;
const calmSlotsMin = 3;
/** Failures are over when this many more of them should have come, by the time or by the requests since the last. */
const missedFailures = 3;

/** The slots of a route over all nodes, oldest first. */
export function mergedSlots(histories: readonly RouteHistory[]): Slot[] {
  return Array.from({ length: slotsMax }, (_, age) =>
    sumOfSlots(
      histories.map(({ requests, errors, unanswered, unfinished }) => ({
        requests: requests[age] ?? 0,
        errors: errors?.[age] ?? 0,
        unanswered: unanswered?.[age] ?? 0,
        unfinished: unfinished?.[age] ?? 0,
      })),
    ),
  ).toReversed();
}

/** Whether the requests of a route are failing now. In: its slots, oldest first. */
export function requestFailureOf(slots: readonly Slot[]): RequestFailure | null {
  const [unanswered, unfinished] = [stillOpen(slots, 'unanswered'), stillOpen(slots, 'unfinished')];
  const settled = slots.map((one, index) => ({
    ...one,
    unanswered: unanswered[index] ?? 0,
    unfinished: unfinished[index] ?? 0,
  }));
  for (const rule of rules) {
    const failure = failureBy(rule, settled);
    if (failure !== null) return failure;
  }
  return null;
}

/**
 * For each slot, the requests that it has left open until now. A decrease closes the newest ones first, so slow
 * requests that come and go cancel out. Those of the last slot may have only just begun.
 */
function stillOpen(slots: readonly Slot[], key: 'unanswered' | 'unfinished'): number[] {
  let closed = 0;
  const newestFirst = slots.toReversed().map((slot, age) => {
    const open = slot[key] - closed;
    closed = Math.max(0, -open);
    return age === 0 ? 0 : Math.max(0, open);
  });
  return newestFirst.toReversed();
}

function failureBy(rule: Rule, slots: readonly Slot[]): RequestFailure | null {
  const series = presentSeries(rule, slots.slice(-rule.windowMs / slotMs));
  const sum = sumOfSlots(series);
  const failed = failedIn(rule, sum);
  const bad = series.filter((one) => isBad(rule, one));
  if (bad.length < badSlotsMin || failed < rule.failedMin || !isBad(rule, sum)) return null;
  // The failures may have begun before the rule's window.
  const [first = series[0] ?? emptySlot] = presentSeries(rule, slots);
  return {
    symptom: rule.symptoms.reduce((most, one) => (sum[one] > sum[most] ? one : most)),
    failed,
    requests: Math.max(failed, sum.requests),
    ageMs: (slots.length - slots.indexOf(first)) * slotMs,
  };
}

/** The slots from the first to the last bad one of the failures that are not over. */
function presentSeries(rule: Rule, slots: readonly Slot[]): Slot[] {
  let series: Slot[] = [];
  let calm: Slot[] = [];
  for (const slot of slots) {
    if (isBad(rule, slot)) [series, calm] = [[...series, ...calm, slot], []];
    else if (series.length > 0) calm.push(slot);
    if (isOver(rule, { series, calm })) [series, calm] = [[], []];
  }
  return series;
}

function isOver(rule: Rule, { series, calm }: Record<'series' | 'calm', readonly Slot[]>): boolean {
  if (calm.length < calmSlotsMin) return false;
  const sum = sumOfSlots(series);
  const share = Math.min(1, failedIn(rule, sum) / sum.requests);
  const badCount = series.filter((one) => isBad(rule, one)).length;
  const gap = badCount < badSlotsMin ? Infinity : (series.length - 1) / (badCount - 1);
  return Math.max(calm.length / gap, sumOfSlots(calm).requests * share) >= missedFailures;
}

function isBad(rule: Rule, slot: Slot): boolean {
  return failedIn(rule, slot) > rule.share * slot.requests;
}

function failedIn({ symptoms }: Rule, slot: Slot): number {
  return symptoms.reduce((sum, one) => sum + slot[one], 0);
}

import type { RevisionObject } from '../../model/objects.ts';
import { type RouteHistory, slotMs, sumOfSlots } from '../../model/problems/route-history.ts';
import { deployedMsOf } from '../decide/revisions.ts';
import { mergedSlots } from '../problems/request-failures.ts';
import { lastingMs, type Period } from './containers.ts';

/** A request from the access log. `address`: its method and its path. `refused`: a status from 400 to 499. */
export type Visit = {
  readonly timeMs: number;
  readonly client: string;
  readonly address: string;
  readonly outcome: 'served' | 'refused' | 'failed';
};

export type Comparison = Period & {
  /** When the former version was the only one. */
  readonly formerMs: { readonly from: number; readonly until: number };
  /** Since when the new version is the only one. */
  readonly deployedMs: number;
  /** The share of the requests that failed before the release, as the proxies have counted it. Undefined: none came. */
  readonly failedBefore: number | undefined;
  /** The service relies on others, which may be the cause if it fails after it has served well. */
  readonly mayFailFromOutside: boolean;
};

const homePage = 'GET /';
const recentMs = 60_000;
const failuresMin = 5;
/** The share of failed requests has to grow by this much. */
const marginShare = 0.2;
const clientsMany = 3;
/** The clocks of the nodes differ, so a response within this time after a release may be the former version's. */
const skewMs = 1_000;

/**
 * The last period in which only the revision `id` has served. `revisions` begin with the newest. Those that are newer
 * than `id` have failed. If one was taken back only a moment ago, the period before its deployment is used.
 */
export function periodOfVersion(
  revisions: readonly RevisionObject[],
  id: string | null | undefined,
  until: number,
): Comparison['formerMs'] {
  const [last, ...older] = revisions;
  const from = (last?.updatedMs ?? 0) + (last?.id === id ? 0 : lastingMs);
  if (last === undefined || until - from >= 2 * slotMs || !older.some((one) => one.id === id))
    return { from, until };
  return periodOfVersion(older, id, deployedMsOf(last));
}

/** The share of failed requests in a period of the last five minutes; undefined without requests. */
export function failedShare(
  histories: readonly RouteHistory[],
  { from, until }: Comparison['formerMs'],
  nowMs: number,
): number | undefined {
  const [newest, oldest] = [Math.ceil((nowMs - until) / slotMs), Math.floor((nowMs - from) / slotMs)];
  const slots = mergedSlots(histories).toReversed().slice(newest, Math.max(0, oldest));
  const { requests, errors, unanswered } = sumOfSlots(slots.slice(0, recentMs / slotMs));
  return requests === 0 ? undefined : Math.min(1, (errors + Math.max(0, unanswered)) / requests);
}

/**
 * Says that the new version clearly fails more requests than the former one; null if that is not certain. Only those
 * failures count that the former version would probably have served. In: the visits of one service, oldest first.
 */
export function evidenceOfRequests(visits: readonly Visit[], comparison: Comparison): string | null {
  const { deployedMs, recoveredMs = 0, failedBefore = 0, formerMs, nowMs } = comparison;
  const answered = visits.filter((one) => one.outcome !== 'refused');
  const before = answered.filter(({ timeMs }) => timeMs >= formerMs.from && timeMs < formerMs.until);
  const since = answered.filter((one) => one.timeMs >= deployedMs);
  const past = Map.groupBy(before, (one) => one.address);
  // The log of a busy site may not reach back to the former version.
  const isLogShort = comparison.failedBefore !== undefined && (visits[0]?.timeMs ?? 0) >= deployedMs;
  const lost = new Set(failuresOfLostPages(before, since, { deployedMs, isLogShort }));
  const comparable = since.filter((one) => {
    const own = past.get(one.address);
    return (
      isServed(one) || (own === undefined ? one.address === homePage || lost.has(one) : hasWorked(own))
    );
  });
  const judged = withoutOutsideFailures(comparable, comparison).filter(
    (one) => one.timeMs >= recoveredMs,
  );
  const failures = judged.filter(hasFailed);
  // A quiet site needs more than a minute for enough requests.
  const windowMs = Math.min(nowMs - recentMs, failures.at(-failuresMin)?.timeMs ?? 0);
  const fromMs = failures.find((one) => one.timeMs >= windowMs)?.timeMs ?? nowMs;
  const recent = judged.filter((one) => one.timeMs >= fromMs);
  const counted = [...Map.groupBy(recent, (one) => one.address)].flatMap(([address, own]) =>
    own.every((one) => lost.has(one))
      ? own
      : failuresOfAddress(past.get(address) ?? [], own, { ...comparison, fromMs }),
  );
  const served = recent.filter(isServed);
  const [{ address } = { address: '' }] = counted;
  const isOfOneClient = counted.every(
    (one) => one.client === counted[0]?.client && one.address === address,
  );
  if (isOfOneClient && address !== homePage && served.some((one) => one.address !== address))
    return null;
  const total = counted.length + served.length;
  const isLasting =
    nowMs - fromMs >= lastingMs && failures.some((one) => one.timeMs >= fromMs + lastingMs / 2);
  // A site that always fails some requests can, by chance, fail a large share of a small sample.
  const chance = 3 * Math.sqrt(total * failedBefore * (1 - failedBefore));
  const neededCount = Math.max(
    failuresMin,
    failedBefore * total + Math.max(marginShare * total, chance),
  );
  if (!isLasting || counted.length < neededCount || isOver(judged, counted)) return null;
  return `has failed ${counted.length} of ${total} requests (before: ${Math.round(100 * failedBefore)}%)`;
}

/**
 * Lists the failures of the pages that only the former version has served. A crawler may ask for IDs that have always
 * failed, so while anything else works, only the former visitors of such a page count.
 */
function failuresOfLostPages(
  before: readonly Visit[],
  since: readonly Visit[],
  { deployedMs, isLogShort }: { readonly deployedMs: number; readonly isLogShort: boolean },
): Visit[] {
  const past = Map.groupBy(before, pageOf);
  const working = new Set(
    since.filter((one) => isServed(one) && one.timeMs >= deployedMs + skewMs).map(pageOf),
  );
  return [...Map.groupBy(since.filter(hasFailed), pageOf)].flatMap(([page, failed]) => {
    const own = past.get(page) ?? [];
    if (working.has(page) || !(isLogShort || hasWorked(own))) return [];
    const regulars = new Set(own.filter(isServed).map((one) => one.client));
    return failed.filter((one) => working.size === 0 || regulars.has(one.client));
  });
}

/** Lists the recent failures of one address that are not just those of a client with bad input. */
function failuresOfAddress(
  before: readonly Visit[],
  recent: readonly Visit[],
  { formerMs, fromMs, nowMs }: Comparison & { readonly fromMs: number },
): readonly Visit[] {
  const [failed, servedBefore] = [recent.filter(hasFailed), before.filter(isServed)];
  const byClient = [...Map.groupBy(failed, (one) => one.client).values()].sort(
    (a, b) => b.length - a.length,
  );
  const regulars = new Set(servedBefore.map((one) => one.client));
  const ofRegulars = failed.filter((one) => regulars.has(one.client));
  if (!recent.some(isServed))
    return recent[0]?.address === homePage || byClient.length >= clientsMany ? failed : ofRegulars;
  if (byClient.length >= clientsMany) return byClient.slice(1).flat();
  // A client with bad input only adds failures. A bad version also takes good responses away.
  const beforeMs = Math.max(lastingMs, formerMs.until - (servedBefore[0]?.timeMs ?? 0));
  const lostCount = (servedBefore.length * (nowMs - fromMs)) / beforeMs - recent.filter(isServed).length;
  return lostCount < 1 ? [] : ofRegulars.slice(-lostCount);
}

/** Leaves out the visits whose failures something else may have caused, such as a locked table. */
function withoutOutsideFailures(visits: readonly Visit[], comparison: Comparison): readonly Visit[] {
  const { deployedMs, recoveredMs, mayFailFromOutside } = comparison;
  if (!mayFailFromOutside) return visits;
  const pages = [...Map.groupBy(visits, pageOf).values()];
  const hasBrokenOff = (own: readonly Visit[]): boolean =>
    own.at(-1)?.outcome === 'failed' &&
    own.some((one) => isServed(one) && one.timeMs >= deployedMs + skewMs);
  if (hasServedWell(visits, deployedMs + lastingMs) || pages.some(hasBrokenOff)) return [];
  const isProven = (own: readonly Visit[]): boolean =>
    recoveredMs === undefined ? hasServedWell(own, deployedMs + lastingMs / 2) : own.some(isServed);
  const proven = new Set(pages.filter(isProven).flat());
  return visits.filter((one) => isServed(one) || !proven.has(one));
}

/** Whether at least three visits, and nine in ten, had been served at some moment after this time. */
function hasServedWell(visits: readonly Visit[], afterMs: number): boolean {
  let servedCount = 0;
  return visits.some((one, index) => {
    if (isServed(one)) servedCount += 1;
    return one.timeMs >= afterMs && servedCount >= Math.max(3, 0.9 * (index + 1));
  });
}

/** Whether the addresses that have failed work again, as after a version has warmed up. */
function isOver(visits: readonly Visit[], counted: readonly Visit[]): boolean {
  const addresses = new Set(counted.map((one) => one.address));
  return !visits
    .filter((one) => addresses.has(one.address))
    .slice(-3)
    .some(hasFailed);
}

function hasFailed({ outcome }: Visit): boolean {
  return outcome === 'failed';
}

function isServed({ outcome }: Visit): boolean {
  return outcome === 'served';
}

function hasWorked(visits: readonly Visit[]): boolean {
  return visits.some(isServed) && 2 * visits.filter(isServed).length >= visits.length;
}

/** Returns the address without its IDs, so that `/orders/17` and `/orders/18` are the same page. */
function pageOf({ address }: Visit): string {
  return address
    .split('/')
    .map((part) => (/\d/.test(part) ? '#' : part))
    .join('/');
}

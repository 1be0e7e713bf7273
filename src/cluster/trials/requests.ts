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
  /** The share of the requests that failed before the release. */
  readonly failedBefore: number;
  /** The service relies on others, so an address that it has served well no longer counts against it. */
  readonly mayFailFromOutside: boolean;
};

const homePage = 'GET /';
const recentMs = 60_000;
const failuresMin = 5;
/** The share of failed requests has to grow by this much. */
const marginShare = 0.2;
const clientsMany = 3;
/** An address counts as served well after so many good responses in a row, over at least this time. */
const proof = { count: 3, ms: 10_000 };
/** Replaces `proof.ms` if an address has served every request up to some moment, and has failed every one since. */
const proofBeforeBreakMs = 2_000;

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

/** The share of failed requests in a period of the last five minutes; 0 without requests. */
export function failedShare(
  histories: readonly RouteHistory[],
  { from, until }: Comparison['formerMs'],
  nowMs: number,
): number {
  const [newest, oldest] = [Math.ceil((nowMs - until) / slotMs), Math.floor((nowMs - from) / slotMs)];
  const slots = mergedSlots(histories).toReversed().slice(newest, Math.max(0, oldest));
  const { requests, errors, unanswered } = sumOfSlots(slots.slice(0, recentMs / slotMs));
  return requests === 0 ? 0 : Math.min(1, (errors + Math.max(0, unanswered)) / requests);
}

/**
 * Says that the new version clearly fails more requests than the former one; null if that is not certain. Only those
 * failures count that the former version would probably have served. In: the visits of one service, oldest first.
 */
export function evidenceOfRequests(visits: readonly Visit[], comparison: Comparison): string | null {
  const { deployedMs, recoveredMs = 0, failedBefore, nowMs } = comparison;
  const judged = visits.filter((one) => one.timeMs >= Math.max(deployedMs, recoveredMs));
  const failures = judged.filter(hasFailed);
  // A quiet site needs more than a minute for enough requests.
  const windowMs = Math.min(nowMs - recentMs, failures.at(-failuresMin)?.timeMs ?? 0);
  const fromMs = failures.find((one) => one.timeMs >= windowMs)?.timeMs ?? nowMs;
  const addresses = Array.from(Map.groupBy(visits, (one) => one.address).values(), (own) =>
    failuresOfAddress(own, { ...comparison, fromMs }),
  );
  const unknown = addresses.flatMap((one) => one.unknown);
  const isWidespread = countOf(unknown, 'client') >= clientsMany && countOf(unknown, 'address') > 1;
  const counted = [...addresses.flatMap((one) => one.counted), ...(isWidespread ? unknown : [])];
  const served = judged.filter((one) => one.timeMs >= fromMs && one.outcome === 'served');
  const [{ address } = { address: '' }] = counted;
  const isOfOneClient = countOf(counted, 'client') === 1 && countOf(counted, 'address') === 1;
  if (isOfOneClient && address !== homePage && served.some((one) => one.address !== address))
    return null;
  const total = counted.length + served.length;
  const isLasting =
    nowMs - fromMs >= lastingMs && failures.some((one) => one.timeMs >= fromMs + lastingMs / 2);
  if (
    !isLasting ||
    counted.length < failuresMin ||
    counted.length < (failedBefore + marginShare) * total
  )
    return null;
  // A site that always fails some requests can, by chance, fail a large share of a small sample.
  const chance = failedBefore * total + 3 * Math.sqrt(total * failedBefore * (1 - failedBefore));
  if (counted.length <= chance || isOver(judged, counted)) return null;
  return `has failed ${counted.length} of ${total} requests (before: ${Math.round(100 * failedBefore)}%)`;
}

/** Sorts the recent failures of one address. `unknown`: the former version had no such request to compare with. */
function failuresOfAddress(
  visits: readonly Visit[],
  comparison: Comparison & { readonly fromMs: number },
): Readonly<Record<'counted' | 'unknown', readonly Visit[]>> {
  const { formerMs, fromMs, nowMs } = comparison;
  const before = visits.filter(({ timeMs }) => timeMs >= formerMs.from && timeMs < formerMs.until);
  const recent = visits.filter((one) => one.timeMs >= fromMs);
  const [failed, servedBefore] = [recent.filter(hasFailed), before.filter(isServed)];
  const wasBroken = before.filter(hasFailed).length > servedBefore.length;
  if (wasBroken || isProven(visits, comparison)) return { counted: [], unknown: [] };
  const isHome = visits[0]?.address === homePage;
  if (servedBefore.length === 0 && !isHome) return { counted: [], unknown: failed };
  const byClient = [...Map.groupBy(failed, (one) => one.client).values()].sort(
    (a, b) => b.length - a.length,
  );
  if (byClient.length >= clientsMany && recent.some(isServed))
    return { counted: byClient.slice(1).flat(), unknown: [] };
  const regulars = new Set(servedBefore.map((one) => one.client));
  const ofRegulars = failed.filter((one) => regulars.has(one.client));
  if (!recent.some(isServed))
    return { counted: isHome || byClient.length >= clientsMany ? failed : ofRegulars, unknown: [] };
  // A client with bad input only adds failures. A bad version also takes good responses away.
  const beforeMs = Math.max(lastingMs, formerMs.until - (servedBefore[0]?.timeMs ?? 0));
  const lostCount = (servedBefore.length * (nowMs - fromMs)) / beforeMs - recent.filter(isServed).length;
  return { counted: lostCount < 1 ? [] : ofRegulars.slice(-lostCount), unknown: [] };
}

/** Whether the new version has served this address well for a while, so that something else is the likelier cause. */
function isProven(
  visits: readonly Visit[],
  { deployedMs, recoveredMs, mayFailFromOutside }: Comparison,
): boolean {
  const own = visits.filter((one) => one.timeMs >= deployedMs && one.outcome !== 'refused');
  if (!mayFailFromOutside) return false;
  if (recoveredMs !== undefined) return own.some(isServed);
  const hasBreak = own.findLastIndex(isServed) < own.findIndex(hasFailed);
  const neededMs = hasBreak ? proofBeforeBreakMs : proof.ms;
  let first = 0;
  return own.some((one, index) => {
    if (hasFailed(one)) first = index + 1;
    return index + 1 - first >= proof.count && one.timeMs - (own[first]?.timeMs ?? 0) >= neededMs;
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

function countOf(visits: readonly Visit[], key: 'client' | 'address'): number {
  return new Set(visits.map((one) => one[key])).size;
}

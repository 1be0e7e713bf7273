import { recordTypeOf } from './kept-name.ts';

/** What the health path has answered. `silent`: there was no connection, or no response in time. */
export type Answer = 'serves' | 'refuses' | 'silent';

export type Probed = {
  readonly ip: string;
  readonly isOfLeader: boolean;
  /** The answers at the public address, and at the node's address in the cluster. */
  readonly outside: Answer;
  readonly inside: Answer;
};

/**
 * The addresses that serve. The leader's own network may be the reason for a silence: many can't reach their own public
 * address, or have no IPv6. So a silence only counts if the leader reaches another node's address of the same type.
 */
export function servingAddresses(all: readonly Probed[]): Set<string> {
  const reachedTypes = new Set(
    all.filter((one) => !one.isOfLeader && one.outside !== 'silent').map((one) => recordTypeOf(one.ip)),
  );
  const serves = ({ ip, isOfLeader, outside, inside }: Probed): boolean => {
    const isUnknown = outside === 'silent' && (isOfLeader || !reachedTypes.has(recordTypeOf(ip)));
    return (isUnknown ? inside : outside) === 'serves';
  };
  return new Set(all.filter(serves).map((one) => one.ip));
}

/** Whether an address serves, for how long that has been so, and how long ago it was last added. */
export type Health = {
  readonly ip: string;
  readonly isServing: boolean;
  readonly lastedMs: number;
  readonly addedAgoMs: number;
};

export type RecordChanges = { readonly added: readonly string[]; readonly removed: readonly string[] };

/** With the 15 s until a health path fails and the TTL, visitors leave a broken node within 100 s. */
export const failingMsMax = 15_000;
export const steadyMsMin = 120_000;
/** An address that flaps is added and removed once in this time, which makes one change in two minutes. */
const flapMsMin = 2 * steadyMsMin;

/** In: the addresses that the name has, and the health of those that belong to nodes. Others are never changed. */
export function decideRecords(listed: readonly string[], all: readonly Health[]): RecordChanges {
  const staying = all.filter((one) => one.isServing && listed.includes(one.ip)).map((one) => one.ip);
  const failed = all.filter((one) => hasFailed(one) && listed.includes(one.ip)).map((one) => one.ip);
  // An address that has just returned is better than one that is known to fail.
  const isNeeded = (ip: string): boolean =>
    failed.some((one) => !canStandIn(staying, one) && canStandIn([ip], one));
  const added = all
    .filter(({ ip, isServing }) => isServing && !listed.includes(ip))
    .filter(
      ({ ip, lastedMs, addedAgoMs }) =>
        (lastedMs >= steadyMsMin && addedAgoMs >= flapMsMin) || isNeeded(ip),
    )
    .map((one) => one.ip);
  return { added, removed: failed.filter((ip) => canStandIn([...staying, ...added], ip)) };
}

export function hasFailed({ isServing, lastedMs }: Health): boolean {
  return !isServing && lastedMs >= failingMsMax;
}

/** Whether the visitors of an address can use one of these. Nearly all have IPv4, but many lack IPv6. */
function canStandIn(others: readonly string[], ip: string): boolean {
  return others.some((one) => recordTypeOf(one) === 'A' || recordTypeOf(ip) === 'AAAA');
}

import { listChanges, mappedList } from '../base/kept-lists.ts';
import { slicesOf, type Steps } from '../base/pacer.ts';
import type { NftElement, NftVerdict } from '../os/netlink-nft.ts';
import { assignSlots, slotCountOf } from './balance.ts';
import type { Balanced } from './balance.ts';
import { encodeParts, formatPart, joinBytes } from './element-parts.ts';
import { derived } from '../base/derived.ts';
import { balanceChain, balancedSets, closedChain, noSlots } from './filter-rules.ts';

/** The set and the key, which identify an element in the table. */
export function elementKey(one: NftElement): string {
  return (
    `${one.set} ` +
    `${one.key.toString('latin1')}${one.keyEnd === null ? '' : one.keyEnd.toString('latin1')}`
  );
}

/** The elements of one address or port, with their keys. */
export type ElementGroup = readonly (readonly [string, NftElement])[];

/**
 * Returns a function that converts balanced addresses and ports to groups of elements. Unchanged groups stay the same
 * objects, and changed ones keep the slots of their members, even those assigned by an earlier daemon.
 * In: the desired elements, and those in the kernel.
 */
export function createBalancer(
  counts?: readonly number[],
): (
  desired: readonly Balanced[],
  there: ReadonlyMap<string, NftElement>,
) => Steps<readonly ElementGroup[]> {
  let before: readonly Balanced[] = [];
  let made = new Map<Balanced, ElementGroup>();
  const groupsOf = mappedList((one: Balanced): ElementGroup => made.get(one) ?? []);
  return function* (desired, there) {
    for (const slice of slicesOf(listChanges(before, desired).added, 100)) {
      for (const one of slice)
        made.set(
          one,
          elementsOf(one, there, counts).map((element) => [elementKey(element), element]),
        );
      yield;
    }
    const groups = groupsOf(desired);
    [before, made] = [desired, new Map()];
    return groups;
  };
}

type Encoded = {
  /** As in `balancedId`. */
  readonly id: string;
  readonly key: Buffer;
  readonly members: ReadonlyMap<string, Buffer>;
};

export const encodedOf: (one: Balanced) => Encoded = derived((one) => {
  const key = encodeParts(one.key);
  const members = new Map(one.members.map(encodeParts).map((data) => [data.toString('latin1'), data]));
  return { id: balancedId(one, key), key, members };
});

/** Identifies a balanced address or port. */
export function balancedId(one: Pick<Balanced, 'kind' | 'family'>, key: Buffer): string {
  return `${one.kind} ${one.family} ${key.toString('latin1')}`;
}

/** The element that exists as long as the address or port does. */
export function verdictKey(one: Balanced): string {
  return elementKey({
    set: balancedSets[one.kind].verdicts[one.family],
    key: encodeParts(one.key),
    keyEnd: null,
    data: null,
  });
}

/**
 * For a new table: drops the first packet of connections until the members are there, so that clients send it again.
 * Otherwise they would be refused, or reach the socket that reserves a port, which never responds.
 */
export function formatHold({ kind, family, key }: Balanced, table: string): string {
  const set = balancedSets[kind].verdicts[family];
  const hold = kind === 'vip' ? `0:${noSlots.hold.toString(16)}` : 'drop';
  return `add element inet ${table} ${set} { ${key.map(formatPart).join(' . ')} : ${hold} }`;
}

function elementsOf(
  one: Balanced,
  there: ReadonlyMap<string, NftElement>,
  counts?: readonly number[],
): NftElement[] {
  const { key, members } = encodedOf(one);
  const sets = balancedSets[one.kind];
  const slotElement = (slot: number, data: Buffer | null): NftElement => ({
    set: sets.slots[one.family],
    key: joinBytes([key, numberBytes(slot)]),
    keyEnd: null,
    data,
  });
  const count = slotCountOf(members.size, counts);
  const now = Array.from({ length: count }, (_, slot) =>
    there.get(elementKey(slotElement(slot, null)))?.data?.toString('latin1'),
  );
  const slots = assignSlots(now, [...members.keys()], count).map((member, slot) =>
    slotElement(slot, members.get(member) ?? null),
  );
  return [{ set: sets.verdicts[one.family], key, keyEnd: null, ...choiceOf(one, count) }, ...slots];
}

/** For a virtual address, the number of slots; for a port, the chain. */
function choiceOf(one: Balanced, slots: number): Pick<NftElement, 'data' | 'verdict'> {
  return one.kind === 'vip'
    ? { data: numberBytes(slots > 0 ? slots : noSlots[one.whenEmpty]) }
    : { data: null, verdict: verdictOf(one, slots) };
}

function verdictOf(one: Balanced, slots: number): NftVerdict {
  if (slots > 0) return { kind: 'goto', chain: balanceChain(one.kind, one.family, slots) };
  return one.whenEmpty === 'hold' ? { kind: 'drop' } : { kind: 'goto', chain: closedChain };
}

function numberBytes(slot: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32LE(slot, 0);
  return bytes;
}

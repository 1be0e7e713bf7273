import { listChanges } from '../base/kept-lists.ts';
import type { Flow } from '../os/netlink-conntrack.ts';
import type { NftElement } from '../os/netlink-nft.ts';
import type { Balanced, BalancedKind } from './balance.ts';
import { balancedId, encodedOf } from './balanced-elements.ts';
import { balancedSets, setNames } from './filter-rules.ts';

/** By `balancedId`. */
type MembersById = ReadonlyMap<string, ReadonlyMap<string, unknown>>;

/**
 * Returns a function that finds the members of one distribution after the other. The result is valid until the next
 * call.
 */
export function createMemberIndex(): (balanced: readonly Balanced[]) => MembersById {
  const members = new Map<string, ReadonlyMap<string, unknown>>();
  let before: readonly Balanced[] = [];
  return (now) => {
    const { removed, added } = listChanges(before, now);
    for (const one of removed) members.delete(encodedOf(one).id);
    for (const one of added.map(encodedOf)) members.set(one.id, one.members);
    before = now;
    return members;
  };
}

export type KnownToKernel = {
  /** The host's own addresses in hexadecimal. */
  readonly hostAddresses: () => ReadonlySet<string>;
  /** Virtual addresses that have had other connections than those of TCP, as in `balancedId`; null: any may have. */
  readonly datagramIds: () => ReadonlySet<string> | null;
};

/**
 * Finds tracked connections that no longer match the rules after a change. A connection keeps the target of
 * its first packet. For UDP, which has no end, that could be a container that is gone, for as long as the
 * client keeps sending. TCP detects this by itself. Pure.
 * In: the removed and added elements; the current members of all addresses and ports.
 * Out: a function that recognizes such connections; null if there can't be any, because no member was removed.
 * Connections to remaining members are not affected.
 */
export function staleFlows(
  changed: { readonly removed: readonly NftElement[]; readonly added: readonly NftElement[] },
  membersNow: MembersById,
  known: KnownToKernel,
): ((flow: Flow) => boolean) | null {
  const removed = changed.removed.flatMap(partOf);
  const added = changed.added.flatMap(partOf);
  const changedIds = new Set([...removed, ...added].map((one) => one.id));
  const members = new Map(
    [...changedIds].flatMap((id) => {
      const found = membersNow.get(id);
      return found === undefined ? [] : [[id, found] as const];
    }),
  );
  const existed = new Set(removed.filter((one) => one.member === null).map((one) => one.id));
  const left = removed.filter(({ id, member }) => !hasMember(members.get(id), member));
  const datagramIds = left.some(isOfVip) ? known.datagramIds() : null;
  const touched = new Set([
    ...left.filter((one) => !isOfVip(one) || datagramIds?.has(one.id) !== false).map((one) => one.id),
    ...added.filter(({ id, member }) => member === null && !existed.has(id)).map((one) => one.id),
  ]);
  // A packet to the virtual address would pass for a reply to a caller that is gone.
  const callers = changed.removed.filter(({ set, data }) =>
    ([0, 1] as const).some(
      (family) =>
        set === setNames.callers[family] &&
        data !== null &&
        membersNow.has(balancedId({ kind: 'vip', family }, data)),
    ),
  );
  if (touched.size + callers.length === 0) return null;
  const own = known.hostAddresses();
  return ({ original, reply }) => {
    if (original.protocol === tcp) return false;
    if (callers.some(({ key, data }) => key.equals(original.source) && data?.equals(reply.target)))
      return true;
    const family = original.target.length === 4 ? 0 : 1;
    const isTranslated = !original.target.equals(reply.source);
    const isOurs = isTranslated || own.has(original.target.toString('hex'));
    const port = portBytes(original.protocol, original.targetPort);
    const id = [
      balancedId({ kind: 'vip', family }, original.target),
      ...(isOurs
        ? [
            balancedId({ kind: 'portAt', family }, Buffer.concat([original.target, port])),
            balancedId({ kind: 'port', family }, port),
          ]
        : []),
    ].find((one) => touched.has(one));
    if (id === undefined) return false;
    const target = isOfVip({ id })
      ? reply.source
      : Buffer.concat([reply.source, portBytes(0, reply.sourcePort).subarray(4)]);
    return members.get(id)?.has(target.toString('latin1')) !== true;
  };
}

const tcp = 6;
const kinds: readonly BalancedKind[] = ['vip', 'port', 'portAt'];

function isOfVip({ id }: { readonly id: string }): boolean {
  return id.startsWith('vip');
}

/** An address or port that is gone has no members; one that is still there has kept its verdict's element. */
function hasMember(members: ReadonlyMap<string, unknown> | undefined, member: string | null): boolean {
  return members !== undefined && (member === null || members.has(member));
}

/**
 * The address or port that an element belongs to, unless it is a TCP port, and the member of a slot; null: the
 * element is the verdict.
 */
function partOf(one: NftElement): { readonly id: string; readonly member: string | null }[] {
  for (const kind of kinds) {
    for (const family of [0, 1] as const) {
      const sets = balancedSets[kind];
      const isSlot = one.set === sets.slots[family];
      if (!isSlot && one.set !== sets.verdicts[family]) continue;
      const key = isSlot ? one.key.subarray(0, -4) : one.key;
      const isTcp = kind !== 'vip' && key.at(-8) === tcp;
      const member = isSlot ? (one.data?.toString('latin1') ?? '') : null;
      return isTcp ? [] : [{ id: balancedId({ kind, family }, key), member }];
    }
  }
  return [];
}

/** Protocol and port as they appear in keys: four bytes each. */
function portBytes(protocol: number, port: number): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeUInt8(protocol, 0);
  bytes.writeUInt16BE(port, 4);
  return bytes;
}

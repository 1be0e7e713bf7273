import { membersOf } from '../../raft/conf-change.ts';
import type { MemberId } from '../../raft/types.ts';
import type { StoreState } from './store-state.ts';

/** How many removed members are still contacted, so that they learn about their removal. */
const formerMax = 3;

/**
 * The members to connect to, with their addresses, and the last removed ones. The log alone is not enough: a member
 * that is behind has old addresses in it, or none, and only gets the rest of the log if it can answer the leader.
 */
export class AddressBook {
  readonly #self: MemberId;
  readonly #invitation: ReadonlyMap<MemberId, string>;
  readonly #known: Map<MemberId, string>;
  readonly #introduced: Map<MemberId, string> = new Map();

  constructor(self: MemberId, knownPeers: ReadonlyMap<MemberId, string>) {
    this.#self = self;
    this.#invitation = knownPeers;
    this.#known = new Map(knownPeers);
  }

  /** A member has connected and told its address, which no other source knows better. Members of 0.3.0 don't. */
  introduce(member: MemberId, address: string): void {
    this.#introduced.set(member, address);
  }

  /** Before a membership change: keeps the addresses of members that may be removed by it. */
  remember(state: StoreState): void {
    for (const [id, address] of addressesIn(state)) this.#known.set(id, address);
  }

  of(state: StoreState): ReadonlyMap<MemberId, string> {
    const members = membersOf(state.conf);
    // The invitation is newer than all entries before the one that adds this member.
    const isBeforeJoin = !members.includes(this.#self) && !state.removed.includes(this.#self);
    const peers = new Map([
      ...this.#known,
      ...addressesIn(state),
      ...(isBeforeJoin ? this.#invitation : []),
      ...this.#introduced,
    ]);
    const inUse = new Set(members.map((id) => peers.get(id)));
    // NOTE: a node that was demoted and promoted again is a new member at the address of the old one.
    const gone = state.removed.filter(
      (id, index) => index < state.removed.length - formerMax || inUse.has(peers.get(id)),
    );
    for (const id of [this.#self, ...gone]) peers.delete(id);
    return peers;
  }
}

/** A single machine has no address. */
function addressesIn({ members }: StoreState): (readonly [MemberId, string])[] {
  return [...members].flatMap(([id, { address }]) => (address === '' ? [] : [[id, address] as const]));
}

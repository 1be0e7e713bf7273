import { AppError } from '../../base/app-error.ts';
import type { MemberId } from '../../raft/types.ts';
import type { MemberCall } from '../store/member-messages.ts';
import { fullOfRemoved, refused, tooOld, unknownMember } from '../store/membership-errors.ts';
import { unknown } from '../store/proposals.ts';
import {
  addressCharsMax,
  memberIdCharsMax,
  memberIdShape,
  membersBelow,
  removedMax,
  type StoreState,
} from '../store/store-state.ts';
import type { EtcdContext } from './context.ts';
import { isUnchanged, type Operation, put, valueText } from './messages.ts';
import { encodeJson, type MemberEntry } from './records.ts';
import type { Writer } from './writer.ts';

const attemptsMax = 20;

export function isAlive({ replica, keys }: EtcdContext, memberId: MemberId): boolean {
  return replica.heads.has(keys.alive(memberId));
}

/**
 * Changes the members, on any manager. Managers don't vote, so there are no learners, and one that runs is enough.
 * Errors: MANAGER_MEMBER_REFUSED, MANAGER_QUORUM_AT_RISK, MANAGER_FEATURE_LEVEL, and those of a proposal.
 */
export async function changeMembers(
  context: EtcdContext,
  writer: Writer,
  call: MemberCall,
): Promise<void> {
  if (call.kind === 'transfer') return await transfer(context, call.memberId);
  const { keys, link, replica, limits } = context;
  for (let attempt = 0; attempt < attemptsMax; attempt += 1) {
    // NOTE: read before the state, so that every change that the plan doesn't know fails the comparison.
    const last = await link.repeat((etcd) => etcd.get(keys.members));
    await link.confirm();
    const entry = planMemberEntry(replica.state, call, (id) => isAlive(context, id));
    if (entry === null) return;
    const guard = {
      compare: isUnchanged(keys.members, last?.modRevision ?? 0),
      operations: operationsOf(context, entry),
    };
    const revision = await writer
      .write({ kind: 'member', data: encodeJson(entry) }, guard)
      .catch((error: unknown) => {
        // NOTE: a member that removes itself may see that, and close the store, before etcd has responded.
        if (entry.info === null && !replica.state.members.has(entry.memberId))
          return replica.position.revision;
        throw error;
      });
    if (revision === null) continue;
    await link.until(() => replica.position.revision >= revision, limits.proposalTimeoutMs);
    if (replica.position.revision < revision) throw unknown('the connection to etcd was lost');
    return;
  }
  throw refused('other changes of members keep coming between; try again');
}

/** A member can only write while it has a writer's key. */
function operationsOf({ keys, replica }: EtcdContext, { memberId, info }: MemberEntry): Operation[] {
  const changed = put(keys.members, '');
  if (info === null) return [changed, { remove: { key: keys.writer(memberId) } }];
  return replica.state.members.has(memberId) ? [changed] : [changed, put(keys.writer(memberId), '0')];
}

/** The entry to write; null if nothing has to change. Errors: as `changeMembers`. */
export function planMemberEntry(
  state: StoreState,
  call: Exclude<MemberCall, { readonly kind: 'transfer' }>,
  isRunning: (memberId: MemberId) => boolean,
): MemberEntry | null {
  const { memberId } = call;
  const known = state.members.get(memberId);
  if (call.kind === 'replace')
    throw refused('with etcd, managers do not vote: add one member and remove the other');
  if (call.kind === 'remove') {
    if (known === undefined) return null;
    if (![...state.members.keys()].some((id) => id !== memberId && isRunning(id)))
      throw lastRunning(memberId);
    return { memberId, info: null };
  }
  if (known === undefined && call.kind !== 'join') throw unknownMember(memberId);
  if (call.kind === 'promote') return null;
  const { address, featureLevel } = call;
  if (state.removed.includes(memberId))
    throw refused(`member ${memberId} was removed; it can join again only under a new id`);
  if (featureLevel < state.featureLevel) throw tooOld(call, state.featureLevel);
  if (!memberIdShape.test(memberId) || address === '' || address.length > addressCharsMax)
    throw refused(
      `a member has an id of 1 to ${memberIdCharsMax} letters, digits, dots and dashes ` +
        `and an address of 1 to ${addressCharsMax} characters`,
    );
  if (known === undefined && state.removed.length + state.members.size >= removedMax)
    throw fullOfRemoved(state.removed.length);
  return known?.address === address && known.featureLevel === featureLevel
    ? null
    : { memberId, info: { address, featureLevel } };
}

/** Names a successor, for as long as its lease lasts. The leader then steps down, and nobody else campaigns. */
async function transfer(context: EtcdContext, memberId: MemberId): Promise<void> {
  const { keys, link, replica, limits } = context;
  const isLeader = (): boolean => {
    const leader = replica.heads.get(keys.leader);
    return leader !== undefined && valueText(leader) === memberId;
  };
  await link.confirm();
  if (!replica.state.members.has(memberId)) throw unknownMember(memberId);
  if (isLeader()) return;
  const isNamed = await link.repeat(async (etcd) => {
    const alive = await etcd.get(keys.alive(memberId));
    if (alive === null) return false;
    const success = [put(keys.successor, memberId, alive.lease)];
    return (await etcd.txn({ compare: [isUnchanged(alive.key, alive.modRevision)], success })).isDone;
  });
  if (!isNamed) throw refused(`member ${memberId} is not running`);
  await link.until(isLeader, limits.proposalTimeoutMs);
  if (!isLeader()) throw unknown(`member ${memberId} has not taken over in time`);
}

export function levelRefusal(state: StoreState, level: number): AppError {
  const older = membersBelow(state, level).map((id) => state.members.get(id)?.address ?? id);
  return new AppError({
    code: 'MANAGER_FEATURE_LEVEL',
    message: `this needs a newer version on all managers: upgrade ${older.join(', ')}`,
    hint: 'see docs/upgrading.md',
  });
}

function lastRunning(memberId: MemberId): AppError {
  return new AppError({
    code: 'MANAGER_QUORUM_AT_RISK',
    message: `without ${memberId}, no manager would be running`,
    hint: 'start or promote another manager first',
  });
}

import { AppError } from '../../base/app-error.ts';
import type { ErrorCode } from '../../base/error-codes.ts';
import { limits } from '../../base/limits.ts';
import { outcomeOf } from '../../cluster/state/view.ts';
import type { Change, Outcome } from '../../model/transaction.ts';
import type { MemberId } from '../../raft/types.ts';
import { ChurnMap } from './churn-map.ts';
import {
  encodeTransaction,
  entryLevelOf,
  isFramed,
  requestIdOf,
  stampTime,
} from './transaction-codec.ts';
import type { MemberContext } from './member-types.ts';
import { diskFullAlarm, logFullAlarm } from './spare-segment.ts';
import { featureLevelFirst, membersBelow } from './store-state.ts';

export type ProposeCall = {
  readonly changes: readonly Change[];
  /** null: the store generates one. */
  readonly requestId: string | null;
  /**
   * The ID has never been used before. Otherwise, a rejection says nothing about the outcome of the first
   * attempt.
   */
  readonly isFirstAsk: boolean;
  readonly fence: number | null;
  readonly done: (error: AppError | null, outcome: Outcome | null) => void;
};

type Done = ProposeCall['done'];
type Queued = {
  readonly isMakingRoom: boolean;
  readonly payload: Uint8Array;
  readonly requestId: string;
  readonly fence: number | null;
  readonly from: MemberId | null;
};
type Waiter = { readonly done: Done; readonly isFirstAsk: boolean };
type Pending = {
  readonly requestId: string;
  readonly waiters: Waiter[];
  readonly startMs: number;
  readonly deadlineMs: number;
  isSent: boolean;
};

/**
 * Manages proposals from the call to their outcome. Those from one turn of the event loop are passed to the
 * core together. A follower forwards them, and sees the outcome when the entry with the request ID is
 * applied. If that takes too long, the outcome is reported as unknown.
 */
export class Proposals {
  readonly #member: MemberContext;
  readonly #prefix: string;
  #counter = 0;
  #isStopped = false;
  #queue: Queued[] = [];
  #isFlushPlanned = false;
  /** In the order of their deadlines. */
  readonly #pending: ChurnMap<string, Pending> = new ChurnMap();
  /**
   * The entries that this leader appended for each proposal: an entry with another term at the same index
   * means that the proposal is lost.
   */
  readonly #byIndex: ChurnMap<number, { readonly term: number; readonly requestId: string }> =
    new ChurnMap();

  /**
   * The range of entries that includes ones forwarded by others; 0: there are none whose commit they don't
   * know about.
   */
  #foreignFirst = 0;
  #foreignLast = 0;

  constructor(member: MemberContext) {
    this.#member = member;
    this.#prefix = Array.from(member.env.random.bytes(10), (byte) =>
      byte.toString(36).padStart(2, '0'),
    ).join('');
  }

  /**
   * Returns true once for forwarded entries: they are committed up to `committed`, and their senders are
   * waiting.
   */
  readonly takeForeign = (committed: number): boolean => {
    if (this.#foreignFirst === 0 || committed < this.#foreignFirst) return false;
    this.#foreignFirst = committed < this.#foreignLast ? committed + 1 : 0;
    return true;
  };

  get queuedCount(): number {
    return this.#queue.length;
  }

  get pendingCount(): number {
    return this.#pending.size;
  }

  propose(call: ProposeCall): void {
    const waiter: Waiter = {
      done: call.done,
      isFirstAsk:
        call.isFirstAsk ||
        call.requestId === null ||
        this.#member.mutations.has('host-refuses-repeated'),
    };
    if (this.#isStopped) {
      call.done(refusalOf(closed(), waiter.isFirstAsk), null);
      return;
    }
    const { env, options, metrics } = this.#member;
    if (call.requestId !== null && this.#isRepeated(waiter, call.requestId)) return;
    const requestId = call.requestId ?? `${this.#prefix}.${(this.#counter += 1)}`;
    const refusal = this.#refuse(call);
    if (refusal !== null) {
      call.done(refusalOf(refusal, waiter.isFirstAsk), null);
      return;
    }
    const payload = encodeTransaction(
      { requestId, timeMs: 0, changes: call.changes },
      options.entryLevel?.(call.changes) ?? featureLevelFirst,
    );
    if (payload.length > limits.objectBytesMax) {
      call.done(tooLarge(call.changes, payload.length), null);
      return;
    }
    metrics.proposals += 1;
    const nowMs = env.clock.monotonicMs();
    this.#pending.set(requestId, {
      requestId,
      waiters: [waiter],
      startMs: nowMs,
      deadlineMs: nowMs + options.limits.proposalTimeoutMs,
      isSent: false,
    });
    this.#enqueue({
      payload,
      requestId,
      fence: call.fence,
      from: null,
      isMakingRoom: isMakingRoom(call.changes),
    });
  }

  /** Whether it was answered already, or will be with the first one with this ID. */
  #isRepeated(waiter: Waiter, requestId: string): boolean {
    const known = outcomeOf(this.#member.state().view, requestId);
    const same = this.#pending.get(requestId);
    if (known !== undefined) waiter.done(null, known);
    else same?.waiters.push(waiter);
    return known !== undefined || same !== undefined;
  }

  /** A follower forwards a proposal. */
  receive(from: MemberId, payload: Uint8Array): void {
    if (!isFramed(payload)) {
      // NOTE: in the log, it would stop every member permanently.
      this.#member.env.log.warn('store.forward-unreadable', { from, bytes: payload.length });
      return;
    }
    const requestId = requestIdOf(payload);
    if (outcomeOf(this.#member.state().view, requestId) !== undefined) return;
    this.#enqueue({ payload, requestId, fence: null, from, isMakingRoom: false });
  }

  /** The leader rejected a forwarded proposal: nothing was proposed. */
  refused(requestId: string, code: ErrorCode, message: string): void {
    this.#complete(requestId, new AppError({ code, message }), null);
  }

  applied(
    position: { readonly index: number; readonly term: number },
    requestId: string | null,
    outcome: Outcome | null,
  ): void {
    const own = this.#byIndex.get(position.index);
    if (own !== undefined) {
      this.#byIndex.delete(position.index);
      if (own.term !== position.term) this.#complete(own.requestId, dropped(), null);
    }
    if (requestId !== null && outcome !== null) this.#complete(requestId, null, outcome);
  }

  /** A snapshot was installed: the outcomes of earlier proposals are only known from the stored requests. */
  installed(): void {
    const { view } = this.#member.state();
    for (const index of this.#byIndex.keys()) if (index <= view.revision) this.#byIndex.delete(index);
    for (const requestId of [...this.#pending.keys()]) {
      const outcome = outcomeOf(view, requestId);
      if (outcome !== undefined) this.#complete(requestId, null, outcome);
    }
  }

  leaderChanged(): void {
    if (this.#queue.length > 0) this.#plan();
  }

  tick(): void {
    const nowMs = this.#member.env.clock.monotonicMs();
    for (const pending of this.#pending.values()) {
      if (pending.deadlineMs > nowMs) break;
      this.#complete(pending.requestId, pending.isSent ? unknown('it timed out') : noLeader(), null);
    }
  }

  stop(): void {
    this.#isStopped = true;
    this.#queue = [];
    for (const pending of [...this.#pending.values()]) {
      this.#complete(
        pending.requestId,
        pending.isSent ? unknown('the store was closed') : closed(),
        null,
      );
    }
  }

  #refuse(call: ProposeCall): AppError | null {
    const { alarms, options, softState } = this.#member;
    if (call.fence !== null && (!softState().isLeading || this.#member.term() !== call.fence))
      return notLeader(call.fence);
    if (alarms.has(diskFullAlarm) && (alarms.has(logFullAlarm) || !isMakingRoom(call.changes))) {
      return new AppError({
        code: 'MANAGER_STORE_FULL',
        message: "the store's disk is full: no changes are accepted until there is free space",
        hint: 'free some space on the file system of the data directory',
      });
    }
    if (this.#pending.size >= options.limits.proposalsMax) return busy(this.#pending.size);
    return null;
  }

  #enqueue(queued: Queued): void {
    this.#queue.push(queued);
    this.#plan();
  }

  #plan(): void {
    if (this.#isFlushPlanned) return;
    this.#isFlushPlanned = true;
    this.#member.env.soon(() => {
      this.#isFlushPlanned = false;
      this.#flush();
      this.#member.pump();
    });
  }

  #flush(): void {
    const { softState, alarms } = this.#member;
    let queue = this.#queue;
    this.#queue = [];
    if (queue.length === 0) return;
    const { role, leader, isLeading } = softState();
    if (role === 'leader' && alarms.has(diskFullAlarm)) {
      const refused = queue.filter((one) => alarms.has(logFullAlarm) || !one.isMakingRoom);
      queue = queue.filter((one) => !refused.includes(one));
      this.#refuseAll(refused, 'MANAGER_STORE_FULL', 'the disk of the leader is full');
      if (queue.length === 0) return;
    }
    if (role === 'leader') this.#append(queue, isLeading);
    else if (leader === null || leader === this.#member.options.memberId)
      this.#refuseAll(queue, 'MANAGER_NO_LEADER', 'no leader is known');
    else this.#forward(queue, leader);
  }

  #append(queue: readonly Queued[], isLeading: boolean): void {
    const { core, env } = this.#member;
    const term = this.#member.term();
    const inForce = this.#member.mutations.has('host-feature-level-ignored')
      ? Infinity
      : this.#member.state().featureLevel;
    const taken: Queued[] = [];
    for (const one of queue) {
      const level = entryLevelOf(one.payload);
      if (one.fence !== null && (!isLeading || one.fence !== term))
        this.#refuseOne(one, 'MANAGER_NOT_LEADER', `term ${one.fence} has passed`);
      else if (level > inForce)
        this.#refuseOne(
          one,
          'MANAGER_FEATURE_LEVEL',
          `the change needs feature level ${level}, the cluster is at ${inForce}: ` +
            `first start a newer version on ${membersBelow(this.#member.state(), level).join(', ')}`,
        );
      else taken.push(one);
    }
    if (taken.length === 0) return;
    const nowMs = env.clock.nowMs();
    for (const one of taken) stampTime(one.payload, nowMs);
    const result = core.propose(taken.map((one) => one.payload));
    if (result.kind === 'refused') {
      const code =
        result.code === 'RAFT_BUSY'
          ? 'MANAGER_STORE_FULL'
          : result.code === 'RAFT_ENTRY_TOO_LARGE'
            ? 'MANAGER_OBJECT_TOO_LARGE'
            : 'MANAGER_NO_LEADER';
      this.#refuseAll(taken, code, result.message);
      return;
    }
    taken.forEach((one, at) => {
      if (one.from !== null) {
        this.#foreignLast = result.firstIndex + at;
        if (this.#foreignFirst === 0) this.#foreignFirst = this.#foreignLast;
        return;
      }
      this.#byIndex.set(result.firstIndex + at, { term: result.term, requestId: one.requestId });
      const pending = this.#pending.get(one.requestId);
      if (pending !== undefined) pending.isSent = true;
    });
  }

  #forward(queue: readonly Queued[], leader: MemberId): void {
    for (const one of queue) {
      if (one.fence !== null) this.#refuseOne(one, 'MANAGER_NOT_LEADER', `member ${leader} leads`);
      // NOTE: only forwarded once, so that two members that consider each other the leader don't forward it
      // back and forth.
      else if (one.from !== null)
        this.#refuseOne(one, 'MANAGER_NO_LEADER', 'this member is no longer the leader');
      else {
        const pending = this.#pending.get(one.requestId);
        if (pending !== undefined) pending.isSent = true;
        this.#member.send(leader, { kind: 'forward', payload: one.payload });
      }
    }
  }

  #refuseAll(queue: readonly Queued[], code: ErrorCode, message: string): void {
    for (const one of queue) this.#refuseOne(one, code, message);
  }

  #refuseOne(queued: Queued, code: ErrorCode, message: string): void {
    if (queued.from === null) this.#complete(queued.requestId, new AppError({ code, message }), null);
    else
      this.#member.send(queued.from, {
        kind: 'forward-refused',
        requestId: queued.requestId,
        code,
        message,
      });
  }

  #complete(requestId: string, error: AppError | null, outcome: Outcome | null): void {
    const pending = this.#pending.get(requestId);
    if (pending === undefined) return;
    this.#pending.delete(requestId);
    const { metrics, env } = this.#member;
    if (error === null) metrics.commitUs.add((env.clock.monotonicMs() - pending.startMs) * 1000);
    if (error?.code === 'MANAGER_OUTCOME_UNKNOWN') metrics.proposalsUnknown += 1;
    for (const waiter of pending.waiters)
      waiter.done(error === null ? null : refusalOf(error, waiter.isFirstAsk), outcome);
  }
}

/**
 * What a rejection means for the caller. If the ID was used before, another manager may have accepted the
 * first attempt, or it may be at the unknown end of the log. So "nothing happened" is only returned for a
 * first attempt, and for entries that no manager ever accepts.
 */
export function refusalOf(error: AppError, isFirstAsk: boolean): AppError {
  if (
    isFirstAsk ||
    error.code === 'MANAGER_OUTCOME_UNKNOWN' ||
    error.code === 'MANAGER_OBJECT_TOO_LARGE'
  )
    return error;
  return new AppError({
    code: 'MANAGER_OUTCOME_UNKNOWN',
    message: `this retry was rejected (${error.message}), but the original request may have been applied`,
    hint: 'try again with the same request ID when there is a leader',
    cause: error,
  });
}

export function tooLarge(changes: readonly Change[], bytes: number): AppError {
  const first = changes[0];
  const name =
    first === undefined
      ? 'an empty change'
      : first.kind === 'put'
        ? `${first.object.kind} ${first.object.id}`
        : `${first.objectKind} ${first.id}`;
  const what = changes.length === 1 ? name : `a change of ${changes.length} objects, the first ${name},`;
  return new AppError({
    code: 'MANAGER_OBJECT_TOO_LARGE',
    message: `${what} has ${bytes} bytes; the limit of the store is ${limits.objectBytesMax}`,
    hint: 'make it smaller, or write it in several changes',
  });
}

/**
 * Removals and status updates: they are small, and needed to free space on a full disk. The current segment
 * was filled with zeros in advance and has room for them. Anything new waits until there is space.
 */
export function isMakingRoom(changes: readonly Change[]): boolean {
  return changes.every((change) => {
    if (change.kind === 'remove') return true;
    const { object } = change;
    if (object.kind === 'task' || object.kind === 'node')
      return change.ifVersion !== null && change.ifVersion > 0;
    return 'desired' in object && object.desired === 'removed';
  });
}

export function notLeader(fence: number): AppError {
  return new AppError({
    code: 'MANAGER_NOT_LEADER',
    message: `this manager is no longer the leader of term ${fence}: the decision is stale`,
  });
}

function noLeader(): AppError {
  return new AppError({
    code: 'MANAGER_NO_LEADER',
    message: 'there is no leader at the moment; nothing was changed',
    hint: 'flotilla store status shows which managers are reachable',
  });
}

function dropped(): AppError {
  return new AppError({
    code: 'MANAGER_NOT_LEADER',
    message: 'the leader changed before the change was committed: it was not applied',
  });
}

export function unknown(why: string): AppError {
  return new AppError({
    code: 'MANAGER_OUTCOME_UNKNOWN',
    message: `the change may or may not have been applied: ${why}`,
    hint: 'check whether it was applied (flotilla compose ps) before you try again',
  });
}

export function busy(count: number): AppError {
  return new AppError({
    code: 'MANAGER_STORE_FULL',
    message: `${count} changes are already waiting`,
    hint: 'try again later',
  });
}

function closed(): AppError {
  return new AppError({ code: 'MANAGER_CLOSED', message: 'the store was closed; nothing was proposed' });
}

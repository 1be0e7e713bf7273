import { AppError } from '../../base/app-error.ts';
import { membersOf } from '../../raft/conf-change.ts';
import type { ConfChange, MemberId, MemberStatus, Message } from '../../raft/types.ts';
import type { CallResponse, MemberCall } from './member-messages.ts';
import { refusedResponse } from './member-messages.ts';
import type { MemberContext } from './member-types.ts';
import { atRisk, refused, storeClosed } from './membership-errors.ts';
import { planMemberChange, singleChange } from './membership-plan.ts';
import { appliedIndex, featureLevelFirst } from './store-state.ts';

type Respond = (response: CallResponse) => void;
type Waiting = { readonly index: number; readonly term: number; readonly respond: Respond };
type PendingCall = { readonly deadlineMs: number; readonly respond: Respond };

type Removal = {
  readonly change: ConfChange;
  readonly memberId: MemberId;
  readonly byMemberId: MemberId | null;
  readonly startMs: number;
  readonly respond: Respond;
};

const callTimeoutMs = 10_000;
const promoteEveryTicks = 5;

/**
 * Membership changes. The leader makes them one at a time; other members forward calls to it. A new member is
 * a learner first, and automatically becomes a voter when it is up to date. A removal is rejected if fewer
 * reachable voters than a quorum would remain.
 */
export class Membership {
  readonly #member: MemberContext;
  #waiting: Waiting[] = [];
  readonly #calls: Map<number, PendingCall> = new Map();
  #callId: number;
  #ticks = 0;
  #removals: Removal[] = [];
  #confirmed: { readonly voters: readonly MemberId[]; readonly by: Set<MemberId> } = {
    voters: [],
    by: new Set(),
  };
  #promoting: { readonly member: MemberId; readonly sinceMs: number } | null = null;
  #turns: { readonly call: MemberCall; readonly deadlineMs: number; readonly respond: Respond }[] = [];
  /** Calls that wait for the next leader. */
  #handed: { readonly call: MemberCall; readonly respond: Respond; readonly deadlineMs: number }[] = [];
  /** When each member was last heard from. */
  readonly #heardMs: Map<MemberId, number> = new Map();
  /** For each learner, an index at which it is a member. It gets no vote before it has acknowledged that entry. */
  #learnerSince: ReadonlyMap<MemberId, number> = new Map();
  #isAnnouncing = false;
  #isStopped = false;

  constructor(member: MemberContext) {
    this.#member = member;
    // NOTE: does not start at 1, because a leader may still respond to calls from before this member was
    // restarted.
    this.#callId = Math.floor(member.env.random.float() * 2 ** 48);
  }

  /** Makes the change if this member is the leader; otherwise, asks the leader. */
  call(call: MemberCall, respond: Respond): void {
    if (this.#isStopped) {
      respond(refusedResponse(storeClosed()));
      return;
    }
    const { softState, env, options } = this.#member;
    const { leader, role } = softState();
    if (role === 'leader') this.#do(call, respond);
    else if (leader === null || leader === options.memberId)
      respond(
        refusedResponse(
          new AppError({
            code: 'MANAGER_NO_LEADER',
            message: 'there is no leader at the moment',
            hint: 'flotilla store status',
          }),
        ),
      );
    else {
      this.#callId += 1;
      this.#calls.set(this.#callId, { deadlineMs: env.clock.monotonicMs() + callTimeoutMs, respond });
      this.#member.send(leader, { kind: 'call', callId: this.#callId, call });
    }
    this.#member.pump();
  }

  heard(from: MemberId): void {
    this.#heardMs.set(from, this.#member.env.clock.monotonicMs());
  }

  heardMs(member: MemberId): number | null {
    return this.#heardMs.get(member) ?? null;
  }

  /**
   * Whether the leader has heard from a member lately. NOTE: the core's own flag is reset in each election timeout,
   * until the next response.
   */
  isActive(member: MemberId): boolean {
    const { env, options } = this.#member;
    const silentMs = env.clock.monotonicMs() - (this.#heardMs.get(member) ?? -Infinity);
    return silentMs < options.limits.electionTicks * options.limits.tickMs;
  }

  receive(from: MemberId, callId: number, call: MemberCall): void {
    if (this.#member.softState().role !== 'leader') {
      this.#member.send(from, {
        kind: 'answer',
        callId,
        answer: refusedResponse(
          new AppError({
            code: 'MANAGER_NOT_LEADER',
            message: 'this manager is no longer the leader; try again',
          }),
        ),
      });
      return;
    }
    this.#do(call, (response) => this.#member.send(from, { kind: 'answer', callId, answer: response }));
  }

  answered(callId: number, response: CallResponse): void {
    const asked = this.#calls.get(callId);
    this.#calls.delete(callId);
    asked?.respond(response);
  }

  /** A membership change was applied. */
  applied(index: number, term: number): void {
    this.#noteLearners();
    const due = this.#waiting.filter((one) => one.index <= index);
    this.#waiting = this.#waiting.filter((one) => one.index > index);
    for (const one of due) {
      if (one.index === index && one.term === term) one.respond(this.#members());
      else
        one.respond(
          refusedResponse(
            new AppError({
              code: 'MANAGER_NOT_LEADER',
              message:
                'the leader changed before the change of members was committed: it did not happen; try again',
            }),
          ),
        );
    }
  }

  /**
   * A learner is told of no commit before its admission, so that it never rests at an old state. One of version 0.3.0
   * would take the leader's address from that state, and could not answer any more.
   */
  withoutEarlyCommit(message: Message): Message {
    if (message.kind !== 'append' && message.kind !== 'heartbeat') return message;
    const reached =
      message.kind === 'append' ? message.prevIndex + message.entries.length : message.commit;
    return reached < (this.#learnerSince.get(message.to) ?? 0) ? { ...message, commit: 0 } : message;
  }

  #noteLearners(): void {
    const state = this.#member.state();
    this.#learnerSince = new Map(
      state.conf.learners.map((id) => [id, this.#learnerSince.get(id) ?? appliedIndex(state)]),
    );
  }

  leaderChanged(): void {
    this.#noteLearners();
    if (this.#member.softState().isLeading) this.#member.env.soon(() => this.#announce());
    if (this.#member.softState().role === 'leader') return;
    if (this.#member.softState().leader !== null) {
      const handed = this.#handed;
      this.#handed = [];
      for (const one of handed) this.call(one.call, one.respond);
    }
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const one of waiting)
      one.respond(
        refusedResponse(
          new AppError({
            code: 'MANAGER_OUTCOME_UNKNOWN',
            message: 'the leader changed: the membership change may or may not be applied',
            hint: 'flotilla store members',
          }),
        ),
      );
  }

  tick(): void {
    const nowMs = this.#member.env.clock.monotonicMs();
    for (const [callId, asked] of [...this.#calls]) {
      if (asked.deadlineMs > nowMs) continue;
      this.#calls.delete(callId);
      asked.respond(
        refusedResponse(
          new AppError({
            code: 'MANAGER_OUTCOME_UNKNOWN',
            message: 'the leader did not respond in time',
            hint: 'flotilla store members',
          }),
        ),
      );
    }
    if (this.#removals.length > 0) this.#decideRemovals();
    const turns = this.#turns;
    this.#turns = [];
    for (const turn of turns) {
      if (this.#member.softState().role === 'leader') this.#do(turn.call, turn.respond, turn.deadlineMs);
      else this.call(turn.call, turn.respond);
    }
    for (const one of this.#handed.filter((late) => late.deadlineMs <= nowMs))
      one.respond(
        refusedResponse(
          new AppError({
            code: 'MANAGER_NO_LEADER',
            message: 'the leadership could not be transferred',
            hint: 'flotilla store members',
          }),
        ),
      );
    this.#handed = this.#handed.filter((one) => one.deadlineMs > nowMs);
    this.#ticks += 1;
    if (this.#ticks % promoteEveryTicks !== 0) return;
    if (this.#member.softState().isLeading) this.#promoteOne();
    if (
      this.#member.state().removed.includes(this.#member.options.memberId) ||
      this.#confirmed.voters.length > 0
    )
      this.#askToLeave();
    else this.#announce();
  }

  /** The others must know this member's address and what it supports. */
  #announce(): void {
    const { options, state, softState } = this.#member;
    const { address, memberId } = options;
    if (this.#isAnnouncing || softState().leader === null || !membersOf(state().conf).includes(memberId))
      return;
    // A single member stays at its level until a change needs more, so that the former version can still open its
    // store.
    const featureLevel =
      membersOf(state().conf).length > 1 ? options.featureLevel : state().featureLevel;
    const known = state().members.get(memberId);
    const isAddressKnown = address === '' || known?.address === address;
    if (isAddressKnown && (known?.featureLevel ?? featureLevelFirst) === featureLevel) return;
    this.#isAnnouncing = true;
    this.call(
      {
        kind: 'update',
        memberId,
        address: address === '' ? (known?.address ?? '') : address,
        featureLevel,
      },
      (response) => {
        this.#isAnnouncing = false;
        if (response.kind === 'refused')
          this.#member.env.log.warn('store.announce', {
            code: response.code,
            message: response.message,
          });
      },
    );
  }

  /**
   * NOTE: a removed member stays and votes until one of the remaining members has durably recorded its
   * removal.
   */
  #askToLeave(): void {
    const voters = [...new Set([...this.#member.state().conf.voters, ...this.#confirmed.voters])];
    for (const member of voters)
      if (member !== this.#member.options.memberId) this.#member.send(member, { kind: 'may-leave' });
  }

  /**
   * A voter says that this member was removed. Returns true when a majority of the remaining voters has
   * durably recorded it: then none of them will ever need this member's vote again, and it may leave and
   * delete its data.
   */
  confirmRemoval(from: MemberId, voters: readonly MemberId[]): boolean {
    if (voters.length === 0 || voters.includes(this.#member.options.memberId)) return false;
    if (voters.join(' ') !== this.#confirmed.voters.join(' '))
      this.#confirmed = { voters, by: new Set() };
    if (voters.includes(from)) this.#confirmed.by.add(from);
    return this.#confirmed.by.size > voters.length / 2;
  }

  /** The voter with the most complete log, which should become leader when this member leaves. */
  successor(): MemberId | null {
    const { core, options } = this.#member;
    const others = core
      .status()
      .members.filter((one) => one.member !== options.memberId && !one.isLearner && one.isRecentActive);
    return others.sort((a, b) => b.match - a.match)[0]?.member ?? null;
  }

  stop(): void {
    this.#isStopped = true;
    const callers = [
      ...this.#turns.map((one) => one.respond),
      ...this.#handed.map((one) => one.respond),
      ...this.#removals.map((one) => one.respond),
      ...this.#waiting.map((one) => one.respond),
      ...[...this.#calls.values()].map((one) => one.respond),
    ];
    this.#waiting = [];
    this.#calls.clear();
    this.#removals = [];
    this.#turns = [];
    this.#handed = [];
    for (const respond of callers) respond(refusedResponse(storeClosed()));
  }

  #do(call: MemberCall, respond: Respond, deadlineMs: number | null = null): void {
    if (call.kind === 'transfer') {
      const taken = this.#member.core.transferLeader(call.memberId);
      respond(
        taken.kind === 'accepted'
          ? this.#members()
          : refusedResponse(new AppError({ code: 'MANAGER_MEMBER_REFUSED', message: taken.message })),
      );
      this.#member.pump();
      return;
    }
    if (
      (call.kind === 'remove' || call.kind === 'replace') &&
      call.memberId === this.#member.options.memberId &&
      this.#handOver(call, respond)
    )
      return;
    const planned = planMemberChange(
      { member: this.#member, isCaughtUp: (one, lastIndex) => this.#isCaughtUp(one, lastIndex) },
      call,
    );
    if (
      planned !== null &&
      !(planned instanceof AppError) &&
      (call.kind === 'remove' || call.kind === 'replace') &&
      this.#isRisky(call.memberId)
    ) {
      const startMs = this.#member.env.clock.monotonicMs();
      this.#removals.push({
        change: planned,
        memberId: call.memberId,
        byMemberId: call.kind === 'replace' ? call.byMemberId : null,
        startMs,
        respond,
      });
      return;
    }
    if (planned instanceof AppError) respond(refusedResponse(planned));
    else if (planned === null) respond(this.#members());
    else
      this.#propose(planned, respond, {
        call,
        deadlineMs: deadlineMs ?? this.#member.env.clock.monotonicMs() + callTimeoutMs / 2,
      });
  }

  /**
   * A leader does not remove itself; the next leader does. Returns false if no other member can become
   * leader.
   */
  #handOver(call: MemberCall, respond: Respond): boolean {
    const to = this.successor();
    if (to === null || this.#member.core.transferLeader(to).kind === 'refused') return false;
    const deadlineMs = this.#member.env.clock.monotonicMs() + callTimeoutMs / 2;
    this.#handed.push({ call, respond, deadlineMs });
    this.#member.pump();
    return true;
  }

  /** One change at a time: while another one is in progress, or the leader is new, a call waits. */
  #propose(
    change: ConfChange,
    respond: Respond,
    retry: { readonly call: MemberCall; readonly deadlineMs: number } | null,
  ): void {
    const proposed = this.#member.core.proposeConfChange(change);
    if (proposed.kind === 'refused') {
      const isEarly =
        proposed.code === 'RAFT_CONF_PENDING' ||
        proposed.code === 'RAFT_NOT_READY' ||
        proposed.code === 'RAFT_TRANSFERRING';
      if (isEarly && retry !== null && retry.deadlineMs > this.#member.env.clock.monotonicMs()) {
        this.#turns.push({ ...retry, respond });
        return;
      }
      respond(
        refusedResponse(
          new AppError({
            code: 'MANAGER_MEMBER_REFUSED',
            message: `the members cannot be changed now: ${proposed.message}`,
            hint: 'try again in a moment',
          }),
        ),
      );
      return;
    }
    this.#waiting.push({ index: proposed.firstIndex, term: proposed.term, respond });
    this.#member.pump();
  }

  #isRisky(memberId: MemberId): boolean {
    return (
      this.#member.state().conf.voters.includes(memberId) &&
      !this.#member.mutations.has('host-remove-breaks-quorum')
    );
  }

  /**
   * A majority of the remaining voters must be reachable; otherwise, nothing could be committed any more. A
   * member that was reachable a moment ago may not be now, so the removal waits until a majority has
   * responded after it was requested. On a busy machine, responses may take longer than an election timeout.
   */
  #decideRemovals(): void {
    const { core, options, env, softState } = this.#member;
    const nowMs = env.clock.monotonicMs();
    const removals = this.#removals;
    this.#removals = [];
    for (const removal of removals) {
      const staying = core
        .status()
        .members.filter(
          (member) =>
            (!member.isLearner && member.member !== removal.memberId) ||
            member.member === removal.byMemberId,
        );
      const reachable = staying.filter(
        (member) =>
          member.member === options.memberId ||
          (this.#heardMs.get(member.member) ?? -1) > removal.startMs + options.limits.tickMs,
      ).length;
      const quorum = Math.floor(staying.length / 2) + 1;
      if (softState().role !== 'leader')
        removal.respond(
          refusedResponse(
            new AppError({
              code: 'MANAGER_NOT_LEADER',
              message: 'this manager is no longer the leader; try again',
            }),
          ),
        );
      else if (staying.length === 0)
        removal.respond(refusedResponse(refused(`member ${removal.memberId} is the last voter`)));
      else if (reachable >= quorum) this.#propose(removal.change, removal.respond, null);
      else if (nowMs - removal.startMs > 3 * options.limits.electionTicks * options.limits.tickMs)
        removal.respond(refusedResponse(atRisk(removal.memberId, reachable, staying.length)));
      else this.#removals.push(removal);
    }
  }

  /**
   * NOTE: the core resets its own record of activity at each quorum check, so it is unreliable just after
   * one.
   */
  #isCaughtUp(member: MemberStatus, lastIndex: number): boolean {
    const { promoteEntriesMax } = this.#member.options.limits;
    const isBehind = member.state === 'snapshot' || lastIndex - member.match > promoteEntriesMax;
    const hasJoined = member.match >= (this.#learnerSince.get(member.member) ?? 1);
    return hasJoined && !isBehind && this.isActive(member.member);
  }

  #promoteOne(): void {
    const { core, state, options } = this.#member;
    const { conf } = state();
    if (
      conf.learners.length === 0 ||
      conf.votersOutgoing.length > 0 ||
      this.#waiting.length > 0 ||
      conf.voters.length >= options.limits.votersMax
    )
      return;
    const status = core.status();
    const ready = status.members.find(
      (member) =>
        member.isLearner &&
        conf.learners.includes(member.member) &&
        this.#isCaughtUp(member, status.lastIndex),
    );
    // Promoting a member that has just crashed would only increase the quorum: it must respond after it was
    // selected.
    const { clock } = this.#member.env;
    const chosen = this.#promoting;
    this.#promoting =
      ready === undefined ? null : { member: ready.member, sinceMs: clock.monotonicMs() };
    if (ready === undefined || chosen?.member !== ready.member) return;
    if ((this.#heardMs.get(ready.member) ?? -1) > chosen.sinceMs + options.limits.tickMs)
      this.#propose(singleChange({ kind: 'add-voter', member: ready.member }), () => undefined, null);
  }

  /** All members with an address, including this one before the log contains it. */
  addresses(): readonly { readonly id: MemberId; readonly address: string }[] {
    const { state, options } = this.#member;
    const { conf, members } = state();
    return membersOf(conf).map((id) => ({
      id,
      address: members.get(id)?.address ?? (id === options.memberId ? options.address : ''),
    }));
  }

  #members(): CallResponse {
    return { kind: 'done', members: this.addresses() };
  }
}

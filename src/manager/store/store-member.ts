import { AppError } from '../../base/app-error.ts';
import { MemoryLogStorage } from '../../raft/log-storage.ts';
import { RaftCore } from '../../raft/raft-core.ts';
import type { MemberId } from '../../raft/types.ts';
import { AddressBook } from './address-book.ts';
import { CommitNotice } from './commit-notice.ts';
import { CurrentState, type Listeners } from './current-state.ts';
import { laneOf } from './member-messages.ts';
import type { Envelope, MemberMessage } from './member-messages.ts';
import { Membership } from './membership.ts';
import { StoreMetrics } from './metrics.ts';
import type { MemberEnv, MemberContext, MemberOptions } from './member-types.ts';
import { Persister } from './persister.ts';
import { Proposals } from './proposals.ts';
import { Reads } from './reads.ts';
import { ReadyHandler } from './ready-handler.ts';
import { SnapshotsInUse } from './snapshots-in-use.ts';
import { Snapshotter } from './snapshotter.ts';
import { SnapshotTransfers } from './snapshot-transfers.ts';
import { SpareSegment } from './spare-segment.ts';
import type { Commit, Leadership } from './store.ts';
import { removedMax } from './store-state.ts';
import type { StoreState } from './store-state.ts';

/** After that, members wait for an election timeout as usual. */
const campaignsMax = 5;

/**
 * One member: the consensus core, its log on disk, the state machine and its peers. Every event (a message, a
 * tick, a finished write, a call) is processed completely without waiting, so a simulation can observe and
 * crash it between any two events. This class receives the events; ready-handler.ts does what the core then
 * requests.
 */
export class StoreMember {
  readonly #context: MemberContext;
  readonly #core: RaftCore;
  readonly #log: MemoryLogStorage;
  readonly #persister: Persister;
  readonly #snapshotter: Snapshotter;
  readonly #transfers: SnapshotTransfers;
  readonly #spare: SpareSegment;
  readonly #ready: ReadyHandler;
  readonly #current: CurrentState;
  readonly #addresses: AddressBook;
  readonly proposals: Proposals;
  readonly reads: Reads;
  readonly membership: Membership;
  readonly metrics: StoreMetrics = new StoreMetrics();
  /** Members whose last message asked for votes. They don't hear the leader, although it hears them. */
  readonly #leaderless = new Set<MemberId>();
  #isStopped = false;
  #wakeAtMs = 0;
  #roundsToDecide = 0;
  #framesSeen = 0;
  #cancelTick: () => void = () => undefined;

  constructor(env: MemberEnv, options: MemberOptions) {
    const { recovered } = options;
    this.#log = new MemoryLogStorage(recovered.before);
    this.#log.append(recovered.entries);
    if (recovered.snapshot !== null) this.#log.setSnapshot(recovered.snapshot);
    this.#core = new RaftCore({
      id: options.memberId,
      clusterId: options.clusterId,
      storage: this.#log,
      random: env.random,
      hardState: recovered.hardState,
      isCommitHeld: true,
      conf: recovered.state.conf,
      applied: recovered.state.view.revision,
      removed: recovered.state.removed,
      limits: {
        removedMax,
        electionTicks: options.limits.electionTicks,
        electionSpreadTicks: options.limits.electionSpreadTicks,
        inflightMessagesMax: options.limits.appendsUnderWayMax,
        ...options.raftLimits,
      },
      ...(options.raftMutations === undefined ? {} : { mutations: options.raftMutations }),
    });
    const current = new CurrentState(recovered);
    this.#current = current;
    const context: MemberContext = {
      env,
      options,
      core: this.#core,
      metrics: this.metrics,
      mutations: options.mutations ?? new Set(),
      alarms: new Set(),
      state: () => current.state,
      softState: () => current.softState,
      term: () => current.term,
      send: (to, message) => this.#send(to, message),
      pump: () => this.#pump(),
      fail: (error) => this.fail(error),
    };
    this.#context = context;
    const addresses = new AddressBook(options.memberId, options.knownPeers);
    this.#addresses = addresses;
    this.#spare = new SpareSegment(context);
    this.#persister = new Persister({
      runner: env.logRunner,
      clock: env.clock,
      batchBytesMax: recovered.batchBytesMax,
      metrics: this.metrics,
      mutations: context.mutations,
      onAppended: (segmentId) => this.#spare.useSegment(segmentId),
      onFinished: () => this.#pump(),
      onFull: (isFull) => this.#spare.setLogFull(isFull),
      onFatal: (error) => this.fail(error),
    });
    this.proposals = new Proposals(context);
    this.reads = new Reads(context);
    this.membership = new Membership(context);
    const inUse = new SnapshotsInUse(current);
    this.#snapshotter = new Snapshotter(context, {
      snapshot: recovered.snapshot,
      older: recovered.before,
      log: this.#log,
      persister: this.#persister,
      inUse,
    });
    this.#transfers = new SnapshotTransfers(context, { current, snapshotter: this.#snapshotter, inUse });
    this.#ready = new ReadyHandler({
      context,
      current,
      log: this.#log,
      addresses,
      persister: this.#persister,
      proposals: this.proposals,
      notice: new CommitNotice(context, this.proposals.takeForeign),
      reads: this.reads,
      membership: this.membership,
      snapshotter: this.#snapshotter,
      transfers: this.#transfers,
      guard: (run) => this.#guard(run),
    });
    env.transport.setPeers(addresses.of(recovered.state));
  }

  start(): void {
    this.#leadAlone();
    this.#spare.prepare();
    this.#armTick();
    this.#pump();
  }

  /**
   * A single voter does not wait for an election timeout. It may have to apply a membership change from its log
   * first, so this is also called with each tick.
   */
  #leadAlone(): void {
    const { state, softState } = this.#current;
    const { voters, votersOutgoing } = state.conf;
    const isAlone = voters.length === 1 && voters[0] === this.#context.options.memberId;
    if (isAlone && votersOutgoing.length === 0 && softState.role === 'follower') this.#core.campaign();
  }

  get state(): StoreState {
    return this.#current.state;
  }

  get core(): RaftCore {
    return this.#core;
  }

  get log(): MemoryLogStorage {
    return this.#log;
  }

  get alarms(): ReadonlySet<string> {
    return this.#context.alarms;
  }

  get snapshots(): Snapshotter {
    return this.#snapshotter;
  }

  get writesQueued(): number {
    return this.#persister.queuedCount;
  }

  get applyQueued(): number {
    return this.#ready.applyQueued;
  }

  get snapshotsSending(): number {
    return this.#transfers.sendingCount;
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  get leadership(): Leadership {
    return this.#current.leadership;
  }

  get commits(): Listeners<Commit> {
    return this.#current.commits;
  }

  get leaderships(): Listeners<Leadership> {
    return this.#current.leaderships;
  }

  receive(envelope: Envelope): void {
    this.#guard(() => this.#receive(envelope));
  }

  /** Anything that contradicts the durable state stops the member before it can spread. */
  #guard(run: () => void): void {
    try {
      run();
    } catch (error) {
      this.fail(
        error instanceof AppError
          ? error
          : new AppError({
              code: 'BASE_INTERNAL',
              message: `the store stopped: ${String(error)}`,
              cause: error,
            }),
      );
    }
  }

  #receive(envelope: Envelope): void {
    if (
      this.#isStopped ||
      envelope.to !== this.#context.options.memberId ||
      envelope.clusterId !== this.#context.options.clusterId
    )
      return;
    this.#framesSeen += 1;
    const { from, message } = envelope;
    this.membership.heard(from);
    if (this.#ready.isDurablyRemoved(from) && !this.#isMutated()) {
      const { conf } = this.#current.state;
      // NOTE: in a joint configuration, the final one is still unknown.
      if (conf.votersOutgoing.length === 0) this.#send(from, { kind: 'removed', voters: conf.voters });
      return;
    }
    switch (message.kind) {
      case 'raft':
        if (message.message.kind === 'pre-vote') this.#leaderless.add(from);
        else this.#leaderless.delete(from);
        if (message.message.from === from) this.#core.step(message.message);
        break;
      case 'forward':
        this.proposals.receive(from, message.payload);
        break;
      case 'forward-refused':
        this.proposals.refused(message.requestId, message.code, message.message);
        break;
      case 'call':
        this.membership.receive(from, message.callId, message.call);
        break;
      case 'answer':
        this.membership.answered(message.callId, message.answer);
        break;
      case 'removed':
        this.#removed(from, message.voters);
        break;
      case 'may-leave':
        break;
      default:
        this.#transfers.receive(from, message);
    }
    this.#pump();
  }

  /** Whether the leader and a member hear each other. Members that don't lead only know about their connections. */
  isReachable(member: MemberId): boolean {
    return this.leadership.isLeader
      ? this.membership.isActive(member) && !this.#leaderless.has(member)
      : this.isConnected(member);
  }

  isConnected(member: MemberId): boolean {
    return this.#context.env.transport.isOpen(member);
  }

  /** A member has connected, and told its address. */
  peerIntroduced(member: MemberId, address: string): void {
    if (this.#isStopped) return;
    this.#addresses.introduce(member, address);
    this.#context.env.transport.setPeers(this.#addresses.of(this.state));
  }

  /** The connection to a member was lost: entries that were sent ahead may be lost. */
  peerLost(member: MemberId): void {
    if (this.#isStopped) return;
    this.#core.reportUnreachable(member);
    if (member === this.#current.softState.leader) this.#leaderLost();
    this.#pump();
  }

  /**
   * The connection to the leader was lost, as when its process exits: there is no need to wait for the
   * election timeout. Members that still hear from the leader reject the pre-vote, so a lost connection alone
   * changes nothing.
   */
  #leaderLost(): void {
    this.#core.forgetLeader();
    this.#campaignSoon(campaignsMax);
  }

  /** Members that campaign at the same moment split the votes: they try again after different delays. */
  #campaignSoon(triesLeft: number): void {
    if (triesLeft === 0) return;
    const { clock, random } = this.#context.env;
    const isFirst = triesLeft === campaignsMax;
    clock.after(
      // Later ones leave time for the votes, which are written to disk.
      isFirst ? 20 + random.float() * 200 : 200 + random.float() * 400,
      () => {
        const { role, leader } = this.#current.softState;
        if (this.#isStopped || leader !== null || (isFirst && role !== 'follower')) return;
        this.#core.campaign();
        this.#pump();
        this.#campaignSoon(triesLeft - 1);
      },
      true,
    );
  }

  /** Transfers the leadership if possible. Calls back when another member is leader, or after a timeout. */
  handOver(timeoutMs: number, done: () => void): void {
    const to = this.membership.successor();
    if (
      this.#current.softState.role !== 'leader' ||
      to === null ||
      this.#core.transferLeader(to).kind === 'refused'
    ) {
      done();
      return;
    }
    let isDone = false;
    const finish = (): void => {
      if (isDone) return;
      isDone = true;
      cancel();
      unsubscribe();
      done();
    };
    const cancel = this.#context.env.clock.after(timeoutMs, finish);
    const unsubscribe = this.leaderships.add((leadership) => {
      if (!leadership.isLeader) finish();
    });
    this.#pump();
  }

  /** Writes the commit index. */
  flush(): void {
    if (!this.#isStopped) this.#persister.flush(() => undefined);
  }

  get isFlushed(): boolean {
    return this.#isStopped || this.#persister.isIdle;
  }

  /**
   * Nothing is sent, written or called back after this, except waiting requests: they fail with
   * MANAGER_CLOSED or MANAGER_OUTCOME_UNKNOWN.
   */
  stop(): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.#cancelTick();
    this.#ready.stop();
    this.#persister.stop();
    this.#snapshotter.stop();
    this.#spare.stop();
    this.#transfers.stop();
    this.proposals.stop();
    this.reads.stop();
    this.membership.stop();
    this.#context.env.transport.close();
  }

  #isMutated(): boolean {
    return this.#context.options.raftMutations?.has('removed-member-heard') ?? false;
  }

  /** Stops immediately, because of a permanent error. */
  fail(error: AppError): void {
    if (this.#isStopped) return;
    this.#context.env.log.error('store.fatal', { code: error.code, message: error.message });
    this.stop();
    this.#context.env.onFatal(error);
  }

  #removed(from: MemberId, voters: readonly MemberId[]): void {
    if (!this.membership.confirmRemoval(from, voters)) return;
    this.#context.alarms.add('removed');
    this.fail(
      new AppError({
        code: 'MANAGER_REMOVED',
        message: `member ${this.#context.options.memberId} was removed from the cluster`,
        hint: 'let it join again under a new id: flotilla store recover --rejoin',
      }),
    );
  }

  #send(to: MemberId, message: MemberMessage): void {
    if (this.#isStopped) return;
    const { memberId, clusterId } = this.#context.options;
    this.#context.env.transport.send({ from: memberId, to, clusterId, message }, laneOf(message));
  }

  #pump(): void {
    this.#ready.pump();
  }

  #armTick(): void {
    const { clock } = this.#context.env;
    const { tickMs } = this.#context.options.limits;
    this.#wakeAtMs = clock.monotonicMs() + tickMs;
    this.#cancelTick = clock.after(tickMs, () => this.#guard(() => this.#tick()));
  }

  /**
   * A delayed tick says nothing about the leader, whose messages may be waiting in the sockets. So it counts
   * as one tick, whatever the delay; then the sockets are read, and only then are decisions made.
   */
  #tick(): void {
    if (this.#isStopped) return;
    const { clock } = this.#context.env;
    const { tickMs } = this.#context.options.limits;
    const lateMs = clock.monotonicMs() - this.#wakeAtMs;
    this.#armTick();
    this.metrics.stallMs.add(Math.max(0, lateMs));
    if (this.#context.mutations.has('host-all-ticks-counted')) {
      for (let missed = Math.floor(lateMs / tickMs); missed >= 0; missed -= 1) this.#core.tick();
    } else if (lateMs > tickMs || this.#roundsToDecide > 0) {
      this.#core.tickLate();
      if (this.#roundsToDecide === 0) this.#context.env.soon(() => this.#decideWhenDrained());
      this.#roundsToDecide = 20;
    } else {
      this.#core.tick();
    }
    this.#leadAlone();
    this.proposals.tick();
    this.reads.tick();
    this.#transfers.tick();
    this.membership.tick();
    this.#spare.tick();
    this.#snapshotter.tick();
    this.#pump();
  }

  #decideWhenDrained(): void {
    if (this.#isStopped) return;
    const seen = this.#framesSeen;
    this.#framesSeen = 0;
    this.#roundsToDecide -= 1;
    if (this.#roundsToDecide > 0 && (seen > 0 || this.#roundsToDecide > 17)) {
      this.#context.env.soon(() => this.#decideWhenDrained());
      return;
    }
    this.#roundsToDecide = 0;
    this.#core.decide();
    this.#pump();
  }
}

import type { StoreEvent } from '../../model/transaction.ts';
import { decodeConfChange } from '../../raft/conf-change.ts';
import type { MemoryLogStorage } from '../../raft/log-storage.ts';
import type { Entry, MemberId, PersistJob, Ready, SoftState } from '../../raft/types.ts';
import type { AddressBook } from './address-book.ts';
import type { CommitNotice } from './commit-notice.ts';
import type { ArrivedSnapshot, CurrentState } from './current-state.ts';
import { decodeTransaction } from './transaction-codec.ts';
import type { Membership } from './membership.ts';
import type { MemberContext } from './member-types.ts';
import type { Persister } from './persister.ts';
import type { Proposals } from './proposals.ts';
import type { Reads } from './reads.ts';
import type { Snapshotter } from './snapshotter.ts';
import type { SnapshotTransfers } from './snapshot-transfers.ts';
import { checkLevel } from './recover-state.ts';
import { infosOf } from './state-codec.ts';
import { diffViews } from './state-diff.ts';
import type { Commit } from './store.ts';
import { advance, appliedIndex, applyMembers, applyNormal } from './store-state.ts';

export type ReadyHandlerOptions = {
  readonly context: MemberContext;
  readonly current: CurrentState;
  readonly log: MemoryLogStorage;
  readonly addresses: AddressBook;
  readonly persister: Persister;
  readonly proposals: Proposals;
  readonly notice: CommitNotice;
  readonly reads: Reads;
  readonly membership: Membership;
  readonly snapshotter: Snapshotter;
  readonly transfers: SnapshotTransfers;
  /** Runs a function; an error stops the member. */
  readonly guard: (run: () => void) => void;
};

/**
 * Does what the core requests: sends messages to the peers, writes entries to the log, and applies committed
 * entries to the state machine. It owns the results: the applied state, and the core's last leader and term.
 */
export class ReadyHandler {
  readonly #options: ReadyHandlerOptions;
  readonly #context: MemberContext;
  readonly #current: CurrentState;
  #applyQueue: Entry[] = [];
  readonly #durablyRemoved: Set<MemberId>;
  #isPumping = false;
  /** Messages to other members will be sent at the end of this round of work. */
  #hasFrames = false;
  #isApplyPlanned = false;
  #isStopped = false;

  constructor(options: ReadyHandlerOptions) {
    const { recovered } = options.context.options;
    this.#options = options;
    this.#context = options.context;
    this.#current = options.current;
    this.#durablyRemoved = new Set(recovered.state.removed);
  }

  get applyQueued(): number {
    return this.#applyQueue.length;
  }

  /** Whether the member's removal is durable here. */
  isDurablyRemoved(member: MemberId): boolean {
    return this.#durablyRemoved.has(member);
  }

  stop(): void {
    this.#isStopped = true;
    this.#current.commits.clear();
    this.#current.leaderships.clear();
  }

  /** Does everything that the core requests, until there is nothing left. */
  pump(): void {
    if (!this.#isPumping && !this.#isStopped) this.#options.guard(() => this.#pumpAll());
  }

  #pumpAll(): void {
    const { core } = this.#context;
    const { persister, notice } = this.#options;
    this.#isPumping = true;
    this.#hasFrames = false;
    try {
      // After a new event, what is durable here may complete a quorum.
      this.#context.env.logRunner.poll();
      do {
        while (core.hasReady()) this.#handle(core.ready());
        persister.finishReady();
        // NOTE: before committed entries are applied, because others wait for what is durable here, but
        // rarely for what this member has applied.
        if (!this.#isStopped) persister.start(this.#hasFrames);
        this.#applySome();
        notice.check();
      } while (!this.#isStopped && core.hasReady());
    } finally {
      this.#isPumping = false;
    }
  }

  #handle(ready: Ready): void {
    const { membership } = this.#options;
    if (ready.persist !== null) this.#persist(ready.persist);
    if (ready.softState !== null) this.#changeRole(ready.softState);
    if (ready.messages.length > 0) this.#hasFrames = true;
    for (const message of ready.messages) {
      if (message.kind === 'snapshot') this.#options.transfers.offer(message);
      else
        this.#context.send(message.to, {
          kind: 'raft',
          message: membership.withoutEarlyCommit(message),
        });
    }
    for (const entry of ready.committed) this.#applyQueue.push(entry);
    this.#options.reads.ready(ready.reads, ready.readsFailed);
  }

  #persist(job: PersistJob): void {
    const { mutations } = this.#context;
    if (job.hardState !== null) this.#current.term = job.hardState.term;
    const installing = job.snapshot === null ? null : this.#current.arrived;
    if (job.snapshot !== null) this.#options.log.install(job.snapshot);
    if (job.entries[0] !== undefined)
      this.#context.env.observe?.appended(job.entries, this.#options.log.term(job.entries[0].index - 1));
    this.#options.log.append(job.entries);
    const isSentEarly = mutations.has('host-sends-before-persist');
    if (isSentEarly)
      for (const message of job.messagesAfterPersist)
        this.#context.send(message.to, { kind: 'raft', message });
    if (mutations.has('host-persist-reported-early')) this.#context.core.persisted(job.id);
    this.#options.persister.addJob(job, this.#isAwaited(job), () => {
      if (installing !== null) this.#install(installing);
      if (!isSentEarly)
        for (const message of job.messagesAfterPersist)
          this.#context.send(message.to, { kind: 'raft', message });
      this.#context.core.persisted(job.id);
    });
  }

  /**
   * With several members, a leader's write is only committed when another one has it, which arrives as a
   * message: there is no need to wake up twice.
   */
  #isAwaited(job: PersistJob): boolean {
    const { voters, votersOutgoing } = this.#current.state.conf;
    const isOneOfSeveral = Math.max(voters.length, votersOutgoing.length) > 1;
    return (
      !isOneOfSeveral ||
      this.#current.softState.role !== 'leader' ||
      job.messagesAfterPersist.length > 0 ||
      job.snapshot !== null
    );
  }

  #changeRole(softState: SoftState): void {
    const before = this.#current.softState;
    this.#current.softState = softState;
    this.#context.env.observe?.role(softState, this.#current.term);
    if (before.leader !== softState.leader && softState.leader !== null)
      this.#context.metrics.leaderChanges += 1;
    if (before.role === 'leader' && softState.role !== 'leader') this.#options.transfers.stopSending();
    const status = this.#current.leadership;
    this.#options.proposals.leaderChanged();
    this.#options.membership.leaderChanged();
    this.#context.env.log.info('store.role', {
      role: softState.role,
      leader: softState.leader,
      isLeading: softState.isLeading,
      term: this.#current.term,
    });
    this.#current.leaderships.call(status);
  }

  #applySome(): void {
    const { applyEntriesMax } = this.#context.options.limits;
    const startMs = this.#context.env.clock.monotonicMs();
    let count = 0;
    while (count < this.#applyQueue.length && count < applyEntriesMax) {
      const entry = this.#applyQueue[count];
      count += 1;
      if (entry !== undefined && entry.index > appliedIndex(this.#current.state)) this.#apply(entry);
    }
    if (count === 0) return;
    this.#applyQueue = this.#applyQueue.slice(count);
    this.#context.metrics.applyUs.add(
      ((this.#context.env.clock.monotonicMs() - startMs) * 1000) / count,
    );
    this.#context.core.applied(appliedIndex(this.#current.state));
    this.#options.reads.applied();
    this.#options.snapshotter.entriesApplied();
    if (this.#applyQueue.length > 0 && !this.#isApplyPlanned) {
      this.#isApplyPlanned = true;
      this.#context.env.soon(() => {
        this.#isApplyPlanned = false;
        this.pump();
      });
    }
  }

  #apply(entry: Entry): void {
    const position = { index: entry.index, term: entry.term };
    this.#options.snapshotter.count(entry.data.length);
    if (entry.kind === 'normal') {
      const decoded = decodeTransaction(
        entry.data,
        this.#context.options.featureLevel,
        this.#current.state.view,
      );
      const applied = applyNormal(this.#current.state, position, decoded);
      this.#current.state = applied.state;
      this.#context.env.observe?.applied(entry, this.#current.state);
      this.#options.proposals.applied(position, decoded.requestId, applied.outcome);
      if (applied.events.length > 0) this.#publish(applied.events);
      return;
    }
    this.#current.state = advance(this.#current.state, position);
    if (entry.kind === 'conf') this.#applyConf(entry);
    this.#context.env.observe?.applied(entry, this.#current.state);
    this.#options.proposals.applied(position, null, null);
  }

  #applyConf(entry: Entry): void {
    const conf = this.#context.core.applyConfChange(entry);
    this.#options.addresses.remember(this.#current.state);
    this.#current.state = applyMembers(this.#current.state, conf, infosOf(decodeConfChange(entry.data)));
    checkLevel(this.#current.state, this.#context.options.featureLevel);
    this.#context.env.transport.setPeers(this.#options.addresses.of(this.#current.state));
    this.#context.env.log.info('store.members', { conf, index: entry.index });
    this.#options.membership.applied(entry.index, entry.term);
    this.#options.persister.flush(() => this.#noteRemovals());
  }

  /**
   * Notifies a removed member only once its removal is durable here. Otherwise, it could leave and delete its
   * data, while the remaining members forget in a crash that the removal was committed, and wait forever for
   * its vote.
   */
  #noteRemovals(): void {
    for (const member of this.#current.state.removed) this.#durablyRemoved.add(member);
    if (this.#current.state.removed.includes(this.#context.options.memberId))
      this.#context.alarms.add('removed');
  }

  #publish(events: readonly StoreEvent[]): void {
    const commit: Commit = {
      revision: appliedIndex(this.#current.state),
      view: this.#current.state.view,
      events,
    };
    this.#current.commits.call(commit);
  }

  #install({ meta, state, sizeBytes }: ArrivedSnapshot): void {
    const before = this.#current.state.view;
    this.#current.arrived = null;
    this.#current.state = state;
    this.#context.env.observe?.installed(state);
    this.#applyQueue = this.#applyQueue.filter((entry) => entry.index > meta.index);
    this.#context.metrics.snapshotsInstalled += 1;
    this.#noteRemovals();
    this.#options.snapshotter.installed(meta, sizeBytes);
    this.#context.env.transport.setPeers(this.#options.addresses.of(this.#current.state));
    this.#options.proposals.installed();
    this.#options.reads.applied();
    const events = diffViews(before, state.view);
    if (events.length > 0) this.#publish(events);
  }
}

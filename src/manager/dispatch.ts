import { get } from '../cluster/state/view.ts';
import type { RefusalReason } from '../model/problems/refusals.ts';
import { noSamples, type SampleRequest, type Samples } from '../model/samples.ts';
import type { AgentMessage, ManagerEnd, ManagerMessage } from '../wire/session.ts';
import { AgentSession } from './agent-session.ts';
import { Confirmations } from './confirmations.ts';
import { Drains } from './drains.ts';
import { NodeWatch, type NodeWatchOptions } from './node-watch.ts';
import { Outbox } from './outbox.ts';
import { Publisher } from './publisher.ts';
import { type AskNodes, Responses } from './responses.ts';
import { Sampler } from './sampler.ts';
import { SessionGate } from './session-gate.ts';

type DispatchOptions = Omit<NodeWatchOptions, 'heardMs'>;

const earlyMessagesMax = 16;

/** The sessions of the agents, one for each node: they receive assignments and send reports. */
export class Dispatch {
  readonly gate: SessionGate;
  readonly #options: DispatchOptions;
  readonly #sessions = new Map<string, AgentSession>();
  /** The last contact with nodes outside of their current sessions, monotonic. */
  readonly #contactMs = new Map<string, number>();
  readonly #outbox: Outbox;
  readonly #publisher: Publisher;
  readonly #watch: NodeWatch;
  readonly #confirmations: Confirmations;
  readonly #responses: Responses;
  readonly #sampler: Sampler;
  readonly #drains: Drains;
  readonly #unsubscribe: readonly (() => void)[];
  #ledFromRevision: number;

  constructor(options: DispatchOptions) {
    this.#options = options;
    this.#ledFromRevision = options.store.view().revision;
    this.gate = new SessionGate({ ...options, sessionOf: (nodeId) => this.#sessions.get(nodeId) });
    this.#outbox = new Outbox(options);
    this.#publisher = new Publisher({
      view: options.store.view,
      outbox: this.#outbox,
      clock: options.clock,
    });
    this.#watch = new NodeWatch({ ...options, heardMs: () => this.#heardMs() });
    this.#confirmations = new Confirmations({
      view: options.store.view,
      progressOf: (nodeId) => this.#sessions.get(nodeId)?.progress() ?? null,
    });
    this.#responses = new Responses((nodeId) =>
      this.#sessions.get(nodeId)?.probe(() => this.#responses.responded(nodeId)),
    );
    const { view } = options.store;
    const ask = (nodeId: string, message: ManagerMessage): boolean =>
      this.#sessions.get(nodeId)?.ask(message) === true;
    this.#sampler = new Sampler({ clock: options.clock, view, ask });
    this.#drains = new Drains({
      view,
      ask,
      hasSession: (nodeId) => this.#sessions.get(nodeId)?.isIntroduced === true,
    });
    this.#unsubscribe = [
      options.store.onCommit(({ events }) => {
        this.#publisher.committed(events);
        for (const { kind, object } of events) {
          if (kind === 'remove' && object.kind === 'task') this.#drains.forget(object.id);
          if (object.kind !== 'node') continue;
          if (kind === 'remove' || object.status === 'down') {
            this.#confirmations.gone(object.id);
            this.#drains.gone(object.id);
          }
          // A node that was removed from the cluster is disconnected.
          if (kind === 'remove') this.#sessions.get(object.id)?.end();
          // Only a new session makes a node ready, and has it report everything. It starts one when it runs again.
          else if (object.status === 'down') this.#sessions.get(object.id)?.disconnect();
        }
      }),
      options.store.onLeadership(({ isLeader }) => {
        if (isLeader) this.#ledFromRevision = view().revision;
        for (const session of this.#sessions.values())
          if (isLeader) session.resume();
          else session.disconnect();
        if (!isLeader) this.#responses.giveUp();
      }),
    ];
  }

  /**
   * Replaces the node's previous session. The end of a session doesn't mean that the node is down; see
   * `NodeWatch`.
   */
  connect(end: ManagerEnd): void {
    let session: AgentSession | null = null;
    /** The messages since the introduction, while the gate decides. */
    let early: Exclude<AgentMessage, { readonly kind: 'hello' }>[] | null = null;
    let isOver = false;
    const refuse = (reason: RefusalReason): void => {
      isOver = true;
      this.gate.refuse(end, reason);
    };
    end.onMessage((message) => {
      if (isOver) return;
      if (message.kind !== 'hello') {
        if (session !== null) this.#receive(session, message);
        else if (early !== null && early.push(message) > earlyMessagesMax) end.close();
        return;
      }
      if (early !== null) return refuse('invalid');
      early = [];
      this.gate.decide(end, message.facts, (reason) => {
        if (isOver) return;
        if (reason !== null) return refuse(reason);
        end.admit?.();
        session = this.#open(end, { ...message, facts: this.gate.withAddresses(end, message.facts) });
        for (const one of early?.splice(0) ?? []) this.#receive(session, one);
      });
    });
    end.onClose(() => {
      isOver = true;
      if (session === null || this.#sessions.get(session.nodeId) !== session) return;
      this.#contactMs.set(session.nodeId, this.#heardMsOf(session));
      this.#sessions.delete(session.nodeId);
      this.#confirmations.forget(session.nodeId);
      session.close();
    });
  }

  /** A node's process is running, although its session is silent. That keeps it ready, but doesn't make it ready. */
  readonly noteHeartbeat = (nodeId: string): void => {
    this.#contactMs.set(nodeId, this.#options.clock.monotonicMs());
  };

  /**
   * Calls back once all these nodes have responded, and everything that they had reported is stored; returns how to
   * cancel that. Returns null if there is nobody to ask: only the leader has sessions, and a node in this process
   * needs no question.
   */
  readonly askNodes: AskNodes = (nodeIds, onAnswered) => {
    if (!this.#options.store.leadership().isLeader) return null;
    // When a command ends, its user expects all nodes to know the result.
    this.#publisher.flush();
    const remote = nodeIds.filter((id) => this.#sessions.get(id)?.heardMs() !== Infinity);
    return remote.length === 0 ? null : this.#responses.ask(remote, onAnswered);
  };

  readonly samples = async (request: SampleRequest): Promise<Samples> =>
    this.#options.store.leadership().isLeader ? this.#sampler.collect(request) : noSamples;

  /** Resolves when all nodes but this one have applied all commits, or are down. */
  readonly whenAppliedElsewhere = (nodeId: string): Promise<void> => {
    this.#publisher.flush();
    return new Promise((resolve) => this.#outbox.add(() => this.#confirmations.ask(nodeId, resolve)));
  };

  #receive(session: AgentSession, message: Exclude<AgentMessage, { readonly kind: 'hello' }>): void {
    switch (message.kind) {
      case 'report':
        return session.report(message.report);
      case 'ask-whole':
        return session.begin();
      case 'applied':
        session.noteApplied(message.revision);
        return this.#confirmations.applied(session.nodeId, message.revision);
      case 'ask-applied': {
        const { revision } = message;
        // NOTE: the others may not have been sent that revision yet.
        this.#publisher.catchUp();
        return this.#outbox.add(() =>
          this.#confirmations.ask(session.nodeId, () => session.answerApplied(revision)),
        );
      }
      case 'sample':
        return this.#sampler.receive(session.nodeId, message.round, message.sample);
      case 'ask-drained':
        // A proxy must know of the withdrawal before it says that it is idle.
        this.#publisher.catchUp();
        return this.#drains.ask(session.nodeId, message.taskId, message.round);
      case 'idle':
        return this.#drains.idle(session.nodeId, message.taskId, message.round);
    }
  }

  #open(
    end: ManagerEnd,
    {
      facts,
      held,
      follows,
      activity,
      sections,
      hasSamples = false,
    }: Extract<AgentMessage, { readonly kind: 'hello' }>,
  ): AgentSession {
    const { nodeId } = facts;
    const former = this.#sessions.get(nodeId);
    const session = new AgentSession({
      ...this.#options,
      end,
      facts,
      activity,
      held: this.needsHeld(end.peer) ? held : null,
      follows: held?.authority ?? follows ?? null,
      ledFromRevision: () => this.#ledFromRevision,
      versions: sections ?? null,
      outbox: this.#outbox,
      publisher: this.#publisher,
      hasSamples,
      onIntroduced: () => this.#watch.connected(nodeId),
      onAssigned: () => this.#confirmations.assigned(),
    });
    this.#sessions.set(nodeId, session);
    this.#contactMs.delete(nodeId);
    former?.end();
    session.resume();
    this.#responses.connected(nodeId);
    return session;
  }

  /**
   * After the loss of a store, the containers on a manager's node may be adopted. A worker could use that to add
   * its own services, so it only may at its first connection after a restore.
   * NOTE: the certificate of a demoted manager is still valid for a while.
   */
  readonly needsHeld = (peer: ManagerEnd['peer']): boolean => {
    if (peer === null) return true;
    const node = get(this.#options.store.view(), 'node', peer.nodeId);
    return node?.isAwaited === true || (peer.role === 'manager' && node?.role === 'manager');
  };

  #heardMs(): ReadonlyMap<string, number> {
    const heard = new Map(this.#contactMs);
    for (const [nodeId, session] of this.#sessions) heard.set(nodeId, this.#heardMsOf(session));
    return heard;
  }

  #heardMsOf(session: AgentSession): number {
    return Math.max(session.heardMs(), this.#contactMs.get(session.nodeId) ?? -Infinity);
  }

  close(): void {
    this.#watch.close();
    for (const unsubscribe of this.#unsubscribe) unsubscribe();
    for (const session of this.#sessions.values()) session.close();
    this.#sessions.clear();
  }
}

import type { Clock } from '../base/clock.ts';
import type { Steps } from '../base/pacer.ts';
import type { View } from '../cluster/state/view.ts';
import { Assignments, type Reader, type Receiver } from '../cluster/view/assignments.ts';
import { isWithdrawal } from '../cluster/view/withdrawals.ts';
import type { StoreEvent } from '../model/transaction.ts';
import type { Outbox } from './outbox.ts';

type PublisherOptions = {
  readonly view: () => View;
  readonly outbox: Outbox;
  readonly clock: Pick<Clock, 'monotonicMs' | 'after'>;
};

/**
 * The pause after a round is a multiple of the time that it took, which grows with its size and with all else that the
 * leader does meanwhile. Its limit grows with the nodes that got an update, and is zero for `freeNodes`.
 */
const pause = { factor: 9, freeNodes: 30, msPerNode: 5, msMax: 2_000 };

/**
 * Sends the assignments of all nodes through the outbox, in rounds. A round brings all nodes to the same revision, so a
 * pause delays changes, but never reorders them. It holds up nothing else in the outbox.
 */
export class Publisher {
  readonly #options: PublisherOptions;
  /** → their nodes. */
  readonly #receivers = new Map<Receiver, string>();
  /** Those that wait for their first updates. */
  readonly #newcomers = new Map<Receiver, Reader>();
  /** null while there are no receivers, as on a manager that is not the leader. */
  #assignments: Assignments | null = null;
  #isRoundWaiting = false;
  #pausesUntilMs = -Infinity;
  /** null unless a round waits for the end of the pause. */
  #cancelTimer: (() => void) | null = null;
  #isSending = false;
  /** Something has happened since the last round began. */
  #isDue = false;

  constructor(options: PublisherOptions) {
    this.#options = options;
  }

  committed(events: readonly StoreEvent[]): void {
    if (this.#receivers.size === 0) return;
    const view = this.#options.view();
    this.#assignments?.note(view, events);
    this.#planRound();
    if (this.#isDue && events.some((one) => isWithdrawal(view, one))) this.flush();
  }

  /** Ends the pause: whatever is added to the outbox next runs after all nodes have been sent all commits. */
  flush(): void {
    if (!this.#isDue || this.#isRoundWaiting) return;
    this.#stopTimer();
    this.#isRoundWaiting = true;
    this.#options.outbox.addSteps(this.#round());
  }

  /** Ends the pause if a node is still waiting for its first update. */
  catchUp(): void {
    if (this.#newcomers.size > 0) this.flush();
  }

  /** Sends a first update, also to a receiver that has had one. */
  subscribe(reader: Reader, receiver: Receiver): void {
    this.#assignments?.remove(receiver);
    this.#receivers.set(receiver, reader.nodeId);
    this.#newcomers.set(receiver, reader);
    this.#planRound();
  }

  unsubscribe(receiver: Receiver): void {
    for (const receivers of [this.#receivers, this.#newcomers]) receivers.delete(receiver);
    this.#assignments?.remove(receiver);
    if (this.#receivers.size > 0) return;
    this.#assignments = null;
    this.#stopTimer();
  }

  #planRound(): void {
    this.#isDue = true;
    if (this.#isSending || this.#isRoundWaiting || this.#cancelTimer !== null) return;
    const { clock } = this.#options;
    const waitMs = this.#pausesUntilMs - clock.monotonicMs();
    if (waitMs > 0) this.#cancelTimer = clock.after(waitMs, () => this.flush());
    else this.flush();
  }

  #stopTimer(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = null;
  }

  *#round(): Steps {
    [this.#isRoundWaiting, this.#isDue, this.#isSending] = [false, false, true];
    try {
      yield* this.#sendAll();
    } finally {
      this.#isSending = false;
      if (this.#isDue) this.#planRound();
    }
  }

  *#sendAll(): Steps {
    if (this.#receivers.size === 0) return;
    const [view, newcomers] = [this.#options.view(), [...this.#newcomers]];
    const assignments = (this.#assignments ??= new Assignments(view));
    const { clock } = this.#options;
    const beganMs = clock.monotonicMs();
    const sentCount = yield* this.#sendChanges(assignments, view);
    const nowMs = clock.monotonicMs();
    const limitMs = Math.min(pause.msMax, pause.msPerNode * (sentCount - pause.freeNodes));
    this.#pausesUntilMs = nowMs + Math.min(limitMs, pause.factor * (nowMs - beganMs));
    for (const [receiver, reader] of newcomers)
      if (this.#newcomers.delete(receiver)) yield assignments.add(view, reader, receiver);
  }

  /** If a bug ends a round, some nodes have missed it. So all of them begin again with the next commit. */
  *#sendChanges(assignments: Assignments, view: View): Steps<number> {
    try {
      return yield* assignments.round(view);
    } catch (error) {
      this.#assignments = null;
      for (const [receiver, nodeId] of this.#receivers)
        this.#newcomers.set(receiver, { nodeId, versions: {} });
      throw error;
    }
  }
}

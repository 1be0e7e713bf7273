import type { Clock } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import {
  type Contacts,
  crowdGraceMs,
  decideNodeHealth,
  leaderGraceMs,
} from '../cluster/decide/node-health.ts';
import { decideGiveUp } from '../cluster/decide/run-once.ts';
import { allOf, type View } from '../cluster/state/view.ts';
import type { Change } from '../model/transaction.ts';
import type { Planner } from './planner.ts';
import type { ClusterStore } from './store/store.ts';

const checkMs = 500;
/** After this long without a check, the leader itself has stalled, and nodes may have given up their sessions. */
const stallMs = 1_500;

export type NodeWatchOptions = {
  readonly store: ClusterStore;
  readonly planner: Planner;
  readonly clock: Clock;
  readonly log: Log;
  /** The last contact with each node; see `Contacts`. */
  readonly heardMs: () => ReadonlyMap<string, number>;
  /** The numbers of the nodes whose machines answer pings, also without their daemons. */
  readonly reachedNodes?: (() => readonly number[]) | undefined;
};

/**
 * Records which nodes are down while this manager is the leader, and when the work on them is given up. It checks
 * regularly, which also tells it when the leader itself has stalled. A laptop, with its only
 * node in the same process, never has a timer.
 */
export class NodeWatch {
  readonly #options: NodeWatchOptions;
  readonly #unsubscribe: () => void;
  #leadsSinceMs: number;
  #notBeforeMs = 0;
  /** Each node extends a grace period once, so that one that keeps connecting hides no other's failure. */
  readonly #arrived = new Set<string>();
  /** When the machines of nodes that are down have last answered a ping, monotonic. */
  readonly #pingedMs = new Map<string, number>();
  /** The last check, by both clocks; null if no other one is planned. */
  #last: Pick<Contacts, 'nowMs' | 'timeMs'> | null = null;
  #cancelTimer = (): void => undefined;
  #isRecording = false;
  #isClosed = false;

  constructor(options: NodeWatchOptions) {
    this.#options = options;
    this.#leadsSinceMs = options.clock.monotonicMs();
    this.#unsubscribe = options.store.onLeadership((leadership) => {
      if (leadership.isLeader) this.#leadsSinceMs = options.clock.monotonicMs();
      this.#arrived.clear();
      this.check();
    });
  }

  /**
   * Call this when a node has connected. While a large cluster's nodes are arriving, the others may be in the queue.
   */
  connected(nodeId: string): void {
    const [view, nowMs] = [this.#options.store.view(), this.#options.clock.monotonicMs()];
    const isInGrace = nowMs < Math.max(this.#notBeforeMs, this.#leadsSinceMs + leaderGraceMs(view));
    if (!isInGrace) this.#arrived.clear();
    else if (!this.#arrived.has(nodeId)) {
      this.#arrived.add(nodeId);
      this.#notBeforeMs = Math.max(this.#notBeforeMs, nowMs + crowdGraceMs(view));
    }
    if (this.#last === null) this.check();
  }

  /** Checks now, and again as long as a node could go down. */
  check(): void {
    const { store, clock } = this.#options;
    this.#cancelTimer();
    if (this.#isClosed || !store.leadership().isLeader) {
      this.#last = null;
      return;
    }
    const contacts = this.#contacts();
    const { changes, wakeAtMs } = this.#decide(store.view(), contacts);
    this.#last = changes.length === 0 && wakeAtMs === null ? null : contacts;
    if (this.#last === null) return;
    const waitMs = Math.min(checkMs, (wakeAtMs ?? Infinity) - contacts.nowMs);
    this.#cancelTimer = clock.after(waitMs, () => this.check(), true);
    if (changes.length > 0 && !this.#isRecording) void this.#record();
  }

  close(): void {
    this.#isClosed = true;
    this.#unsubscribe();
    this.#cancelTimer();
  }

  /** Decides again when it is the planner's turn. If that fails, the next check tries again. */
  async #record(): Promise<void> {
    const { planner, log } = this.#options;
    this.#isRecording = true;
    try {
      const { result: nodes } = await planner.submit((view) => {
        const { changes } = this.#decide(view, this.#contacts());
        return {
          changes,
          result: changes.flatMap((one) =>
            one.kind === 'put' && one.object.kind === 'node' ? [one.object.id] : [],
          ),
        };
      });
      if (nodes.length > 0) log.warn('manager.nodes-down', { nodes });
    } catch (error) {
      log.warn('manager.node-down-not-noted', { error: String(error) });
    } finally {
      this.#isRecording = false;
    }
  }

  #decide(
    view: View,
    contacts: Contacts,
  ): { readonly changes: readonly Change[]; readonly wakeAtMs: number | null } {
    const { nowMs, timeMs, leadsSinceMs, notBeforeMs, heardMs } = contacts;
    const down = allOf(view, 'node').filter((one) => one.status === 'down');
    const reached = down.length === 0 ? [] : (this.#options.reachedNodes?.() ?? []);
    for (const { id, number = -1 } of down) if (reached.includes(number)) this.#pingedMs.set(id, nowMs);
    const silentMsOf = (id: string): number =>
      nowMs - Math.max(leadsSinceMs, notBeforeMs, heardMs.get(id) ?? 0, this.#pingedMs.get(id) ?? 0);
    const health = decideNodeHealth(view, contacts);
    const work = decideGiveUp(view, { silentMsOf, timeMs });
    return {
      changes: [...health.changes, ...work.changes],
      wakeAtMs: health.wakeAtMs ?? (work.isWaiting ? nowMs + checkMs : null),
    };
  }

  #contacts(): Contacts {
    const { clock, heardMs, store } = this.#options;
    const [nowMs, timeMs] = [clock.monotonicMs(), clock.nowMs()];
    const last = this.#last ?? { nowMs, timeMs };
    // NOTE: the monotonic clock stands still while a machine is suspended.
    if (Math.max(nowMs - last.nowMs, timeMs - last.timeMs) > stallMs) {
      this.#notBeforeMs = nowMs + leaderGraceMs(store.view());
      this.#arrived.clear();
    }
    const membersMs = new Map(
      allOf(store.view(), 'node').flatMap(({ id, memberId }) => {
        const atMs = memberId === undefined ? null : store.heardMs(memberId);
        return atMs === null ? [] : [[id, atMs]];
      }),
    );
    return {
      nowMs,
      timeMs,
      notBeforeMs: this.#notBeforeMs,
      leadsSinceMs: this.#leadsSinceMs,
      heardMs: heardMs(),
      membersMs,
    };
  }
}

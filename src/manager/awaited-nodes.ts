import type { Clock } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import { decideAwaited } from '../cluster/decide/restore.ts';
import type { Planner } from './planner.ts';
import type { ClusterStore } from './store/store.ts';

const retryMs = 1_000;

/**
 * Marks the nodes as down that don't connect after a restore. The wait begins with each leadership. Returns a function
 * that stops this.
 */
export function watchAwaitedNodes(options: {
  readonly store: ClusterStore;
  readonly planner: Planner;
  readonly clock: Clock;
  readonly log: Log;
}): () => void {
  const { store, planner, clock, log } = options;
  let cancel = (): void => undefined;
  const check = (waitedMs: number): void => {
    cancel();
    if (!store.leadership().isLeader) return;
    const { changes, nextMs } = decideAwaited(store.view(), waitedMs);
    // The next check sees whether the changes were written.
    const laterMs = changes.length > 0 ? waitedMs + retryMs : nextMs;
    if (laterMs !== null) cancel = clock.after(laterMs - waitedMs, () => check(laterMs), true);
    if (changes.length === 0) return;
    planner
      .submit((view) => ({ changes: decideAwaited(view, waitedMs).changes, result: null }))
      .catch((error: unknown) => log.warn('manager.node-down-not-noted', { error: String(error) }));
  };
  check(0);
  const unsubscribe = store.onLeadership(() => check(0));
  return () => {
    unsubscribe();
    cancel();
  };
}

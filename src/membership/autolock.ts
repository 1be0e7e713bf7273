import type { Clock } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import { Secret } from '../base/secret.ts';
import type { Queries } from '../manager/queries.ts';
import type { ManagerStore } from '../manager/store/manager-store.ts';
import type { OwnMembership } from './membership.ts';

/** After a start, the store passes through older settings until it has caught up. */
const settleMs = 1_000;

/** The key that this process opens the store with after a restart; null without autolock. In memory only. */
export type HeldKey = { current: Secret | null };

/**
 * Locks this manager's store and its private key with the cluster's unlock key, and follows its changes. Without the
 * private key, a copy of the disk can't ask other managers for the unlock key. Returns a function that stops this.
 */
export function followAutolock(options: {
  readonly store: Pick<ManagerStore, 'lockKeys' | 'unlockKeys' | 'isAutolocked'>;
  readonly membership: Pick<OwnMembership, 'lockKey'>;
  readonly queries: Pick<Queries, 'all' | 'onCommit'>;
  readonly key: HeldKey;
  readonly clock: Pick<Clock, 'after'>;
  readonly log: Log;
}): () => void {
  const { store, membership, queries, key, clock, log } = options;
  let isBusy = false;
  /** Whether the private key is locked like the store; unknown after a start. */
  let isKeyLocked = false;
  const follow = async (): Promise<void> => {
    // NOTE: undefined means that nobody has decided, so a lock from before the cluster stays.
    const wanted = queries.all('cluster')[0]?.trust?.unlockKey;
    // NOTE: a restored store is not locked, even if this process was given the key.
    const isSame =
      wanted === (key.current?.reveal() ?? null) && store.isAutolocked() === (wanted !== null);
    if (isBusy || wanted === undefined || (isSame && (isKeyLocked || wanted === null))) return;
    isBusy = true;
    const next = wanted === null ? null : new Secret(wanted);
    try {
      if (!isSame) {
        isKeyLocked = false;
        // After a crash between these steps, the key that opens the store also opens the private key.
        await membership.lockKey([store.isAutolocked() ? key.current : null, next]);
        if (next === null) store.unlockKeys();
        else await store.lockKeys(next);
        key.current = next;
      }
      await membership.lockKey([next]);
      isKeyLocked = true;
      if (!isSame) log.info('cluster.autolock-changed', { isLocked: next !== null });
    } catch (error) {
      isBusy = false;
      // The next commit tries again.
      return log.warn('cluster.autolock-not-changed', { error: String(error) });
    }
    isBusy = false;
    // It may have changed again meanwhile.
    return follow();
  };
  let cancel: (() => void) | null = null;
  const plan = (): void => {
    cancel ??= clock.after(
      settleMs,
      () => {
        cancel = null;
        void follow();
      },
      true,
    );
  };
  plan();
  const unsubscribe = queries.onCommit(plan);
  return () => {
    unsubscribe();
    cancel?.();
  };
}

import { clusterCa } from '../api/membership.ts';
import { AppError } from '../base/app-error.ts';
import type { Clock } from '../base/clock.ts';
import type { Queries } from '../manager/queries.ts';
import type { ManagerStore } from '../manager/store/manager-store.ts';
import { managerClient, managerTrust, withinTime } from './managers.ts';
import type { OwnMembership } from './membership.ts';

/** The other managers are asked if a call takes longer than this. */
const usualMs = 600;
const answerMsMax = 1_000;
const retryMs = 250;
/** Managers that are just restarting get this long before a call fails. */
const graceMs = 900;
/** For this long after a check, reads don't wait for another one. */
const knownMs = 5_000;

type OtherManager = { readonly memberId: string; readonly address: string };

type QuorumParts = {
  readonly clock: Pick<Clock, 'monotonicMs' | 'sleep' | 'after'>;
  /** Whether the leader is known. */
  readonly hasLeader: () => boolean;
  /** All managers with a vote, except this one. */
  readonly others: () => readonly OtherManager[];
  /** Rejects if the manager doesn't respond. */
  readonly ask: (address: string, signal: AbortSignal) => Promise<unknown>;
  /** When the store last had a message from it, monotonic; null: never. */
  readonly heardMs: (memberId: string) => number | null;
  readonly hostnameOf: (memberId: string) => string;
};

/**
 * Notices that a majority of the managers can't be reached, so that calls fail within two seconds instead of
 * waiting for a leader. It only asks them while a call is taking long.
 */
export class Quorum {
  readonly #parts: QuorumParts;
  #lost: { readonly atMs: number; readonly error: AppError } | null = null;

  constructor(parts: QuorumParts) {
    this.#parts = parts;
  }

  /** The error of calls that need a quorum, if it was missing a moment ago, and there is still no leader. */
  lost(): AppError | null {
    const { clock, hasLeader } = this.#parts;
    if (this.#lost === null || hasLeader()) return null;
    return clock.monotonicMs() - this.#lost.atMs < knownMs ? this.#lost.error : null;
  }

  /** Waits for a call. Errors: those of the call; MANAGER_NO_QUORUM, although the call itself continues. */
  async during<T>(call: () => Promise<T>): Promise<T> {
    const ended = new AbortController();
    try {
      return await Promise.race([call(), this.#untilLost(ended.signal)]);
    } finally {
      ended.abort();
    }
  }

  /** Rejects when the quorum is lost, or when `signal` is aborted. */
  async #untilLost(signal: AbortSignal): Promise<never> {
    const { clock, hasLeader, others } = this.#parts;
    const startMs = clock.monotonicMs();
    // NOTE: a leader notices later that it has lost its followers, and may already have accepted the change.
    const wasLed = hasLeader();
    if (wasLed) await clock.sleep(usualMs, signal);
    for (;;) {
      const asked = others();
      const missing = await this.#silent(asked, signal);
      const isLost = missing.length > asked.length / 2;
      const nowMs = clock.monotonicMs();
      if (isLost) this.#lost = { atMs: nowMs, error: this.#error(missing, asked.length + 1, false) };
      if (isLost && nowMs - startMs >= graceMs) throw this.#error(missing, asked.length + 1, wasLed);
      await clock.sleep(isLost ? retryMs : usualMs, signal);
    }
  }

  /** Those that don't respond. A busy one may be too slow for a new connection, and still take part in the store. */
  async #silent(asked: readonly OtherManager[], signal: AbortSignal): Promise<readonly OtherManager[]> {
    const { ask, clock, heardMs } = this.#parts;
    const startMs = clock.monotonicMs();
    const answers = await withinTime({ clock, signal, ms: answerMsMax }, (limit) =>
      Promise.allSettled(asked.map((one) => ask(one.address, limit))),
    );
    signal.throwIfAborted();
    return asked.filter(
      (one, index) =>
        answers[index]?.status === 'rejected' && (heardMs(one.memberId) ?? -Infinity) <= startMs,
    );
  }

  #error(missing: readonly OtherManager[], count: number, isAccepted: boolean): AppError {
    const names = missing
      .map((one) => `${this.#parts.hostnameOf(one.memberId)} (${one.address})`)
      .sort();
    return new AppError({
      code: 'MANAGER_NO_QUORUM',
      message:
        `nothing can be changed without a majority of the managers, and ${missing.length} of ${count} can't be ` +
        `reached: ${names.join(', ')}` +
        (isAccepted ? '. This change may still be made when they are back' : ''),
      hint:
        'start them, or repair the network; `flotilla status` lists the containers that wait for them. ' +
        'If they are lost for good: flotilla store recover --help',
    });
  }
}

/**
 * The other managers with a vote. The log of a new manager may not contain their addresses yet, but its invitation
 * does. One whose address is unknown can't be asked, and does not count as missing.
 */
export function otherVoters(store: Pick<ManagerStore, 'status' | 'identity'>): readonly OtherManager[] {
  const { memberId, knownPeers } = store.identity();
  return store
    .status()
    .members.filter((one) => one.role === 'voter' && one.id !== memberId)
    .map(({ id, address }) => ({
      memberId: id,
      address: address || (knownPeers.find((one) => one.id === id)?.address ?? ''),
    }))
    .filter((one) => one.address !== '');
}

/** The quorum of this manager's store. */
export function quorumOf({
  store,
  queries,
  membership,
  clock,
}: {
  readonly store: Pick<ManagerStore, 'leadership' | 'status' | 'identity' | 'heardMs'>;
  readonly queries: Pick<Queries, 'all'>;
  readonly membership: OwnMembership;
  readonly clock: Clock;
}): Quorum {
  return new Quorum({
    clock,
    hasLeader: () => store.leadership().leaderId !== null,
    others: () => otherVoters(store),
    ask: (address, signal) =>
      managerClient(address, managerTrust(membership.now)).call(clusterCa, {}, signal),
    heardMs: (memberId) => store.heardMs(memberId),
    hostnameOf: (memberId) =>
      queries.all('node').find((one) => one.memberId === memberId)?.hostname ?? memberId,
  });
}

import { AppError } from '../../base/app-error.ts';
import { limits } from '../../base/limits.ts';
import { outcomeOf } from '../../cluster/state/view.ts';
import type { Change, Outcome } from '../../model/transaction.ts';
import { ChurnMap } from '../store/churn-map.ts';
import { busy, notLeader, refusalOf, tooLarge, unknown } from '../store/proposals.ts';
import { levelOfChanges } from '../store/store-state.ts';
import type { ProposeOptions } from '../store/store.ts';
import { encodeTransaction } from '../store/transaction-codec.ts';
import type { EtcdContext } from './context.ts';
import type { Election } from './election.ts';
import { unavailable } from './errors.ts';
import { levelRefusal } from './members.ts';
import type { Append, Writer } from './writer.ts';

type Pending = {
  readonly result: PromiseWithResolvers<Outcome>;
  readonly append: Append;
  readonly startMs: number;
  readonly cancelTimer: () => void;
};

/**
 * Proposals from the call to their outcome. Every manager writes its own to etcd, and learns the outcome when the watch
 * has brought the entry back.
 */
export class Proposals {
  readonly #context: EtcdContext;
  readonly #writer: Writer;
  readonly #election: Election;
  readonly #pending: ChurnMap<string, Pending> = new ChurnMap();
  #count = 0;
  readonly #idPrefix: string;
  #stopped: AppError | null = null;

  constructor(
    context: EtcdContext,
    parts: { readonly writer: Writer; readonly election: Election; readonly idPrefix: string },
  ) {
    this.#context = context;
    this.#writer = parts.writer;
    this.#election = parts.election;
    this.#idPrefix = parts.idPrefix;
    const { replica } = context;
    replica.outcomes.add(({ requestId, outcome }) => this.#complete(requestId, outcome));
    replica.installs.add(() => {
      for (const requestId of this.#pending.keys()) {
        const outcome = outcomeOf(replica.state.view, requestId);
        if (outcome !== undefined) this.#complete(requestId, outcome);
      }
    });
  }

  get pendingCount(): number {
    return this.#pending.size;
  }

  /** As in `ClusterStore`, without the signal. */
  async propose(changes: readonly Change[], options: ProposeOptions): Promise<Outcome> {
    const requestId = options.requestId ?? `${this.#idPrefix}.${(this.#count += 1)}`;
    try {
      if (this.#stopped !== null) throw this.#stopped;
      const known = outcomeOf(this.#context.replica.state.view, requestId);
      return (
        known ??
        (await (this.#pending.get(requestId) ?? this.#begin(requestId, changes, options.fence)).result
          .promise)
      );
    } catch (error) {
      if (!(error instanceof AppError) || error.code === 'BASE_LIMIT') throw error;
      throw refusalOf(error, options.requestId === undefined || options.isFirstAsk === true);
    }
  }

  stop(reason: AppError): void {
    this.#stopped = reason;
    for (const requestId of this.#pending.keys()) this.#giveUp(requestId, reason);
  }

  #begin(requestId: string, changes: readonly Change[], fence: number | undefined): Pending {
    const { clock, link, replica, metrics, limits: storeLimits } = this.#context;
    const fenceRevision = fence === undefined ? undefined : this.#election.fenceOf(fence);
    if (fenceRevision === null) throw notLeader(fence ?? 0);
    if (link.outage !== null) throw unavailable(link.outage);
    if (this.#pending.size >= storeLimits.proposalsMax) throw busy(this.#pending.size);
    const level = levelOfChanges(changes);
    if (level > replica.state.featureLevel) throw levelRefusal(replica.state, level);
    const data = encodeTransaction({ requestId, timeMs: clock.nowMs(), changes }, level);
    if (data.length > limits.objectBytesMax) throw tooLarge(changes, data.length);
    const append: Append = {
      entry: { kind: 'transaction', data },
      fenceRevision,
      done: (error, revision) => {
        // NOTE: after a timeout, the ID may belong to a retry.
        if (revision === null && this.#pending.get(requestId) === pending)
          this.#complete(requestId, error ?? notLeader(fence ?? 0));
      },
    };
    const pending: Pending = {
      result: Promise.withResolvers(),
      append,
      startMs: clock.monotonicMs(),
      cancelTimer: clock.after(storeLimits.proposalTimeoutMs, () =>
        this.#giveUp(requestId, unavailable(link.problem ?? slow())),
      ),
    };
    metrics.proposals += 1;
    this.#pending.set(requestId, pending);
    this.#writer.add(append);
    return pending;
  }

  #giveUp(requestId: string, reason: AppError): void {
    const pending = this.#pending.get(requestId);
    if (pending !== undefined)
      this.#complete(
        requestId,
        this.#writer.withdraw(pending.append) ? reason : unknown(reason.message),
      );
  }

  #complete(requestId: string, result: Outcome | AppError): void {
    const pending = this.#pending.get(requestId);
    if (pending === undefined) return;
    const { metrics, clock } = this.#context;
    this.#pending.delete(requestId);
    pending.cancelTimer();
    if (result instanceof AppError) {
      if (result.code === 'MANAGER_OUTCOME_UNKNOWN') metrics.proposalsUnknown += 1;
      pending.result.reject(result);
    } else {
      metrics.commitUs.add((clock.monotonicMs() - pending.startMs) * 1000);
      pending.result.resolve(result);
    }
  }
}

function slow(): AppError {
  return new AppError({
    code: 'MANAGER_ETCD_UNREACHABLE',
    message: 'etcd is too slow',
    hint: 'etcdctl endpoint health',
  });
}

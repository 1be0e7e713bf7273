import { isAppError } from '../../base/app-error.ts';
import type { MemberId } from '../../raft/types.ts';
import { Listeners } from '../store/current-state.ts';
import type { Leadership } from '../store/store.ts';
import type { EtcdConnection } from './connection.ts';
import type { EtcdContext } from './context.ts';
import { isUnchanged, type KeyValue, put, valueText } from './messages.ts';
import type { Writer } from './writer.ts';

/**
 * The leader is the manager whose lease holds the leader's key. It writes that key together with an entry that begins
 * a term, so terms only grow, and the key's revision is the fence of the term. A term that has ended never resumes.
 */
export class Election {
  readonly leaderships: Listeners<Leadership> = new Listeners();
  readonly #context: EtcdContext;
  readonly #writer: Writer;
  #leadership: Leadership = { isLeader: false, leaderId: null, term: 0 };
  /** The revision of the leader's key in this manager's current or last term. */
  #ownRevision = 0;
  /** The heads with which it last tried to change something. */
  #tried: unknown = null;
  #isActing = false;
  #isStopped = false;

  constructor(context: EtcdContext, writer: Writer) {
    this.#context = context;
    this.#writer = writer;
    context.link.changes.add(() => this.#refresh());
    context.lease.changes.add(() => this.#refresh());
  }

  get leadership(): Leadership {
    const { isLeader, term } = this.#leadership;
    // NOTE: after a stall, the lease's timer may not have fired yet.
    return isLeader && !this.#context.lease.isValid
      ? { isLeader: false, leaderId: null, term }
      : this.#leadership;
  }

  /** The revision that fences writes of this term; null if this manager does not lead it. */
  fenceOf(term: number): number | null {
    const now = this.leadership;
    return now.isLeader && now.term === term ? this.#ownRevision : null;
  }

  /** Repeats an attempt that has failed. */
  retry(): void {
    this.#tried = null;
    this.#refresh();
  }

  stop(): void {
    this.#isStopped = true;
    this.#refresh();
  }

  #refresh(): void {
    const { replica, link, lease, memberId, metrics } = this.#context;
    const leader = this.#leaderKey();
    const holder = leader === undefined ? null : valueText(leader);
    const before = this.#leadership;
    const isLeader =
      leader?.lease === lease.id &&
      lease.isValid &&
      (before.isLeader || leader.modRevision > this.#ownRevision) &&
      this.#mayLead();
    if (isLeader) this.#ownRevision = leader.modRevision;
    const other = holder === memberId || link.outage !== null ? null : holder;
    const now = { isLeader, leaderId: isLeader ? memberId : other, term: replica.state.term };
    if (
      now.isLeader !== before.isLeader ||
      now.leaderId !== before.leaderId ||
      now.term !== before.term
    ) {
      this.#leadership = now;
      if (now.leaderId !== null) metrics.leaderChanges += 1;
      this.leaderships.call(now);
    }
    if (!isLeader && (holder === null || holder === memberId)) void this.#act();
  }

  #leaderKey(): KeyValue | undefined {
    return this.#context.replica.heads.get(this.#context.keys.leader);
  }

  #mayLead(): boolean {
    const { replica, keys, link, memberId } = this.#context;
    const successor = replica.heads.get(keys.successor);
    const wanted: MemberId = successor === undefined ? memberId : valueText(successor);
    return (
      !this.#isStopped && !link.isEnded && wanted === memberId && replica.state.members.has(memberId)
    );
  }

  async #act(): Promise<void> {
    const { link, lease, replica, log } = this.#context;
    const etcd = link.current;
    if (
      this.#isActing ||
      this.#isStopped ||
      etcd === null ||
      !lease.isValid ||
      this.#tried === replica.heads
    )
      return;
    [this.#isActing, this.#tried] = [true, replica.heads];
    try {
      await this.#claimOrYield(etcd);
    } catch (error) {
      if (!isAppError(error)) throw error;
      log.debug('store.campaign-failed', { code: error.code, message: error.message });
    } finally {
      this.#isActing = false;
    }
    this.#refresh();
  }

  /** The leader's key is free, or is left from a term of this member that has ended. */
  async #claimOrYield(etcd: EtcdConnection): Promise<void> {
    const { keys, memberId, lease, link, replica } = this.#context;
    const { heads } = replica;
    const compare = isUnchanged(keys.leader, this.#leaderKey()?.modRevision ?? 0);
    if (this.#mayLead()) {
      const operations = [put(keys.leader, memberId, lease.id), { remove: { key: keys.successor } }];
      await this.#writer.write({ kind: 'term', data: new Uint8Array() }, { compare, operations });
    } else if (this.#leaderKey() === undefined) return;
    else await etcd.txn({ compare: [compare], success: [{ remove: { key: keys.leader } }] });
    // Whoever has won, the key has changed.
    await link.expect(etcd, () => replica.heads !== heads);
  }
}

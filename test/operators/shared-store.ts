import { AppError } from '../../src/base/app-error.ts';
import type { View } from '../../src/cluster/state/view.ts';
import type { ClusterStore, Commit, Leadership } from '../../src/manager/store/store.ts';
import { WatchLog } from '../../src/manager/store/watch.ts';
import { memoryStore, type MemoryStore } from '../fakes/memory-store.ts';
import type { Machine } from './machine.ts';
import { epochMs } from './process.ts';
import { pick, type World } from './world.ts';

const electionMs = 1_500;
const commitMs = 2;

/**
 * What the consensus gives the managers, without the consensus itself, which test/sim covers: one log, and one leader
 * while most members run. A member that stalls learns late about commits, and that it has lost the leadership.
 */
export class SharedStore {
  readonly log: MemoryStore;
  readonly incarnation: number;
  readonly members: Set<Machine> = new Set();
  leader: Machine | null = null;
  /** Since when it has had this leader, and a majority. */
  ledSinceMs: number;
  readonly #world: World;
  readonly #listeners = new Set<() => void>();
  #term = 0;
  #ledMs = -Infinity;

  constructor(world: World, restored?: { readonly view: View; readonly incarnation: number }) {
    this.#world = world;
    this.ledSinceMs = world.nowMs;
    this.incarnation = restored?.incarnation ?? 1;
    this.log = memoryStore({ nowMs: () => epochMs + Math.floor(world.nowMs), ...restored });
  }

  get hasQuorum(): boolean {
    return [...this.members].filter((one) => this.#votes(one)).length > this.members.size / 2;
  }

  #votes(member: Machine): boolean {
    return member.isRunning && (member.isOnline || this.members.size === 1);
  }

  /** Call this regularly. */
  elect(): void {
    const { nowMs, random } = this.#world;
    const { leader } = this;
    const isMember = leader !== null && this.members.has(leader);
    if (isMember && this.#votes(leader) && this.hasQuorum) this.#ledMs = nowMs;
    else this.ledSinceMs = nowMs;
    if (nowMs - this.#ledMs < electionMs) return;
    const running = [...this.members].filter((one) => this.#votes(one));
    if (this.hasQuorum || leader !== null) this.lead(this.hasQuorum ? pick(random, running) : null);
  }

  lead(leader: Machine | null): void {
    this.leader = leader;
    this.#term += 1;
    this.ledSinceMs = this.#world.nowMs;
    if (leader !== null) this.#ledMs = this.#world.nowMs;
    this.#world.detail(`the leader is ${leader?.name ?? 'nobody'}`);
    for (const listener of this.#listeners) listener();
  }

  /** The store as the current process of a member sees it. */
  open(machine: Machine): ClusterStore {
    const { process } = machine;
    const leadershipNow = (): Leadership => ({
      isLeader: this.leader === machine,
      leaderId: this.leader?.nodeId ?? null,
      term: this.#term,
    });
    let [view, leadership] = [this.log.view(), leadershipNow()];
    const watchLog = new WatchLog({ commitsMax: 1_000, revision: view.revision });
    const onCommit = new Set<(commit: Commit) => void>([(commit) => watchLog.add(commit)]);
    const onLeadership = new Set<(leadership: Leadership) => void>();
    this.log.onCommit((commit) =>
      process.handle(() => {
        view = commit.view;
        for (const listener of onCommit) listener(commit);
      }),
    );
    this.#listeners.add(() => {
      const next = leadershipNow();
      process.handle(() => {
        leadership = next;
        for (const listener of onLeadership) listener(next);
      });
    });
    const subscribe =
      <T>(listeners: Set<T>) =>
      (listener: T) => {
        listeners.add(listener);
        return () => void listeners.delete(listener);
      };
    return {
      cluster: () => ({ clusterId: 'cluster', incarnation: this.incarnation }),
      propose: async (changes, { fence = this.#term, ...options } = {}) => {
        do await process.clock.sleep(this.hasQuorum ? commitMs : 100);
        while (this.leader === machine && !(this.hasQuorum && this.#votes(machine)));
        if (this.leader !== machine || fence !== this.#term)
          throw new AppError({ code: 'MANAGER_NOT_LEADER', message: 'another term has begun' });
        const outcome = await this.log.propose(changes, options);
        // It has applied its own entry by then.
        await new Promise<void>((resolve) => process.handle(resolve));
        return outcome;
      },
      view: () => view,
      read: async () => view,
      onCommit: subscribe(onCommit),
      watch: ({ fromRevision, signal }) => watchLog.watch(fromRevision, signal),
      leadership: () => leadership,
      onLeadership: subscribe(onLeadership),
      heardMs: (memberId) => {
        const member = [...this.members].find((one) => one.nodeId === memberId);
        if (member === undefined || member === machine) return null;
        return (
          process.clock.monotonicMs() -
          (member.isRunning ? 0 : this.#world.nowMs - member.process.sinceMs)
        );
      },
      status: () => ({
        ...this.log.status(),
        memberId: machine.nodeId,
        leadership,
        members: Array.from(this.members, ({ nodeId: id, address, isRunning: isReachable }) => ({
          id,
          address,
          isReachable,
          role: 'voter',
          matchIndex: view.revision,
        })),
      }),
      close: async () => undefined,
    };
  }
}

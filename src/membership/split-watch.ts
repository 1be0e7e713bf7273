import { announceRestore } from '../api/membership.ts';
import { isAppError } from '../base/app-error.ts';
import type { Clock } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import type { Queries } from '../manager/queries.ts';
import type { ManagerStore } from '../manager/store/manager-store.ts';
import { managersOf } from './leader.ts';
import { managerClient, managerTrust, withinTime } from './managers.ts';
import type { OwnMembership } from './membership.ts';

const everyMs = 5_000;
const answerMsMax = 3_000;
/** The warning ends this long after the restored cluster was last heard from. */
const knownMs = 3 * everyMs;
/** After that, the addresses of former managers probably belong to somebody else. */
const watchedMs = 30 * 24 * 60 * 60 * 1000;

type SplitWatchOptions = {
  readonly store: Pick<ManagerStore, 'cluster' | 'leadership' | 'addresses'>;
  readonly membership: Pick<OwnMembership, 'now'>;
  readonly queries: Pick<Queries, 'all'>;
  readonly clock: Clock;
  readonly log: Log;
};

/**
 * Notices that a manager from before a restore is running, and warns the users of both sides. Neither side gives way
 * by itself: the restored cluster may be a rehearsal.
 */
export class SplitWatch {
  readonly #options: SplitWatchOptions;
  readonly #closing = new AbortController();
  /** The warnings about managers of a newer and of an older incarnation. */
  #newer: { readonly message: string; readonly untilMs: number } | null = null;
  #older: string | null = null;
  #cancel = (): void => undefined;

  constructor(options: SplitWatchOptions) {
    this.#options = options;
    void this.#look();
  }

  /** The manager at this address has announced itself. */
  readonly noteRestore = ({
    incarnation,
    address,
  }: {
    readonly incarnation: number;
    readonly address: string;
  }): void => {
    const { store, clock } = this.#options;
    if (incarnation <= store.cluster().incarnation) return;
    const message =
      `this swarm was restored at ${address}, which gets none of the changes made here. Unless that is a rehearsal, ` +
      'run `flotilla swarm join-token worker` there, and the printed command here';
    this.#logIfNew(message);
    this.#newer = { message, untilMs: clock.monotonicMs() + knownMs };
  };

  /** For the user of every command; null if there is no split. */
  warning(): string | null {
    const message = this.#current();
    return message === null ? null : `DAEMON_CLUSTER_SPLIT: ${message}`;
  }

  close(): void {
    this.#closing.abort();
    this.#cancel();
  }

  #current(): string | null {
    const newer = this.#newer;
    return newer !== null && this.#options.clock.monotonicMs() < newer.untilMs
      ? newer.message
      : this.#older;
  }

  #logIfNew(message: string): void {
    if (this.#current() === null)
      this.#options.log.error('cluster.split', { code: 'DAEMON_CLUSTER_SPLIT', message });
  }

  async #look(): Promise<void> {
    const { store, queries, clock } = this.#options;
    const { managers = [], timeMs = 0 } = queries.all('cluster')[0]?.restore ?? {};
    const current = managersOf(store);
    const former = managers.map((one) => one.address).filter((one) => !current.includes(one));
    const asked = clock.nowMs() - timeMs < watchedMs ? former : [];
    const answers = await Promise.all(asked.map((address) => this.#isRunning(address)));
    if (this.#closing.signal.aborted) return;
    const running = asked.filter((_, index) => answers[index]);
    const message =
      `a manager from before the restore is running at ${running.join(', ')}, and may start the same services. ` +
      'Turn it off, or run `flotilla swarm join-token worker` here, and the printed command there';
    if (running.length > 0) this.#logIfNew(message);
    this.#older = running.length > 0 ? message : null;
    this.#cancel = clock.after(everyMs, () => void this.#look(), true);
  }

  /** Whether a manager of an earlier incarnation responds. */
  async #isRunning(address: string): Promise<boolean> {
    const { store, membership, clock } = this.#options;
    const { incarnation } = store.cluster();
    const client = managerClient(address, { ...managerTrust(membership.now), formerManagers: [] });
    const body = { incarnation, address: membership.now.advertiseAddress };
    try {
      const other = await withinTime({ clock, signal: this.#closing.signal, ms: answerMsMax }, (limit) =>
        client.call(announceRestore, { body }, limit),
      );
      return other.incarnation < incarnation;
    } catch (error) {
      // It has proven to be a manager of this cluster, but is of an older version, or can't check our certificate.
      return isAppError(error, 'DAEMON_NODE_OUTDATED') || isAppError(error, 'DAEMON_NOT_ADMITTED');
    }
  }
}

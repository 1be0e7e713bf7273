import type { EtcdSettings } from '../api/swarm.ts';
import { AppError, isAppError } from '../base/app-error.ts';
import type { Clock } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import type { Random } from '../base/random.ts';
import type { Secret } from '../base/secret.ts';
import { checkEtcd } from '../manager/etcd/check-etcd.ts';
import { openEtcdStore } from '../manager/etcd/open-etcd-store.ts';
import { clusterKey } from '../manager/store/identity.ts';
import type { ManagerStore, MemberStore } from '../manager/store/manager-store.ts';
import { clusterLimits } from '../manager/store/store-limits.ts';
import { lockDataDir } from '../os/data-dir-lock.ts';
import { encodeAccess, EtcdDir } from './etcd-dir.ts';
import { moveToDisk, removeMovedStore } from './etcd-move.ts';
import { etcdQuorum } from './etcd-quorum.ts';
import { accessOf, expiryMsOf, urlOf } from './etcd-settings.ts';
import { type OwnMembership, storeDirOf } from './membership.ts';
import type { Quorum } from './quorum.ts';

/** What a manager needs to open either kind of store. */
export type MemberOptions = {
  readonly rootDir: string;
  readonly unlockKey: Secret | null;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  readonly onFatal: (error: AppError) => void;
  /** Restarts the daemon within its process. */
  readonly restart: () => void;
};

type Options = MemberOptions & { readonly membership: OwnMembership };

type EtcdStore = MemberStore & { readonly problem: () => AppError | null };

const firstRetryMs = 1_000;
const retryMsMax = 5_000;
const expiryWarningMs = 14 * 24 * 60 * 60 * 1000;

/**
 * A manager's connection to etcd. If etcd can't be used when the daemon starts, there is no store: the node works like
 * a worker, and its daemon restarts as soon as etcd can be used.
 */
export class EtcdLink {
  readonly quorum: Pick<Quorum, 'during' | 'lost'>;
  readonly #options: Options;
  readonly #dir: EtcdDir;
  readonly #unlock: () => void;
  #opened: EtcdStore | null = null;
  #store: ManagerStore | null = null;
  #failure: AppError | null = null;
  #cancelRetry = (): void => undefined;
  #isClosed = false;

  private constructor(options: Options, dir: EtcdDir, unlock: () => void) {
    this.#options = options;
    this.#dir = dir;
    this.#unlock = unlock;
    this.quorum = etcdQuorum(() => this.problem(), options.clock);
  }

  /** Errors: OS_DATA_DIR_LOCKED, those of `EtcdDir`. */
  static async open(options: Options): Promise<EtcdLink> {
    const { rootDir, membership, unlockKey } = options;
    const { store: identity, storeAccess: access } = membership.now;
    const path = storeDirOf(rootDir, membership.now);
    const unlock = lockDataDir(path);
    try {
      if (access !== undefined && identity !== null) {
        EtcdDir.create(path, { identity, access, unlockKey });
        await membership.update({ storeAccess: undefined });
      }
      const link = new EtcdLink(options, new EtcdDir(path, unlockKey), unlock);
      await link.#start();
      return link;
    } catch (error) {
      unlock();
      throw error;
    }
  }

  /** null while this manager waits for etcd. */
  get store(): ManagerStore | null {
    return this.#store;
  }

  get url(): string {
    return urlOf(accessOf(this.#dir.access.settings));
  }

  /** For a new manager, and nobody else. */
  access(): Secret {
    return encodeAccess(this.#dir.access);
  }

  /** The error of calls that need the store; null if it can be used. */
  problem(): AppError | null {
    const cause = this.#opened === null ? this.#failure : this.#opened.problem();
    return (
      cause &&
      new AppError({
        code: 'MANAGER_STORE_UNAVAILABLE',
        message: `this manager can't use its store: ${cause.message}`,
        hint: `${cause.hint ?? 'see docs/etcd.md'}; most containers keep running meanwhile`,
        cause,
      })
    );
  }

  /**
   * Saves settings that lead to the same cluster; the next start uses them. Out: warnings. Errors: those of `accessOf`
   * and `checkEtcd`; DAEMON_BAD_REQUEST.
   */
  async saveSettings(settings: EtcdSettings): Promise<readonly string[]> {
    const access = accessOf(settings);
    const { holds, warnings } = await checkEtcd({ access, clock: this.#options.clock });
    const { identity } = this.#dir;
    if (holds === null || clusterKey({ ...identity, ...holds }) !== clusterKey(identity))
      throw new AppError({
        code: 'DAEMON_BAD_REQUEST',
        message: `${urlOf(access)} ${holds === null ? 'is empty' : 'has the state of another swarm'}`,
        hint: `this swarm uses ${this.url}; to move it to another etcd or prefix, see docs/etcd.md`,
      });
    this.#dir.saveSettings(settings);
    return warnings;
  }

  /**
   * For the last manager, which continues as a single machine. `leave` ends its membership. The store is closed
   * afterwards, also after an error. Out: warnings. Errors: MANAGER_STORE_UNAVAILABLE, those of the disk.
   */
  moveToDisk(leave: () => Promise<void>): Promise<readonly string[]> {
    const { rootDir, clock } = this.#options;
    const [store, problem] = [this.#store, this.problem()];
    if (store === null || problem !== null) return Promise.reject(problem);
    return moveToDisk({ store, from: this.#dir, rootDir, leave, clock });
  }

  readonly close = async (): Promise<void> => {
    this.#isClosed = true;
    this.#cancelRetry();
    await this.#opened?.close();
    this.#unlock();
  };

  async #start(): Promise<void> {
    const opened = await this.#tryOpen(this.#options.onFatal);
    if (opened === null) return this.#retryAfter(firstRetryMs);
    const { lockKeys, unlockKeys, isAutolocked, identity } = this.#dir;
    const expiryMs = expiryMsOf(accessOf(this.#dir.access.settings));
    const status: ManagerStore['status'] = () => {
      const own = opened.status();
      return { ...own, alarms: [...own.alarms, ...expiryAlarms(expiryMs, this.#options.clock)] };
    };
    this.#opened = opened;
    this.#store = { ...opened, status, lockKeys, unlockKeys, isAutolocked };
    await removeMovedStore(this.#options.rootDir, identity);
  }

  /** null, with the reason in `#failure`, if etcd can't be used. */
  async #tryOpen(onFatal: Options['onFatal']): Promise<EtcdStore | null> {
    const { membership, clock, random, log } = this.#options;
    const { path: dir, identity, access } = this.#dir;
    try {
      return await openEtcdStore({
        access: accessOf(access.settings),
        key: access.key,
        identity,
        dir,
        limits: clusterLimits,
        address: membership.now.advertiseAddress,
        clock,
        random,
        log,
        onFatal,
      });
    } catch (error) {
      if (!isAppError(error)) throw error;
      const { code, message, hint } = error;
      if (code !== this.#failure?.code) log.error('cluster.store-unavailable', { code, message, hint });
      this.#failure = error;
      return null;
    }
  }

  #retryAfter(ms: number): void {
    const { clock, log, restart } = this.#options;
    const retry = async (): Promise<void> => {
      const opened = await this.#tryOpen(() => undefined);
      await opened?.close();
      if (opened !== null && !this.#isClosed) restart();
    };
    const next = (): void =>
      void retry()
        .catch((error: unknown) => log.warn('cluster.store-not-opened', { error: String(error) }))
        .then(() => this.#retryAfter(Math.min(2 * ms, retryMsMax)));
    if (!this.#isClosed) this.#cancelRetry = clock.after(ms, next, true);
  }
}

function expiryAlarms(expiryMs: number | null, clock: Clock): string[] {
  if (expiryMs === null || expiryMs - clock.nowMs() > expiryWarningMs) return [];
  return [
    `etcd-certificate: the client certificate is only valid until ${new Date(expiryMs).toISOString()}; ` +
      'replace it: flotilla swarm set-store --help',
  ];
}

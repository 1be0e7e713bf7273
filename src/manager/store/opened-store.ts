import { AppError } from '../../base/app-error.ts';
import type { Clock } from '../../base/clock.ts';
import type { Secret } from '../../base/secret.ts';
import type { View } from '../../cluster/state/view.ts';
import type { Change, Outcome } from '../../model/transaction.ts';
import { membersOf } from '../../raft/conf-change.ts';
import type { MemberId } from '../../raft/types.ts';
import type { ManagerStore, MemberAddress } from './manager-store.ts';
import type { MemberCall } from './member-messages.ts';
import { nearLimits, readGauges } from './gauges.ts';
import type { Gauges } from './gauges.ts';
import { clusterKey } from './identity.ts';
import type { Identity } from './identity.ts';
import type { KeyRotation } from './key-rotation.ts';
import { storeClosed } from './membership-errors.ts';
import type { MetricsReading } from './metrics.ts';
import type { StoreMember } from './store-member.ts';
import { backupRunning } from './ops/backup.ts';
import type { BackupReport } from './ops/backup.ts';
import { refusalOf } from './proposals.ts';
import type { JobRunner } from './storage.ts';
import type { Commit, Leadership, ProposeOptions, StoreStatus } from './store.ts';
import type { StoreLimits } from './store-limits.ts';
import { appliedIndex, featureLevelOwn, membersBelow } from './store-state.ts';
import { WatchLog } from './watch.ts';

export type OpenedStoreOptions = {
  readonly node: StoreMember;
  readonly identity: Identity;
  readonly rotation: KeyRotation;
  readonly limits: StoreLimits;
  readonly clock: Clock;
  readonly dir: string;
  readonly startBackupThread: (onDeath: (error: AppError) => void) => Promise<JobRunner>;
  /** Stops the threads and unlocks the directory. */
  readonly release: () => Promise<void>;
};

const handOverMs = 2000;

/** The embedded store, which uses Raft. Only tests and benchmarks need more of it than `ManagerStore`. */
export class OpenedStore implements ManagerStore {
  readonly #options: OpenedStoreOptions;
  readonly #watchLog: WatchLog;
  #closing: Promise<void> | undefined;
  #backup: { readonly done: Promise<BackupReport>; readonly abort: () => void } | null = null;

  constructor(options: OpenedStoreOptions) {
    this.#options = options;
    const { node } = options;
    this.#watchLog = new WatchLog({
      commitsMax: options.limits.watchCommitsMax,
      revision: appliedIndex(node.state),
    });
    node.commits.add((commit) => this.#watchLog.add(commit));
  }

  readonly propose = (changes: readonly Change[], options: ProposeOptions = {}): Promise<Outcome> => {
    const isFirstAsk = options.requestId === undefined || options.isFirstAsk === true;
    if (this.#closing !== undefined) return Promise.reject(refusalOf(storeClosed(), isFirstAsk));
    const { signal } = options;
    if (signal?.aborted === true) return Promise.reject(unknownByAbort(signal));
    return new Promise((resolve, reject) => {
      const onAbort = (): void => reject(unknownByAbort(signal));
      signal?.addEventListener('abort', onAbort, { once: true });
      this.#options.node.proposals.propose({
        changes,
        requestId: options.requestId ?? null,
        isFirstAsk,
        fence: options.fence ?? null,
        done: (error, outcome) => {
          signal?.removeEventListener('abort', onAbort);
          if (outcome !== null) resolve(outcome);
          else reject(error ?? refusalOf(storeClosed(), isFirstAsk));
        },
      });
    });
  };

  readonly cluster = (): { readonly clusterId: string; readonly incarnation: number } =>
    this.#options.identity;

  readonly view = (): View => this.#options.node.state.view;

  readonly read = (options: { readonly signal?: AbortSignal } = {}): Promise<View> => {
    if (this.#closing !== undefined) return Promise.reject(storeClosed());
    const { signal } = options;
    return new Promise((resolve, reject) => {
      const onAbort = (): void =>
        reject(
          signal?.reason instanceof Error
            ? signal.reason
            : new AppError({ code: 'MANAGER_NO_LEADER', message: 'the read was cancelled' }),
        );
      if (signal?.aborted === true) {
        onAbort();
        return;
      }
      signal?.addEventListener('abort', onAbort, { once: true });
      this.#options.node.reads.read((error) => {
        signal?.removeEventListener('abort', onAbort);
        if (error === null) resolve(this.view());
        else reject(error);
      });
    });
  };

  readonly onCommit = (listener: (commit: Commit) => void): (() => void) =>
    this.#options.node.commits.add(listener);

  readonly watch = (options: {
    readonly fromRevision: number;
    readonly signal: AbortSignal;
  }): AsyncIterable<Commit> => this.#watchLog.watch(options.fromRevision, options.signal);

  readonly leadership = (): Leadership => this.#options.node.leadership;

  readonly onLeadership = (listener: (leadership: Leadership) => void): (() => void) =>
    this.#options.node.leaderships.add(listener);

  readonly heardMs = (memberId: MemberId): number | null =>
    this.#options.node.membership.heardMs(memberId);

  readonly isConnected = (memberId: MemberId): boolean => this.#options.node.isConnected(memberId);

  readonly status = (): StoreStatus => {
    const { node, identity, rotation } = this.#options;
    const core = node.core.status();
    const { conf, members: addresses } = node.state;
    const followers = new Map(core.members.map((one) => [one.member, one]));
    const members = membersOf(conf).map((id): StoreStatus['members'][number] => ({
      id,
      address: addresses.get(id)?.address ?? null,
      role: conf.learners.includes(id) || conf.learnersNext.includes(id) ? 'learner' : 'voter',
      isReachable: id === identity.memberId || node.isReachable(id),
      matchIndex: id === identity.memberId ? core.lastIndex : (followers.get(id)?.match ?? 0),
    }));
    return {
      memberId: identity.memberId,
      clusterId: identity.clusterId,
      leadership: node.leadership,
      commitIndex: core.hardState.commit,
      appliedIndex: appliedIndex(node.state),
      snapshotIndex: node.snapshots.newest?.index ?? 0,
      members,
      alarms: [
        ...node.alarms,
        ...(node.leadership.leaderId === null ? quorumWarnings(members) : []),
        ...warningsOf(conf.voters),
        ...keyWarnings(rotation),
        ...nearLimits(node, this.#gauges(), this.#options.limits),
      ],
    };
  };

  readonly featureLevel = (): number => this.#options.node.state.featureLevel;

  readonly requireLevel = async (level: number): Promise<void> => {
    const { node, identity } = this.#options;
    if (node.state.featureLevel >= level) return;
    const { memberId } = identity;
    const addressOf = (id: MemberId): string =>
      this.addresses().find((one) => one.id === id)?.address ?? '';
    if (membersBelow(node.state, level).includes(memberId))
      await this.changeMembers({
        kind: 'update',
        memberId,
        address: addressOf(memberId),
        featureLevel: featureLevelOwn,
      });
    const older = membersBelow(node.state, level);
    if (older.length === 0) return;
    throw new AppError({
      code: 'MANAGER_FEATURE_LEVEL',
      message:
        'this needs a newer version on all managers: ' +
        `upgrade ${older.map((id) => addressOf(id) || id).join(', ')}`,
      hint: 'see docs/upgrading.md',
    });
  };

  readonly metrics = (): MetricsReading & Gauges => ({
    ...this.#options.node.metrics.read(),
    ...this.#gauges(),
  });

  readonly identity = (): Identity => this.#options.identity;

  readonly addresses = (): readonly MemberAddress[] => this.#options.node.membership.addresses();

  readonly wasRemoved = (memberId: MemberId): boolean =>
    this.#options.node.state.removed.includes(memberId);

  readonly invite = (memberId: MemberId): Identity => {
    const { identity, node } = this.#options;
    const peers = node.membership.addresses();
    return {
      format: 1,
      clusterId: identity.clusterId,
      incarnation: identity.incarnation,
      memberId,
      firstVoters: identity.firstVoters,
      knownPeers: peers.filter((peer) => peer.address !== ''),
    };
  };

  readonly changeMembers = (call: MemberCall): Promise<readonly MemberAddress[]> =>
    new Promise((resolve, reject) => {
      this.#options.node.membership.call(call, (result) => {
        if (result.kind === 'done') resolve(result.members);
        else
          reject(
            new AppError({ code: result.code, message: result.message, hint: result.hint ?? undefined }),
          );
      });
    });

  readonly makeSnapshot = (): Promise<void> =>
    new Promise((resolve, reject) => {
      this.#options.node.snapshots.request((error) => (error === null ? resolve() : reject(error)));
    });

  /** One backup at a time. */
  readonly backup = async (path: string): Promise<BackupReport> => {
    if (this.#closing !== undefined) throw storeClosed();
    if (this.#backup !== null)
      throw new AppError({
        code: 'MANAGER_BACKUP_REFUSED',
        message: 'a backup is already being written',
        hint: 'wait until it is done',
      });
    const { node, startBackupThread } = this.#options;
    const end = new AbortController();
    const yieldToLoop = (): Promise<void> => new Promise((resolve) => void setImmediate(resolve));
    const done = backupRunning({
      state: node.state,
      path,
      clusterId: this.clusterKey(),
      startThread: startBackupThread,
      yieldToLoop,
      signal: end.signal,
    });
    this.#backup = { done, abort: () => end.abort(storeClosed()) };
    try {
      return await done;
    } finally {
      this.#backup = null;
    }
  };

  readonly rotateKeys = (): Promise<void> =>
    new Promise((resolve, reject) => {
      if (this.#closing !== undefined) reject(storeClosed());
      else this.#options.rotation.rotate((error) => (error === null ? resolve() : reject(error)));
    });

  readonly lockKeys = (unlockKey: Secret | null = null): Promise<Secret> =>
    new Promise((resolve, reject) => {
      if (this.#closing !== undefined) reject(storeClosed());
      else this.#options.rotation.lock(resolve, unlockKey);
    });

  readonly unlockKeys = (): void => {
    if (this.#closing !== undefined) throw storeClosed();
    this.#options.rotation.unlock();
  };

  readonly isAutolocked = (): boolean => this.#options.rotation.isAutolocked;

  #gauges(): Gauges {
    return readGauges(this.#options.node, this.#options.clock.nowMs());
  }

  get node(): StoreMember {
    return this.#options.node;
  }

  readonly clusterKey = (): string => clusterKey(this.#options.identity);

  readonly close = (): Promise<void> => {
    this.#closing ??= this.#close();
    return this.#closing;
  };

  async #close(): Promise<void> {
    const { node, clock, release } = this.#options;
    this.#backup?.abort();
    // A backup to a hanging disk must not keep the store open.
    if (this.#backup !== null)
      await Promise.race([this.#backup.done.catch(() => undefined), clock.sleep(handOverMs)]);
    if (!node.isStopped) {
      await new Promise<void>((resolve) => node.handOver(handOverMs, resolve));
      node.flush();
      for (let waitedMs = 0; !node.isFlushed && waitedMs < handOverMs; waitedMs += 5)
        await clock.sleep(5);
    }
    node.stop();
    this.#watchLog.close();
    await release();
  }
}

function quorumWarnings(members: StoreStatus['members']): string[] {
  const voters = members.filter((one) => one.role === 'voter');
  const silent = voters.filter((one) => !one.isReachable).length;
  return silent < voters.length / 2
    ? []
    : [`no-quorum: ${silent} of ${voters.length} voters can't be reached, so nothing can be changed`];
}

function warningsOf(voters: readonly MemberId[]): string[] {
  if (voters.length === 2)
    return ['two-voters: losing either manager loses the quorum; add a third one'];
  return voters.length > 0 && voters.length % 2 === 0
    ? [`even-voters: ${voters.length} voters survive no more losses than ${voters.length - 1}`]
    : [];
}

function keyWarnings(rotation: KeyRotation): string[] {
  return rotation.failure === null
    ? []
    : [
        `keys: the change of the data key is not finished (${rotation.failure.message}); change it once ` +
          'more: flotilla store keys rotate',
      ];
}

function unknownByAbort(signal: AbortSignal | undefined): AppError {
  return new AppError({
    code: 'MANAGER_OUTCOME_UNKNOWN',
    message: 'the request was cancelled: the change may or may not have been applied',
    cause: signal?.reason,
  });
}

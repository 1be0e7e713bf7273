import type { Secret } from '../../base/secret.ts';
import type { MemberId } from '../../raft/types.ts';
import type { Gauges } from './gauges.ts';
import type { Identity } from './identity.ts';
import type { MemberCall } from './member-messages.ts';
import type { MetricsReading } from './metrics.ts';
import type { BackupReport } from './ops/backup.ts';
import type { ClusterStore } from './store.ts';

/** The address is empty for a member without one. */
export type MemberAddress = { readonly id: MemberId; readonly address: string };

/** What a manager needs from any store besides its objects: the other managers, backups, keys and metrics. */
export type MemberStore = ClusterStore & {
  readonly identity: () => Identity;
  /** All members, also those that can't be reached. */
  readonly addresses: () => readonly MemberAddress[];
  /** The information for a joining member: this cluster, and everyone's address. */
  readonly invite: (memberId: MemberId) => Identity;
  /** Errors: MANAGER_MEMBER_REFUSED, MANAGER_QUORUM_AT_RISK, MANAGER_NO_LEADER, MANAGER_OUTCOME_UNKNOWN. */
  readonly changeMembers: (call: MemberCall) => Promise<readonly MemberAddress[]>;
  readonly wasRemoved: (memberId: MemberId) => boolean;
  /** The current feature level: what a newer version may write. */
  readonly featureLevel: () => number;
  readonly metrics: () => MetricsReading & Gauges;
  /** Writes the current state to a file while everything else continues. Errors: as `backupRunning`. */
  readonly backup: (path: string) => Promise<BackupReport>;
  readonly makeSnapshot: () => Promise<void>;
  readonly rotateKeys: () => Promise<void>;
};

/** Protects the keys on this manager's disk with an unlock key. */
export type Autolock = {
  /**
   * Enables autolock, or replaces its key. The returned key is only shown once. After an error, nothing is
   * locked.
   */
  readonly lockKeys: (unlockKey?: Secret | null) => Promise<Secret>;
  readonly unlockKeys: () => void;
  readonly isAutolocked: () => boolean;
};

/** The store as the daemon, its actions and the membership use it. */
export type ManagerStore = MemberStore & Autolock;

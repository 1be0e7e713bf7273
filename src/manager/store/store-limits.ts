import type { ClusterTuning } from '../../model/cluster-tuning.ts';
import type { HostMutation } from '../../raft/mutations.ts';

/** Limits and times of one member's store. */
export type StoreLimits = {
  readonly tickMs: number;
  /**
   * The minimum number of ticks without a leader before an election. Longer than a delay of 1.5 s, because a
   * leader that exits is noticed immediately: its connections are closed.
   */
  readonly electionTicks: number;
  /**
   * Up to this many more, at random. Members that still campaign at once try again soon, so a few are enough.
   */
  readonly electionSpreadTicks: number;
  /** A snapshot is created after this many entries or bytes of entries. */
  readonly snapshotEntries: number;
  readonly snapshotBytes: number;
  /** The log is kept in memory, so a small state gets its snapshot after this much, or a quarter of it when idle. */
  readonly snapshotBytesMin: number;
  /** A member that has just started has more important things to do. */
  readonly snapshotDelayMs: number;
  /** Entries kept in memory before a snapshot, for members that are slightly behind. */
  readonly trailingEntries: number;
  /** The maximum size of these entries. */
  readonly trailingBytes: number;
  readonly segmentSizeBytes: number;
  /** After this time, the outcome of a proposal is reported as unknown. */
  readonly proposalTimeoutMs: number;
  /**
   * Unacknowledged appends to one follower: it writes one while another one waits there. Later entries are
   * combined, as in the records of the log.
   */
  readonly appendsUnderWayMax: number;
  /** Waiting proposals of all callers. */
  readonly proposalsMax: number;
  /** Commits kept for watchers that start in the past. */
  readonly watchCommitsMax: number;
  /** Entries to apply before other work gets a turn. */
  readonly applyEntriesMax: number;
  /** Chunks of a snapshot that are requested concurrently. */
  readonly snapshotWindow: number;
  /** A transfer of a snapshot is aborted after this time without progress. */
  readonly snapshotProgressMs: number;
  /** A learner becomes a voter when it is at most this many entries behind. */
  readonly promoteEntriesMax: number;
  readonly votersMax: number;
  /** The maximum size of the whole state as a snapshot; there is an alarm before it is reached. */
  readonly stateBytesMax: number;
};

export const clusterLimits: StoreLimits = {
  tickMs: 100,
  electionTicks: 17,
  electionSpreadTicks: 6,
  snapshotEntries: 10_000,
  snapshotBytes: 64 * 1024 * 1024,
  snapshotBytesMin: 4 * 1024 * 1024,
  snapshotDelayMs: 5000,
  trailingEntries: 5_000,
  trailingBytes: 16 * 1024 * 1024,
  segmentSizeBytes: 64 * 1024 * 1024,
  proposalTimeoutMs: 10_000,
  appendsUnderWayMax: 2,
  proposalsMax: 20_000,
  watchCommitsMax: 256,
  applyEntriesMax: 256,
  snapshotWindow: 8,
  snapshotProgressMs: 15_000,
  promoteEntriesMax: 100,
  votersMax: 7,
  stateBytesMax: 512 * 1024 * 1024,
};

/** One voter and few changes: uses less memory and disk space. */
export const laptopLimits: StoreLimits = {
  ...clusterLimits,
  tickMs: 250,
  electionTicks: 7,
  snapshotEntries: 5_000,
  snapshotBytes: 8 * 1024 * 1024,
  trailingEntries: 500,
  trailingBytes: 2 * 1024 * 1024,
  segmentSizeBytes: 4 * 1024 * 1024,
};

/** Known bugs of a host that tests can enable; empty in production. */
export type HostMutations = ReadonlySet<HostMutation>;

/** With those that the cluster has set. */
export function tunedLimits(limits: StoreLimits, tuning: ClusterTuning | undefined): StoreLimits {
  if (tuning === undefined) return limits;
  const { snapshotEntries = limits.snapshotEntries, trailingEntries = limits.trailingEntries } = tuning;
  return { ...limits, snapshotEntries, trailingEntries };
}

import { isAppError } from '../../base/app-error.ts';
import type { EtcdConnection } from './connection.ts';
import type { EtcdContext } from './context.ts';
import { decodeCluster } from './records.ts';

type Mark = {
  readonly revision: number;
  readonly timeMs: number;
  readonly records: number;
  readonly bytes: number;
};

const checkEveryMs = 60_000;
const keptMsMax = 24 * 3_600_000;
/** A quarter of etcd's default quota; snapshots take as much again. */
const keptBytesMax = 512 * 1024 * 1024;

/**
 * Notices that nobody compacts etcd's history, which then grows until the quota is used up. The store never compacts it
 * itself: that would also remove the history of etcd's other users.
 */
export class HistoryCheck {
  alarm: string | null = null;
  readonly #context: EtcdContext;
  /** etcd had all history since this point at the last check. */
  #mark: Mark | null = null;
  #nextMs = -Infinity;

  constructor(context: EtcdContext) {
    this.#context = context;
  }

  /** Errors: those of the connection. */
  async checkIfDue(etcd: EtcdConnection): Promise<void> {
    const { clock, keys, replica, limits } = this.#context;
    const cluster = replica.heads.get(keys.cluster);
    if (cluster === undefined || clock.monotonicMs() < this.#nextMs) return;
    this.#nextMs = clock.monotonicMs() + checkEveryMs;
    this.#mark ??= {
      revision: cluster.modRevision,
      timeMs: decodeCluster(cluster.value).createdMs,
      records: 0,
      bytes: 0,
    };
    try {
      await etcd.get(keys.cluster, this.#mark.revision);
    } catch (error) {
      if (!isAppError(error, 'MANAGER_REVISION_COMPACTED')) throw error;
      const { revision } = await etcd.range({ key: keys.cluster });
      this.#mark = { ...replica.position, revision, timeMs: clock.nowMs() };
    }
    const [keptMs, records] = [
      clock.nowMs() - this.#mark.timeMs,
      replica.position.records - this.#mark.records,
    ];
    const bytes = replica.position.bytes - this.#mark.bytes;
    this.alarm =
      bytes >= keptBytesMax || (keptMs >= keptMsMax && records >= limits.snapshotEntries)
        ? `etcd-no-compaction: etcd keeps the history of ${Math.round(keptMs / 3_600_000)} hours, ` +
          `with ${Math.round(bytes / 1e6)} MB of this cluster, and stops when its quota is used up; ` +
          'run it with --auto-compaction-retention=1h'
        : null;
  }
}

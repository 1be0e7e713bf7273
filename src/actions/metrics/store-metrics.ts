import type { ManagerStore } from '../../manager/store/manager-store.ts';
import { type Metric, metricsOf, seconds } from './metric.ts';

/** This manager's member of the store. */
export function storeMetrics(store: ManagerStore): Metric[] {
  const { leadership, members, alarms, appliedIndex } = store.status();
  const voters = members.filter((one) => one.role === 'voter');
  return [
    ...metricsOf([store.metrics()], () => ({}), [
      ['store_has_leader', '1 if this manager knows a leader.', () => leadership.leaderId !== null],
      ['store_is_leader', '1 if this manager is the leader.', () => leadership.isLeader],
      [
        'store_leader_changes_total',
        'Changes of the leader that it has seen.',
        (one) => one.leaderChanges,
      ],
      ['store_voters', 'Managers that vote.', () => voters.length],
      [
        'store_reachable_voters',
        'Those that the leader can reach. Only the leader has it.',
        () => (leadership.isLeader ? voters.filter((one) => one.isReachable).length : null),
      ],
      ['store_applied_index', 'The last entry of the log that it has applied.', () => appliedIndex],
      ['store_objects', 'Objects in the store.', (one) => one.objects],
      ['store_log_bytes', 'The size of the log since the last snapshot.', (one) => one.logBytes],
      ['store_snapshot_bytes', 'The size of the last snapshot.', (one) => one.snapshotBytes],
      [
        'store_snapshot_age_seconds',
        'The age of the last snapshot.',
        (one) => seconds(one.snapshotAgeMs),
      ],
      ['store_pending_proposals', 'Changes that wait for their outcome.', (one) => one.proposalsPending],
      ['store_commits_total', 'Changes that have got their outcome.', (one) => one.commitUs.count],
      [
        'store_commit_seconds_total',
        'The time that they have waited for it.',
        (one) => one.commitUs.sum / 1e6,
      ],
      ['store_syncs_total', 'Writes to the log.', (one) => one.syncUs.count],
      [
        'store_sync_seconds_total',
        'The time that they have taken, with fsync.',
        (one) => one.syncUs.sum / 1e6,
      ],
    ]),
    // NOTE: the text after the name has figures, and an alert starts over whenever a label changes.
    ...metricsOf([...new Set(alarms.map((one) => one.replace(/:.*/s, '')))], (alarm) => ({ alarm }), [
      ['store_alarm', '1 for each alarm of the store.', () => 1],
    ]),
  ];
}

import type { Facts } from '../../cluster/problems/finding.ts';
import { findProblems } from '../../cluster/problems/problems.ts';
import type { ClusterProblem } from '../../model/problems/problem.ts';
import { certificateStatuses } from '../certificates/status.ts';
import { nextTime } from '../schedules/next-time.ts';
import type { ClusterStore } from '../store/store.ts';

/** Adds what this manager's store knows to the other facts, and finds the problems. */
export function problemsOfStore(
  store: Pick<ClusterStore, 'view' | 'status' | 'isConnected'>,
  facts: Pick<Facts, 'nowMs' | 'reports' | 'histories' | 'proxyErrors' | 'pollErrors' | 'hostRecords'>,
  before: readonly ClusterProblem[],
): ClusterProblem[] {
  const view = store.view();
  const { leadership, members } = store.status();
  // Only the leader is in contact with all members.
  const silent = leadership.isLeader ? members.filter((one) => !one.isReachable) : [];
  return findProblems(
    {
      ...facts,
      view,
      nextTime,
      hasQuorum: leadership.leaderId !== null,
      silentMembers: silent.map(({ id, address }) => ({
        id,
        address,
        isConnected: store.isConnected?.(id),
      })),
      certificates: certificateStatuses(view, facts.nowMs),
    },
    before,
  );
}

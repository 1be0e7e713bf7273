import type { Clock } from '../../base/clock.ts';
import { waitUntil } from '../../base/wait-until.ts';
import type { ClusterStore } from './store.ts';

/** With a full disk, a member can't record its election, and still has to answer. */
const electionMsMax = 3_000;
const replayMsMax = 60_000;

/**
 * Resolves when a store that was just opened has applied what its log says is committed. After a crash, the log doesn't
 * say that of its last entries: the only voter knows it once it leads, and others hear it from their leader.
 */
export async function whenReplayed(store: ClusterStore, clock: Clock): Promise<void> {
  const { commitIndex } = store.status();
  const untilMs = clock.monotonicMs() + replayMsMax;
  // NOTE: `onCommit` leaves out entries that change no object.
  while (store.view().revision < commitIndex && clock.monotonicMs() < untilMs) await clock.sleep(1);
  const { memberId, members } = store.status();
  const voters = members.filter((one) => one.role === 'voter');
  if (voters.length !== 1 || voters[0]?.id !== memberId) return;
  const isLeader = (): boolean => store.leadership().isLeader;
  await waitUntil(isLeader, (check) => store.onLeadership(check), { clock, msMax: electionMsMax });
}

import {
  announceShutdown,
  type ShutdownProgress,
  announceStop,
  type ShutdownNotice,
} from '../api/membership.ts';
import type { Clock } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import { waitUntil } from '../base/wait-until.ts';
import type { ManagerStore } from '../manager/store/manager-store.ts';
import type { AgentEnd } from '../wire/session.ts';
import { askLeader, noLeader } from './ask-leader.ts';
import { managersOf, waitForLeader } from './leader.ts';
import { managerClient, managerTrust, withinTime } from './managers.ts';
import type { Membership } from './membership.ts';

const announceMsMax = 5_000;
const successorMsMax = 1_000;
const handOverMsMax = 3_000;

type Parts = {
  readonly membership: Membership;
  /** null on a worker. */
  readonly store: ManagerStore | null;
  readonly session: Pick<AgentEnd, 'close'>;
  readonly clock: Clock;
  readonly log: Log;
};

type Reach = Pick<Parts, 'membership' | 'store' | 'clock'>;

/**
 * The first step of a daemon that stops: it tells the leader if its containers keep running, and hands over the
 * leadership. The daemon stops even if these fail, and then counts as lost.
 */
export async function stepOut(parts: Parts, keepsContainers: boolean): Promise<void> {
  const { store, session, clock, log } = parts;
  const noting = (event: string) => (error: unknown) => log.info(event, { error: String(error) });
  if (keepsContainers)
    await tellLeader(parts, (client, signal) => client.call(announceStop, {}, signal)).catch(
      noting('cluster.stop-not-announced'),
    );
  // NOTE: before the leader changes, because a new session would end the grace period.
  session.close();
  if (store?.leadership().isLeader !== true) return;
  const { members, memberId } = store.status();
  const [successor] = members
    .filter((one) => one.id !== memberId && one.role === 'voter' && one.isReachable)
    .sort((a, b) => b.matchIndex - a.matchIndex);
  if (successor === undefined) return;
  store
    .changeMembers({ kind: 'transfer', memberId: successor.id })
    .catch(noting('cluster.not-handed-over'));
  const isReplaced = (): boolean => ![null, memberId].includes(store.leadership().leaderId);
  await waitUntil(isReplaced, (check) => store.onLeadership(check), { clock, msMax: handOverMsMax });
}

export function tellShutdown(parts: Reach, body: ShutdownNotice): Promise<ShutdownProgress> {
  return tellLeader(parts, (client, signal) => client.call(announceShutdown, { body }, signal));
}

/** It waits for a leader that is handing over, but not for a cluster that is down. */
async function tellLeader<T>(
  { membership, store, clock }: Reach,
  call: (client: ReturnType<typeof managerClient>, signal: AbortSignal) => Promise<T>,
): Promise<T> {
  if (store !== null) await waitForLeader(store, clock, successorMsMax);
  if (store?.leadership().leaderId === null) throw noLeader();
  return withinTime({ clock, signal: new AbortController().signal, ms: announceMsMax }, (signal) =>
    askLeader({
      managers: () => [...(store === null ? [] : managersOf(store)), ...membership.managers],
      clock,
      signal,
      nextIf: 'slow',
      waitMs: successorMsMax,
      needsAnswer: true,
      ask: (address, ended) => call(managerClient(address, managerTrust(membership)), ended),
    }),
  );
}

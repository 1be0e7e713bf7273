import { AppError, isAppError } from '../base/app-error.ts';
import type { Clock } from '../base/clock.ts';
import { waitUntil } from '../base/wait-until.ts';
import type { MemberCall } from '../manager/store/member-messages.ts';
import type { ManagerStore } from '../manager/store/manager-store.ts';
import { otherAddressesOf } from '../model/node-addresses.ts';
import type { NodeObject } from '../model/objects.ts';
import { addressText, parseNodeAddress } from '../wire/node-tls.ts';
import { clusterPort } from './addresses.ts';
import { noLeader } from './ask-leader.ts';

/** The addresses of the managers, the leader's first. */
export function managersOf(store: Pick<ManagerStore, 'leadership' | 'addresses'>): string[] {
  const { leaderId } = store.leadership();
  const members = store.addresses().filter((one) => one.address !== '');
  return members
    .toSorted((a, b) => Number(b.id === leaderId) - Number(a.id === leaderId))
    .map((one) => one.address);
}

/** Where else the managers may answer, by their advertised addresses. */
export function otherManagerAddresses(
  store: Pick<ManagerStore, 'addresses'>,
  nodes: readonly NodeObject[],
): Record<string, string[]> {
  return Object.fromEntries(
    store.addresses().flatMap(({ id, address }) => {
      const node = nodes.find((one) => one.memberId === id);
      const port = parseNodeAddress(address, clusterPort)?.port;
      if (node === undefined || port === undefined) return [];
      return [[address, otherAddressesOf(node).map((host) => addressText({ host, port }))]];
    }),
  );
}

/** The leader's address; null if this manager is the leader, or if there is none. */
export function remoteLeaderOf(store: ManagerStore): string | null {
  const { isLeader, leaderId } = store.leadership();
  if (isLeader || leaderId === store.identity().memberId) return null;
  // NOTE: the log of a new manager may not contain the leader's address yet, but its invitation does.
  const known = [...store.addresses(), ...store.identity().knownPeers];
  return known.find((one) => one.id === leaderId && one.address !== '')?.address ?? null;
}

/** Waits for the end of an election: resolves when there is a leader, or after a timeout. */
export async function waitForLeader(
  store: ManagerStore,
  clock: Clock,
  msMax: number = leaderWaitMs,
): Promise<void> {
  const isLed = (): boolean => store.leadership().isLeader || remoteLeaderOf(store) !== null;
  await waitUntil(isLed, (check) => store.onLeadership(check), { clock, msMax });
}

const leaderWaitMs = 5_000;

/** Errors: MANAGER_NOT_LEADER, with the leader's address in `at`; MANAGER_NO_LEADER. */
export function requireLeadership(store: ManagerStore): void {
  if (store.leadership().isLeader) return;
  const leader = remoteLeaderOf(store);
  if (leader === null) throw noLeader();
  throw new AppError({
    code: 'MANAGER_NOT_LEADER',
    message: `the leader is the manager at ${leader}`,
    at: { kind: 'object', object: leader },
  });
}

/**
 * Changes the members of the store. Retries for a while, because a change is rejected while another one is in
 * progress, or while the leader is new. Errors: those of `ManagerStore.changeMembers`.
 */
export async function changeMembers(store: ManagerStore, call: MemberCall, clock: Clock): Promise<void> {
  const untilMs = clock.monotonicMs() + leaderWaitMs;
  for (;;) {
    try {
      await store.changeMembers(call);
      return;
    } catch (error) {
      const isTemporary =
        isAppError(error, 'MANAGER_MEMBER_REFUSED') || isAppError(error, 'MANAGER_NO_LEADER');
      if (!isTemporary || clock.monotonicMs() > untilMs) throw error;
      await clock.sleep(memberRetryMs);
    }
  }
}

const memberRetryMs = 100;

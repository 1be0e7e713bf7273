import { takeRole } from '../api/membership.ts';
import { AppError, isAppError } from '../base/app-error.ts';
import type { Clock } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import type { ManagerStore } from '../manager/store/manager-store.ts';
import { featureLevelOwn } from '../manager/store/store-state.ts';
import type { NodeObject } from '../model/objects.ts';
import { createKeyPair } from '../trust/certificate.ts';
import { changeMembers } from './leader.ts';
import { askLeader } from './ask-leader.ts';
import { managerClient, managerTrust } from './managers.ts';
import { accessIn, type Membership, type OwnMembership, ownStores } from './membership.ts';

/** The client of the command that changed the role may be connected to this node, and gets its response first. */
const responseMs = 300;
const retryMs = 1_000;
/** Long enough for a leader without a quorum to step down. */
const rejoinMsMax = 10_000;

type Options = {
  readonly membership: OwnMembership;
  readonly clock: Clock;
  readonly log: Log;
  /** Errors: if this address can't be listened on. */
  readonly checkListen: (address: string) => Promise<void>;
  /** Restarts the daemon within its process, with the saved membership. */
  readonly restart: () => void;
};

/** `hasLostLog`: the store has stopped, because it lacks entries that it has acknowledged. */
export type TakeRole = (reason?: { readonly hasLostLog: true }) => Promise<boolean>;

/**
 * Returns a function that gives this node the role that the cluster wants it to have, and a certificate of its
 * current CA. It retries until a manager responds, and returns whether any call has changed something. Errors:
 * MANAGER_NODE_NOT_KNOWN if the node was removed.
 */
export function roleChange(options: Options): TakeRole {
  let running: Promise<boolean> | null = null;
  // NOTE: the store of a demoted manager may only learn of its removal during the restart, and then asks again.
  let hasChanged = false;
  let lostLogMs: number | null = null;
  return (reason) => {
    if (reason !== undefined) lostLogMs ??= options.clock.monotonicMs();
    return (running ??= changeRole(options, () => lostLogMs)
      .then((isNew) => (hasChanged ||= isNew))
      .finally(() => (running = null)));
  };
}

/** `lostLogMs`: since when the store is stopped for its lost log, by the monotonic clock. */
async function changeRole(options: Options, lostLogMs: () => number | null): Promise<boolean> {
  const { membership, clock, log, checkListen, restart } = options;
  await clock.sleep(responseMs);
  for (;;) {
    try {
      const next = await askForRole(membership.now, clock, { hasLostLog: lostLogMs() !== null });
      const { role } = next.identity;
      if (isDifferent(next, membership.now)) {
        if (role === 'manager' && membership.now.identity.role === 'worker')
          await checkListen(next.listenAddress);
        await membership.update(next);
        log.info('cluster.role-changed', { role });
        restart();
        return true;
      }
      if (lostLogMs() === null) return false;
    } catch (error) {
      if (isAppError(error, 'MANAGER_NODE_NOT_KNOWN')) throw error;
      log.warn('cluster.role-not-changed', { error: String(error) });
    }
    const sinceMs = lostLogMs();
    if (sinceMs !== null && clock.monotonicMs() - sinceMs > rejoinMsMax) {
      // The others may have no quorum without this store. The next leader sends it what it lacks.
      log.warn('cluster.store-kept', { message: 'no leader has admitted this manager as a new member' });
      restart();
      return false;
    }
    await clock.sleep(retryMs);
  }
}

function isDifferent(next: Membership, now: Membership): boolean {
  return (
    next.identity.role !== now.identity.role ||
    next.identity.memberId !== now.identity.memberId ||
    next.credentials.ca !== now.credentials.ca
  );
}

async function askForRole(
  now: Membership,
  clock: Clock,
  { hasLostLog }: { readonly hasLostLog: boolean },
): Promise<Membership> {
  const { identity, managers, advertiseAddress } = now;
  const { publicKey, privateKey } = createKeyPair();
  const ask = (address: string) =>
    managerClient(address, managerTrust(now)).call(takeRole, {
      body: {
        publicKey,
        address: advertiseAddress,
        featureLevel: featureLevelOwn,
        stores: ownStores,
        ...(hasLostLog && { hasLostLog }),
      },
    });
  const taken = await askLeader({ managers: () => managers, clock, ask, nextIf: 'lost' });
  return {
    ...now,
    identity: { ...identity, role: taken.role, memberId: taken.memberId },
    credentials: { certificate: taken.certificate, privateKey, ca: taken.ca },
    managers: taken.managers,
    incarnation: taken.incarnation,
    // The same member keeps its store.
    ...(taken.memberId === identity.memberId ? {} : { store: taken.store, ...accessIn(taken) }),
  };
}

/**
 * Prepares the demotion of a manager. One that is up leaves the store by itself; the others lose their vote
 * now. With etcd, one manager that stays is enough. Errors: MANAGER_QUORUM_AT_RISK.
 */
export async function releaseManager(
  store: ManagerStore,
  { memberId, status, hostname }: NodeObject,
  { clock, isOnEtcd }: { readonly clock: Clock; readonly isOnEtcd: boolean },
): Promise<void> {
  if (memberId === undefined) return;
  if (status === 'down') return changeMembers(store, { kind: 'remove', memberId }, clock);
  const staying = store.status().members.filter((one) => one.role === 'voter' && one.id !== memberId);
  const reachable = staying.filter((one) => one.isReachable).length;
  if (reachable > (isOnEtcd ? 0 : staying.length / 2)) return;
  throw new AppError({
    code: 'MANAGER_QUORUM_AT_RISK',
    message:
      `without ${hostname}, ${reachable} of ${staying.length} managers would be reachable, ` +
      `and ${isOnEtcd ? 'one' : 'a majority'} is needed`,
    hint: 'bring the other managers back first, or promote another node',
  });
}

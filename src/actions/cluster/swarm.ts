import {
  initSwarm,
  joinSwarm,
  leaveSwarm,
  setSwarmAddress,
  type SwarmSettings,
  swarmStatus,
  unlockSwarm,
} from '../../api/swarm.ts';
import { AppError } from '../../base/app-error.ts';
import { parseCidr } from '../../base/cidr.ts';
import type { Clock } from '../../base/clock.ts';
import type { ManagerStore } from '../../manager/store/manager-store.ts';
import { clusterLimits } from '../../manager/store/store-limits.ts';
import { hostAddresses } from '../../os/host-addresses.ts';
import { createKeyPair } from '../../trust/certificate.ts';
import { removeNodeKeys } from '../../net/overlay/node-keys.ts';
import { addressText } from '../../wire/node-tls.ts';
import { addressTowards, clusterAddresses, managerAddress } from '../../membership/addresses.ts';
import { changedAddresses, oneOfSeveralManagers } from '../../membership/changed-addresses.ts';
import { askToJoin } from '../../membership/join.ts';
import { changeMembers } from '../../membership/leader.ts';
import {
  type Membership,
  nodeKeyFile,
  type OwnMembership,
  writeMembership,
} from '../../membership/membership.ts';
import { type Action, action } from '../action.ts';
import type { Caller } from '../caller.ts';
import { type Context, type DaemonControls, type ManagerParts, notManager } from '../context.ts';
import { containersToLose, refuseToJoin, refuseToLose } from './own-containers.ts';
import { askToReturn, inCluster } from '../../membership/rejoin.ts';

export const swarmActions: readonly Action[] = [
  action(swarmStatus, async ({ membership, manager, facts, queries, daemon }) => ({
    state: membership === null ? ('inactive' as const) : ('active' as const),
    nodeId: facts.nodeId,
    clusterId: membership?.now.identity.clusterId ?? null,
    role: membership?.now.identity.role ?? null,
    managers: [...(membership?.now.managers ?? [])],
    address: membership?.now.advertiseAddress ?? null,
    ...(membership === null ? {} : { isReady: daemon.isIntroduced() && !waitsForVote(manager) }),
    ...(membership === null || manager === null ? {} : { heartbeatMs: queries.heartbeatMs() }),
  })),
  action(initSwarm, async (context, { body }, caller) => {
    const { membership, facts, daemon } = context;
    if (membership !== null) {
      if (await confirmRestored(context, membership, keptAddresses(body, membership.now)))
        restartAfter(caller, daemon);
      return { nodeId: facts.nodeId, address: membership.now.advertiseAddress };
    }
    const addresses = addressesOf(body, null);
    checkPools(body.settings);
    const made = await begin(context, addresses);
    await daemon.checkListen(addresses.listenAddress);
    if (body.settings !== undefined) await context.manager?.admission.update(body.settings);
    await writeMembership(daemon.rootDir, made);
    restartAfter(caller, daemon);
    return { nodeId: facts.nodeId, address: made.advertiseAddress };
  }),
  action(joinSwarm, async (context, { body }, caller) => {
    const { membership, facts, daemon } = context;
    const { hostname } = facts;
    const { token, managers } = body;
    if (membership !== null) {
      const asking = {
        token,
        managers,
        hostname,
        clock: context.clock,
        ...keptAddresses(body, membership.now),
      };
      await membership.update(await askToReturn(membership.now, daemon.follows(), asking));
      restartAfter(caller, daemon);
      return { nodeId: facts.nodeId, role: membership.now.identity.role };
    }
    refuseToJoin(context.queries);
    const usual = await addressTowards(managerAddress(managers[0] ?? ''));
    const addresses = addressesOf(body, usual);
    const made = await askToJoin({
      token,
      managers,
      hostname,
      hostSubnets: await context.net.hostSubnets(),
      clock: context.clock,
      ...addresses,
    });
    await writeMembership(daemon.rootDir, made);
    restartAfter(caller, daemon);
    return { nodeId: made.identity.nodeId, role: made.identity.role };
  }),
  action(leaveSwarm, async (context, { body }, caller) => {
    const { membership, facts, daemon } = context;
    const own = required(membership);
    const { manager } = context;
    if (body.force !== true) {
      const names = containersToLose(context.queries, facts.nodeId);
      if (manager !== null) throw stillManager(manager.store, facts.hostname, names);
      refuseToLose(names);
    }
    daemon.expectRemoval();
    const isCarriedOn = manager === null || (await leaveManagers(manager, context.clock));
    // NOTE: the last manager keeps the store and its applications, and continues as a single node.
    if (isCarriedOn) await daemon.removeTasks();
    else if (context.queries.all('cluster')[0]?.tuning !== undefined)
      await manager.admission.update({ tuning: null });
    const withStore = isCarriedOn && manager !== null && own.now.store === null;
    await own.remove({ withStore });
    await removeNodeKeys(nodeKeyFile(daemon.rootDir));
    restartAfter(caller, daemon);
    return null;
  }),
  action(setSwarmAddress, async (context, { body }, caller) => {
    const { membership, facts, daemon } = context;
    const own = required(membership);
    if ((context.manager?.store.addresses().length ?? 0) > 1) throw oneOfSeveralManagers(facts.hostname);
    await own.update(changedAddresses(own.now, body, hostAddresses()));
    restartAfter(caller, daemon);
    return { address: own.now.advertiseAddress };
  }),
  action(unlockSwarm, () => Promise.reject(notLocked('this node is not locked'))),
];

/** Errors: DAEMON_BAD_REQUEST. */
export function checkPools(settings: SwarmSettings | undefined): void {
  for (const { cidr, prefixLength } of settings?.tuning?.addressPools ?? []) {
    const pool = cidr.includes(':') ? null : parseCidr(cidr);
    if (pool === null || pool.prefix > prefixLength)
      throw new AppError({
        code: 'DAEMON_BAD_REQUEST',
        message: `the address pool ${cidr} is no IPv4 subnet with room for a network of size /${prefixLength}`,
        hint: 'use one such as 10.200.0.0/16',
      });
  }
}

/** A new manager gets its vote when it has caught up, unless the store has enough voters. */
function waitsForVote(manager: Context['manager']): boolean {
  if (manager === null) return false;
  const { members, memberId } = manager.store.status();
  const voters = members.filter((one) => one.role === 'voter');
  return voters.length < clusterLimits.votersMax && !voters.some((one) => one.id === memberId);
}

/**
 * Removes this node's store from the cluster, unless the other managers can't agree to it. Returns whether
 * there are others.
 */
async function leaveManagers({ store }: ManagerParts, clock: Clock): Promise<boolean> {
  if (store.addresses().length < 2) return false;
  const { memberId } = store.identity();
  await changeMembers(store, { kind: 'remove', memberId }, clock).catch(() => undefined);
  return true;
}

/** `names`: containers that are deleted if it leaves while there are other managers. */
function stillManager(
  store: Pick<ManagerStore, 'addresses'>,
  hostname: string,
  names: readonly string[],
): AppError {
  if (store.addresses().length > 1)
    return new AppError({
      code: 'DAEMON_IS_MANAGER',
      message:
        'this node is participating as a manager of the swarm' +
        (names.length === 0
          ? ''
          : `; leaving it also deletes containers of this node, with their files: ${names.join(', ')}`),
      hint:
        `demote it first: flotilla node demote ${hostname}; ` +
        'or leave anyway: flotilla swarm leave --force',
    });
  return new AppError({
    code: 'DAEMON_LAST_MANAGER',
    message:
      "this node is the last manager of the cluster; without it, the other nodes can't be managed",
    hint: 'to leave anyway, and keep the applications on this node: flotilla swarm leave --force',
  });
}

/** Creates the cluster's CA, and the certificate of this node as its first manager. */
async function begin(
  { manager, facts }: Context,
  addresses: Pick<Membership, 'listenAddress' | 'advertiseAddress'>,
): Promise<Membership> {
  if (manager === null) throw notManager();
  const { admission, store } = manager;
  const { memberId } = store.identity();
  const clusterId = await admission.begin(facts.nodeId, memberId);
  const identity = { clusterId, nodeId: facts.nodeId, role: 'manager' as const, memberId };
  const { publicKey, privateKey } = createKeyPair();
  return {
    identity,
    credentials: {
      certificate: admission.certify(identity, publicKey),
      privateKey,
      ca: admission.trustedCas(),
    },
    ...addresses,
    managers: [addresses.advertiseAddress],
    store: null,
  };
}

/**
 * `store restore` has already made this node the first manager, so only its addresses are left to choose. Returns
 * whether they have changed. Errors: DAEMON_IN_CLUSTER on any other node.
 */
async function confirmRestored(
  { manager, daemon: { checkListen } }: Context,
  membership: OwnMembership,
  next: Addresses,
): Promise<boolean> {
  const { now } = membership;
  if (now.isRestored !== true || manager?.store.addresses().length !== 1) throw inCluster();
  const port = (address: string): number => managerAddress(address).port;
  // NOTE: this daemon has the present port.
  if (port(next.listenAddress) !== port(now.listenAddress)) await checkListen(next.listenAddress);
  await membership.update({ ...next, managers: [next.advertiseAddress], isRestored: undefined });
  return next.listenAddress !== now.listenAddress || next.advertiseAddress !== now.advertiseAddress;
}

type Addresses = Pick<Membership, 'listenAddress' | 'advertiseAddress'>;

/** A node that has addresses keeps them, unless others are given. */
function keptAddresses(
  body: Parameters<typeof addressesOf>[0],
  { listenAddress, advertiseAddress }: Addresses,
): Addresses {
  if (body.advertiseAddress === undefined && body.listenAddress === undefined)
    return { listenAddress, advertiseAddress };
  return addressesOf({ listenAddress, ...body }, managerAddress(advertiseAddress).host);
}

/** The response is sent first, because the restart closes all connections. */
export function restartAfter({ signal }: Caller, { restart }: Pick<DaemonControls, 'restart'>): void {
  signal.addEventListener('abort', restart, { once: true });
}

function addressesOf(
  body: {
    readonly advertiseAddress?: string | undefined;
    readonly listenAddress?: string | undefined;
  },
  usual: string | null,
): Pick<Membership, 'listenAddress' | 'advertiseAddress'> {
  const { listen, advertise } = clusterAddresses(
    { advertise: body.advertiseAddress, listen: body.listenAddress },
    hostAddresses(),
    usual,
  );
  return { listenAddress: addressText(listen), advertiseAddress: addressText(advertise) };
}

export function required(membership: OwnMembership | null): OwnMembership {
  if (membership !== null) return membership;
  throw new AppError({
    code: 'DAEMON_NOT_IN_CLUSTER',
    message: 'this node is not part of a swarm',
    hint: 'flotilla swarm init, or flotilla swarm join',
  });
}

export function notLocked(message: string): AppError {
  return new AppError({
    code: 'DAEMON_NOT_LOCKED',
    message,
    hint: 'flotilla swarm update --autolock enables locking',
  });
}

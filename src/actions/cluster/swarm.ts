import {
  initSwarm,
  joinSwarm,
  leaveSwarm,
  setSwarmAddress,
  setSwarmStore,
  type SwarmSettings,
  type SwarmStatus,
  swarmStatus,
  unlockSwarm,
} from '../../api/swarm.ts';
import { AppError } from '../../base/app-error.ts';
import { parseCidr } from '../../base/cidr.ts';
import type { Clock } from '../../base/clock.ts';
import { clusterLimits } from '../../manager/store/store-limits.ts';
import { nodesLacking } from '../../model/node-version.ts';
import { allHostAddresses } from '../../os/host-addresses.ts';
import { createKeyPair } from '../../trust/certificate.ts';
import { removeNodeKeys } from '../../net/overlay/node-keys.ts';
import { addressText } from '../../wire/node-tls.ts';
import { addressesTowards, clusterAddresses, managerAddress } from '../../membership/addresses.ts';
import { changedAddresses, besideOlderManagers } from '../../membership/changed-addresses.ts';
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
import {
  type Context,
  type DaemonControls,
  type ManagerContext,
  type ManagerParts,
  notManager,
} from '../context.ts';
import { containersToLose, refuseToJoin, refuseToLose } from './own-containers.ts';
import { askToReturn, inCluster } from '../../membership/rejoin.ts';
import { explainNoSession, lostAddressOf } from '../../membership/own-place.ts';
import { parseToken } from '../../trust/join-token.ts';
import { heartbeatMsOf } from '../../cluster/decide/node-health.ts';

export const swarmActions: readonly Action[] = [
  action(swarmStatus, async ({ membership, manager, facts, queries, daemon, etcd, clock, net }) => ({
    state: membership === null ? ('inactive' as const) : ('active' as const),
    nodeId: facts.nodeId,
    clusterId: membership?.now.identity.clusterId ?? null,
    role: membership?.now.identity.role ?? null,
    managers: [...(membership?.now.managers ?? [])],
    address: membership?.now.advertiseAddress ?? null,
    ...(membership === null ? {} : { isReady: daemon.isIntroduced() && !waitsForVote(manager) }),
    ...(membership === null || manager === null ? {} : { heartbeatMs: heartbeatMsOf(queries.view()) }),
    ...(membership === null ? {} : { noSession: explainNoSession(membership, clock.nowMs()) }),
    ...(membership === null ? {} : { awaitsTunnel: await net.paths.awaitsTunnel() }),
    ...(etcd === undefined ? {} : etcdStatus(etcd)),
  })),
  action(initSwarm, async (context, { body }, caller) => {
    requireRoot(context);
    const { membership, facts, daemon } = context;
    const addresses =
      membership === null ? addressesOf(body, null) : keptAddresses(body, membership.now);
    if (membership !== null && membership.now.isRestored !== true && body.store !== undefined)
      throw inCluster('to move it to etcd, see "Move a swarm to the other store" in docs/etcd.md');
    if (membership !== null) await checkRestored(context, membership.now, addresses);
    checkPools(body.settings);
    const moveToEtcd =
      body.store && (await (await import('./etcd.ts')).prepareEtcd(context, body.store, caller));
    const made = membership === null ? await begin(context, addresses, body.settings) : membership.now;
    const address = addresses.advertiseAddress;
    const isRunning =
      address === made.advertiseAddress && addresses.listenAddress === made.listenAddress;
    const moving = moveToEtcd?.(address);
    try {
      const fields = { ...addresses, managers: [address], isRestored: undefined, ...(await moving) };
      await (membership?.update(fields) ?? writeMembership(daemon.rootDir, { ...made, ...fields }));
    } finally {
      // NOTE: a move closes the store, also if it fails.
      if (membership === null || !isRunning || moving !== undefined) restartAfter(caller, daemon);
    }
    return { nodeId: facts.nodeId, address };
  }),
  action(joinSwarm, async (context, { body }, caller) => {
    requireRoot(context);
    const { membership, facts, daemon } = context;
    const { hostname } = facts;
    const { token, managers } = body;
    const usual = async (): Promise<string> =>
      (await addressesTowards(managerAddress(managers[0] ?? ''))).own;
    if (membership !== null) {
      const kept =
        lostAddressOf(membership.now) === null
          ? membership.now
          : changedAddresses(
              membership.now,
              { advertiseAddress: await usual(), managers: [] },
              allHostAddresses(),
            );
      const asking = {
        token,
        managers,
        hostname,
        clock: context.clock,
        ...keptAddresses(body, kept),
      };
      const returned = await askToReturn(membership.now, daemon.follows(), asking);
      if (returned !== null) await membership.update(returned);
      else if (lacksStore(context, membership.now)) throw inCluster();
      else caller.warn('this node is already part of this swarm, and only connects to it again');
      restartAfter(caller, daemon);
      return { nodeId: facts.nodeId, role: membership.now.identity.role };
    }
    refuseToJoin(context.queries);
    const addresses = addressesOf(body, await usual());
    if (parseToken(token).role === 'manager') await daemon.checkListen(addresses.listenAddress);
    const made = await askToJoin({
      token,
      managers,
      hostname,
      hostSubnets: await context.net.hostSubnets(),
      clock: context.clock,
      isChosen: body.advertiseAddress !== undefined,
      ...addresses,
    });
    await writeMembership(daemon.rootDir, made);
    restartAfter(caller, daemon);
    return { nodeId: made.identity.nodeId, role: made.identity.role };
  }),
  action(leaveSwarm, async (context, { body }, caller) => {
    const { membership, facts, daemon } = context;
    const own = required(membership);
    const { manager, etcd } = context;
    const hasOthers = hasOtherManagers(context, own.now);
    if (body.force !== true) {
      const names = containersToLose(context.queries, facts.nodeId);
      if (manager !== null || etcd !== undefined) throw stillManager(hasOthers, facts.hostname, names);
      refuseToLose(names);
    }
    const problem = hasOthers ? null : etcd?.problem();
    if (problem != null) throw problem;
    daemon.expectRemoval();
    if (manager !== null && !hasOthers) {
      await continueAlone({ ...context, ...manager }, own, caller);
      return null;
    }
    if (manager !== null) await leaveManagers(manager, context.clock);
    await daemon.removeTasks();
    // The copy of a manager has not opened its store, and must not run the cluster's applications alone afterwards.
    const isManagerCopy = own.now.identity.role === 'manager' && own.now.copyBootId !== undefined;
    await own.remove({ withStore: (manager !== null || isManagerCopy) && own.now.store === null });
    await removeNodeKeys(nodeKeyFile(daemon.rootDir));
    restartAfter(caller, daemon);
    return null;
  }),
  action(setSwarmAddress, async (context, { body }, caller) => {
    const { membership, facts, daemon } = context;
    const own = required(membership);
    const isBesideOlder = nodesLacking(context.queries.all('node'), 'addressChanges').some(
      (one) => one.id !== facts.nodeId,
    );
    if (isBesideOlder && hasOtherManagers(context, own.now)) throw besideOlderManagers(facts.hostname);
    await own.update(changedAddresses(own.now, body, allHostAddresses()));
    restartAfter(caller, daemon);
    return { address: own.now.advertiseAddress };
  }),
  action(setSwarmStore, async (context, { body }, caller) => {
    const result = await (await import('./etcd.ts')).changeSettings(context, body, caller);
    restartAfter(caller, context.daemon);
    return result;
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

function etcdStatus(etcd: NonNullable<Context['etcd']>): Partial<SwarmStatus> {
  const problem = etcd.problem();
  return { etcdUrl: etcd.url, ...(problem && { isReady: false, storeProblem: problem.message }) };
}

/**
 * Whether another manager has a vote. A new manager's store may not list that manager itself yet. One that waits for
 * etcd goes by the last known addresses.
 */
function hasOtherManagers({ manager, etcd }: Context, now: Membership): boolean {
  if (manager !== null) {
    const { members, memberId } = manager.store.status();
    return members.some((one) => one.role === 'voter' && one.id !== memberId);
  }
  return etcd !== undefined && now.managers.some((one) => one !== now.advertiseAddress);
}

function lacksStore({ manager, etcd }: Context, { identity }: Membership): boolean {
  return identity.role === 'manager' && manager === null && etcd === undefined;
}

/** A new manager gets its vote when it has caught up, unless the store has enough voters. */
function waitsForVote(manager: Context['manager']): boolean {
  if (manager === null) return false;
  const { members, memberId } = manager.store.status();
  const voters = members.filter((one) => one.role === 'voter');
  return voters.length < clusterLimits.votersMax && !voters.some((one) => one.id === memberId);
}

/** Removes this node's store from the cluster, unless the other managers can't agree to it. */
async function leaveManagers({ store }: ManagerParts, clock: Clock): Promise<void> {
  const { memberId } = store.identity();
  await changeMembers(store, { kind: 'remove', memberId }, clock).catch(() => undefined);
}

/** The last manager keeps the state and its applications, and continues as a single node. */
async function continueAlone(
  { store, admission, queries, etcd, daemon, clock }: ManagerContext,
  own: OwnMembership,
  caller: Caller,
): Promise<void> {
  if (queries.all('cluster')[0]?.tuning !== undefined) await admission.update({ tuning: null });
  for (const { id, role } of store.status().members)
    if (role === 'learner') await changeMembers(store, { kind: 'remove', memberId: id }, clock);
  const leave = async (movesStore: boolean): Promise<void> => {
    if (movesStore) await store.close();
    await own.continueAlone({ movesStore });
    await removeNodeKeys(nodeKeyFile(daemon.rootDir));
  };
  try {
    if (etcd === undefined) await leave(own.now.store !== null);
    else for (const one of await etcd.moveToDisk(() => leave(false))) caller.warn(one);
  } finally {
    // NOTE: the store may be closed, also after an error.
    restartAfter(caller, daemon);
  }
}

/** `names`: containers that are deleted if it leaves while there are other managers. */
function stillManager(hasOthers: boolean, hostname: string, names: readonly string[]): AppError {
  if (hasOthers)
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

function requireRoot({ engine }: Context): void {
  if (engine.info().rootless === undefined) return;
  throw new AppError({
    code: 'DAEMON_NEEDS_ROOT',
    message:
      "a daemon without root can't be part of a cluster: other nodes could not reach its containers",
    hint: "use the system's daemon: sudo flotilla swarm …",
  });
}

/** Creates the cluster's CA, and the certificate of this node as its first manager. */
async function begin(
  { manager, facts, daemon }: Context,
  addresses: Addresses,
  settings: SwarmSettings | undefined,
): Promise<Membership> {
  if (manager === null) throw notManager();
  const { admission, store } = manager;
  const { memberId } = store.identity();
  const clusterId = await admission.begin(facts.nodeId, memberId);
  await daemon.checkListen(addresses.listenAddress);
  if (settings !== undefined) await admission.update(settings);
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
 * `store restore` has already made this node the first manager, so only its addresses and its store are left to choose.
 * Errors: DAEMON_IN_CLUSTER on any other node.
 */
async function checkRestored(
  { manager, daemon: { checkListen } }: Context,
  now: Membership,
  next: Addresses,
): Promise<void> {
  if (now.isRestored !== true || manager?.store.addresses().length !== 1) throw inCluster();
  const port = (address: string): number => managerAddress(address).port;
  // NOTE: this daemon has the present port.
  if (port(next.listenAddress) !== port(now.listenAddress)) await checkListen(next.listenAddress);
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
  if (signal.aborted) restart();
  else signal.addEventListener('abort', restart, { once: true });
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
    allHostAddresses(),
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

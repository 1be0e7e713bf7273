import { type AppError, isAppError } from '../base/app-error.ts';
import type { ManagerStore } from '../manager/store/manager-store.ts';
import { whenReplayed } from '../manager/store/replayed.ts';
import { lockDataDir } from '../os/data-dir-lock.ts';
import { checkListen, ClusterListener } from '../server/cluster-listener.ts';
import type { EtcdLink, MemberOptions } from '../membership/etcd-link.ts';
import { hasLostStore, OwnMembership, removeFormerStores, usesEtcd } from '../membership/membership.ts';
import { checkOwnPlace } from '../membership/own-place.ts';
import { roleChange, type TakeRole } from '../membership/role.ts';
import { writeNodeId } from '../membership/identity.ts';

/** What this node is in its cluster, and its store if it is a manager. */
export type OwnMember = {
  /** null on a laptop. */
  readonly membership: OwnMembership | null;
  /** For other nodes; null on a laptop and on a worker. */
  readonly listener: ClusterListener | null;
  /** null on a worker, and on a manager that waits for etcd. */
  readonly store: ManagerStore | null;
  /** Only on a manager that uses etcd. */
  readonly etcd: EtcdLink | undefined;
  /** Resolves when the store has the state from before the daemon's start. */
  readonly whenReplayed: () => Promise<void>;
  readonly closeStore: () => Promise<void> | void;
  /** Takes the role that the cluster has for this node. Out: whether it is a new one. */
  readonly takeRole: () => Promise<boolean>;
  /** From now on, the daemon can restart with another role. */
  readonly noteStarted: () => void;
  /** From now on, it is no error that the others have removed this node. */
  readonly expectRemoval: () => void;
  /** Another machine is this node: the daemon restarts without its store and its tunnels. */
  readonly onCopy: () => void;
  readonly isLeaving: () => boolean;
};

/**
 * A manager whose store is gone must not create another one: it would vote without its log, or lead an empty cluster.
 * It works like a worker until it is demoted; the only manager continues as a single machine.
 */
async function openMembership(
  { rootDir, unlockKey, log, clock }: MemberOptions,
  bootId: string,
): Promise<{ readonly membership: OwnMembership | null; readonly isWorker: boolean }> {
  const membership = await OwnMembership.open(rootDir, unlockKey);
  if (membership === null) return { membership, isWorker: false };
  await removeFormerStores(rootDir, membership.now);
  await checkOwnPlace(membership, bootId, clock);
  const { identity, managers, advertiseAddress, copyBootId } = membership.now;
  if (identity.role === 'worker' || copyBootId !== undefined) return { membership, isWorker: true };
  if (!(await hasLostStore(rootDir, membership.now))) return { membership, isWorker: false };
  const isAlone = managers.every((one) => one === advertiseAddress);
  log.error('cluster.store-missing', {
    code: 'MANAGER_STORE_MISSING',
    hint: isAlone
      ? 'this machine has left its swarm; to continue that: flotilla store restore FILE'
      : 'on another manager: flotilla node demote NODE, then flotilla node promote NODE',
  });
  if (!isAlone) return { membership, isWorker: true };
  await writeNodeId(rootDir, identity.nodeId);
  await OwnMembership.forget(rootDir);
  return { membership: null, isWorker: false };
}

export async function openMember({
  bootId,
  ...options
}: MemberOptions & { readonly bootId: string }): Promise<OwnMember> {
  const { rootDir, unlockKey, clock, random, log } = options;
  // NOTE: the other members may turn the store away while the daemon is still starting, and it never replays then.
  const started = Promise.withResolvers<void>();
  const restartDue = Promise.withResolvers<void>();
  const restart = (): void => {
    restartDue.resolve();
    void started.promise.then(() => clock.after(0, options.restart));
  };
  const { membership, isWorker } = await openMembership(options, bootId);
  const takeRole: TakeRole =
    membership === null
      ? () => Promise.resolve(false)
      : roleChange({ membership, clock, log, checkListen, restart });
  let isLeaving = false;
  const onFatal = (error: AppError): void => {
    if (isLeaving) return;
    const hasLostLog = error.fact?.kind === 'log-lost';
    // NOTE: a manager that was demoted while it was unreachable learns it from the other members.
    if ((error.code !== 'MANAGER_REMOVED' && !hasLostLog) || membership === null)
      return options.onFatal(error);
    if (hasLostLog)
      log.warn('cluster.store-outdated', { message: 'the disk is older than the store: joining again' });
    void takeRole(hasLostLog ? { hasLostLog } : undefined).then(
      (hasChanged) => hasChanged || hasLostLog || options.onFatal(error),
      (refusal: unknown) =>
        isAppError(refusal, 'MANAGER_NODE_NOT_KNOWN')
          ? stayAsRemoved(membership).catch(() => options.onFatal(error))
          : options.onFatal(error),
    );
  };
  /** The daemon keeps running without a store, as that of a removed worker does, so that the node can leave. */
  const stayAsRemoved = async (own: OwnMembership): Promise<void> => {
    if (isLeaving) return;
    const identity = { ...own.now.identity, role: 'worker', memberId: null } as const;
    await own.update({ identity, store: null, storeAccess: undefined, wasRemoved: true });
    log.warn('cluster.node-removed', { hint: 'flotilla swarm leave --force' });
    if (!isLeaving) restart();
  };
  const etcd = isWorker ? undefined : await openEtcd(membership, { ...options, onFatal });
  const hasStore = !isWorker && etcd?.store !== null;
  const listener =
    membership === null || !hasStore ? null : await ClusterListener.open(membership, clock, log);
  const cluster = membership === null || listener === null ? null : { membership, listener };
  const openEmbedded = async (): Promise<ManagerStore> => {
    const { openNodeStore } = await import('./node-store.ts');
    return openNodeStore({ rootDir, cluster, clock, random, log, unlockKey, onFatal });
  };
  const store = hasStore ? (etcd?.store ?? (await openEmbedded())) : null;
  return {
    membership,
    listener,
    store,
    etcd,
    whenReplayed: async () =>
      store === null || etcd !== undefined
        ? undefined
        : Promise.race([whenReplayed(store, clock), restartDue.promise]),
    // NOTE: a worker has no store, but uses the same lock.
    closeStore: etcd?.close ?? store?.close ?? lockDataDir(`${rootDir}/store`),
    takeRole,
    noteStarted: started.resolve,
    expectRemoval: () => void (isLeaving = true),
    onCopy: () => {
      if (membership === null || membership.now.copyBootId !== undefined) return;
      membership
        .update({ copyBootId: bootId })
        .then(restart, (error: unknown) =>
          log.error('cluster.copy-not-noted', { error: String(error) }),
        );
    },
    // A copy must not announce its stop in the name of the original.
    isLeaving: () => isLeaving || membership?.now.copyBootId !== undefined,
  };
}

/** No other node loads the client of etcd. */
async function openEtcd(
  membership: OwnMembership | null,
  options: MemberOptions,
): Promise<EtcdLink | undefined> {
  if (membership === null || !usesEtcd(options.rootDir, membership.now)) return undefined;
  const { EtcdLink } = await import('../membership/etcd-link.ts');
  return EtcdLink.open({ ...options, membership });
}

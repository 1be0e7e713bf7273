import { openStore, type OpenStoreOptions } from '../manager/store/open-store.ts';
import type { ManagerStore } from '../manager/store/manager-store.ts';
import { wsPeers } from '../manager/store/peer-link.ts';
import { whenReplayed } from '../manager/store/replayed.ts';
import { setAsideForRejoin } from '../manager/store/ops/recover.ts';
import { clusterLimits, laptopLimits } from '../manager/store/store-limits.ts';
import { peerSecurity } from '../membership/managers.ts';
import { type OwnMembership, storeDirOf } from '../membership/membership.ts';
import type { ClusterListener } from '../server/cluster-listener.ts';
import type { MemberOptions } from '../membership/etcd-link.ts';

type NodeStoreOptions = Omit<MemberOptions, 'restart'> & {
  /** null on a laptop. */
  readonly cluster: { readonly membership: OwnMembership; readonly listener: ClusterListener } | null;
};

/**
 * Opens the store of this node. On a laptop, it has a single member and no peers; in a cluster, its peers are
 * the stores of the other managers.
 */
export function openNodeStore(options: NodeStoreOptions): Promise<ManagerStore> {
  const { rootDir, cluster, ...rest } = options;
  const now = cluster?.membership.now ?? null;
  const dir = storeDirOf(rootDir, now);
  if (cluster === null || now === null)
    return openAlone({
      ...rest,
      dir,
      limits: laptopLimits,
      address: '',
      begin: { kind: 'first' },
      connect: null,
      isSmall: true,
    });
  const security = peerSecurity(cluster.membership);
  // `swarm set-address` doesn't say which of the given addresses belongs to which manager.
  const otherAddresses = (address: string): readonly string[] => {
    const { otherAddresses: known = {}, managers } = cluster.membership.now;
    const isListed = managers.includes(address);
    return [
      ...managers.filter((one) => !isListed || known[one] === undefined),
      ...(known[address] ?? []),
    ];
  };
  return openStore({
    ...rest,
    dir,
    limits: clusterLimits,
    address: now.advertiseAddress,
    begin: now.store === null ? { kind: 'first' } : { kind: 'join', identity: now.store },
    connect: wsPeers({
      listen: cluster.listener,
      otherAddresses,
      security,
      clock: rest.clock,
      log: rest.log,
    }),
    isSmall: false,
  });
}

/**
 * Up to version 0.3.0, a manager that left before it had caught up kept its part of the cluster's log. It is no member
 * there, so it could never change anything. Such a store is set aside.
 */
async function openAlone(options: OpenStoreOptions): Promise<ManagerStore> {
  const store = await openStore(options);
  const { memberId, firstVoters } = store.identity();
  if (firstVoters.includes(memberId)) return store;
  const { commitIndex } = store.status();
  await whenReplayed(store, options.clock);
  if (store.view().revision < commitIndex || store.addresses().some((one) => one.id === memberId))
    return store;
  await store.close();
  options.log.warn('cluster.failed-join-set-aside', { dir: setAsideForRejoin(options.dir) });
  return openStore(options);
}

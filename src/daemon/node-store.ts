import type { AppError } from '../base/app-error.ts';
import type { Clock } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import type { Random } from '../base/random.ts';
import type { Secret } from '../base/secret.ts';
import { openStore } from '../manager/store/open-store.ts';
import type { ManagerStore } from '../manager/store/manager-store.ts';
import { wsPeers } from '../manager/store/peer-link.ts';
import { clusterLimits, laptopLimits } from '../manager/store/store-limits.ts';
import { peerSecurity } from '../membership/managers.ts';
import { type OwnMembership, storeDirOf } from '../membership/membership.ts';
import type { ClusterListener } from '../server/cluster-listener.ts';

type NodeStoreOptions = {
  readonly rootDir: string;
  /** null on a laptop. */
  readonly cluster: { readonly membership: OwnMembership; readonly listener: ClusterListener } | null;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  readonly unlockKey: Secret | null;
  readonly onFatal: (error: AppError) => void;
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
    return openStore({
      ...rest,
      dir,
      limits: laptopLimits,
      address: '',
      begin: { kind: 'first' },
      connect: null,
      isSmall: true,
    });
  const security = peerSecurity(cluster.membership);
  return openStore({
    ...rest,
    dir,
    limits: clusterLimits,
    address: now.advertiseAddress,
    begin: now.store === null ? { kind: 'first' } : { kind: 'join', identity: now.store },
    connect: wsPeers({ listen: cluster.listener, security, clock: rest.clock, log: rest.log }),
    isSmall: false,
  });
}

import type { Secret } from '../../base/secret.ts';
import { emptyConf } from '../../raft/log-storage.ts';
import type { Identity } from '../store/identity.ts';
import { emptyState, featureLevelOwn, type StoreState } from '../store/store-state.ts';
import { holderOf } from './check-etcd.ts';
import { type ConnectOptions, type EtcdConnection, withEtcd } from './connection.ts';
import { taken } from './errors.ts';
import { type Compare, isUnchanged, put } from './messages.ts';
import { encodeJson, etcdFormat, logStart, ValueSealer } from './records.ts';
import { Replica, requireOwn, withMember } from './replica.ts';
import { writeSnapshot } from './snapshot.ts';

type OfCluster = ConnectOptions & { readonly identity: Identity };

export type CreateEtcdStoreOptions = OfCluster & {
  readonly key: Secret;
  /** Of the only member, `identity.memberId`. */
  readonly address: string;
  /** Revisions and terms continue from it; null for an empty cluster. */
  readonly state: Pick<StoreState, 'view' | 'term'> | null;
};

/**
 * Creates a cluster at a free prefix, completely or not at all. It can be repeated until the store is opened.
 * Errors: MANAGER_ETCD_PREFIX_TAKEN, and those of `checkEtcd`.
 */
export function createEtcdStore(options: CreateEtcdStoreOptions): Promise<void> {
  const { identity, address, clock } = options;
  const { clusterId, incarnation, memberId } = identity;
  const empty = emptyState(emptyConf);
  const { view, term } = options.state ?? empty;
  return withEtcd(options, async (etcd) => {
    const { keys } = etcd;
    const holder = await holderOf(etcd);
    if (holder !== null) {
      if (holder.clusterId !== clusterId) throw taken(keys, `another cluster, ${holder.clusterId}`);
      const isUnused = [isUnchanged(keys.cluster, holder.modRevision), isUnchanged(keys.tail, 0)];
      if (!(await erase(etcd, isUnused))) throw taken(keys, 'earlier data of this cluster');
    }
    const isCreated = await writeSnapshot(etcd, {
      sealer: new ValueSealer(options.key, identity),
      state: withMember(
        { ...empty, view, term },
        { memberId, info: { address, featureLevel: featureLevelOwn } },
      ),
      position: logStart,
      formerId: '',
      guard: isUnchanged(keys.cluster, 0),
      operations: [
        put(
          keys.cluster,
          encodeJson({ format: etcdFormat, clusterId, incarnation, createdMs: clock.nowMs() }),
        ),
        put(keys.writer(memberId), '0'),
      ],
    });
    if (!isCreated) throw taken(keys, 'a cluster that is being created at the same time');
  });
}

/** Deletes this cluster's keys, if there are any. Errors: MANAGER_ETCD_PREFIX_TAKEN, and those of `connectEtcd`. */
export function eraseEtcdStore(options: OfCluster): Promise<void> {
  return withEtcd(options, async (etcd) => {
    const holder = await holderOf(etcd);
    if (holder === null) return;
    requireOwn(holder, options.identity, etcd.keys);
    if (!(await erase(etcd, [isUnchanged(etcd.keys.cluster, holder.modRevision)])))
      throw taken(etcd.keys, 'a new cluster');
  });
}

/** Reads and checks everything, without a lease or a write. Errors: those of `connectEtcd` and `Replica.catchUp`. */
export function readEtcdState(options: OfCluster & { readonly key: Secret }): Promise<StoreState> {
  const { identity, key } = options;
  return withEtcd(options, async (etcd) => {
    const replica = new Replica({
      keys: etcd.keys,
      sealer: new ValueSealer(key, identity),
      identity,
      seen: logStart,
    });
    await replica.catchUp(etcd);
    return replica.state;
  });
}

async function erase(etcd: EtcdConnection, compare: readonly Compare[]): Promise<boolean> {
  return (await etcd.txn({ compare, success: etcd.keys.own.map((remove) => ({ remove })) })).isDone;
}

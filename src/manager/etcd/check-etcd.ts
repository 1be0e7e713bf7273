import { isAppError } from '../../base/app-error.ts';
import { type ConnectOptions, EtcdConnection } from './connection.ts';
import { authOff, errorOfAll, taken } from './errors.ts';
import { under } from './keys.ts';
import { isUnchanged, put } from './messages.ts';
import { type ClusterHead, decodeCluster } from './records.ts';

export type EtcdCheck = {
  /** The cluster that has the prefix; null if it is free. */
  readonly holds: Pick<ClusterHead, 'clusterId' | 'incarnation'> | null;
  readonly warnings: readonly string[];
};

/**
 * Checks that a store can be created or used with this access, and writes nothing. An endpoint that can't be reached is
 * a warning while another one works.
 * Errors: those of `connectEtcd` and `holderOf`, MANAGER_STORE_FULL.
 */
export async function checkEtcd(options: ConnectOptions): Promise<EtcdCheck> {
  const all = options.access.endpoints.map((endpoint) => new EtcdConnection(endpoint, options));
  try {
    await Promise.allSettled(all.map((one) => one.open()));
    const errors = all.map((one) => one.failure).filter((one) => isAppError(one));
    const etcd = all.find((one) => one.failure === null);
    if (etcd === undefined || errors.some((one) => one.code !== 'MANAGER_ETCD_UNREACHABLE'))
      throw errorOfAll(errors, options.access);
    await tryWriting(etcd);
    const holder = await holderOf(etcd);
    return {
      holds: holder === null ? null : { clusterId: holder.clusterId, incarnation: holder.incarnation },
      warnings: [...errors.map((one) => one.message), ...(etcd.isAuthOff ? [authOff] : [])],
    };
  } finally {
    for (const one of all) one.close();
  }
}

/** Writes nothing: no key has this revision, but etcd checks the permissions and its quota for both outcomes. */
export async function tryWriting(etcd: EtcdConnection): Promise<void> {
  const { keys } = etcd;
  await etcd.txn({
    compare: [isUnchanged(keys.tail, -1)],
    success: [put(keys.cluster, ''), put(keys.writer('-'), '')],
  });
}

/**
 * The cluster at the prefix; null if there is nothing, or only chunks of a creation that has failed.
 * Errors: MANAGER_ETCD_PREFIX_TAKEN if it has other keys, MANAGER_ETCD_FORMAT.
 */
export async function holderOf(
  etcd: EtcdConnection,
): Promise<(ClusterHead & { readonly modRevision: number }) | null> {
  const { keys } = etcd;
  const cluster = await etcd.get(keys.cluster);
  if (cluster !== null) return { ...decodeCluster(cluster.value), modRevision: cluster.modRevision };
  const { key, rangeEnd } = under(keys.prefix);
  const { kvs } = await etcd.range({ key, rangeEnd, limit: listedMax, keysOnly: true });
  const foreign = kvs.find((one) => !keys.isChunk(one.key));
  if (foreign !== undefined) throw taken(keys, `other data, such as ${foreign.key}`);
  return null;
}

/** More than the chunks of the largest state. */
const listedMax = 10_000;

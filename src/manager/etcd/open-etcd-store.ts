import type { AppError } from '../../base/app-error.ts';
import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import type { Random } from '../../base/random.ts';
import type { Secret } from '../../base/secret.ts';
import type { Identity } from '../store/identity.ts';
import { unknownMember } from '../store/membership-errors.ts';
import { StoreMetrics } from '../store/metrics.ts';
import type { StoreLimits } from '../store/store-limits.ts';
import { featureLevelOwn } from '../store/store-state.ts';
import type { EtcdAccess } from './access.ts';
import type { EtcdConnection } from './connection.ts';
import { removed } from './errors.ts';
import { EtcdStore } from './etcd-store.ts';
import { Keys } from './keys.ts';
import { Lease, leaseShares } from './lease.ts';
import { Link } from './link.ts';
import { PositionFile } from './position-file.ts';
import { ValueSealer } from './records.ts';
import { Replica } from './replica.ts';

export type OpenEtcdStoreOptions = {
  readonly access: EtcdAccess;
  readonly key: Secret;
  readonly identity: Identity;
  /** This manager's address for other nodes. */
  readonly address: string;
  /** An existing directory of this manager, for one small file. */
  readonly dir: string;
  readonly limits: StoreLimits;
  /** After a leader is lost, it takes this long until there is another one. etcd grants no less than 2. */
  readonly leaseSeconds?: number;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  /** The store has closed itself: this member was removed, or is too old. Never called because etcd is away. */
  readonly onFatal: (error: AppError) => void;
};

const leaseSecondsUsual = 5;

/**
 * Opens the store of a cluster in etcd, for one of its members. Resolves with the current state; if there is no leader,
 * this manager becomes it a moment later.
 * Errors: all MANAGER_ETCD_…, MANAGER_REMOVED, MANAGER_MEMBER_REFUSED (not a member), MANAGER_FEATURE_LEVEL.
 */
export async function openEtcdStore(options: OpenEtcdStoreOptions): Promise<EtcdStore> {
  const {
    access,
    identity,
    dir,
    limits,
    clock,
    random,
    log,
    onFatal,
    leaseSeconds = leaseSecondsUsual,
  } = options;
  const { memberId } = identity;
  const [keys, sealer] = [new Keys(access.prefix), new ValueSealer(options.key, identity)];
  const positionFile = new PositionFile(dir, options.key);
  const replica = new Replica({ keys, sealer, identity, seen: await positionFile.read() });
  const lease = new Lease({ memberId, seconds: leaseSeconds, clock, random });
  const prepare = async (etcd: EtcdConnection): Promise<void> => {
    if (replica.state.removed.includes(memberId)) throw removed(memberId);
    if (!replica.state.members.has(memberId)) throw unknownMember(memberId);
    await lease.keep(etcd);
  };
  const leaseMs = leaseSeconds * 1000;
  const graceMs = leaseMs * leaseShares.trusted;
  const link = new Link({
    access,
    clock,
    log,
    replica,
    graceMs,
    callMsMax: limits.proposalTimeoutMs,
    prepare,
  });
  await link.start();
  const context = {
    memberId,
    keys,
    sealer,
    replica,
    link,
    lease,
    limits,
    metrics: new StoreMetrics(),
    clock,
    log,
  };
  const tickMs = leaseMs * leaseShares.renewEvery;
  const store = new EtcdStore({ context, identity, dir, positionFile, random, tickMs, onFatal });
  const known = replica.state.members.get(memberId);
  if (known?.address === options.address && known.featureLevel === featureLevelOwn) return store;
  try {
    await store.changeMembers({
      kind: 'update',
      memberId,
      address: options.address,
      featureLevel: featureLevelOwn,
    });
    return store;
  } catch (error) {
    await store.close();
    throw error;
  }
}

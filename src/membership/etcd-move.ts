import type { EtcdSettings } from '../api/swarm.ts';
import { AppError, isAppError } from '../base/app-error.ts';
import type { Clock } from '../base/clock.ts';
import { checkEtcd } from '../manager/etcd/check-etcd.ts';
import { createEtcdStore, eraseEtcdStore } from '../manager/etcd/create-etcd-store.ts';
import { makeStoreKey } from '../manager/etcd/records.ts';
import { type Identity, readIdentity } from '../manager/store/identity.ts';
import type { ManagerStore } from '../manager/store/manager-store.ts';
import { continueOnDisk } from '../manager/store/ops/continue-on-disk.ts';
import { storeNames } from '../manager/store/ops/stopped-store.ts';
import { realDisk } from '../os/disk.ts';
import { removeTree } from '../os/files.ts';
import { encodeAccess, type EtcdDir } from './etcd-dir.ts';
import { accessOf, urlOf } from './etcd-settings.ts';
import { type Membership, storeDirOf } from './membership.ts';

// Moves the state of a sole manager between its disk and etcd. The source is closed first, so that the copy has every
// acknowledged change, and removed last. The membership says which of the two counts.

/**
 * Checks that a swarm could move there, and changes nothing. Out: warnings. Errors: those of `accessOf` and
 * `checkEtcd`; MANAGER_ETCD_PREFIX_TAKEN.
 */
export async function checkTarget(
  settings: EtcdSettings,
  { store, clock }: { readonly store: Pick<ManagerStore, 'cluster'>; readonly clock: Clock },
): Promise<readonly string[]> {
  const access = accessOf(settings);
  const { holds, warnings } = await checkEtcd({ access, clock });
  const { clusterId, incarnation } = store.cluster();
  // An earlier attempt may have been interrupted.
  if (holds === null || (holds.clusterId === clusterId && holds.incarnation === incarnation))
    return warnings;
  throw new AppError({
    code: 'MANAGER_ETCD_PREFIX_TAKEN',
    message:
      `${urlOf(access)} has the state of ` +
      (holds.clusterId === clusterId ? 'this swarm from before its restore' : 'another swarm'),
    hint: `choose another prefix; if nobody needs that state any more: etcdctl del --prefix ${access.prefix}`,
  });
}

/** Closes the embedded store, and copies it. Out: the part of the membership with which the daemon uses the copy. */
export async function moveToEtcd(
  settings: EtcdSettings,
  from: { readonly store: ManagerStore; readonly address: string; readonly clock: Clock },
): Promise<Pick<Membership, 'store' | 'storeAccess'>> {
  const { store, address, clock } = from;
  // NOTE: without voters, a version that doesn't know etcd can't lead an empty cluster.
  const identity = { ...store.identity(), firstVoters: [], knownPeers: [] };
  const key = makeStoreKey();
  const state = await lastState(store);
  await createEtcdStore({ access: accessOf(settings), key, identity, address, state, clock });
  return { store: identity, storeAccess: encodeAccess({ settings, key }) };
}

/** Removes the embedded store that this member had before: it is outdated, and autolock doesn't cover it. */
export async function removeMovedStore(rootDir: string, { memberId }: Identity): Promise<void> {
  const dir = storeDirOf(rootDir, null);
  if (readIdentity(realDisk, dir)?.memberId !== memberId) return;
  // NOTE: the identity goes last, so that the next start finishes this.
  for (const name of storeNames.toReversed()) await removeTree(`${dir}/${name}`);
}

/** See `EtcdLink.moveToDisk`. */
export async function moveToDisk(options: {
  readonly store: ManagerStore;
  readonly from: EtcdDir;
  readonly rootDir: string;
  readonly leave: () => Promise<void>;
  readonly clock: Clock;
}): Promise<readonly string[]> {
  const { store, from, rootDir, leave, clock } = options;
  const { identity, keys } = from;
  await store.read();
  const state = { ...(await lastState(store)), featureLevel: store.featureLevel() };
  continueOnDisk(storeDirOf(rootDir, null), { identity, keys, state });
  await leave();
  const access = accessOf(from.access.settings);
  try {
    await eraseEtcdStore({ access, identity, clock });
    return [];
  } catch (error) {
    if (!isAppError(error)) throw error;
    return [
      `${error.code}: the swarm's keys are left in etcd (${error.message}); ` +
        `remove them: etcdctl del --prefix ${access.prefix}`,
    ];
  }
}

async function lastState(
  store: ManagerStore,
): Promise<{ readonly view: ReturnType<ManagerStore['view']>; readonly term: number }> {
  const { term } = store.leadership();
  await store.close();
  return { view: store.view(), term: Math.max(term, store.leadership().term) };
}

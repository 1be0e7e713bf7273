import {
  backupStore,
  changeStoreMembers,
  lockStoreKeys,
  rotateStoreKeys,
  snapshotStore,
  storeStatus,
  unlockStoreKeys,
} from '../../api/store.ts';
import { AppError } from '../../base/app-error.ts';
import { type Action, managerAction } from '../action.ts';

/** Operations on the store itself. */
export const storeActions: readonly Action[] = [
  managerAction(storeStatus, async ({ store, etcd }) => ({
    ...store.status(),
    featureLevel: store.featureLevel(),
    isAutolocked: store.isAutolocked(),
    metrics: store.metrics(),
    ...(etcd === undefined ? {} : { etcdUrl: etcd.url }),
  })),
  // A manager without a quorum still makes a backup, since it may be the last one.
  managerAction(backupStore, async ({ store, etcd }, { body }, { warn }) => {
    const warning = etcd === undefined ? mayBeOutdated : mayBeBehindEtcd;
    await store.read({ signal: AbortSignal.timeout(confirmMsMax) }).catch(() => warn(warning));
    return store.backup(body.path);
  }),
  managerAction(snapshotStore, ({ store }) => done(store.makeSnapshot())),
  managerAction(changeStoreMembers, ({ store }, { body }) => store.changeMembers(body)),
  managerAction(rotateStoreKeys, ({ store }) => done(store.rotateKeys())),
  // NOTE: this is the only place where the unlock key leaves the process: it is returned to the operator.
  managerAction(lockStoreKeys, async ({ store, membership }) => {
    if (membership !== null) throw lockedTogether();
    return { unlockKey: (await store.lockKeys()).reveal() };
  }),
  managerAction(unlockStoreKeys, async ({ store, membership }) => {
    if (membership !== null) throw lockedTogether();
    store.unlockKeys();
    return null;
  }),
];

const confirmMsMax = 3_000;
const mayBeOutdated =
  "MANAGER_NO_QUORUM: the backup may be outdated: this manager can't reach a majority of the managers";
const mayBeBehindEtcd =
  "MANAGER_STORE_UNAVAILABLE: the backup may be outdated: this manager can't use etcd";

async function done(work: Promise<void>): Promise<null> {
  await work;
  return null;
}

function lockedTogether(): AppError {
  return new AppError({
    code: 'DAEMON_IN_CLUSTER',
    message: 'the managers of a swarm are locked together, with one key',
    hint: 'flotilla swarm update --autolock=true, or --autolock=false',
  });
}

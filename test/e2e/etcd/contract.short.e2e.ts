import { clusterLimits } from '../../../src/manager/store/store-limits.ts';
import { storeContract } from '../../manager/store-contract.ts';
import { EtcdStores } from './stores.ts';

const stores = new EtcdStores(1);
const watchCommitsMax = 12;
// NOTE: snapshots replace the log during the tests, and a long lease keeps the leader on a busy machine.
const options = { limits: { ...clusterLimits, watchCommitsMax, snapshotEntries: 15 }, leaseSeconds: 30 };

storeContract('one manager on etcd', async () => {
  const { store } = await stores.first(options);
  return { store, watchCommitsMax, end: store.close };
});

storeContract('the leader of three managers on etcd', async () => {
  const first = await stores.first(options);
  await Promise.all([stores.join(first), stores.join(first)]);
  return { store: first.store, watchCommitsMax, end: first.store.close };
});

import { storeStatus } from '../../api/store.ts';
import { isAppError } from '../../base/app-error.ts';
import type { Check } from '../../os/doctor-disk.ts';
import type { ApiClient } from '../context.ts';

/** Whether a manager can use etcd. Alarms fail if they stop all changes. Nothing with the embedded store. */
export async function etcdChecks(client: ApiClient): Promise<readonly Check[]> {
  const base = { name: 'etcd', isOk: false, isRequired: false };
  try {
    const { etcdUrl, alarms } = await client.call(storeStatus, {});
    if (etcdUrl === undefined) return [];
    if (alarms.length === 0) return [{ ...base, isOk: true, found: etcdUrl, fix: null }];
    return alarms.map((found) => ({
      ...base,
      isRequired: /^etcd-(?:unusable|full|rewound):/.test(found),
      found,
      fix: 'see "Alarms" in docs/etcd.md',
    }));
  } catch (error) {
    if (!isAppError(error)) throw error;
    // Workers and users without the permission have no status.
    if (error.code !== 'MANAGER_STORE_UNAVAILABLE') return [];
    return [{ ...base, isRequired: true, found: error.message, fix: error.hint ?? null }];
  }
}

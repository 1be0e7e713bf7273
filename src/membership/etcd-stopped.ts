import type { Clock } from '../base/clock.ts';
import type { Secret } from '../base/secret.ts';
import { readEtcdState } from '../manager/etcd/create-etcd-store.ts';
import type { Identity } from '../manager/store/identity.ts';
import { lockStore } from '../manager/store/ops/stopped-store.ts';
import type { StoreState } from '../manager/store/store-state.ts';
import { EtcdDir } from './etcd-dir.ts';
import { accessOf, urlOf } from './etcd-settings.ts';

/**
 * Reads and decrypts the whole state from etcd, with the settings of a stopped manager. Errors: OS_DATA_DIR_LOCKED,
 * those of `EtcdDir` and `readEtcdState`.
 */
export async function readStoppedEtcd(
  dir: string,
  unlockKey: Secret | null,
  clock: Clock,
): Promise<{ readonly url: string; readonly identity: Identity; readonly state: StoreState }> {
  const unlock = lockStore(dir);
  try {
    const { identity, access: saved } = new EtcdDir(dir, unlockKey);
    const access = accessOf(saved.settings);
    const state = await readEtcdState({ access, key: saved.key, identity, clock });
    return { url: urlOf(access), identity, state };
  } finally {
    unlock();
  }
}

import { lockDataDir } from '../../../os/data-dir-lock.ts';
import { realDisk } from '../../../os/disk.ts';
import { emptyConf } from '../../../raft/log-storage.ts';
import { type Identity, writeIdentity } from '../identity.ts';
import { type OpenedKeys, writeKeyFile } from '../key-file.ts';
import { emptyState, type StoreState } from '../store-state.ts';
import { beginFrom } from './begin-from.ts';
import { setAsideForRejoin } from './recover.ts';
import { storageOptionsOf, storeNames } from './stopped-store.ts';

/**
 * Creates the embedded store with which the only member of another store continues. It keeps its keys, and so its
 * autolock. A store that is in `dir` is set aside. Errors: OS_DATA_DIR_LOCKED, OS_DISK_FULL.
 */
export function continueOnDisk(
  dir: string,
  from: {
    readonly identity: Identity;
    readonly keys: OpenedKeys;
    readonly state: Pick<StoreState, 'view' | 'term' | 'featureLevel'>;
  },
): void {
  if (storeNames.some((name) => realDisk.exists(`${dir}/${name}`))) setAsideForRejoin(dir);
  const unlock = lockDataDir(dir);
  try {
    const voters = [from.identity.memberId];
    const identity = { ...from.identity, firstVoters: voters, knownPeers: [] };
    writeKeyFile(realDisk, dir, from.keys.file);
    beginFrom(storageOptionsOf(dir, identity, from.keys), {
      ...emptyState({ ...emptyConf, voters }),
      ...from.state,
    });
    // NOTE: written last. Without it, no daemon starts with these files.
    writeIdentity(realDisk, dir, identity);
  } finally {
    unlock();
  }
}

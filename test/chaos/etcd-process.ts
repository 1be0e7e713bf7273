import { mkdirSync, readFileSync } from 'node:fs';
import { isAppError } from '../../src/base/app-error.ts';
import { Secret } from '../../src/base/secret.ts';
import { createEtcdStore } from '../../src/manager/etcd/create-etcd-store.ts';
import type { EtcdStore } from '../../src/manager/etcd/etcd-store.ts';
import { openEtcdStore } from '../../src/manager/etcd/open-etcd-store.ts';
import { firstIdentity, readIdentity, writeIdentity } from '../../src/manager/store/identity.ts';
import type { OpenStoreOptions } from '../../src/manager/store/open-store.ts';
import { realDisk } from '../../src/os/disk.ts';
import type { LabEtcd } from '../lab/etcd.ts';

export type EtcdSetup = {
  readonly endpoints: readonly string[];
  readonly files: LabEtcd['files'];
  readonly key: string;
};

/** Opens a store in etcd instead of the embedded one. Like the daemon, it waits for an etcd that is away. */
export async function openInEtcd(
  { endpoints, files, key }: EtcdSetup,
  embedded: OpenStoreOptions,
): Promise<EtcdStore> {
  const { dir, begin, random, clock } = embedded;
  const read = (path: string): string => readFileSync(path, 'utf8');
  mkdirSync(dir, { recursive: true });
  const known = readIdentity(realDisk, dir);
  const identity = known ?? (begin.kind === 'join' ? begin.identity : firstIdentity(random));
  const first = Math.floor(random.float() * endpoints.length);
  const access = {
    endpoints: [...endpoints.slice(first), ...endpoints.slice(0, first)],
    prefix: '/flotilla/',
    tls: { ca: read(files.ca), cert: read(files.cert), key: new Secret(read(files.key)) },
    login: { user: 'flotilla', password: new Secret(read(files.password)) },
  };
  const limits = { ...embedded.limits, snapshotEntries: 50 };
  const options = { ...embedded, access, identity, key: new Secret(key), limits, leaseSeconds: 2 };
  if (known === null && begin.kind === 'first') await createEtcdStore({ ...options, state: null });
  if (known === null) writeIdentity(realDisk, dir, identity);
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await openEtcdStore(options);
    } catch (error) {
      if (attempt === 20 || !isAppError(error, 'MANAGER_ETCD_UNREACHABLE')) throw error;
      await clock.sleep(500);
    }
  }
}

import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, vi } from 'vitest';
import type { AppError } from '../../../src/base/app-error.ts';
import { randomId } from '../../../src/base/ids.ts';
import { silentLog } from '../../../src/base/log.ts';
import { get } from '../../../src/cluster/state/view.ts';
import {
  createEtcdStore,
  type CreateEtcdStoreOptions,
} from '../../../src/manager/etcd/create-etcd-store.ts';
import type { EtcdStore } from '../../../src/manager/etcd/etcd-store.ts';
import { openEtcdStore, type OpenEtcdStoreOptions } from '../../../src/manager/etcd/open-etcd-store.ts';
import { makeStoreKey } from '../../../src/manager/etcd/records.ts';
import { firstIdentity } from '../../../src/manager/store/identity.ts';
import { clusterLimits } from '../../../src/manager/store/store-limits.ts';
import { featureLevelOwn } from '../../../src/manager/store/store-state.ts';
import { realClock } from '../../../src/os/real-clock.ts';
import { realRandom } from '../../../src/os/real-random.ts';
import { freePort, ownHost } from '../../fakes/own-host.ts';
import { type LabEtcd, startEtcd } from '../../lab/etcd.ts';

export type Changed = Partial<OpenEtcdStoreOptions>;

/** A manager's store, with what it was opened with and its fatal errors. */
export type Opened = {
  readonly store: EtcdStore;
  readonly options: OpenEtcdStoreOptions;
  readonly fatal: AppError[];
};

/** Real etcd for the tests of a file. Each cluster has its own prefix, and its stores are closed after the test. */
export class EtcdStores {
  readonly dir: string = mkdtempSync(join(tmpdir(), 'etcd-'));
  #etcd: LabEtcd | null = null;
  #opened: EtcdStore[] = [];

  constructor(count: number, flags: readonly string[] = []) {
    beforeAll(async () => {
      const ports = new Set<number>();
      while (ports.size < count * 2) ports.add(await freePort());
      const [clientPorts, peerPorts] = [[...ports].slice(0, count), [...ports].slice(count)];
      const members = clientPorts.map((clientPort, at) => ({
        host: ownHost,
        clientPort,
        peerPort: peerPorts[at] ?? 0,
      }));
      this.#etcd = await startEtcd({ dir: join(this.dir, 'etcd'), members, flags });
    });
    afterEach(async () => {
      await Promise.all(this.#opened.splice(0).map((one) => one.close()));
    });
    afterAll(async () => {
      await this.#etcd?.stop();
      rmSync(this.dir, { recursive: true, force: true });
    });
  }

  get etcd(): LabEtcd {
    if (this.#etcd === null) throw new Error('etcd has not started');
    return this.#etcd;
  }

  /** The options for the first manager of a new cluster. */
  options(changed: Changed = {}): OpenEtcdStoreOptions {
    return {
      access: { ...this.etcd.access, prefix: `/flotilla/${randomId(realRandom)}` },
      key: makeStoreKey(),
      identity: firstIdentity(realRandom),
      address: 'first:2377',
      dir: this.#newDir(),
      limits: clusterLimits,
      clock: realClock,
      random: realRandom,
      log: silentLog,
      onFatal: () => undefined,
      ...changed,
    };
  }

  /** Creates a cluster, and waits until its manager leads. */
  async first(changed: Changed = {}, state: CreateEtcdStoreOptions['state'] = null): Promise<Opened> {
    const options = this.options(changed);
    await createEtcdStore({ ...options, state });
    const opened = await this.open(options);
    await eventually(() => opened.store.leadership().isLeader);
    return opened;
  }

  async join({ store, options }: Opened, changed: Changed = {}): Promise<Opened> {
    const memberId = randomId(realRandom);
    const address = `${memberId}:2377`;
    await store.changeMembers({ kind: 'join', memberId, address, featureLevel: featureLevelOwn });
    return await this.open({
      ...options,
      identity: store.invite(memberId),
      address,
      dir: this.#newDir(),
      ...changed,
    });
  }

  async open(options: OpenEtcdStoreOptions): Promise<Opened> {
    const fatal: AppError[] = [];
    const store = await openEtcdStore({ ...options, onFatal: (error) => fatal.push(error) });
    this.#opened.push(store);
    return { store, options, fatal };
  }

  /** The names of a cluster's keys, without the prefix. */
  async keysOf({ access }: OpenEtcdStoreOptions): Promise<string[]> {
    const listed = await this.etcd.ctl('get', '--prefix', '--keys-only', `${access.prefix}/`);
    return listed
      .split('\n')
      .filter((line) => line !== '')
      .map((key) => key.slice(access.prefix.length + 1));
  }

  async compact(): Promise<void> {
    const { header } = JSON.parse(
      await this.etcd
        .ctl('put', '/other', 'x', '-w', 'json')
        .catch(() => this.etcd.ctl('get', '/other', '-w', 'json')),
    );
    await this.etcd.ctl('compact', '--physical', String(header.revision));
  }

  #newDir(): string {
    const dir = join(this.dir, randomId(realRandom));
    mkdirSync(dir);
    return dir;
  }
}

export async function eventually(isDone: () => boolean | Promise<boolean>): Promise<void> {
  await vi.waitUntil(isDone, { timeout: 40_000, interval: 10 });
}

export function valueIn(store: EtcdStore, id: string): string | undefined {
  return get(store.view(), 'config', id)?.dataBase64;
}

export function alarmsOf(store: EtcdStore): string[] {
  return store.status().alarms.map((one) => one.split(':')[0] ?? '');
}

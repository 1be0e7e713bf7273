import { X509Certificate } from 'node:crypto';
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { silentLog } from '../../src/base/log.ts';
import { Secret } from '../../src/base/secret.ts';
import { allOf, get } from '../../src/cluster/state/view.ts';
import {
  hasLostStore,
  type Membership,
  OwnMembership,
  removeFormerStores,
  writeMembership,
} from '../../src/membership/membership.ts';
import { restoreNode } from '../../src/membership/restore-node.ts';
import { createManager } from '../../src/manager/manager.ts';
import type { OpenedStore } from '../../src/manager/store/opened-store.ts';
import { setAsideForRejoin } from '../../src/manager/store/ops/recover.ts';
import { realClock } from '../../src/os/real-clock.ts';
import { realRandom } from '../../src/os/real-random.ts';
import { clusterIdOf, createCa } from '../../src/trust/certificate.ts';
import { putConfig } from '../fakes/config-object.ts';
import { useTestStores } from '../manager/store/test-stores.ts';

const stores = useTestStores();
const at = (...names: readonly string[]): string => join(stores.dir(), ...names);
const nodeId = 'n'.repeat(25);
const restore = (): ReturnType<typeof restoreNode> =>
  restoreNode({ rootDir: at('root'), path: at('backup'), waitMs: undefined });

/** Returns the certificate of the CA. */
async function beginSwarm(store: OpenedStore): Promise<string> {
  const manager = createManager({
    store,
    clock: realClock,
    random: realRandom,
    log: silentLog,
    addressPools: [],
  });
  await manager.admission.begin('first', store.identity().memberId);
  const ca = manager.admission.caCertificate();
  await manager.close();
  return ca;
}

async function backUp(isSwarm: boolean): Promise<OpenedStore> {
  const store = await stores.openLeader({ dir: at('old') });
  if (isSwarm) await beginSwarm(store);
  await store.propose([putConfig('saved', 'v')]);
  await store.backup(at('backup'));
  return store;
}

function member(clusterId: string, fields: Partial<Membership> = {}): Membership {
  return {
    identity: { clusterId, nodeId, role: 'worker', memberId: null },
    credentials: { certificate: 'expired', privateKey: new Secret('key'), ca: 'replaced' },
    listenAddress: '0.0.0.0:2400',
    advertiseAddress: '192.0.2.2:2400',
    managers: ['192.0.2.1:2377'],
    store: null,
    ...fields,
  };
}

test('a worker becomes the only manager, with its ID and a certificate that the other nodes accept', async () => {
  const old = await backUp(true);
  const { clusterId } = old.identity();
  await writeMembership(at('root'), member(clusterId));
  await (await stores.openLeader({ dir: at('root', 'store') })).close();
  const { identity } = await restore();
  expect(identity.clusterId).toBe(clusterId);
  expect(identity.incarnation).toBeGreaterThan(old.identity().incarnation);
  const now = (await OwnMembership.open(at('root'), null))?.now;
  expect(now).toMatchObject({
    identity: { clusterId, nodeId, role: 'manager', memberId: identity.memberId },
    managers: ['192.0.2.2:2400'],
  });
  const ca = new X509Certificate(allOf(old.view(), 'cluster')[0]?.trust?.caCertificate ?? '');
  expect(new X509Certificate(now?.credentials.certificate ?? '').verify(ca.publicKey)).toBe(true);
  const view = (await stores.openLeader({ dir: at('root', 'store') })).view();
  expect(get(view, 'node', nodeId)).toMatchObject({ role: 'manager', memberId: identity.memberId });
});

test('a worker of another swarm is left as it is', async () => {
  await backUp(true);
  await writeMembership(at('root'), member('other'));
  await expect(restore()).rejects.toMatchObject({ code: 'MANAGER_BACKUP_REFUSED' });
  expect(readdirSync(at('root'))).toEqual(['cluster']);
});

test('an empty store is set aside, but one that is open or has anything in it is refused', async () => {
  await backUp(false);
  const empty = await stores.openLeader({ dir: at('root', 'store') });
  await expect(restore()).rejects.toMatchObject({ code: 'OS_DATA_DIR_LOCKED' });
  await empty.close();
  const { identity } = await restore();
  expect(existsSync(at('root', 'store', 'set-aside-1', 'identity.json'))).toBe(true);
  await expect(restore()).rejects.toMatchObject({ code: 'MANAGER_BACKUP_REFUSED' });
  const store = await stores.openLeader({ dir: at('root', 'store') });
  expect([store.identity(), store.view().tables.config.size]).toEqual([identity, 1]);
  expect(await OwnMembership.peek(at('root'))).toBeNull();
});

test('swarm init replaces a CA of another cluster, which an earlier release has restored', async () => {
  const store = await backUp(true);
  const cluster = allOf(store.view(), 'cluster')[0] ?? expect.unreachable();
  const ca = createCa({ clusterId: 'other', nowMs: Date.now(), random: realRandom });
  const trust = { caCertificate: ca.certificate, caKey: ca.privateKey.reveal(), tokens: [] };
  await store.propose([{ kind: 'put', object: { ...cluster, trust }, ifVersion: cluster.version }]);
  expect(clusterIdOf(await beginSwarm(store))).toBe(store.identity().clusterId);
});

test.for([
  ['is kept if it is from before a restore', 7, true],
  ['is removed otherwise', 1, false],
] as const)('the store of a former manager %s', async ([, incarnation, isKept]) => {
  const store = await stores.openLeader({ dir: at('root', 'store') });
  await store.close();
  const { clusterId, memberId } = store.identity();
  const worker = member(clusterId, { incarnation });
  await writeMembership(at('root'), worker);
  await removeFormerStores(at('root'), worker);
  expect(readdirSync(at('root')).sort()).toEqual([
    'cluster',
    ...(isKept ? [`set-aside-store-${memberId}`] : []),
  ]);
});

test('a manager that has joined has lost its store only if this very one was set aside', async () => {
  const store = await stores.openLeader({ dir: at('root', 'cluster', 'store') });
  await store.close();
  const hasLost = (memberId: string): Promise<boolean> =>
    hasLostStore(at('root'), member('c', { store: { ...store.identity(), memberId } }));
  const { memberId } = store.identity();
  expect(await hasLost(memberId)).toBe(false);
  setAsideForRejoin(at('root', 'cluster', 'store'));
  expect([await hasLost(memberId), await hasLost('promoted-again')]).toEqual([true, false]);
});

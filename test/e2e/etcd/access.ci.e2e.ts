import { readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { silentLog } from '../../../src/base/log.ts';
import { Secret } from '../../../src/base/secret.ts';
import type { EtcdAccess } from '../../../src/manager/etcd/access.ts';
import { checkEtcd, type EtcdCheck } from '../../../src/manager/etcd/check-etcd.ts';
import {
  createEtcdStore,
  eraseEtcdStore,
  readEtcdState,
} from '../../../src/manager/etcd/create-etcd-store.ts';
import { makeStoreKey } from '../../../src/manager/etcd/records.ts';
import { readBackup } from '../../../src/manager/store/ops/backup.ts';
import { realClock } from '../../../src/os/real-clock.ts';
import { putConfig } from '../../fakes/config-object.ts';
import { freePort, ownHost } from '../../fakes/own-host.ts';
import { alarmsOf, EtcdStores, eventually, valueIn } from './stores.ts';

const stores = new EtcdStores(1, ['--auth-token-ttl=1']);

function check(changed: Partial<EtcdAccess>): Promise<EtcdCheck> {
  return checkEtcd({ access: { ...stores.options().access, ...changed }, clock: realClock });
}

function tlsWith(changed: Partial<NonNullable<EtcdAccess['tls']>>): Partial<EtcdAccess> {
  return { tls: { ca: null, cert: null, key: null, ...stores.etcd.access.tls, ...changed } };
}

describe('access', () => {
  const pem = (name: string): string => readFileSync(join(stores.dir, 'etcd', name), 'utf8');
  const rows: readonly [string, () => Partial<EtcdAccess>, string, RegExp][] = [
    [
      'a wrong password',
      () => ({ login: { user: 'flotilla', password: new Secret('no') } }),
      'LOGIN',
      /password of user flotilla/,
    ],
    ['a wrong CA', () => tlsWith({ ca: pem('root.pem') }), 'TLS', /give the CA/],
    ['no CA', () => tlsWith({ ca: null }), 'TLS', /give the CA/],
    [
      'no client certificate',
      () => tlsWith({ cert: null, key: null }),
      'TLS',
      /give a client certificate/,
    ],
    [
      'the key of another certificate',
      () => tlsWith({ key: new Secret(pem('root.key')) }),
      'TLS',
      /belong together/,
    ],
    ['no TLS', () => ({ tls: null }), 'UNREACHABLE', /closed the connection.*--store-ca/],
    ['a prefix without permission', () => ({ prefix: '/other' }), 'DENIED', /readwrite \/other\//],
    ['an endpoint without a host', () => ({ endpoints: [':1'] }), 'UNREACHABLE', /not HOST:PORT/],
  ];
  test.for(rows)('%s is explained', async ([, changed, code, text]) => {
    const error = await check(changed()).catch((thrown) => thrown);
    expect(`${error.code} ${error.message}; ${error.hint}`).toMatch(
      new RegExp(`^MANAGER_ETCD_${code} .*${text.source}`),
    );
  });

  test('a user that may only read is refused', async () => {
    for (const command of [
      'user add reader:pw',
      'role add reader',
      'role grant-permission reader --prefix=true read /flotilla/',
      'user grant-role reader reader',
    ])
      await stores.etcd.ctl(...command.split(' '));
    await expect(check({ login: { user: 'reader', password: new Secret('pw') } })).rejects.toMatchObject(
      { code: 'MANAGER_ETCD_DENIED' },
    );
  });

  test('endpoints that are down or silent are warnings, and are skipped, unless there is no other one', async () => {
    const [down, silent] = [
      await freePort(),
      createServer((socket) => socket.resume().on('error', () => undefined)),
    ];
    const silentPort = await freePort();
    silent.listen(silentPort, ownHost);
    onTestFinished(() => void silent.close());
    const bad = [`${ownHost}:${down}`, `${ownHost}:${silentPort}`];
    const endpoints = [...bad, ...stores.etcd.access.endpoints];
    const [checked, error, { store }] = await Promise.all([
      check({ endpoints }),
      check({ endpoints: bad }).catch((thrown) => thrown),
      stores.first({ access: { ...stores.options().access, endpoints } }),
    ]);
    expect(checked).toEqual({
      holds: null,
      warnings: [expect.stringContaining('connection refused'), expect.stringContaining('no response')],
    });
    expect(error.code).toBe('MANAGER_ETCD_UNREACHABLE');
    for (const endpoint of bad) expect(error.message).toContain(endpoint);
    expect(store.problem()).toBeNull();
  });

  test("the client certificate's name is enough", async () => {
    const { store } = await stores.first({ access: { ...stores.options().access, login: null } });
    expect((await store.propose([putConfig('a', '1')])).kind).toBe('applied');
  });

  test('an expired token is replaced without losing the connection', async () => {
    const warnings: string[] = [];
    const log = { ...silentLog, warn: (event: string) => void warnings.push(event) };
    const { store } = await stores.first({ leaseSeconds: 300, log });
    await realClock.sleep(2_500);
    const { term } = store.leadership();
    expect((await store.propose([putConfig('a', '1')], { fence: term })).kind).toBe('applied');
    expect(warnings).toEqual([]);
  });

  test('a permission that is revoked is an alarm until it is back', async () => {
    const { store } = await stores.first({ leaseSeconds: 2 });
    await stores.etcd.ctl('user', 'revoke-role', 'flotilla', 'flotilla');
    await eventually(
      () => store.problem()?.code === 'MANAGER_ETCD_DENIED' && !store.leadership().isLeader,
    );
    expect(alarmsOf(store)).toEqual(['etcd-unusable']);
    await expect(store.read()).rejects.toMatchObject({
      code: 'MANAGER_NO_LEADER',
      hint: expect.stringContaining('grant-permission'),
    });
    await stores.etcd.ctl('user', 'grant-role', 'flotilla', 'flotilla');
    await eventually(() => store.leadership().isLeader);
    expect(alarmsOf(store)).toEqual([]);
  });

  test('an etcd that asks for no password is an alarm', async () => {
    await stores.etcd.ctl('auth', 'disable');
    onTestFinished(() => stores.etcd.ctl('auth', 'enable').then(() => undefined));
    expect((await check({})).warnings).toEqual([expect.stringMatching(/^etcd-auth-off/)]);
    expect(alarmsOf((await stores.first()).store)).toEqual(['etcd-auth-off']);
  });
});

describe('the data', () => {
  test('has no secret, name, address or key in the clear, in the log or in a snapshot', async () => {
    const { store, options } = await stores.first({ address: 'hidden-host:2377' });
    await store.propose([putConfig('hidden-name', 'hidden-value-1')]);
    await store.makeSnapshot();
    await store.propose([putConfig('hidden-name', 'hidden-value-2')]);
    const { kvs } = JSON.parse(await stores.etcd.ctl('get', '--prefix', '', '-w', 'json'));
    const all = Buffer.concat(
      kvs.flatMap((one: { key: string; value?: string }) =>
        [one.key, one.value ?? ''].map((text) => Buffer.from(text, 'base64')),
      ),
    );
    const key = options.key.reveal().slice('FLSTORE-1-'.length);
    for (const part of ['log/', 'state/'])
      expect(all.includes(`${options.access.prefix}/${part}`)).toBe(true);
    for (const secret of ['hidden', 'dataBase64', key, Buffer.from(key, 'base64url')])
      expect(all.includes(secret)).toBe(false);
  });

  test("can't be opened with another key, identity or prefix, or in a newer format", async () => {
    const { store, options } = await stores.first();
    await store.close();
    const { identity, access } = options;
    const codeOf = (changed: Partial<typeof options>): Promise<unknown> =>
      stores.open({ ...options, ...changed }).catch((error) => error.code);
    expect(await codeOf({ key: makeStoreKey() })).toBe('MANAGER_ETCD_KEY');
    expect(await codeOf({ identity: { ...identity, incarnation: 2 } })).toBe(
      'MANAGER_ETCD_PREFIX_TAKEN',
    );
    expect(await codeOf({ identity: { ...identity, memberId: 'nobody' } })).toBe(
      'MANAGER_MEMBER_REFUSED',
    );
    expect(await codeOf({ access: { ...access, prefix: '/flotilla/empty' } })).toBe(
      'MANAGER_ETCD_MISSING',
    );
    await stores.etcd.ctl('put', `${access.prefix}/head/cluster`, '{"format":2}');
    expect(await codeOf({})).toBe('MANAGER_ETCD_FORMAT');
    await expect(createEtcdStore({ ...options, state: null })).rejects.toMatchObject({
      code: 'MANAGER_ETCD_FORMAT',
    });
  });

  test('is refused if a record is missing or changed', async () => {
    const { store, options } = await stores.first();
    await store.propose([putConfig('a', '1')]);
    await store.propose([putConfig('a', '2')]);
    const key = `${options.access.prefix}/${(await stores.keysOf(options)).filter((one) => one.startsWith('log/'))[1]}`;
    await store.close();
    await stores.etcd.ctl('put', key, 'x'.repeat(50));
    await expect(readEtcdState(options)).rejects.toMatchObject({
      code: 'MANAGER_ETCD_DAMAGED',
      message: expect.stringContaining(key),
    });
    await stores.etcd.ctl('del', key);
    await expect(readEtcdState(options)).rejects.toMatchObject({
      code: 'MANAGER_ETCD_DAMAGED',
      message: expect.stringContaining('2 records instead of 3'),
    });
  });

  test('of others is never overwritten or erased', async () => {
    const taken = { code: 'MANAGER_ETCD_PREFIX_TAKEN' };
    const options = stores.options();
    const { access, identity } = options;
    const other = { ...stores.options({ access }), state: null };
    await createEtcdStore({ ...options, key: makeStoreKey(), state: null });
    await expect(createEtcdStore(other)).rejects.toMatchObject(taken);
    // A creation may be repeated until the store is used.
    await createEtcdStore({ ...options, state: null });
    const { store } = await stores.open(options);
    await store.propose([putConfig('a', '1')]);
    await expect(createEtcdStore({ ...options, state: null })).rejects.toMatchObject(taken);
    await expect(eraseEtcdStore(other)).rejects.toMatchObject(taken);
    expect((await check(access)).holds).toEqual({ clusterId: identity.clusterId, incarnation: 1 });
    expect((await readEtcdState(options)).view.revision).toBe(store.view().revision);

    await store.close();
    await stores.etcd.ctl('put', `${access.prefix}/notes`, 'x');
    await eraseEtcdStore(options);
    expect(await stores.keysOf(options)).toEqual(['notes']);
    await expect(createEtcdStore(other)).rejects.toMatchObject({
      ...taken,
      message: expect.stringContaining('/notes'),
    });
  });

  test('moves through a backup to a new store with a new key, with its versions and terms', async () => {
    const { store } = await stores.first();
    await expect(store.rotateKeys()).rejects.toMatchObject({
      code: 'MANAGER_ETCD_KEY',
      hint: expect.stringContaining('store backup'),
    });
    for (const id of ['a', 'b']) await store.propose([putConfig(id, id.repeat(1_400_000))]);
    const outcome = await store.propose([putConfig('c', 'small')], { requestId: 'r' });
    const { state } = readBackup((await store.backup(join(stores.dir, 'backup'))).path);
    expect([...state.members.values()].map((one) => one.address)).toEqual(['first:2377']);
    const moved = (await stores.first({}, state)).store;
    expect([...moved.view().tables.config]).toEqual([...store.view().tables.config]);
    expect(moved.leadership().term).toBeGreaterThan(store.leadership().term);
    expect(await moved.propose([putConfig('c', 'again')], { requestId: 'r' })).toEqual(outcome);
    expect((await moved.propose([putConfig('c', 'new', outcome.revision)])).revision).toBeGreaterThan(
      outcome.revision,
    );
    expect(valueIn(moved, 'c')).toBe('new');
  });
});

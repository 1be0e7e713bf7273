import { join } from 'node:path';
import { expect, test } from 'vitest';
import { get } from '../../../src/cluster/state/view.ts';
import { readEtcdState } from '../../../src/manager/etcd/create-etcd-store.ts';
import { readBackup } from '../../../src/manager/store/ops/backup.ts';
import { clusterLimits } from '../../../src/manager/store/store-limits.ts';
import { realClock } from '../../../src/os/real-clock.ts';
import { putConfig } from '../../fakes/config-object.ts';
import { alarmsOf, EtcdStores, eventually, valueIn } from './stores.ts';

// What operators do to their etcd, or forget to do.
// etcd learns its size when it commits. With batches, quick writes could exceed the quota by more than the ballast.
const stores = new EtcdStores(1, ['--quota-backend-bytes=4000000', '--backend-batch-limit=1']);
const short = { leaseSeconds: 2 };

test('history that nobody compacts is an alarm, and stays; the alarm ends with a compaction', async () => {
  const first = await stores.first({ ...short, limits: { ...clusterLimits, snapshotEntries: 3 } });
  for (const text of ['1', '2', '3']) await first.store.propose([putConfig('a', text)]);
  await first.store.makeSnapshot();
  const later = { ...realClock, nowMs: () => Date.now() + 25 * 3_600_000 };
  const second = await stores.join(first, { clock: later });
  await eventually(() => alarmsOf(second.store).length > 0);
  expect(second.store.status().alarms).toEqual([
    expect.stringMatching(/^etcd-no-compaction: .* 25 hours/),
  ]);
  expect(alarmsOf(first.store)).toEqual([]);
  await stores.etcd.ctl('get', '/other', '--rev=1');
  await stores.compact();
  const { store } = await stores.join(first, { clock: later });
  await store.propose([putConfig('a', '4')]);
  expect(alarmsOf(store)).toEqual([]);
});

test('a restore of etcd is noticed, also after a restart, and a backup has what it lost', async () => {
  const first = await stores.first(short);
  const stopped = await stores.join(first);
  const { store } = first;
  const [member] = stores.etcd.members;
  const snapshot = join(stores.dir, 'etcd.db');
  await store.propose([putConfig('a', 'old')]);
  await stores.etcd.ctl('snapshot', 'save', snapshot);
  await stopped.store.propose([putConfig('a', 'new')]);
  await stopped.store.close();
  await store.read();
  await member?.kill();
  await member?.restore(snapshot);
  await member?.start();
  await eventually(() => alarmsOf(store).includes('etcd-rewound'));
  expect(store.leadership()).toMatchObject({ isLeader: false, leaderId: null });
  await expect(store.propose([putConfig('b', 'x')])).rejects.toMatchObject({
    code: 'MANAGER_NO_LEADER',
    hint: expect.stringContaining('store backup'),
  });
  await expect(stores.open(stopped.options)).rejects.toMatchObject({ code: 'MANAGER_ETCD_REWOUND' });
  const { state } = readBackup((await store.backup(join(stores.dir, 'backup'))).path);
  expect(get(state.view, 'config', 'a')?.dataBase64).toBe('new');
  expect(get((await readEtcdState(first.options)).view, 'config', 'a')?.dataBase64).toBe('old');
  expect(first.fatal).toEqual([]);
});

test('a prefix that is deleted is an alarm; the manager keeps its state, and writes nothing', async () => {
  const { store, options } = await stores.first();
  await store.propose([putConfig('a', '1')]);
  await stores.etcd.ctl('del', '--prefix', options.access.prefix);
  await eventually(() => store.problem()?.code === 'MANAGER_ETCD_MISSING');
  expect(alarmsOf(store)).toEqual(['etcd-unusable']);
  expect(valueIn(store, 'a')).toBe('1');
  expect(await stores.keysOf(options)).toEqual([]);
});

test('with a full quota, refused writes are absent, reads and starts work, and the hint repairs it', async () => {
  const first = await stores.first(short);
  const second = await stores.join(first);
  const idle = (await stores.join(first)).store;
  await second.store.close();
  const { store } = first;
  for (let at = 0; at < 10; at += 1) await stores.etcd.ctl('put', `/ballast${at}`, 'x'.repeat(120_000));
  let [written, error]: [string, unknown] = ['', null];
  for (let at = 0; error === null; at += 1) {
    const text = String(at).padEnd(200_000, 'x');
    await store.propose([putConfig('a', text)]).then(
      () => (written = text),
      (thrown) => (error = thrown),
    );
  }
  expect(error).toMatchObject({
    code: 'MANAGER_STORE_FULL',
    hint: expect.stringContaining('alarm disarm'),
  });
  expect(get(await store.read(), 'config', 'a')?.dataBase64 === written).toBe(true);
  const started = (await stores.open(second.options)).store;
  expect(valueIn(started, 'a') === written).toBe(true);
  await expect(started.propose([putConfig('b', 'x')])).rejects.toMatchObject({
    code: 'MANAGER_STORE_FULL',
  });
  await eventually(() => idle.problem() !== null);
  for (const one of [store, started, idle]) expect(alarmsOf(one)).toEqual(['etcd-full']);

  await stores.etcd.ctl('del', '--prefix', '/ballast');
  await stores.compact();
  await stores.etcd.ctl('defrag');
  await stores.etcd.ctl('alarm', 'disarm');
  await eventually(() => [store, started, idle].every((one) => one.problem() === null));
  expect((await started.propose([putConfig('b', 'x')])).kind).toBe('applied');
});

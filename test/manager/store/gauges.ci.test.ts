import { expect, test } from 'vitest';
import type { OpenedStore } from '../../../src/manager/store/opened-store.ts';
import { laptopLimits } from '../../../src/manager/store/store-limits.ts';
import type { StoreLimits } from '../../../src/manager/store/store-limits.ts';
import type { Change } from '../../../src/model/transaction.ts';
import { putConfig } from '../../fakes/config-object.ts';
import { useTestStores } from './test-stores.ts';

const stores = useTestStores();
const open = (limits: Partial<StoreLimits> = {}): Promise<OpenedStore> =>
  stores.openLeader({ limits: { ...laptopLimits, ...limits } });
const put = (id: string, text: string): Change[] => [putConfig(id, text)];

test('pending requests are counted until they are finished', async () => {
  const store = await open();
  const all = Promise.all([store.propose(put('a', '1')), store.propose(put('b', '2')), store.read()]);
  expect(store.metrics()).toMatchObject({ proposalsPending: 2, proposalsQueued: 2, readsPending: 1 });
  await all;
  expect(store.metrics()).toMatchObject({
    proposalsPending: 0,
    proposalsQueued: 0,
    readsPending: 0,
    applyQueued: 0,
    writesQueued: 0,
    appendsUnderWay: 0,
    objects: 2,
    proposals: 2,
    snapshotAgeMs: null,
  });
  await store.close();
});

test('size and age of the snapshot are known after its creation and after a restart; the log since then is counted again', async () => {
  const store = await open();
  const fresh = store.metrics();
  for (let at = 0; at < 20; at += 1) await store.propose(put(`k${at}`, 'x'.repeat(500)));
  expect(store.metrics().logEntries).toBe(fresh.logEntries + 20);
  expect(store.metrics().logBytes).toBeGreaterThan(20 * 500);
  await store.makeSnapshot();
  const made = store.metrics();
  expect(made).toMatchObject({ logEntries: 0, logBytes: 0 });
  expect(made.snapshotBytes).toBeGreaterThan(20 * 500);
  expect(made.snapshotAgeMs).toBeGreaterThanOrEqual(0);
  expect(made.snapshotAgeMs).toBeLessThan(60_000);
  await store.close();
  const again = await open();
  expect(again.metrics().snapshotBytes).toBe(made.snapshotBytes);
  expect(again.metrics().snapshotAgeMs).toBeGreaterThanOrEqual(made.snapshotAgeMs ?? Infinity);
  await again.close();
});

test('reads above the limit are rejected with a code, and pending ones are answered', async () => {
  const store = await open({ proposalsMax: 3 });
  const reads = await Promise.allSettled(Array.from({ length: 5 }, () => store.read()));
  expect(reads.map((one) => (one.status === 'fulfilled' ? 'read' : one.reason.code))).toEqual([
    'read',
    'read',
    'read',
    'MANAGER_STORE_FULL',
    'MANAGER_STORE_FULL',
  ]);
  await store.close();
});

test('reaching 80 % of a limit raises an alarm with the consequences, which ends with its cause', async () => {
  const store = await open({ stateBytesMax: 3000, proposalsMax: 5 });
  expect(store.status().alarms).toEqual([]);
  const four = Promise.all(['a', 'b', 'c', 'd'].map((id) => store.propose(put(id, 'x'.repeat(700)))));
  expect(store.status().alarms).toEqual([expect.stringMatching(/^proposals-near-limit: 4 of 5 /)]);
  await four;
  expect(store.status().alarms).toEqual([]);
  await store.makeSnapshot();
  expect(store.status().alarms).toEqual([expect.stringMatching(/^state-near-limit: /)]);
  for (const id of ['a', 'b', 'c'])
    await store.propose([{ kind: 'remove', objectKind: 'config', id, ifVersion: null }]);
  await store.makeSnapshot();
  expect(store.status().alarms).toEqual([]);
  await store.close();
});

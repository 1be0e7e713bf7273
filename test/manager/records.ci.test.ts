import { expect, test } from 'vitest';
import { silentLog } from '../../src/base/log.ts';
import { integer, object } from '../../src/base/shape.ts';
import {
  changesCollection,
  putRecord,
  recordOf,
  recordsOf,
  removeRecord,
} from '../../src/cluster/state/records.ts';
import { createManager } from '../../src/manager/manager.ts';
import { whileLeading } from '../../src/manager/while-leading.ts';
import { collection } from '../../src/model/record.ts';
import { realClock } from '../../src/os/real-clock.ts';
import { realRandom } from '../../src/os/real-random.ts';
import { useTestStores } from './store/test-stores.ts';

const stores = useTestStores();
const counts = collection('counts', object({ n: integer }));
const others = collection('others', object({ n: integer }));

async function open() {
  const store = await stores.openLeader();
  const manager = createManager({
    store,
    clock: realClock,
    random: realRandom,
    log: silentLog,
    addressPools: [],
  });
  const write = (...changes) => manager.records.write(() => ({ changes, result: null }));
  const close = () => manager.close().then(store.close);
  return { store, records: manager.records, write, close };
}

test.each(['log', 'snapshot'])(
  'the first record raises the level, and records return from the %s',
  async (from) => {
    const first = await open();
    expect(first.store.featureLevel()).toBe(1);
    await first.write(
      ...['b', 'a', 'c'].map((key, n) => putRecord(counts, key, { n })),
      putRecord(others, 'a', { n: 9 }),
    );
    await first.write(removeRecord(counts, 'c'));
    if (from === 'snapshot') await first.store.makeSnapshot();
    await first.close();

    const second = await open();
    expect(second.store.featureLevel()).toBe(2);
    const view = second.records.read();
    expect(recordsOf(view, counts).map(({ key, value }) => [key, value.n])).toEqual([
      ['a', 1],
      ['b', 0],
    ]);
    expect(recordOf(view, others, 'a')?.value).toEqual({ n: 9 });
    await second.close();
  },
);

test('each of several simultaneous writes sees the earlier ones', async () => {
  const { store, records, close } = await open();
  const changed = new Set();
  store.onCommit(({ events }) => {
    for (const one of [counts, others]) if (changesCollection(events, one)) changed.add(one.name);
  });
  const add = () =>
    records.write((view) => {
      const n = (recordOf(view, counts, 'a')?.value.n ?? 0) + 1;
      return { changes: [putRecord(counts, 'a', { n })], result: n };
    });
  expect((await Promise.all([add(), add(), add()])).sort((a, b) => a - b)).toEqual([1, 2, 3]);
  expect([...changed]).toEqual(['counts']);
  await close();
});

test('no record is written while a member is of an older version', async () => {
  const { store, write, close } = await open();
  await store.changeMembers({ kind: 'join', memberId: 'old', address: '127.0.0.1:1', featureLevel: 1 });
  await expect(write(putRecord(counts, 'a', { n: 1 }))).rejects.toMatchObject({
    code: 'MANAGER_FEATURE_LEVEL',
    message: expect.stringContaining('upgrade 127.0.0.1:1'),
  });
  await expect(store.propose([putRecord(counts, 'a', { n: 1 })])).rejects.toMatchObject({
    code: 'MANAGER_FEATURE_LEVEL',
  });
  await close();
});

test('work of the leader begins once in each of its terms, and ends with the term', () => {
  let leadership = { isLeader: true, leaderId: 'm', term: 1 };
  let tell = () => undefined;
  const signals = [];
  const onLeadership = (listener) => {
    tell = listener;
    return () => undefined;
  };
  const end = whileLeading({ leadership: () => leadership, onLeadership }, (signal) =>
    signals.push(signal),
  );
  const after = (isLeader, term) => {
    leadership = { ...leadership, isLeader, term };
    tell();
    return signals.map((one) => one.aborted);
  };
  expect(after(true, 1)).toEqual([false]);
  expect(after(false, 2)).toEqual([true]);
  expect(after(true, 3)).toEqual([true, false]);
  expect(after(true, 4)).toEqual([true, true, false]);
  end();
  expect(signals.at(-1).aborted).toBe(true);
});

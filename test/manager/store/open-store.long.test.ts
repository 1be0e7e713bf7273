import { cpSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import type { Secret } from '../../../src/base/secret.ts';
import { get } from '../../../src/cluster/state/view.ts';
import type { OpenedStore } from '../../../src/manager/store/opened-store.ts';
import { whenReplayed } from '../../../src/manager/store/replayed.ts';
import type { Commit } from '../../../src/manager/store/store.ts';
import { clusterLimits, laptopLimits } from '../../../src/manager/store/store-limits.ts';
import type { StoreLimits } from '../../../src/manager/store/store-limits.ts';
import { featureLevelOwn } from '../../../src/manager/store/store-state.ts';
import { realClock } from '../../../src/os/real-clock.ts';
import { putConfig } from '../../fakes/config-object.ts';
import { useTestStores } from './test-stores.ts';

const stores = useTestStores();
const open = (limits: Partial<StoreLimits> = {}, isSmall = true): Promise<OpenedStore> =>
  stores.openLeader({ limits: { ...laptopLimits, ...limits }, isSmall });
const put = putConfig;

describe('a store with one voter', () => {
  test('keeps proposals after a restart', async () => {
    const store = await open();
    const outcome = await store.propose([put('a', 'one')]);
    expect(outcome.kind).toBe('applied');
    expect(get(await store.read(), 'config', 'a')?.dataBase64).toBe('one');
    await store.close();
    const again = await open();
    expect(get(await again.read(), 'config', 'a')?.dataBase64).toBe('one');
    expect(get(again.view(), 'config', 'a')?.version).toBe(outcome.revision);
  });

  test('after a crash, its log knows of all commits but the last, and it has that one when it is replayed', async () => {
    const store = await open();
    const revisions = [];
    for (const name of ['a', 'b', 'c']) revisions.push((await store.propose([put(name, 'x')])).revision);
    const dir = join(stores.dir(), 'crashed');
    for (const name of readdirSync(stores.dir()))
      cpSync(join(stores.dir(), name), join(dir, name), { recursive: true });
    const again = await stores.open({ dir, limits: { ...laptopLimits, applyEntriesMax: 1 } });
    expect(again.status().commitIndex).toBe(revisions[1]);
    await whenReplayed(again, realClock);
    expect([...again.view().tables.config].length).toBe(3);
  });

  test('a change that expects another version changes nothing, and names the object', async () => {
    const store = await open();
    await store.propose([put('a', 'one')]);
    const outcome = await store.propose([put('b', 'x'), put('a', 'two', 0)]);
    expect(outcome).toMatchObject({ kind: 'conflict', objectKind: 'config', id: 'a', expected: 0 });
    expect(get(store.view(), 'config', 'b')).toBeUndefined();
  });

  test('a repeated request is applied once', async () => {
    const store = await open();
    const first = await store.propose([put('a', 'one')], { requestId: 'r1' });
    expect(await store.propose([put('a', 'two')], { requestId: 'r1' })).toEqual(first);
    expect(get(store.view(), 'config', 'a')?.dataBase64).toBe('one');
  });

  test('a fence with another term is rejected', async () => {
    const store = await open();
    const { term } = store.leadership();
    await store.propose([put('a', 'one')], { fence: term });
    await expect(store.propose([put('a', 'two')], { fence: term + 1 })).rejects.toMatchObject({
      code: 'MANAGER_NOT_LEADER',
    });
  });

  test('an object above the limit is rejected before it reaches the log', async () => {
    const store = await open();
    await expect(store.propose([put('a', 'x'.repeat(1_500_000))])).rejects.toMatchObject({
      code: 'MANAGER_OBJECT_TOO_LARGE',
    });
    expect((await store.propose([put('a', 'x'.repeat(1_400_000))])).kind).toBe('applied');
  });

  test('snapshots are created and the log is compacted; a restart restores everything', async () => {
    const store = await open({ snapshotEntries: 100, trailingEntries: 10, snapshotDelayMs: 0 });
    for (let round = 0; round < 10; round += 1) {
      await Promise.all(
        Array.from({ length: 50 }, (_, at) => store.propose([put(`c${at}`, `${round}`)])),
      );
    }
    await store.makeSnapshot();
    expect(store.status().snapshotIndex).toBeGreaterThan(400);
    expect(store.node.log.firstIndex()).toBeGreaterThan(300);
    const view = store.view();
    await store.close();
    const again = await open();
    const read = await again.read();
    expect([...read.tables.config].length).toBe(50);
    expect(new Map(read.tables.config)).toEqual(new Map(view.tables.config));
    expect(await again.propose([put('c0', 'again')])).toMatchObject({ kind: 'applied' });
  });

  test('a small state keeps little of its log in memory', async () => {
    const store = await open({ ...clusterLimits, snapshotDelayMs: 0 });
    for (let round = 0; round < 50; round += 1)
      await store.propose([put('a', `${round}`.padEnd(100_000, 'x'))]);
    await expect.poll(() => store.status().snapshotIndex).toBeGreaterThan(40);
    expect(store.status().snapshotIndex - store.node.log.firstIndex()).toBeLessThan(12);
  });

  test('a watch returns every change after a revision in order, and rejects one that is too old', async () => {
    const store = await open({ watchCommitsMax: 4 });
    const { revision } = await store.propose([put('a', '0')]);
    const seen: Commit[] = [];
    const stop = new AbortController();
    const watching = (async () => {
      for await (const commit of store.watch({ fromRevision: revision, signal: stop.signal })) {
        seen.push(commit);
        if (seen.length === 3) break;
      }
    })();
    for (const text of ['1', '2', '3']) await store.propose([put('a', text)]);
    await watching;
    expect(
      seen
        .map((commit) =>
          commit.events.map(
            (event) => event.kind === 'put' && event.object.kind === 'config' && event.object.dataBase64,
          ),
        )
        .flat(),
    ).toEqual(['1', '2', '3']);
    for (let at = 0; at < 20; at += 1) await store.propose([put('a', `${at}`)]);
    const late = store.watch({ fromRevision: 0, signal: stop.signal })[Symbol.asyncIterator]();
    await expect(late.next()).rejects.toMatchObject({ code: 'MANAGER_REVISION_COMPACTED' });
  });

  test("a second process can't open the directory", async () => {
    await open();
    await expect(open()).rejects.toMatchObject({ code: 'OS_DATA_DIR_LOCKED' });
  });

  test('after close, nothing is accepted, and closing twice is fine', async () => {
    const store = await open();
    await store.close();
    await store.close();
    await expect(store.propose([put('a', 'x')])).rejects.toMatchObject({ code: 'MANAGER_CLOSED' });
    await expect(store.read()).rejects.toMatchObject({ code: 'MANAGER_CLOSED' });
  });

  test('an old data key is removed when no snapshot or segment needs it', async () => {
    const keyIds = (): unknown =>
      JSON.parse(readFileSync(join(stores.dir(), 'keys.json'), 'utf8')).keys.map(
        (key: { id: number }) => key.id,
      );
    const store = await open({}, false);
    await store.propose([put('a', 'x')]);
    await store.makeSnapshot();
    await store.rotateKeys();
    expect(keyIds()).toEqual([1, 2]);
    // NOTE: after two snapshots, old files are removed; the log's thread may still see them, so a third one
    // is needed.
    for (const id of ['b', 'c', 'd']) {
      await store.propose([put(id, 'x')]);
      await store.makeSnapshot();
    }
    await vi.waitFor(() => expect(keyIds()).toEqual([2]), 20_000);
    await store.close();
    expect((await (await open({}, false)).read()).tables.config.size).toBe(4);
  });

  test('if a store fails right after it was locked, it still returns the unlock key, and reports what is unfinished', async () => {
    const openWith = (unlockKey: Secret | null): Promise<OpenedStore> =>
      stores.openLeader({ unlockKey, onFatal: () => undefined });
    const store = await openWith(null);
    await store.propose([put('a', 'x')]);
    rmSync(join(stores.dir(), 'snapshots'), { recursive: true });
    const unlockKey = await store.lockKeys();
    expect(store.status().alarms.join()).toContain('keys: ');
    await store.close();
    await expect(openWith(null)).rejects.toMatchObject({ code: 'MANAGER_STORE_AUTOLOCKED' });
    expect(get(await (await openWith(unlockKey)).read(), 'config', 'a')?.dataBase64).toBe('x');
  });

  test('a single member leads soon after a restart, also with a membership change in its log', async () => {
    // An election timeout would take minutes.
    const limits = { tickMs: 20, electionTicks: 10_000 };
    const store = await open(limits);
    const { memberId } = store.identity();
    await store.changeMembers({
      kind: 'update',
      memberId,
      address: '10.0.0.1:2377',
      featureLevel: featureLevelOwn,
    });
    await store.close();
    expect((await open(limits)).leadership().isLeader).toBe(true);
  });

  test('data keys can be rotated; with autolock, the next start requires the unlock key', async () => {
    const store = await open({}, false);
    await store.propose([put('a', 'secret text')]);
    await store.rotateKeys();
    await store.propose([put('b', 'x')]);
    await store.rotateKeys();
    const unlockKey = await store.lockKeys();
    await store.close();
    await expect(open()).rejects.toMatchObject({ code: 'MANAGER_STORE_AUTOLOCKED' });
    const again = await stores.open({ unlockKey, onFatal: () => undefined });
    expect(
      get(again.view(), 'config', 'a')?.dataBase64 ?? get(await again.read(), 'config', 'a')?.dataBase64,
    ).toBe('secret text');
  });
});

test("a store that can't write stops, reports it once, and can still be closed", async () => {
  const failures: string[] = [];
  const failed = Promise.withResolvers<void>();
  const store = await stores.openLeader({
    onFatal: (error) => {
      failures.push(error.code);
      failed.resolve();
    },
  });
  await store.propose([put('a', 'x')]);
  rmSync(join(stores.dir(), 'snapshots'), { recursive: true, force: true });
  void store.makeSnapshot().catch(() => undefined);
  await failed.promise;
  await expect(store.propose([put('a', 'y')])).rejects.toMatchObject({ code: 'MANAGER_CLOSED' });
  await store.close();
  expect(failures).toEqual(['OS_DISK_MISSING']);
});

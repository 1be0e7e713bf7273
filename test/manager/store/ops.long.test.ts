import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, test } from 'vitest';
import type { Secret } from '../../../src/base/secret.ts';
import { get } from '../../../src/cluster/state/view.ts';
import type { OpenedStore } from '../../../src/manager/store/opened-store.ts';
import { backupStopped, readBackup } from '../../../src/manager/store/ops/backup.ts';
import { recoverFromLostQuorum, setAsideForRejoin } from '../../../src/manager/store/ops/recover.ts';
import { restoreBackup } from '../../../src/manager/store/ops/restore.ts';
import { verifyStopped } from '../../../src/manager/store/ops/verify.ts';
import { putConfig } from '../../fakes/config-object.ts';
import type { Change } from '../../../src/model/transaction.ts';
import { realRandom } from '../../../src/os/real-random.ts';
import { featureLevelOwn } from '../../../src/manager/store/store-state.ts';
import { useTestStores } from './test-stores.ts';

const stores = useTestStores();
let root = '';
beforeEach(() => {
  root = stores.dir();
});

async function open(name: string, unlockKey: Secret | null = null): Promise<OpenedStore> {
  return stores.openLeader({ dir: join(root, name), unlockKey, onFatal: () => undefined });
}

function restore(dir: string, file: string): ReturnType<typeof restoreBackup> {
  const backup = readBackup(join(root, file));
  return restoreBackup({
    dir: join(root, dir),
    backup,
    own: null,
    nowMs: Date.now(),
    random: realRandom,
  });
}

function put(id: string, text: string): Change[] {
  return [putConfig(id, text)];
}

describe('backup and restore', () => {
  test('a backup of a running store creates a new cluster with the same state, and the old one continues', async () => {
    const store = await open('a');
    for (let at = 0; at < 30; at += 1) await store.propose(put(`k${at}`, `v${at}`));
    const report = await store.backup(join(root, 'backup'));
    await store.propose(put('later', 'x'));
    const restored = restore('b', 'backup');
    expect(readBackup(join(root, 'backup')).report.revision).toBe(report.revision);
    expect(restored.clusterId).not.toBe(store.identity().clusterId);
    const other = await open('b');
    expect(other.view().tables.config.size).toBe(30);
    expect(get(other.view(), 'config', 'k7')).toEqual(get(store.view(), 'config', 'k7'));
    expect((await other.propose(put('k7', 'new'))).revision).toBeGreaterThan(report.revision);
  });

  test('a backup of a stopped store is equal; damaged backups, non-empty directories and existing files are rejected', async () => {
    const store = await open('a');
    await store.propose(put('k', 'v'));
    await expect(async () =>
      backupStopped(join(root, 'a'), join(root, 'backup'), null),
    ).rejects.toMatchObject({ code: 'OS_DATA_DIR_LOCKED' });
    await store.close();
    backupStopped(join(root, 'a'), join(root, 'backup'), null);
    expect(get(readBackup(join(root, 'backup')).state.view, 'config', 'k')?.dataBase64).toBe('v');
    expect(() => backupStopped(join(root, 'a'), join(root, 'backup'), null)).toThrow(/already exists/);
    expect(() => restore('a', 'backup')).toThrow(/not empty/);
    const bytes = readFileSync(join(root, 'backup'));
    for (let at = 0; at < bytes.length; at += 7) {
      const bad = Buffer.from(bytes);
      bad[at] = (bad[at] ?? 0) ^ 1;
      writeFileSync(join(root, 'bad'), bad);
      expect(() => readBackup(join(root, 'bad')), `byte ${at}`).toThrow();
    }
  });
});

describe('a backup of a running store', () => {
  /** About 8 MB, which takes many blocks. */
  async function filled(): Promise<OpenedStore> {
    const store = await open('a');
    for (let at = 0; at < 8; at += 1) await store.propose(put(`k${at}`, String(at).repeat(1_000_000)));
    return store;
  }

  test('contains the state at the time of the call, while changes and the event loop continue', async () => {
    const store = await filled();
    let [isDone, turns, changes] = [false, 0, 0];
    const turn = (): void => {
      turns += 1;
      if (!isDone) setImmediate(turn);
    };
    const { appliedIndex } = store.status();
    const backup = store.backup(join(root, 'backup')).finally(() => (isDone = true));
    setImmediate(turn);
    while (!isDone) {
      await store.propose(put('later', String(changes)));
      if (!isDone) changes += 1;
    }
    const report = await backup;
    expect(turns).toBeGreaterThan(8);
    expect(changes).toBeGreaterThan(0);
    expect(report.revision).toBe(appliedIndex);
    const { state } = readBackup(join(root, 'backup'));
    expect([...state.view.tables.config.keys()].sort()).toEqual(
      Array.from({ length: 8 }, (_, at) => `k${at}`),
    );
  });

  test('is rejected while another one is running, and if the file exists; a later one works', async () => {
    const store = await filled();
    const first = store.backup(join(root, 'one'));
    await expect(store.backup(join(root, 'two'))).rejects.toMatchObject({
      code: 'MANAGER_BACKUP_REFUSED',
    });
    await first;
    await expect(store.backup(join(root, 'one'))).rejects.toMatchObject({
      code: 'MANAGER_BACKUP_REFUSED',
    });
    await expect(store.backup(join(root, 'none', 'three'))).rejects.toMatchObject({
      code: 'OS_DISK_MISSING',
    });
    expect((await store.backup(join(root, 'two'))).revision).toBe(store.status().appliedIndex);
    await store.propose(put('k', 'the store is as it was'));
  });

  test('is aborted when the store closes, and leaves no partial file', async () => {
    const store = await filled();
    const refused = expect(store.backup(join(root, 'backup'))).rejects.toMatchObject({
      code: 'MANAGER_CLOSED',
    });
    await store.close();
    await refused;
    expect(readdirSync(root)).toEqual(['a']);
  });
});

describe('recovery from a lost quorum', () => {
  test('one of three members continues alone with its complete log and a new incarnation; autolock stays enabled', async () => {
    const store = await open('a');
    await store.propose(put('k', 'v'));
    await store.changeMembers({
      kind: 'join',
      memberId: 'gone1',
      address: '127.0.0.1:1',
      featureLevel: featureLevelOwn,
    });
    const unlockKey = await store.lockKeys();
    await store.propose(put('k2', 'v2'));
    await store.close();
    expect(() => recoverFromLostQuorum(join(root, 'a'), null)).toThrow(/is locked/);
    const beforeMs = Date.now();
    const report = recoverFromLostQuorum(join(root, 'a'), unlockKey);
    expect(report.identity.incarnation).toBeGreaterThanOrEqual(Math.floor(beforeMs / 1000));
    expect(report.droppedMembers).toEqual(['gone1']);
    await expect(open('a')).rejects.toMatchObject({ code: 'MANAGER_STORE_AUTOLOCKED' });
    const again = await open('a', unlockKey);
    expect(get(await again.read(), 'config', 'k2')?.dataBase64).toBe('v2');
    expect(again.status().members.map((one) => one.id)).toEqual([report.identity.memberId]);
    await expect(
      again.changeMembers({
        kind: 'join',
        memberId: 'gone1',
        address: '127.0.0.1:1',
        featureLevel: featureLevelOwn,
      }),
    ).rejects.toMatchObject({ code: 'MANAGER_MEMBER_REFUSED' });
    await again.propose(put('k3', 'v3'));
  });

  test('members that are only in the log are reported, and never accepted again', async () => {
    const store = await open('a');
    await store.changeMembers({
      kind: 'join',
      memberId: 'gone1',
      address: '127.0.0.1:1',
      featureLevel: featureLevelOwn,
    });
    await store.changeMembers({
      kind: 'join',
      memberId: 'gone2',
      address: '127.0.0.1:2',
      featureLevel: featureLevelOwn,
    });
    await store.changeMembers({ kind: 'remove', memberId: 'gone2' });
    await store.close();
    expect(recoverFromLostQuorum(join(root, 'a'), null).droppedMembers).toEqual(['gone1']);
    const again = await open('a');
    for (const memberId of ['gone1', 'gone2']) {
      await expect(
        again.changeMembers({
          kind: 'join',
          memberId,
          address: '127.0.0.1:1',
          featureLevel: featureLevelOwn,
        }),
        memberId,
      ).rejects.toMatchObject({ code: 'MANAGER_MEMBER_REFUSED' });
    }
  });

  test('setting the data aside for a rejoin leaves an empty directory', async () => {
    const store = await open('a');
    await store.propose(put('k', 'v'));
    await store.close();
    const target = setAsideForRejoin(join(root, 'a'));
    expect(readdirSync(target).sort()).toEqual(['identity.json', 'keys.json', 'log', 'snapshots']);
    expect((await open('a')).view().tables.config.size).toBe(0);
  });

  test('a backup can be restored in a directory whose store was set aside', async () => {
    const store = await open('a');
    await store.propose(put('k', 'v'));
    await store.close();
    const path = join(root, 'backup');
    backupStopped(join(root, 'a'), path, null);
    setAsideForRejoin(join(root, 'a'));
    restore('a', 'backup');
    expect((await open('a')).view().tables.config.size).toBe(1);
  });
});

test('an interrupted recovery is set aside with the rest, and does not come back', async () => {
  const store = await open('a');
  await store.propose(put('k', 'v'));
  await store.close();
  const old = { ...store.identity(), incarnation: 2 };
  writeFileSync(
    join(root, 'a', 'recover.json'),
    JSON.stringify({ identity: old, savedAs: 'lost-quorum-1' }),
  );
  mkdirSync(join(root, 'a', 'next'));
  setAsideForRejoin(join(root, 'a'));
  const fresh = await open('a');
  expect(fresh.identity().clusterId).not.toBe(old.clusterId);
  expect(fresh.view().tables.config.size).toBe(0);
});

test('verify reads everything and reports what it found', async () => {
  const store = await open('a');
  for (let at = 0; at < 20; at += 1) await store.propose(put(`k${at}`, 'v'));
  await store.makeSnapshot();
  await store.propose(put('k', 'v'));
  await store.close();
  const report = verifyStopped(join(root, 'a'), null);
  expect(report).toMatchObject({
    clusterId: store.identity().clusterId,
    notes: [],
    lastIndex: store.status().appliedIndex,
  });
  expect(report.snapshots).toHaveLength(1);
  const log = join(root, 'a', 'log');
  const name = readdirSync(log).find((one) => one.endsWith('.wal')) ?? '';
  const bytes = readFileSync(join(log, name));
  bytes[700] = (bytes[700] ?? 0) ^ 4;
  writeFileSync(join(log, name), bytes);
  expect(() => verifyStopped(join(root, 'a'), null)).toThrow(/damaged at byte/);
});

describe('a directory without a store', () => {
  const operations = [
    ['verify', (dir: string) => verifyStopped(dir, null)],
    ['backup', (dir: string) => backupStopped(dir, join(root, 'file'), null)],
    ['recover', (dir: string) => recoverFromLostQuorum(dir, null)],
    ['rejoin', (dir: string) => setAsideForRejoin(dir)],
  ] as const;

  test.for(operations)(
    '%s is rejected with a code and writes nothing, whether the directory exists or not',
    ([, operate]) => {
      mkdirSync(join(root, 'other'));
      writeFileSync(join(root, 'other', 'notes'), 'mine');
      for (const name of ['none', 'other', 'deep/below/none'])
        expect(() => operate(join(root, name))).toThrow(
          expect.objectContaining({ code: 'MANAGER_STORE_MISSING' }),
        );
      expect(readdirSync(root, { recursive: true }).map(String).sort()).toEqual([
        'other',
        'other/notes',
      ]);
    },
  );

  test("restore writes nothing if the backup can't be read", () => {
    writeFileSync(join(root, 'damaged'), 'no backup');
    expect(() => restore('new', 'none')).toThrow(expect.objectContaining({ code: 'OS_DISK_MISSING' }));
    expect(() => restore('new', 'damaged')).toThrow(
      expect.objectContaining({ code: 'MANAGER_SNAPSHOT_DAMAGED' }),
    );
    expect(readdirSync(root)).toEqual(['damaged']);
  });

  test('a store without its identity or keys is damaged, not missing', async () => {
    const store = await open('a');
    await store.close();
    for (const name of ['keys.json', 'identity.json']) {
      rmSync(join(root, 'a', name));
      expect(() => verifyStopped(join(root, 'a'), null)).toThrow(
        expect.objectContaining({ code: 'MANAGER_STORE_DAMAGED' }),
      );
    }
  });
});

import { randomBytes } from 'node:crypto';
import { expect, test } from 'vitest';
import type { Envelope } from '../../../src/manager/store/member-messages.ts';
import { firstIdentity, writeIdentity } from '../../../src/manager/store/identity.ts';
import { openKeys } from '../../../src/manager/store/key-file.ts';
import { decodeEnvelope, encodeEnvelope } from '../../../src/manager/store/message-codec.ts';
import { beginFrom } from '../../../src/manager/store/ops/begin-from.ts';
import { recoverFromLostQuorum } from '../../../src/manager/store/ops/recover.ts';
import { storageOptionsOf } from '../../../src/manager/store/ops/stopped-store.ts';
import {
  featureLevelOwn,
  emptyState,
  memberIdCharsMax,
  removedMax,
} from '../../../src/manager/store/store-state.ts';
import { realDisk } from '../../../src/os/disk.ts';
import { emptyConf } from '../../../src/raft/log-storage.ts';
import { realRandom } from '../../../src/os/real-random.ts';
import { useTestStores } from './test-stores.ts';

const address = '127.0.0.1:1';
const stores = useTestStores();
const open = stores.openLeader;

/** The store of a cluster that has removed this many members. */
function removedBefore(count: number): void {
  const dir = stores.dir();
  const identity = firstIdentity(realRandom);
  const removed = Array.from({ length: count }, (_, at) => `${at}`.padStart(memberIdCharsMax, 'r'));
  const keys = openKeys({ disk: realDisk, dir, unlockKey: null, randomBytes });
  beginFrom(storageOptionsOf(dir, identity, keys), {
    ...emptyState({ ...emptyConf, voters: identity.firstVoters }),
    term: 1,
    view: { ...emptyState(emptyConf).view, revision: 1 },
    removed,
  });
  writeIdentity(realDisk, dir, identity);
}

test('removed IDs are never forgotten: at the limit, no member can join, but members can be removed, and a recovery resets the list', async () => {
  removedBefore(removedMax - 2);
  const store = await open();
  await store.changeMembers({ kind: 'join', memberId: 'last', address, featureLevel: featureLevelOwn });
  await expect(
    store.changeMembers({ kind: 'join', memberId: 'more', address, featureLevel: featureLevelOwn }),
  ).rejects.toMatchObject({ code: 'MANAGER_MEMBER_REFUSED', hint: expect.stringContaining('recover') });
  await store.changeMembers({ kind: 'remove', memberId: 'last' });
  for (const memberId of ['0'.padStart(memberIdCharsMax, 'r'), 'last']) {
    await expect(
      store.changeMembers({ kind: 'join', memberId, address, featureLevel: featureLevelOwn }),
    ).rejects.toMatchObject({ message: expect.stringContaining('only under a new id') });
  }
  // All of them fit into the header of a snapshot.
  await store.makeSnapshot();
  await store.close();
  const again = await open();
  expect(again.node.state.removed).toHaveLength(removedMax - 1);
  await again.close();
  recoverFromLostQuorum(stores.dir(), null);
  const recovered = await open();
  await recovered.changeMembers({
    kind: 'join',
    memberId: 'more',
    address,
    featureLevel: featureLevelOwn,
  });
  await recovered.close();
});

test('an ID or address that is too long for a log entry is rejected', async () => {
  const store = await open();
  await store.changeMembers({
    kind: 'join',
    memberId: 'm'.repeat(memberIdCharsMax),
    address: 'a'.repeat(255),
    featureLevel: featureLevelOwn,
  });
  for (const call of [
    { memberId: 'n'.repeat(memberIdCharsMax + 1), address },
    { memberId: 'ü'.repeat(60), address },
    { memberId: 'a\r\nb', address },
    { memberId: '', address },
    { memberId: 'n', address: '' },
    { memberId: 'n', address: 'a'.repeat(256) },
  ])
    await expect(
      store.changeMembers({ kind: 'join', ...call, featureLevel: featureLevelOwn }),
    ).rejects.toMatchObject({
      code: 'MANAGER_MEMBER_REFUSED',
    });
  await store.close();
});

test('a member that joins again with another address is contacted there', async () => {
  const store = await open();
  await store.changeMembers({ kind: 'join', memberId: 'm', address, featureLevel: featureLevelOwn });
  const members = await store.changeMembers({
    kind: 'join',
    memberId: 'm',
    address: '127.0.0.1:2',
    featureLevel: featureLevelOwn,
  });
  expect(members).toContainEqual({ id: 'm', address: '127.0.0.1:2' });
  expect(store.status().members.find((one) => one.id === 'm')?.role).toBe('learner');
  await store.close();
});

test('a closed store responds to membership and key changes with an error, and changes nothing', async () => {
  const store = await open();
  await store.close();
  for (const call of [
    () => store.changeMembers({ kind: 'remove', memberId: 'm' }),
    store.makeSnapshot,
    store.rotateKeys,
    store.lockKeys,
    async () => store.unlockKeys(),
  ])
    await expect(call()).rejects.toMatchObject({ code: 'MANAGER_CLOSED' });
});

test.for([
  { kind: 'join', memberId: 'm', featureLevel: featureLevelOwn },
  { kind: 'join', memberId: 'm', address, featureLevel: 'one' },
  { kind: 'update', memberId: 'm', address: 7, featureLevel: featureLevelOwn },
  { kind: 'replace', memberId: 'm' },
  { kind: 'promote' },
  { kind: 'elect', memberId: 'm' },
  null,
])('a membership call that is too large for the log is rejected immediately: %j', (call) => {
  const good: Envelope = {
    from: 'a',
    to: 'b',
    clusterId: 'c',
    message: {
      kind: 'call',
      callId: 1,
      call: { kind: 'join', memberId: 'm', address, featureLevel: featureLevelOwn },
    },
  };
  expect(decodeEnvelope(encodeEnvelope(good))).toEqual(good);
  const text = new TextDecoder()
    .decode(encodeEnvelope(good).subarray(5))
    .replace(/"call":\{.*?\}/, `"call":${JSON.stringify(call)}`);
  const head = new TextEncoder().encode(text);
  const bytes = new Uint8Array(5 + head.length);
  bytes[0] = 1;
  new DataView(bytes.buffer).setUint32(1, head.length, true);
  bytes.set(head, 5);
  expect(() => decodeEnvelope(bytes)).toThrow(expect.objectContaining({ code: 'MANAGER_BAD_MESSAGE' }));
});

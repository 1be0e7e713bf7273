import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { Secret } from '../../../src/base/secret.ts';
import { isInDir, keyAfter, Keys, recordBytesOf, tokenOf } from '../../../src/manager/etcd/keys.ts';
import {
  decodeCluster,
  decodeRecord,
  encodeJson,
  encodeRecord,
  logStart,
  ValueSealer,
} from '../../../src/manager/etcd/records.ts';
import { containsPosition, pagesOf } from '../../../src/manager/etcd/stored-log.ts';
import { firstIdentity } from '../../../src/manager/store/identity.ts';
import { encodeTransaction } from '../../../src/manager/store/transaction-codec.ts';
import { putConfig } from '../../fakes/config-object.ts';
import { seededRandom } from '../../fakes/seeded-random.ts';

const seeded = { seed: 1, numRuns: 100 };
const keys = new Keys('/flotilla');
const identity = firstIdentity(seededRandom(1));
const keyOf = (byte: number): Secret =>
  new Secret(`FLSTORE-1-${Buffer.alloc(32, byte).toString('base64url')}`);
const withCode = (code: string): unknown => expect.objectContaining({ code });

describe('a sealed value', () => {
  const sealer = new ValueSealer(keyOf(1), identity);
  const sealed = sealer.seal('name', Buffer.from('plain'));

  test('only opens with its key, under its name and in its incarnation', () => {
    expect(sealer.open('name', sealed)).toEqual(Buffer.from('plain'));
    expect(sealer.seal('name', Buffer.from('plain'))).not.toEqual(sealed);
    expect(sealer.open('other', sealed)).toBeUndefined();
    expect(new ValueSealer(keyOf(2), identity).open('name', sealed)).toBeUndefined();
    expect(
      new ValueSealer(keyOf(1), { ...identity, incarnation: 2 }).open('name', sealed),
    ).toBeUndefined();
    expect(() => new ValueSealer(new Secret('FLSTORE-1-short'), identity)).toThrow(
      withCode('MANAGER_ETCD_KEY'),
    );
  });

  test('does not open if any byte is changed or cut off', () => {
    sealed.forEach((byte, at) => {
      expect(sealer.open('name', Uint8Array.from(sealed).with(at, byte ^ 1))).toBeUndefined();
      expect(sealer.open('name', sealed.subarray(0, at))).toBeUndefined();
    });
  });

  test('of format 1 stays readable', () => {
    const stored = Buffer.from(
      '0V9U2kRwqnrmWnzYY8MAipcEFV8zNSRVHsm7ts7Y+fgEV1ABjjG8tS600DYK' +
        'sqj3y1EfmPuFaieSduZnrbqWyjCSmkEuQpDYJ93tZeBW0qq0IQWvY351OA==',
      'base64',
    );
    const plain = new ValueSealer(keyOf(1), { ...identity, clusterId: 'c' }).mustOpen({
      key: 'name',
      value: stored,
    });
    expect(decodeRecord(plain)).toEqual([
      { kind: 'term' },
      { kind: 'member', member: { memberId: 'm', info: null } },
      { kind: 'transaction', transaction: { requestId: 'r', timeMs: 1, changes: [] } },
    ]);
  });
});

describe('a record', () => {
  test('returns its transactions, and is refused if it ends within one', async () => {
    const transactions = fc.array(
      fc.record({
        requestId: fc.string(),
        text: fc.string({ unit: fc.constantFrom('a', 'ü', '\n', '😀') }),
      }),
      { minLength: 1 },
    );
    await fc.assert(
      fc.property(transactions, fc.integer({ min: 1, max: 10 }), (given, cut) => {
        const all = given.map(({ requestId, text }) => ({
          requestId,
          timeMs: 5,
          changes: [putConfig('a', text)],
        }));
        const bytes = encodeRecord(
          all.map((one) => ({ kind: 'transaction', data: encodeTransaction(one, 1) })),
        );
        expect(decodeRecord(bytes)).toEqual(
          all.map((transaction) => ({ kind: 'transaction', transaction })),
        );
        expect(() => decodeRecord(bytes.subarray(0, -cut))).toThrow(withCode('MANAGER_ETCD_DAMAGED'));
      }),
      seeded,
    );
  });

  test('of a newer version is refused, and so is its cluster', () => {
    const data = encodeTransaction({ requestId: 'r', timeMs: 0, changes: [] }, 200);
    expect(() => decodeRecord(encodeRecord([{ kind: 'transaction', data }]))).toThrow(
      withCode('MANAGER_FEATURE_LEVEL'),
    );
    expect(() => decodeRecord(Uint8Array.of(9, 0, 0, 0, 0))).toThrow(withCode('MANAGER_ETCD_FORMAT'));
    expect(() =>
      decodeCluster(encodeJson({ format: 2, clusterId: 'c', incarnation: 1, createdMs: 0 })),
    ).toThrow(withCode('MANAGER_ETCD_FORMAT'));
  });
});

describe('keys', () => {
  test('only heads and records are watched, and erasing covers all', () => {
    const watched = [
      keys.cluster,
      keys.leader,
      keys.successor,
      keys.snapshot,
      keys.alive('m'),
      keys.record('m', '1', 1),
    ];
    const all = [...watched, keys.members, keys.tail, keys.writer('m'), keys.chunk('a', 0)];
    expect(all.filter((key) => key >= keys.watched.key && key < keys.watched.rangeEnd)).toEqual(watched);
    expect(
      all.filter(
        (key) => !keys.own.some((one) => ('rangeEnd' in one ? isInDir(key, one) : one.key === key)),
      ),
    ).toEqual([]);
  });

  test('tokens sort like their numbers', async () => {
    const pair = fc.tuple(fc.maxSafeNat(), fc.nat());
    await fc.assert(
      fc.property(
        pair,
        pair,
        (a, b) => tokenOf(...a) < tokenOf(...b) === (a[0] - b[0] || a[1] - b[1]) < 0,
      ),
      seeded,
    );
  });

  test('pages have exactly the newer records, and fit into a response', async () => {
    const record = fc.record({
      memberId: fc.constantFrom('a', 'a.b', 'c'),
      sizeBytes: fc.nat(1_500_000),
    });
    await fc.assert(
      fc.property(fc.array(record, { maxLength: 40 }), fc.nat(20), (log, after) => {
        const listed = log
          .map(({ memberId, sizeBytes }, at) => ({
            key: keys.record(memberId, tokenOf(1, at), sizeBytes),
            modRevision: at + 1,
          }))
          .sort((a, b) => (a.key < b.key ? -1 : 1));
        const pages = pagesOf(listed, after).map(({ first, last }) =>
          listed.filter(({ key }) => key >= first && key < keyAfter(last)),
        );
        expect(pages.flat()).toEqual(listed.filter((one) => one.modRevision > after));
        for (const page of pages)
          expect(page.reduce((sum, one) => sum + recordBytesOf(one.key), 0)).toBeLessThanOrEqual(
            2 * 1024 * 1024,
          );
      }),
      seeded,
    );
  });
});

test.for([
  ['nothing', logStart, true],
  ["the snapshot's last record", { records: 2, key: 'b', revision: 20 }, true],
  ['the last record', { records: 3, key: 'c', revision: 30 }, true],
  ['more records than there are', { records: 4, key: 'd', revision: 40 }, false],
  ["another member's record in the same place", { records: 3, key: 'x', revision: 30 }, false],
  [
    "another record in the place of the snapshot's last one",
    { records: 2, key: 'b', revision: 21 },
    false,
  ],
] as const)('whether the log continues for a manager that has seen %s', ([, seen, isContained]) => {
  const snapshot = { records: 2, bytes: 0, key: 'b', revision: 20 };
  expect(containsPosition(snapshot, [{ key: 'c', modRevision: 30 }], { ...seen, bytes: 0 })).toBe(
    isContained,
  );
});

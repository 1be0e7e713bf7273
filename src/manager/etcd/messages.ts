import { service } from '../../rpc/method.ts';
import {
  bool,
  bytes,
  type Decoded,
  type Given,
  int64,
  list,
  message,
  one,
  string,
  uint32,
} from '../../rpc/protobuf.ts';

// The part of etcd's v3 API that the store uses. Source: the numbers of the fields in etcd's rpc.proto and kv.proto.
// Keys are bytes in etcd, which are encoded like strings.

const header = message({ revision: int64(3) });

export type KeyValue = Decoded<typeof keyValue>;
const keyValue = message({
  key: string(1),
  modRevision: int64(3),
  /** The number of puts since the key was created. */
  version: int64(4),
  value: bytes(5),
  lease: int64(6),
});

export type Range = Given<Decoded<typeof range>>;
const range = message({
  key: string(1),
  rangeEnd: string(2),
  limit: int64(3),
  revision: int64(4),
  keysOnly: bool(8),
});
const ranged = message({ header: one(1, header), kvs: list(one(2, keyValue)), more: bool(3) });

export type Operation = Given<Decoded<typeof operation>>;
const operation = message({
  get: one(1, range),
  put: one(2, message({ key: string(1), value: bytes(2), lease: int64(3) })),
  remove: one(3, message({ key: string(1), rangeEnd: string(2) })),
});

export type Compare = Given<Decoded<typeof compare>>;
const compare = message({
  result: uint32(1),
  target: uint32(2),
  key: string(3),
  modRevision: int64(6),
  value: bytes(7),
});

const results = { equal: 0, greater: 1, less: 2 } as const;
const targets = { modRevision: 2, value: 3 } as const;

/** The key was last written at this revision; 0: it does not exist. */
export function isUnchanged(key: string, modRevision: number): Compare {
  return { result: results.equal, target: targets.modRevision, key, modRevision };
}

export function isPresent(key: string): Compare {
  return { result: results.greater, target: targets.modRevision, key, modRevision: 0 };
}

/** The key exists, and its value sorts before this one. */
export function isBelow(key: string, value: string): Compare {
  return { result: results.less, target: targets.value, key, value: Buffer.from(value) };
}

/** A lease of 0 is none. */
export function put(key: string, value: string | Uint8Array, lease: number = 0): Operation {
  return { put: { key, value: typeof value === 'string' ? Buffer.from(value) : value, lease } };
}

export function valueText({ value }: KeyValue): string {
  return Buffer.from(value).toString();
}

export type Txn = Given<Decoded<typeof txn>>;
const txn = message({
  compare: list(one(1, compare)),
  success: list(one(2, operation)),
  failure: list(one(3, operation)),
});

export type WatchEvent = Decoded<typeof event>;
const event = message({ isDelete: bool(1), kv: one(2, keyValue) });

const lease = message({ id: int64(1) });
const leased = message({ ttl: int64(3) });
const [ofKv, ofLease] = [service('etcdserverpb.KV'), service('etcdserverpb.Lease')];

export const methods = {
  range: ofKv('Range', range, ranged),
  txn: ofKv(
    'Txn',
    txn,
    message({
      header: one(1, header),
      succeeded: bool(2),
      responses: list(one(3, message({ got: one(1, ranged) }))),
    }),
  ),
  grant: ofLease('LeaseGrant', message({ ttl: int64(1), id: int64(2) }), leased),
  renew: ofLease('LeaseKeepAlive', lease, leased),
  revoke: ofLease('LeaseRevoke', lease, message({})),
  watch: service('etcdserverpb.Watch')(
    'Watch',
    message({
      create: one(1, message({ key: string(1), rangeEnd: string(2), startRevision: int64(3) })),
    }),
    message({
      canceled: bool(4),
      compactRevision: int64(5),
      cancelReason: string(6),
      events: list(one(11, event)),
    }),
  ),
  authenticate: service('etcdserverpb.Auth')(
    'Authenticate',
    message({ name: string(1), password: string(2) }),
    message({ token: string(2) }),
  ),
};

import { randomBytes } from 'node:crypto';
import { AppError } from '../../base/app-error.ts';
import { Secret } from '../../base/secret.ts';
import {
  integer,
  nullable,
  number,
  object,
  parseJsonText,
  type Shape,
  struct,
  text,
} from '../../base/shape.ts';
import type { Transaction } from '../../model/transaction.ts';
import type { MemberId } from '../../raft/types.ts';
import { clusterKey, type Identity } from '../store/identity.ts';
import { type DataKeys, fileSealer, type Sealer } from '../store/seal.ts';
import { featureLevelOwn, type MemberInfo } from '../store/store-state.ts';
import { decodeTransaction } from '../store/transaction-codec.ts';
import { damaged } from './errors.ts';

/**
 * The values in etcd, format 1, little endian.
 *
 *     sealed value:  0  16  random salt     16  …  AES-256-GCM of the content, and its tag
 *     log record:    entries, each:  0  1  kind     1  4  length     5  …  data
 *                    kind 1: a transaction (transaction-codec.ts); 2: a new term, no data; 3: a `MemberEntry`, JSON
 *     snapshot:      chunk 0 is the meta, and the others are the content (state-codec.ts)
 */
export const etcdFormat = 1;

const keyPrefix = 'FLSTORE-1-';
const saltBytes = 16;

/** The key that all managers of a cluster share. It never goes to etcd. */
export function makeStoreKey(): Secret {
  return new Secret(`${keyPrefix}${randomBytes(32).toString('base64url')}`);
}

/** Encrypts values. Each one has a key of its own, and only opens under its name and in its cluster. */
export class ValueSealer {
  readonly #keys: DataKeys;
  readonly #cluster: string;

  /** Errors: MANAGER_ETCD_KEY. */
  constructor(key: Secret, identity: Identity) {
    const bytes = Buffer.from(key.reveal().slice(keyPrefix.length), 'base64url');
    if (!key.reveal().startsWith(keyPrefix) || bytes.length !== 32) throw wrongKey();
    this.#keys = { currentId: 1, keys: new Map([[1, bytes]]) };
    this.#cluster = clusterKey(identity);
  }

  seal(name: string, plain: Uint8Array): Uint8Array {
    const salt = randomBytes(saltBytes);
    const sealer = this.#sealer(salt);
    const sealed = Buffer.alloc(saltBytes + plain.length + sealer.overheadBytes);
    sealed.set(salt);
    sealer.seal({ sequence: 0, aad: this.#aad(name) }, plain, sealed.subarray(saltBytes));
    return sealed;
  }

  /** `undefined` if it was sealed with another key or name, or was changed. */
  open(name: string, sealed: Uint8Array): Uint8Array | undefined {
    if (sealed.length < saltBytes) return undefined;
    return this.#sealer(sealed.subarray(0, saltBytes)).open(
      0,
      this.#aad(name),
      sealed.subarray(saltBytes),
    );
  }

  /** Once the key is known to be right. Errors: MANAGER_ETCD_DAMAGED. */
  mustOpen({ key, value }: { readonly key: string; readonly value: Uint8Array }): Uint8Array {
    const plain = this.open(key, value);
    if (plain === undefined) throw damaged(`${key} can't be decrypted`);
    return plain;
  }

  #sealer(salt: Uint8Array): Sealer {
    return fileSealer({ keys: this.#keys, keyId: 1, salt, fileId: 0, what: 'a value in etcd' });
  }

  #aad(name: string): Uint8Array {
    return Buffer.from(`${this.#cluster} ${name}`);
  }
}

export function wrongKey(): AppError {
  return new AppError({
    code: 'MANAGER_ETCD_KEY',
    message: "the key of this manager does not decrypt the cluster's data in etcd",
    hint: 'on another manager: flotilla node demote NODE, then flotilla node promote NODE',
  });
}

/** Adds or updates a member; without `info`, removes it. */
export type MemberEntry = { readonly memberId: MemberId; readonly info: MemberInfo | null };

export type Entry =
  | { readonly kind: 'transaction'; readonly transaction: Transaction }
  | { readonly kind: 'term' }
  | { readonly kind: 'member'; readonly member: MemberEntry };

const entryKinds = { transaction: 1, term: 2, member: 3 } as const;
const entryHeadBytes = 5;

export type EncodedEntry = { readonly kind: Entry['kind']; readonly data: Uint8Array };

export function encodeRecord(entries: readonly EncodedEntry[]): Uint8Array {
  return Buffer.concat(
    entries.flatMap(({ kind, data }) => {
      const head = Buffer.alloc(entryHeadBytes);
      head.writeUInt8(entryKinds[kind]);
      head.writeUInt32LE(data.length, 1);
      return [head, data];
    }),
  );
}

const memberShape: Shape<MemberEntry> = struct<MemberEntry>({
  memberId: text,
  info: nullable(struct<MemberInfo>({ address: text, featureLevel: integer })),
});

/** Errors: MANAGER_ETCD_FORMAT, MANAGER_ETCD_DAMAGED, and those of `decodeTransaction`. */
export function decodeRecord(plain: Uint8Array): Entry[] {
  const bytes = Buffer.from(plain.buffer, plain.byteOffset, plain.length);
  const entries: Entry[] = [];
  for (let at = 0; at < bytes.length;) {
    const start = at + entryHeadBytes;
    const end = start > bytes.length ? Infinity : start + bytes.readUInt32LE(at + 1);
    if (end > bytes.length) throw damaged('a record ends within an entry');
    entries.push(decodeEntry(bytes.readUInt8(at), bytes.subarray(start, end)));
    at = end;
  }
  return entries;
}

function decodeEntry(kind: number, data: Uint8Array): Entry {
  if (kind === entryKinds.transaction)
    return { kind: 'transaction', transaction: decodeTransaction(data, featureLevelOwn) };
  if (kind === entryKinds.term) return { kind: 'term' };
  if (kind === entryKinds.member)
    return { kind: 'member', member: decodeJson(memberShape, data, 'a change of members') };
  throw newerFormat(`an entry of kind ${kind}`);
}

/** The end of a record in the log. */
export type Position = {
  /** The number of records up to here, and their size. */
  readonly records: number;
  readonly bytes: number;
  /** The key of the last one, and etcd's revision of it; empty and 0 at the beginning. */
  readonly key: string;
  readonly revision: number;
};

export const logStart: Position = { records: 0, bytes: 0, key: '', revision: 0 };
export const positionShape: Shape<Position> = struct<Position>({
  records: integer,
  bytes: integer,
  key: text,
  revision: integer,
});

export type SnapshotHead = {
  readonly id: string;
  readonly chunks: number;
  readonly sizeBytes: number;
  readonly index: number;
  readonly term: number;
  readonly timeMs: number;
  readonly position: Position;
};

export const snapshotShape: Shape<SnapshotHead> = struct<SnapshotHead>({
  id: text,
  chunks: integer,
  sizeBytes: integer,
  index: integer,
  term: integer,
  timeMs: number,
  position: positionShape,
});

/** Not encrypted, so that a manager of another cluster can tell who holds the prefix. */
export type ClusterHead = {
  readonly format: number;
  readonly clusterId: string;
  readonly incarnation: number;
  readonly createdMs: number;
};

const clusterShape: Shape<ClusterHead> = struct<ClusterHead>({
  format: integer,
  clusterId: text,
  incarnation: integer,
  createdMs: number,
});

/** Errors: MANAGER_ETCD_FORMAT, MANAGER_ETCD_DAMAGED. */
export function decodeCluster(value: Uint8Array): ClusterHead {
  const what = 'the description of the cluster';
  const { format } = decodeJson(object({ format: integer }), value, what);
  if (format !== etcdFormat) throw newerFormat(`format ${format}`);
  return decodeJson(clusterShape, value, what);
}

export function encodeJson(value: MemberEntry | SnapshotHead | ClusterHead): Uint8Array {
  return Buffer.from(JSON.stringify(value));
}

/** Errors: MANAGER_ETCD_DAMAGED. */
export function decodeJson<T>(shape: Shape<T>, bytes: Uint8Array, what: string): T {
  const parse = parseJsonText(shape, Buffer.from(bytes).toString(), what);
  if (parse.kind !== 'parsed') throw damaged(`${what} can't be read`);
  return parse.value;
}

function newerFormat(what: string): AppError {
  return new AppError({
    code: 'MANAGER_ETCD_FORMAT',
    message: `the cluster's data in etcd has ${what}; this version reads format ${etcdFormat}`,
    hint: 'start a version of Flotilla at least as new as the one that wrote it',
  });
}

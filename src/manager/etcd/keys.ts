import type { MemberId } from '../../raft/types.ts';

/** From `key` up to, but without, `rangeEnd`. */
export type KeyRange = { readonly key: string; readonly rangeEnd: string };

/** The names of a cluster's keys in etcd. The README says what they hold. */
export class Keys {
  readonly prefix: string;
  readonly cluster: string;
  readonly leader: string;
  readonly successor: string;
  readonly snapshot: string;
  readonly members: string;
  readonly tail: string;
  readonly heads: KeyRange;
  readonly log: KeyRange;
  readonly chunks: KeyRange;
  /** The heads and the log: nothing of ours sorts between them. */
  readonly watched: KeyRange;
  /** All keys that the store writes. */
  readonly own: readonly (KeyRange | { readonly key: string })[];

  constructor(given: string) {
    const prefix = given.endsWith('/') ? given : `${given}/`;
    this.prefix = prefix;
    this.cluster = `${prefix}head/cluster`;
    this.leader = `${prefix}head/leader`;
    this.successor = `${prefix}head/successor`;
    this.snapshot = `${prefix}head/snapshot`;
    this.members = `${prefix}members`;
    this.tail = `${prefix}tail`;
    this.heads = under(`${prefix}head/`);
    this.log = under(`${prefix}log/`);
    this.chunks = under(`${prefix}state/`);
    this.watched = { key: this.heads.key, rangeEnd: this.log.rangeEnd };
    this.own = [
      this.heads,
      this.log,
      this.chunks,
      under(this.writer('')),
      { key: this.members },
      { key: this.tail },
    ];
  }

  alive(memberId: MemberId): string {
    return `${this.heads.key}alive/${memberId}`;
  }

  writer(memberId: MemberId): string {
    return `${this.prefix}writers/${memberId}`;
  }

  /** The size is in the name, so that a list of names tells how many records fit into one response. */
  record(memberId: MemberId, token: string, sizeBytes: number): string {
    return `${this.log.key}${memberId}/${token}.${sizeBytes}`;
  }

  chunk(snapshotId: string, number: number): string {
    return `${this.chunks.key}${snapshotId}/${number}`;
  }

  isChunk(key: string): boolean {
    return isInDir(key, this.chunks) && /^[0-9a-f]{16}\/\d+$/.test(key.slice(this.chunks.key.length));
  }

  /** The chunks of all snapshots except this one. */
  otherChunks(snapshotId: string): KeyRange[] {
    const kept = under(`${this.chunks.key}${snapshotId}/`);
    return [
      { key: this.chunks.key, rangeEnd: kept.key },
      { key: kept.rangeEnd, rangeEnd: this.chunks.rangeEnd },
    ];
  }
}

/** All keys in a directory, whose name ends with a slash. */
export function under(dir: string): KeyRange {
  return { key: dir, rangeEnd: `${dir.slice(0, -1)}0` };
}

export function isInDir(key: string, range: KeyRange): boolean {
  return key.startsWith(range.key);
}

/** The first key that sorts after this one. */
export function keyAfter(key: string): string {
  return `${key}\0`;
}

/** The directory of the member that wrote this record. */
export function writerDirOf(recordKey: string): string {
  return recordKey.slice(0, recordKey.lastIndexOf('/') + 1);
}

export function recordBytesOf(recordKey: string): number {
  return Number(recordKey.slice(recordKey.lastIndexOf('.') + 1));
}

/** Sorts like the two numbers. */
export function tokenOf(startRevision: number, count: number): string {
  return [startRevision, count].map((one) => String(one).padStart(16, '0')).join('-');
}

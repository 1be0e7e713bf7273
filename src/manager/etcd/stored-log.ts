import type { EtcdConnection } from './connection.ts';
import { keyAfter, recordBytesOf } from './keys.ts';
import type { KeyValue } from './messages.ts';
import type { Position } from './records.ts';

const listKeysMax = 2_000;
const pageBytesMax = 2 * 1024 * 1024;

/** All records at a revision, sorted by key, without their values. */
export async function listRecords(etcd: EtcdConnection, revision: number): Promise<KeyValue[]> {
  const all: KeyValue[] = [];
  const { rangeEnd } = etcd.keys.log;
  for (let { key } = etcd.keys.log; ; key = keyAfter(all.at(-1)?.key ?? rangeEnd)) {
    const { kvs, hasMore } = await etcd.range({
      key,
      rangeEnd,
      revision,
      limit: listKeysMax,
      keysOnly: true,
    });
    all.push(...kvs);
    if (!hasMore) return all;
  }
}

/** The listed records that were written after `after`, with their values, in the order of the log. */
export async function fetchRecords(
  etcd: EtcdConnection,
  {
    listed,
    after,
    revision,
  }: { readonly listed: readonly KeyValue[]; readonly after: Position; readonly revision: number },
): Promise<KeyValue[]> {
  const records: KeyValue[] = [];
  for (const { first, last } of pagesOf(listed, after.revision))
    records.push(...(await etcd.range({ key: first, rangeEnd: keyAfter(last), revision })).kvs);
  return inLogOrder(records);
}

export function inLogOrder(records: readonly KeyValue[]): KeyValue[] {
  return records.toSorted((a, b) => a.modRevision - b.modRevision);
}

type Page = { readonly first: string; last: string; count: number; sizeBytes: number };

/** Ranges of adjacent keys that are newer than a revision, each small enough for one response. */
export function pagesOf(
  listed: readonly Pick<KeyValue, 'key' | 'modRevision'>[],
  afterRevision: number,
): Page[] {
  const pages: Page[] = [];
  let page: Page | null = null;
  for (const { key, modRevision } of listed) {
    if (modRevision <= afterRevision) {
      page = null;
      continue;
    }
    const sizeBytes = recordBytesOf(key);
    if (page === null || page.count >= listKeysMax || page.sizeBytes + sizeBytes > pageBytesMax) {
      page = { first: key, last: key, count: 0, sizeBytes: 0 };
      pages.push(page);
    }
    page.last = key;
    page.count += 1;
    page.sizeBytes += sizeBytes;
  }
  return pages;
}

/**
 * Whether a log still contains what a manager has seen. `records` are those after the snapshot, in order. A position
 * before the snapshot can't be checked.
 */
export function containsPosition(
  snapshot: Position,
  records: readonly Pick<KeyValue, 'key' | 'modRevision'>[],
  seen: Position,
): boolean {
  if (seen.records < snapshot.records) return true;
  const found =
    seen.records === snapshot.records
      ? { key: snapshot.key, modRevision: snapshot.revision }
      : records[seen.records - snapshot.records - 1];
  return found?.key === seen.key && found.modRevision === seen.revision;
}

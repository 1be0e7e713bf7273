import { tarBlockBytes } from './tar-header.ts';

/** `path`: without a slash at its end. */
export type ListedEntry = {
  readonly path: Buffer;
  readonly isFolder: boolean;
  readonly sizeBytes: number;
  /** The target of a symbolic link; null for any other entry. */
  readonly linkTarget: Buffer | null;
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
  /** Where its content begins in the archive. */
  readonly offset: number;
};

const nameBytesMax = 100;
const slash = 0x2f;
const symlink = '2';
const folder = '5';
const paxRecords = 'x';

/**
 * Passes an archive on as it is, and calls `onEntry` before the reader gets the header of an entry. In: an archive of
 * `encodeTarHeader`.
 */
export async function* withEntries(
  archive: AsyncIterable<Uint8Array>,
  onEntry: (entry: ListedEntry) => void,
): AsyncGenerator<Uint8Array, void, undefined> {
  const list = entryLister(onEntry);
  for await (const piece of archive) {
    list(piece);
    yield piece;
  }
}

/** Lists the entries of such an archive that is in memory. */
export function entriesOfTar(tar: Uint8Array): ListedEntry[] {
  const entries: ListedEntry[] = [];
  entryLister((one) => entries.push(one))(tar);
  return entries;
}

function entryLister(onEntry: (entry: ListedEntry) => void): (piece: Uint8Array) => void {
  let block = Buffer.alloc(0);
  /** Of a header, or of pax records. */
  let wantedBytes = tarBlockBytes;
  let skippedBytes = 0;
  let records: ReadonlyMap<string, Buffer> | null = null;
  let recordsBytes = 0;
  let passedBytes = 0;
  const take = (): void => {
    if (recordsBytes > 0) {
      records = readRecords(block.subarray(0, recordsBytes));
      recordsBytes = 0;
      wantedBytes = tarBlockBytes;
      return;
    }
    // The end of the archive.
    if (block[0] === 0) return;
    const type = block.toString('latin1', 156, 157);
    const sizeBytes = Number.parseInt(block.toString('latin1', 124, 135), 8);
    if (type === paxRecords) {
      // NOTE: without a size, this would never end.
      if (!(sizeBytes > 0)) throw new Error('an extended header of the archive has no size');
      recordsBytes = sizeBytes;
      wantedBytes = padded(sizeBytes);
      return;
    }
    const path = records?.get('path') ?? nameIn(block);
    // NOTE: with a negative size, this would never end.
    const contentBytes = Math.max(0, Number(records?.get('size') ?? sizeBytes) || 0);
    skippedBytes = padded(contentBytes);
    const numberAt = (at: number): number => Number.parseInt(block.toString('latin1', at, at + 7), 8);
    const end = path.findLastIndex((byte) => byte !== slash) + 1;
    onEntry({
      path: path.subarray(0, end),
      isFolder: type === folder,
      sizeBytes: contentBytes,
      linkTarget: type === symlink ? (records?.get('linkpath') ?? nameIn(block.subarray(157))) : null,
      mode: numberAt(100),
      uid: Number(records?.get('uid') ?? numberAt(108)),
      gid: Number(records?.get('gid') ?? numberAt(116)),
      offset: passedBytes,
    });
    records = null;
  };
  return (piece) => {
    for (let at = 0; at < piece.length;) {
      const skipped = Math.min(skippedBytes, piece.length - at);
      skippedBytes -= skipped;
      at += skipped;
      const part = piece.subarray(at, at + wantedBytes - block.length);
      block = Buffer.concat([block, part]);
      at += part.length;
      passedBytes += skipped + part.length;
      if (block.length < wantedBytes) continue;
      take();
      block = Buffer.alloc(0);
    }
  };
}

function nameIn(header: Buffer): Buffer {
  const end = header.indexOf(0);
  return header.subarray(0, Math.min(end < 0 ? nameBytesMax : end, nameBytesMax));
}

function padded(sizeBytes: number): number {
  return Math.ceil(sizeBytes / tarBlockBytes) * tarBlockBytes;
}

/** `LENGTH KEY=VALUE\n`. */
function readRecords(bytes: Buffer): ReadonlyMap<string, Buffer> {
  const found = new Map<string, Buffer>();
  for (let at = 0; at < bytes.length;) {
    const length = Number.parseInt(bytes.toString('latin1', at, at + 20), 10);
    if (!(length > 0)) break;
    const [start, cut] = [bytes.indexOf(' ', at) + 1, bytes.indexOf('=', at)];
    found.set(bytes.toString('latin1', start, cut), bytes.subarray(cut + 1, at + length - 1));
    at += length;
  }
  return found;
}

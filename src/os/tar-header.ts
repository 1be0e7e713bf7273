import type { FileTime } from './fd-ops.ts';

export type TarKind = 'file' | 'dir' | 'symlink' | 'hardlink' | 'char' | 'block' | 'fifo';

/**
 * An entry of a tar archive. Names, link targets and attributes are raw bytes, because an archive has no
 * defined encoding.
 */
export type TarEntry = {
  readonly kind: TarKind;
  readonly path: Uint8Array;
  readonly linkTarget: Uint8Array;
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
  /** The size of the content; 0 for everything except files. */
  readonly sizeBytes: number;
  readonly modified: FileTime;
  readonly device: { readonly major: number; readonly minor: number };
  /** By name, in latin1. */
  readonly xattrs: ReadonlyMap<string, Uint8Array>;
};

export const tarBlockBytes = 512;
/** The end of an archive: two empty blocks. */
export const tarEnd: Buffer = Buffer.alloc(2 * tarBlockBytes);

const types: Readonly<Record<TarKind, string>> = {
  file: '0',
  hardlink: '1',
  symlink: '2',
  char: '3',
  block: '4',
  dir: '5',
  fifo: '6',
};
/** A header whose numbers are all 0: mode, owner, group, size, time, checksum and device. */
const emptyHeader = Buffer.alloc(tarBlockBytes);
const zeros = (...widths: number[]): string => widths.map((one) => `${'0'.repeat(one)}\0`).join('');
emptyHeader.write(`${zeros(7, 7, 7, 11, 11, 6)} `, 100);
emptyHeader.write('ustar\x0000', 257);
emptyHeader.write(zeros(7, 7), 329);
/** The checksum is calculated with spaces in its own field. */
const emptyHeaderSum = Buffer.from(emptyHeader)
  .fill(0x20, 148, 156)
  .reduce((sum, one) => sum + one, 0);
const nameBytesMax = 100;
/** The largest numbers that fit into 7 and 11 octal digits. */
const shortMax = 0o7777777;
const longMax = 0o77777777777;

/**
 * The header of an entry: ustar, preceded by a pax header for what ustar can't represent (long names,
 * attributes, large numbers). The same entry always gives the same bytes. Times are in whole seconds, as
 * other builders write them, because old readers round differently.
 * Source: POSIX.1-2001 pax interchange format.
 */
export function encodeTarHeader(entry: TarEntry): Buffer {
  const records = paxRecords(entry);
  const header = ustar(entry, { type: types[entry.kind], path: entry.path, sizeBytes: entry.sizeBytes });
  if (records.length === 0) return header;
  const body = Buffer.concat(records);
  const plain = {
    ...entry,
    uid: 0,
    gid: 0,
    mode: 0o644,
    linkTarget: new Uint8Array(),
    device: { major: 0, minor: 0 },
  };
  return Buffer.concat([
    ustar(plain, { type: 'x', path: Buffer.from('PaxHeaders/entry'), sizeBytes: body.length }),
    body,
    tarPadding(body.length),
    header,
  ]);
}

/** The padding after `sizeBytes` of content. */
export function tarPadding(sizeBytes: number): Buffer {
  return tarEnd.subarray(0, (tarBlockBytes - (sizeBytes % tarBlockBytes)) % tarBlockBytes);
}

function paxRecords(entry: TarEntry): Buffer[] {
  const records: Buffer[] = [];
  if (entry.path.length > nameBytesMax) records.push(paxRecord('path', entry.path));
  if (entry.linkTarget.length > nameBytesMax) records.push(paxRecord('linkpath', entry.linkTarget));
  if (entry.sizeBytes > longMax) records.push(paxRecord('size', Buffer.from(String(entry.sizeBytes))));
  if (entry.uid > shortMax) records.push(paxRecord('uid', Buffer.from(String(entry.uid))));
  if (entry.gid > shortMax) records.push(paxRecord('gid', Buffer.from(String(entry.gid))));
  if (!isPlainTime(entry.modified))
    records.push(paxRecord('mtime', Buffer.from(String(entry.modified.seconds))));
  if (entry.xattrs.size === 0) return records;
  for (const [name, value] of [...entry.xattrs].sort(([a], [b]) => (a < b ? -1 : 1)))
    records.push(paxRecord(`SCHILY.xattr.${name}`, value));
  return records;
}

/** `LENGTH KEY=VALUE\n`, where LENGTH includes its own digits. */
function paxRecord(key: string, value: Uint8Array): Buffer {
  const rest = Buffer.concat([Buffer.from(` ${key}=`, 'latin1'), value, Buffer.from('\n')]);
  let length = rest.length + 1;
  while (String(length).length + rest.length !== length) length += 1;
  return Buffer.concat([Buffer.from(String(length)), rest]);
}

function isPlainTime(time: FileTime): boolean {
  return time.seconds >= 0 && time.seconds <= longMax;
}

function ustar(
  entry: TarEntry,
  own: { readonly type: string; readonly path: Uint8Array; readonly sizeBytes: number },
): Buffer {
  const block = Buffer.allocUnsafe(tarBlockBytes);
  block.set(emptyHeader);
  // NOTE: it only touches the bytes that differ, because a header for each of thousands of files adds up.
  let sum = emptyHeaderSum;
  const octal = (value: number, at: number, digits: number): void => {
    for (let place = at + digits - 1, rest = value; place >= at && rest > 0; place -= 1) {
      block[place] = 0x30 + (rest & 7);
      sum += rest & 7;
      rest = Math.floor(rest / 8);
    }
  };
  const name = (bytes: Uint8Array, at: number): void => {
    for (let place = 0; place < Math.min(bytes.length, nameBytesMax); place += 1)
      sum += block[at + place] = bytes[place] ?? 0;
  };
  name(own.path, 0);
  octal(entry.mode, 100, 7);
  octal(entry.uid > shortMax ? 0 : entry.uid, 108, 7);
  octal(entry.gid > shortMax ? 0 : entry.gid, 116, 7);
  octal(own.sizeBytes > longMax ? 0 : own.sizeBytes, 124, 11);
  octal(isPlainTime(entry.modified) ? entry.modified.seconds : 0, 136, 11);
  sum += block[156] = own.type.charCodeAt(0);
  name(entry.linkTarget, 157);
  octal(entry.device.major, 329, 7);
  octal(entry.device.minor, 337, 7);
  octal(sum, 148, 6);
  return block;
}

/** Whether a block is the header of an archive entry, by its checksum. An empty archive does not count. */
export function isTarHeader(block: Uint8Array): boolean {
  if (block.length < tarBlockBytes) return false;
  const wanted = Number.parseInt(
    Buffer.from(block.subarray(148, 156))
      .toString('latin1')
      .replace(/[\0 ]+/g, ' ')
      .trim(),
    8,
  );
  let sum = 0;
  for (let at = 0; at < tarBlockBytes; at += 1) sum += at >= 148 && at < 156 ? 0x20 : (block[at] ?? 0);
  return sum === wanted && block[0] !== 0;
}

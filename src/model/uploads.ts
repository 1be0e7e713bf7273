import { compareText } from '../base/compare-text.ts';
import { integerFrom, listOf, object, oneOf, type Shape, struct, text } from '../base/shape.ts';
import { bytesSize } from '../base/units.ts';
import { shorten } from '../base/shorten.ts';

/*
 * The files of `flotilla deploy`. Both sides sort their listings into the same groups, and compare the digests of
 * those. So they find a changed file without exchanging the whole listing.
 */

/** A file as Git would record it. `program`: a file with the x bit. `digest`: its SHA-256, or the target of a link. */
export type UploadEntry = {
  readonly name: string;
  readonly kind: 'file' | 'program' | 'link';
  readonly digest: string;
  readonly sizeBytes: number;
};

/** What turns one listing into another. */
export type ListingChange = {
  readonly removed: readonly string[];
  readonly written: readonly UploadEntry[];
};

export const uploadFilesMax = 100_000;
export const uploadBytesMax: number = 1024 ** 3;
export const groupCount = 256;
const nameCharsMax = 1024;
/** What Linux allows for one part of a path. */
const partBytesMax = 255;
const encoder = new TextEncoder();

export const uploadEntry: Shape<UploadEntry> = struct<UploadEntry>({
  name: text,
  kind: oneOf('file', 'program', 'link'),
  digest: text,
  sizeBytes: integerFrom(0, uploadBytesMax),
});

export const listingChange: Shape<ListingChange> = object({
  removed: listOf(text),
  written: listOf(uploadEntry),
});

export type Group = { readonly entries: readonly UploadEntry[]; readonly digest: string };

/** Sorts a listing, whose order doesn't matter, into `groupCount` groups. It reuses unchanged `former` groups. */
export function groupsOf(
  entries: readonly UploadEntry[],
  sha256: (text: string) => string,
  former: readonly Group[] = [],
): Group[] {
  const byNumber = Map.groupBy(entries, ({ name }) => groupNumberOf(name));
  return Array.from({ length: groupCount }, (_, number) => {
    const [own, known] = [byNumber.get(number) ?? [], former[number]];
    if (known?.entries.length === own.length && own.every((one, at) => one === known.entries[at]))
      return known;
    own.sort((a, b) => compareText(a.name, b.name));
    const lines = own.map(({ name, kind, digest }) => `${name}\0${kind}\0${digest}\0`);
    return { entries: own, digest: sha256(lines.join('')) };
  });
}

/** Source: FNV-1a, 32 bits. */
function groupNumberOf(name: string): number {
  let hash = 0x811c9dc5;
  for (let at = 0; at < name.length; at += 1) hash = Math.imul(hash ^ name.charCodeAt(at), 0x01000193);
  return ((hash ^ (hash >>> 16)) >>> 0) % groupCount;
}

export function changeBetween(
  before: readonly UploadEntry[],
  after: readonly UploadEntry[],
): ListingChange {
  const left = new Map(before.map((one) => [one.name, one]));
  const written = after.filter(({ name, kind, digest }) => {
    const old = left.get(name);
    left.delete(name);
    return old?.kind !== kind || old.digest !== digest;
  });
  return { removed: [...left.keys()], written };
}

/** Applies a change. `dropped`: the entries of `before` that it removes or replaces. */
export function listingAfter(
  before: readonly UploadEntry[],
  { removed, written }: ListingChange,
): Readonly<Record<'entries' | 'dropped', readonly UploadEntry[]>> {
  const names = new Set([...removed, ...written.map((one) => one.name)]);
  return {
    entries: [...before.filter((one) => !names.has(one.name)), ...written],
    dropped: before.filter((one) => names.has(one.name)),
  };
}

export function totalBytesOf(files: readonly { readonly sizeBytes: number }[]): number {
  return files.reduce((sum, one) => sum + one.sizeBytes, 0);
}

/** Says which limit these files exceed; null if they fit. */
export function excessOf(files: readonly { readonly sizeBytes: number }[]): string | null {
  if (files.length > uploadFilesMax) return `more than ${uploadFilesMax} files`;
  const sizeBytes = totalBytesOf(files);
  return sizeBytes > uploadBytesMax
    ? `${bytesSize(sizeBytes - uploadBytesMax)} too much: the limit is ${bytesSize(uploadBytesMax)}`
    : null;
}

/**
 * Says why a listing can't be written to a directory; null if it can. No entry lies below another one, so nothing is
 * ever written through a link.
 */
export function listingProblem(entries: readonly UploadEntry[]): string | null {
  const names = new Set(entries.map((one) => one.name));
  if (names.size < entries.length) return 'it lists a file twice';
  const dirs = new Set<string>();
  for (const { name, kind, digest } of entries) {
    const excess = nameExcess(name);
    if (excess !== null) return `the path ${JSON.stringify(shorten(name, 100))} ${excess}`;
    if (!name.isWellFormed() || /\0|(?:^|\/)\.{0,2}(?:\/|$)/.test(name))
      return `${JSON.stringify(name.slice(0, 200))} is not a path inside the project`;
    if (kind === 'link' && !/^[^\0]{1,1024}$/.test(digest))
      return `the link ${JSON.stringify(name)} has an invalid target`;
    for (let end = name.lastIndexOf('/'); end > 0; end = name.lastIndexOf('/', end - 1)) {
      const dir = name.slice(0, end);
      if (dirs.has(dir)) break;
      if (names.has(dir)) return `${JSON.stringify(name)} lies below a file or a link`;
      if (dirs.add(dir).size > uploadFilesMax) return `it has more than ${uploadFilesMax} directories`;
    }
  }
  return null;
}

function nameExcess(name: string): string | null {
  if (name.length > nameCharsMax) return `has more than ${nameCharsMax} characters`;
  // A character has at most three bytes.
  if (3 * name.length <= partBytesMax) return null;
  const isTooLong = (part: string): boolean =>
    3 * part.length > partBytesMax && encoder.encode(part).length > partBytesMax;
  return name.split('/').some(isTooLong) ? `has a name of more than ${partBytesMax} bytes` : null;
}

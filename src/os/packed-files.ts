import { createHash } from 'node:crypto';
import { realpathSync } from 'node:fs';
import { rename } from 'node:fs/promises';
import { promisify } from 'node:util';
import { constants, gunzip, gunzipSync, gzipSync } from 'node:zlib';
import { withParents } from '../base/absolute-path.ts';
import { ensureDir, fileFacts, pathExists, removeTree } from './files.ts';
import { packNamed } from './pack-folder.ts';
import { entriesOfTar } from './tar-entries.ts';
import { encodeTarHeader, tarBlockBytes, tarEnd, type TarEntry, tarPadding } from './tar-header.ts';
import { unpackInto } from './unpack-into.ts';
import { type ProjectEntry, sha256Of } from './paths/project-entries.ts';
import { limits } from '../base/limits.ts';
import { AppError } from '../base/app-error.ts';

/** A file or directory as a compressed archive. */
export type PackedFiles = {
  readonly archive: Uint8Array;
  /** SHA-256 of names, modes, owners and contents, hex. Times are ignored, because a checkout changes them. */
  readonly digest: string;
};

/** The name of the file or directory in its archive. */
const entryName = 'files';
/** The name of a list that stands for files whose contents travel by themselves. It is the first entry. */
const listName = 'list';

/**
 * Packs a file or directory, with its owners, and without the names that `isWanted` rejects. null: it is larger than
 * `bytesMax`, or than `packedBytesMax` once it is compressed. Errors: those of the system, for unreadable files.
 */
export function packFiles(
  path: string,
  bytesMax: number,
  isWanted?: (name: string) => boolean,
  packedBytesMax: number = bytesMax + 1024,
): PackedFiles | null {
  const chunks: Uint8Array[] = [];
  let sizeBytes = 0;
  for (const chunk of packNamed(realpathSync(path), entryName, { hasOwners: true, isWanted })) {
    sizeBytes += chunk.length;
    if (sizeBytes > bytesMax) return null;
    chunks.push(chunk);
  }
  return compressed(Buffer.concat(chunks), packedBytesMax);
}

/**
 * Packs these entries of a path as a checkout of Git has them: they belong to root, and a file's only mode is its x
 * bit. So the same files have one digest on every machine. null: the archive is larger than `packedBytesMax`.
 */
export function packAsCommitted(
  read: (name: string) => Uint8Array,
  entries: readonly ProjectEntry[],
  packedBytesMax: number,
): PackedFiles | null {
  const blocks = entries.map(asCommitted).flatMap(({ name, kind, mode, digest }) => {
    if (kind === 'dir') return headerOf(name, null);
    const content = kind === 'link' ? new Uint8Array() : read(name);
    const link = { kind: 'symlink', linkTarget: Buffer.from(digest) } as const;
    return [
      headerOf(name, content, { mode, ...(kind === 'link' && link) }),
      content,
      tarPadding(content.length),
    ];
  });
  return compressed(Buffer.concat([...blocks, tarEnd]), packedBytesMax);
}

export function asCommitted<Entry extends ProjectEntry>(entry: Entry): Entry {
  const isPlain = entry.kind === 'file' && (entry.mode & 0o100) === 0;
  return { ...entry, uid: 0, gid: 0, mode: entry.kind === 'link' ? 0o777 : isPlain ? 0o644 : 0o755 };
}

/** Packs the text of a list. `isOptional`: a node that knows no lists takes the archive for an empty directory. */
export function packList(text: string, { isOptional = false } = {}): PackedFiles {
  const content = Buffer.from(text);
  const header = headerOf('', content, { path: Buffer.from(listName) });
  const rest = isOptional ? [headerOf('', null), tarEnd] : [tarEnd];
  const tar = Buffer.concat([header, content, tarPadding(content.length), ...rest]);
  return { archive: gzipSync(tar), digest: digestOf(tar) };
}

/** Whether an archive has a list. In: its beginning, in base64. */
export function hasList(beginning: string): boolean {
  try {
    const start = gunzipSync(Buffer.from(beginning.slice(0, 1024), 'base64'), {
      finishFlush: constants.Z_SYNC_FLUSH,
    });
    return start.toString('latin1', 0, listName.length + 1) === `${listName}\0`;
  } catch {
    return false;
  }
}

export function joinParts(parts: readonly string[]): Buffer {
  return Buffer.concat(parts.map((one) => Buffer.from(one, 'base64')));
}

export type OpenedEntry = ProjectEntry & { readonly content: Uint8Array };

/** Reads an archive in memory: the text of its list, or else its entries, parents first. Errors: BASE_LIMIT, zlib's. */
export async function openArchive(
  archive: Uint8Array,
  bytesMax: number,
): Promise<string | OpenedEntry[]> {
  const tar = await promisify(gunzip)(archive, { maxOutputLength: bytesMax });
  const entries = new Map<string, OpenedEntry>();
  // The parents that an archive leaves out count as if it had their headers.
  const entriesMax = Math.ceil(bytesMax / tarBlockBytes);
  for (const { path, isFolder, linkTarget, offset, sizeBytes, mode, uid, gid } of entriesOfTar(tar)) {
    const content = tar.subarray(offset, offset + sizeBytes);
    if (path.toString() === listName) return content.toString();
    const name = path.toString().slice(entryName.length + 1);
    if (name.length > limits.layerPathBytesMax)
      throw beyondLimit(`a path of more than ${limits.layerPathBytesMax} characters`);
    // The editor adds files to an archive without their parents.
    for (const parent of missingParents(name, entries))
      entries.set(parent, {
        name: parent,
        kind: 'dir',
        digest: '',
        mode: 0o755,
        uid,
        gid,
        content: new Uint8Array(),
      });
    const kind = isFolder ? 'dir' : linkTarget === null ? 'file' : 'link';
    const digest = kind === 'file' ? sha256Of(content) : (linkTarget?.toString() ?? '');
    entries.set(name, { name, kind, digest, mode, uid, gid, content });
    if (entries.size > entriesMax) throw beyondLimit(`more than ${entriesMax} files and directories`);
  }
  return [...entries.values()];
}

/** The parents of a name that are not known yet, from the top. */
function missingParents(name: string, known: ReadonlyMap<string, unknown>): string[] {
  const missing: string[] = [];
  for (let parent = name; parent !== ''; missing.push(parent)) {
    parent = parent.slice(0, Math.max(0, parent.lastIndexOf('/')));
    if (known.has(parent)) break;
  }
  return missing.reverse();
}

function beyondLimit(what: string): AppError {
  return new AppError({ code: 'BASE_LIMIT', message: `an archive of the project's files has ${what}` });
}

/** Stops as soon as the result is too large. */
function compressed(tar: Buffer, bytesMax: number): PackedFiles | null {
  try {
    return { archive: gzipSync(tar, { maxOutputLength: Math.max(1, bytesMax) }), digest: digestOf(tar) };
  } catch (error) {
    if (error instanceof RangeError) return null;
    throw error;
  }
}

/**
 * The same for files that only exist in memory, by their names in a directory; the empty name is a single file, and
 * null is an empty directory. New ones belong to root, and everybody may read them. `base`: the former archive,
 * whose other files stay.
 */
export function packTexts(
  texts: ReadonlyMap<string, Uint8Array | null>,
  base?: Uint8Array,
): PackedFiles {
  const names = [...texts.keys()].sort();
  const parents = (name: string): string[] => withParents(name).slice(0, -1);
  // NOTE: `tar` makes the parents that an archive lacks, and a later entry replaces an earlier one.
  const dirs = base !== undefined || texts.has('') ? [] : [...new Set(['', ...names.flatMap(parents)])];
  const former =
    base === undefined
      ? new Uint8Array()
      : gunzipSync(base, { maxOutputLength: limits.deployedFilesUnpackedMax }).subarray(
          0,
          -tarEnd.length,
        );
  // An edited file keeps its mode and its owner.
  const kept = new Map(
    entriesOfTar(former).flatMap(({ path, isFolder, linkTarget, mode, uid, gid }) =>
      isFolder || linkTarget !== null
        ? []
        : [[path.toString().slice(entryName.length + 1), { mode, uid, gid }] as const],
    ),
  );
  const tar = Buffer.concat([
    ...(texts.has('') ? [] : [former]),
    ...dirs.map((name) => headerOf(name, null)),
    ...names.flatMap((name) => {
      const content = texts.get(name) ?? null;
      return content === null
        ? headerOf(name, null)
        : [headerOf(name, content, kept.get(name)), content, tarPadding(content.length)];
    }),
    tarEnd,
  ]);
  return { archive: gzipSync(tar), digest: digestOf(tar) };
}

/** A directory has no content. */
function headerOf(name: string, content: Uint8Array | null, fields: Partial<TarEntry> = {}): Buffer {
  const path = name === '' ? entryName : `${entryName}/${name}`;
  return encodeTarHeader({
    kind: content === null ? 'dir' : 'file',
    path: Buffer.from(content === null ? `${path}/` : path),
    linkTarget: new Uint8Array(),
    mode: content === null ? 0o755 : 0o644,
    uid: 0,
    gid: 0,
    sizeBytes: content?.length ?? 0,
    modified: { seconds: 0, nanoseconds: 0 },
    device: { major: 0, minor: 0 },
    xattrs: new Map(),
    ...fields,
  });
}

/**
 * Unpacks an archive into `dir`, unless that has happened before. A crash leaves no partial `dir`. Errors:
 * if the archive is larger than `bytesMax`, uncompressed, or has another digest; those of `tar` and of the system.
 */
export async function unpackFiles(
  dir: string,
  {
    digest,
    archive,
    bytesMax,
    hasOwners = true,
    fromList,
  }: {
    readonly digest: string;
    readonly archive: () => Uint8Array;
    readonly bytesMax: number;
    readonly hasOwners?: boolean;
    /** Creates the files of a list at a path. Without it, such an archive is an error. */
    readonly fromList?: (text: string, path: string) => Promise<void>;
  },
): Promise<void> {
  if (await pathExists(dir)) return;
  const partial = `${dir}.partial`;
  await removeTree(partial);
  const tar = await promisify(gunzip)(archive(), { maxOutputLength: bytesMax });
  // NOTE: other applications get what was unpacked for this digest.
  if (digestOf(tar) !== digest) throw new Error(`the files don't have the digest ${digest}`);
  const [first] = entriesOfTar(tar.subarray(0, tarBlockBytes));
  if (first?.path.toString() === listName) {
    if (fromList === undefined)
      throw new Error('the files are too large to be kept with their revision');
    await ensureDir(partial);
    await fromList(
      tar.toString('utf8', first.offset, first.offset + first.sizeBytes),
      unpackedPath(partial),
    );
  } else {
    const problem = await unpackInto(partial, [tar], { hasOwners });
    if (problem !== null) throw new Error(problem);
  }
  // It becomes the source of a bind mount, which would follow a link to anywhere on the host.
  const kind = (await fileFacts(unpackedPath(partial)))?.kind;
  if (kind !== 'file' && kind !== 'dir') throw new Error('the files are neither a file nor a directory');
  await rename(partial, dir);
}

/** The path of what `unpackFiles` has unpacked. */
export function unpackedPath(dir: string): string {
  return `${dir}/${entryName}`;
}

function digestOf(tar: Buffer): string {
  const hash = createHash('sha256');
  for (let at = 0; at < tar.length;) {
    const header = Buffer.from(tar.subarray(at, at + tarBlockBytes));
    // NOTE: with a negative size, this would never end.
    const sizeBytes = Math.max(0, Number.parseInt(header.toString('latin1', 124, 135), 8) || 0);
    // The time of the last change, and the checksum of the header.
    header.fill(0, 136, 156);
    const next = at + tarBlockBytes * (1 + Math.ceil(sizeBytes / tarBlockBytes));
    hash.update(header).update(tar.subarray(at + tarBlockBytes, next));
    at = next;
  }
  return hash.digest('hex');
}

import { createHash } from 'node:crypto';
import { realpathSync } from 'node:fs';
import { rename } from 'node:fs/promises';
import { promisify } from 'node:util';
import { gunzip, gunzipSync, gzipSync } from 'node:zlib';
import { fileFacts, pathExists, removeTree } from './files.ts';
import { packNamed } from './pack-folder.ts';
import { entriesOfTar } from './tar-entries.ts';
import { encodeTarHeader, tarBlockBytes, tarEnd, tarPadding } from './tar-header.ts';
import { unpackInto } from './unpack-into.ts';

/** A file or directory as a compressed archive. */
export type PackedFiles = {
  readonly archive: Uint8Array;
  /** SHA-256 of names, modes, owners and contents, hex. Times are ignored, because a checkout changes them. */
  readonly digest: string;
};

/** The name of the file or directory in its archive. */
const entryName = 'files';

/**
 * Packs a file or directory, with its owners, and without the names that `isWanted` rejects. null: it is larger than
 * `bytesMax`, uncompressed. Errors: those of the system, for unreadable files.
 */
export function packFiles(
  path: string,
  bytesMax: number,
  isWanted?: (name: string) => boolean,
): PackedFiles | null {
  const chunks: Uint8Array[] = [];
  let sizeBytes = 0;
  for (const chunk of packNamed(realpathSync(path), entryName, { hasOwners: true, isWanted })) {
    sizeBytes += chunk.length;
    if (sizeBytes > bytesMax) return null;
    chunks.push(chunk);
  }
  const tar = Buffer.concat(chunks);
  return { archive: gzipSync(tar), digest: digestOf(tar) };
}

/**
 * The same for files that only exist in memory, by their names in a directory; the empty name is a single file. They
 * belong to root, and everybody may read them. `base`: an archive of the directory, whose other files stay.
 */
export function packTexts(texts: ReadonlyMap<string, Uint8Array>, base?: Uint8Array): PackedFiles {
  const names = [...texts.keys()].sort();
  const parents = (name: string): string[] =>
    name === '' ? [] : [...parents(parentOf(name)), parentOf(name)];
  // NOTE: `tar` makes the parents that an archive lacks, and a later entry replaces an earlier one.
  const dirs = base !== undefined || texts.has('') ? [] : [...new Set(['', ...names.flatMap(parents)])];
  const tar = Buffer.concat([
    ...(base === undefined ? [] : [gunzipSync(base).subarray(0, -tarEnd.length)]),
    ...dirs.map((name) => headerOf(name, null)),
    ...names.flatMap((name) => {
      const content = texts.get(name) ?? new Uint8Array();
      return [headerOf(name, content), content, tarPadding(content.length)];
    }),
    tarEnd,
  ]);
  return { archive: gzipSync(tar), digest: digestOf(tar) };
}

/** Returns the sizes of the entries of an archive, by their names in its directory. */
export function packedSizes(archive: Uint8Array, bytesMax: number): Map<string, number> {
  const entries = entriesOfTar(gunzipSync(archive, { maxOutputLength: bytesMax }));
  return new Map(entries.map((one) => [one.path.toString().slice(entryName.length + 1), one.sizeBytes]));
}

function parentOf(name: string): string {
  return name.slice(0, Math.max(0, name.lastIndexOf('/')));
}

/** A directory has no content. */
function headerOf(name: string, content: Uint8Array | null): Buffer {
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
  }: {
    readonly digest: string;
    readonly archive: () => Uint8Array;
    readonly bytesMax: number;
    readonly hasOwners?: boolean;
  },
): Promise<void> {
  if (await pathExists(dir)) return;
  const partial = `${dir}.partial`;
  await removeTree(partial);
  const tar = await promisify(gunzip)(archive(), { maxOutputLength: bytesMax });
  // NOTE: other applications get what was unpacked for this digest.
  if (digestOf(tar) !== digest) throw new Error(`the files don't have the digest ${digest}`);
  const problem = await unpackInto(partial, [tar], { hasOwners });
  if (problem !== null) throw new Error(problem);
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

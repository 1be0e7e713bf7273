import { AppError } from '../../base/app-error.ts';
import { limits } from '../../base/limits.ts';
import { fdFiles } from '../../os/fd-files.ts';
import { latin1Path } from '../image/layer-path.ts';
import { isImageXattr } from '../image/layer-rules.ts';
import { TarReader } from '../image/tar-reader.ts';
import type { TarEntry } from '../image/tar-reader.ts';
import { folderOf, lastName } from './tree.ts';
import type { Tree, TreeNode } from './tree.ts';

type Entry = {
  readonly node: TreeNode;
  readonly linkTarget: string;
  readonly offset: number;
  readonly xattrs: ReadonlyMap<string, Uint8Array>;
  readonly names: string[] | null;
};

const pieceBytes = 1024 * 1024;
const smallBytesMax = 64 * 1024;
const aheadBytes = 256 * 1024;
const noTime = { seconds: 0, nanoseconds: 0 };
const noDevice = { major: 0, minor: 0 };

/**
 * A build context as an uncompressed tar archive, which is read once for its names. Its files are never
 * written to disk, and its links are resolved among its own names, so they can't lead elsewhere.
 * Errors: ENGINE_LAYER_INVALID, ENGINE_BUILD_LIMIT.
 */
export function openArchiveTree(archivePath: string): Tree {
  return new GrowingArchive(archivePath).finish();
}

/** An archive that is read for its names while it arrives. */
export class GrowingArchive {
  readonly #fd: number;
  readonly #piece = Buffer.allocUnsafeSlow(pieceBytes);
  readonly #index = new ArchiveIndex();
  readonly #reader = new TarReader(this.#index);
  #readBytes = 0;

  constructor(path: string) {
    this.#fd = fdFiles.openRead(path);
  }

  /** Reads what has been written since the last call. */
  readOn(): void {
    for (;;) {
      const count = fdFiles.read(this.#fd, this.#piece, this.#readBytes);
      if (count === 0) return;
      this.#index.begin(this.#readBytes, this.#piece);
      this.#reader.push(this.#piece.subarray(0, count));
      this.#readBytes += count;
    }
  }

  /** A compressed archive is replaced once it has been decompressed. */
  isAt(path: string): boolean {
    return fdFiles.isAt(this.#fd, path);
  }

  /** In: a complete archive. */
  finish(): Tree {
    this.readOn();
    this.#reader.end();
    return treeOf(this.#fd, this.#piece, this.#index.finish());
  }

  close(): void {
    fdFiles.close(this.#fd);
  }
}

/** Reads the contents of files. Each chunk is valid until the next one of any file. */
function contentReader(
  fd: number,
  piece: Buffer,
): {
  readonly large: (offset: number, sizeBytes: number) => Iterable<Uint8Array>;
  readonly small: (offset: number, sizeBytes: number) => Uint8Array;
} {
  /** The part of the archive that is in `piece`. */
  let [start, end] = [0, 0];
  const read = (offset: number, sizeBytes: number): void => {
    start = offset;
    end = offset + fdFiles.read(fd, piece.subarray(0, sizeBytes), offset);
  };
  const check = (isThere: boolean): void => {
    if (!isThere)
      throw new AppError({ code: 'ENGINE_LAYER_INVALID', message: 'the context is truncated' });
  };
  return {
    large: function* (offset, sizeBytes) {
      for (let done = 0; done < sizeBytes;) {
        read(offset + done, Math.min(pieceBytes, sizeBytes - done));
        check(end > start);
        yield piece.subarray(0, end - start);
        done += end - start;
      }
    },
    // Small files are mostly read in their order, so the next ones are read along with them.
    small: (offset, sizeBytes) => {
      if (offset < start || offset + sizeBytes > end) {
        const isNext = offset >= end && offset < end + aheadBytes;
        read(offset, isNext ? aheadBytes : sizeBytes);
        check(offset + sizeBytes <= end);
      }
      return piece.subarray(offset - start, offset - start + sizeBytes);
    },
  };
}

function treeOf(fd: number, piece: Buffer, entries: ReadonlyMap<string, Entry>): Tree {
  const { large, small } = contentReader(fd, piece);
  const entryAt = (path: string): Entry => {
    const entry = entries.get(path);
    if (entry === undefined)
      throw new AppError({ code: 'ENGINE_BUILD_FILES', message: `"/${path}": not found` });
    return entry;
  };
  return {
    node: (path) => entries.get(path)?.node ?? null,
    names: (dir) => entryAt(dir).names ?? [],
    linkTarget: (path) => entryAt(path).linkTarget,
    xattrs: (path) => entryAt(path).xattrs,
    content: (path) => {
      const { node, offset } = entryAt(path);
      if (node.sizeBytes === 0) return [];
      return node.sizeBytes > smallBytesMax
        ? large(offset, node.sizeBytes)
        : [small(offset, node.sizeBytes)];
    },
    keepsContent: true,
    close: () => fdFiles.close(fd),
  };
}

/** Stores the last entry for each name in the archive. */
class ArchiveIndex {
  readonly #entries = new Map<string, Entry>([['', dirEntry('')]]);
  #pending: { readonly path: string; readonly entry: TarEntry; offset: number } | null = null;
  #base = 0;
  #piece: Buffer = Buffer.alloc(0);
  #linkCount = 0;

  begin(offset: number, piece: Buffer): void {
    this.#base = offset;
    this.#piece = piece;
  }

  entry(entry: TarEntry): void {
    if (this.#entries.size > limits.buildContextEntriesMax)
      throw new AppError({
        code: 'ENGINE_BUILD_LIMIT',
        message: `the build context has more than ${limits.buildContextEntriesMax} files`,
        hint: 'exclude directories with a .dockerignore',
      });
    this.#pending = { path: latin1Path(entry.path), entry, offset: -1 };
  }

  data(chunk: Uint8Array): void {
    if (this.#pending !== null && this.#pending.offset < 0)
      this.#pending.offset = this.#base + chunk.byteOffset - this.#piece.byteOffset;
  }

  entryEnd(): void {
    if (this.#pending === null) return;
    const { path, entry, offset } = this.#pending;
    this.#pending = null;
    const known = this.#entries.get(path);
    if (entry.kind === 'dir')
      this.#put(path, {
        ...dirEntry(path),
        node: nodeOf(path, entry, 'dir'),
        xattrs: imageXattrs(entry),
        names: known?.names ?? [],
      });
    else if (path === '')
      throw new AppError({
        code: 'ENGINE_LAYER_INVALID',
        message: 'the root of the context is not a directory',
      });
    else if (entry.kind === 'hardlink') this.#link(path, entry);
    else
      this.#put(path, {
        node: nodeOf(path, entry, entry.kind),
        linkTarget: Buffer.from(entry.linkTarget).toString('latin1'),
        offset: Math.max(0, offset),
        xattrs: imageXattrs(entry),
        names: null,
      });
  }

  /** Both names get the same key, so that copying them creates hard links again. */
  #link(path: string, entry: TarEntry): void {
    const target = latin1Path(entry.linkTarget);
    const found = this.#entries.get(target);
    if (found === undefined || found.names !== null)
      throw new AppError({
        code: 'ENGINE_LAYER_INVALID',
        message: `the context has a hard link to ${JSON.stringify(target.slice(0, 120))}, which is not in it`,
      });
    // NOTE: not its name, because a later entry may replace it.
    const linkKey = found.node.linkKey ?? String((this.#linkCount += 1));
    if (found.node.linkKey === null)
      this.#entries.set(target, { ...found, node: { ...found.node, linkKey } });
    this.#put(path, { ...found, node: { ...found.node, path, linkKey } });
  }

  #put(path: string, entry: Entry): void {
    if (path !== '') this.#parentOf(path).push(lastName(path));
    this.#entries.set(path, entry);
  }

  /** The names in the parent directory, which is created if the archive does not contain it. */
  #parentOf(path: string): string[] {
    const above = folderOf(path);
    const known = this.#entries.get(above)?.names;
    if (known !== undefined && known !== null) return known;
    const made = dirEntry(above);
    this.#put(above, made);
    return made.names ?? [];
  }

  finish(): ReadonlyMap<string, Entry> {
    for (const { names } of this.#entries.values()) {
      if (names === null) continue;
      const sorted = [...new Set(names)].sort((a, b) => (a < b ? -1 : 1));
      names.splice(0, names.length, ...sorted);
    }
    return this.#entries;
  }
}

function dirEntry(path: string): Entry {
  return {
    node: {
      kind: 'dir',
      path,
      mode: 0o755,
      uid: 0,
      gid: 0,
      sizeBytes: 0,
      modified: noTime,
      device: noDevice,
      linkKey: null,
      isImplied: true,
    },
    linkTarget: '',
    offset: 0,
    xattrs: new Map(),
    names: [],
  };
}

function nodeOf(path: string, entry: TarEntry, kind: TreeNode['kind']): TreeNode {
  const { mode, uid, gid, sizeBytes, modified, device } = entry;
  return { kind, path, mode, uid, gid, sizeBytes, modified, device, linkKey: null };
}

function imageXattrs(entry: TarEntry): ReadonlyMap<string, Uint8Array> {
  return entry.xattrs.size === 0
    ? entry.xattrs
    : new Map([...entry.xattrs].filter(([name]) => isImageXattr(name)));
}

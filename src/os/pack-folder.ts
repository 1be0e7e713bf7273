import { matchBelow, mayHaveExceptionBelow } from '../base/ignore.ts';
import type { IgnoreRules, ParentMatch } from '../base/ignore.ts';
import { fdFiles } from './fd-files.ts';
import { encodeTarHeader, tarEnd, tarPadding } from './tar-header.ts';
import type { TarEntry } from './tar-header.ts';
import { treeFacts } from './tree-facts.ts';
import type { NodeFacts, StampedFacts } from './tree-facts.ts';
import { hasDescriptorPaths } from './paths/descriptor-paths.ts';
import { refuseOnWindows } from './desktop/windows.ts';

/** The size of a chunk, unless one entry needs more. */
const chunkBytes = 256 * 1024;
/** Larger files are read in pieces of this size. */
const smallBytesMax = 64 * 1024;
const slash = Buffer.from('/');
const nothing: readonly Uint8Array[] = [];

/**
 * A file or directory: its path below the root, and the one to open it by. That begins with the descriptor of its
 * directory, because others may replace directories by links while they are packed.
 */
type Place = { readonly path: Buffer; readonly at: Buffer };
const noDevice = { major: 0, minor: 0 };

export type PackOptions = {
  readonly ignore?: IgnoreRules | null;
  readonly isImage?: boolean;
  /**
   * Each file gets its stamp in the field for the target of a link, which tar doesn't use for files. A `listing` has
   * no contents.
   */
  readonly stamps?: 'listing' | 'files' | undefined;
  /** In latin1: only these with all below them. One with a slash at its end is a directory without its contents. */
  readonly paths?: readonly string[] | undefined;
  /** Entries that it rejects are left out, with all below them. It gets their paths below the root. */
  readonly isWanted?: ((name: string) => boolean) | undefined;
};

/**
 * Packs a directory as a tar archive, without ignored files: the context of a build. Owners are not
 * preserved, and a socket becomes an empty file. An ignored directory is included if an exception matches
 * something in it. With `isImage`: the files of an image, with their owners and without device files.
 * Errors: those of the system, for unreadable files.
 */
export function* packFolder(root: string, options: PackOptions): Generator<Uint8Array, void, undefined> {
  refuseOnWindows('sending the files of a directory');
  const packer = new FolderPacker(root, options);
  yield* packer.contents();
  yield* packer.end();
}

/**
 * Packs a file or directory as a tar archive with one entry called `name`, which belongs to root unless
 * `hasOwners`. A symlink is packed as it is. With `isShallow`, a directory is packed without its contents.
 */
export function* packNamed(
  path: string,
  name: string,
  {
    hasOwners = false,
    isShallow = false,
    isWanted,
  }: Pick<PackOptions, 'isWanted'> & { readonly hasOwners?: boolean; readonly isShallow?: boolean } = {},
): Generator<Uint8Array, void, undefined> {
  const packer = new FolderPacker(path, { name, isImage: hasOwners, isWanted });
  yield* packer.all(isShallow);
  yield* packer.end();
}

/** The `paths` that select the entries of a directory, without the contents of its subdirectories. */
export function topPathsOf(root: string): string[] {
  return treeFacts.names(Buffer.from(root)).map((name) => `${name.toString('latin1')}/`);
}

/** How much of an entry is packed. `part`: it is only on the way to one of the paths. */
type Share = 'all' | 'part' | 'none';

function sharesOf(paths: readonly string[]): (path: Buffer) => Share {
  const withDirsAbove = (path: string): string[] =>
    path.split('/').map((_, index, parts) => parts.slice(0, index + 1).join('/'));
  const whole = new Set(paths);
  const onTheWay = new Set(paths.flatMap(withDirsAbove));
  return (bytes) => {
    const path = bytes.toString('latin1');
    for (let end = path.length; end > 0; end = path.lastIndexOf('/', end - 1))
      if (whole.has(path.slice(0, end))) return 'all';
    return onTheWay.has(path) ? 'part' : 'none';
  };
}

class FolderPacker {
  readonly #root: Buffer;
  readonly #ignore: IgnoreRules | null;
  readonly #isImage: boolean;
  readonly #stamps: PackOptions['stamps'];
  readonly #isWanted: PackOptions['isWanted'];
  readonly #shareOf: (path: Buffer) => Share;
  /** The name of the root in the archive; empty if only its contents are packed. */
  readonly #name: Buffer;
  readonly #linked = new Map<string, Buffer>();
  #chunk = Buffer.allocUnsafeSlow(chunkBytes);
  #filled = 0;
  /** Complete chunks. */
  #ready: Uint8Array[] = [];

  constructor(
    root: string,
    {
      ignore = null,
      isImage = false,
      stamps,
      paths,
      isWanted,
      name = '',
    }: PackOptions & { readonly name?: string },
  ) {
    this.#root = Buffer.from(root);
    this.#ignore = ignore;
    this.#isImage = isImage;
    this.#stamps = stamps;
    this.#isWanted = isWanted;
    this.#shareOf = paths === undefined ? () => 'all' : sharesOf(paths);
    this.#name = Buffer.from(name);
  }

  /** The root itself, with everything below it unless `isShallow`. */
  *all(isShallow: boolean): Generator<Uint8Array, void, undefined> {
    const root = { path: Buffer.alloc(0), at: this.#root };
    const facts = this.#read(root, treeFacts.facts);
    if (facts.kind !== 'dir') return yield* this.#leaf(root, facts);
    this.#add(this.#dirHeader(root, facts));
    if (!isShallow) yield* this.#below(root, null);
  }

  /** Everything below the root, which may be a link to a directory. */
  *contents(): Generator<Uint8Array, void, undefined> {
    yield* this.#below({ path: Buffer.alloc(0), at: this.#root }, null, true);
  }

  *#below(
    dir: Place,
    above: ParentMatch | null,
    followsLink: boolean = false,
  ): Generator<Uint8Array, void, undefined> {
    const fd = this.#read(dir, (at) => treeFacts.openDir(at, { followsLink }));
    try {
      const inside = hasDescriptorPaths()
        ? Buffer.from(`/proc/self/fd/${fd}/`)
        : Buffer.concat([dir.at, slash]);
      const isWhole = this.#shareOf(dir.path) === 'all';
      for (const { name, isFile } of treeFacts.entries(inside)) {
        const path = dir.path.length === 0 ? name : Buffer.concat([dir.path, slash, name]);
        if (!isWhole && this.#shareOf(path) === 'none') continue;
        if (this.#isWanted?.(path.toString('utf8')) === false) continue;
        const place = { path, at: Buffer.concat([inside, name]) };
        const rest = isFile ? this.#file(place, above) : this.#one(place, above);
        if (rest !== nothing) yield* rest;
        if (this.#ready.length > 0) yield* this.#take();
      }
    } finally {
      fdFiles.close(fd);
    }
  }

  *#one(place: Place, above: ParentMatch | null): Generator<Uint8Array, void, undefined> {
    const [ignore, path] = [this.#ignore, place.path.toString('utf8')];
    const found = ignore && matchBelow(ignore, path, above);
    if (ignore !== null && found?.isIgnored === true && !mayHaveExceptionBelow(ignore, path)) return;
    const facts = this.#read(place, treeFacts.facts);
    if (facts.kind !== 'dir') {
      if (found?.isIgnored !== true) yield* this.#leaf(place, facts);
      return;
    }
    const header = this.#dirHeader(place, facts);
    if (found?.isIgnored !== true) {
      this.#add(header);
      yield* this.#below(place, found?.match ?? null);
    } else yield* this.#excepted(place, header, found.match);
  }

  /** An ignored directory: only includes what is excepted. */
  *#excepted(place: Place, header: Buffer, match: ParentMatch): Generator<Uint8Array, void, undefined> {
    this.#add(header);
    const [chunk, filled] = [this.#chunk, this.#filled];
    yield* this.#below(place, match);
    // If only a part was looked at, the rest may have something.
    const isEmpty =
      this.#chunk === chunk && this.#filled === filled && this.#shareOf(place.path) === 'all';
    if (isEmpty) this.#filled -= header.length;
  }

  *#leaf(place: Place, facts: NodeFacts): Generator<Uint8Array, void, undefined> {
    const { kind } = facts;
    if (this.#isImage && (kind === 'char' || kind === 'block')) return;
    if (kind === 'file') yield* this.#file(place, null);
    else if (!this.#addLink(place, facts)) this.#add(encodeTarHeader(this.#entry(place, facts)));
  }

  /** Returns false for the first name of a file. */
  #addLink(place: Place, facts: NodeFacts): boolean {
    const { linkKey } = facts;
    if (linkKey === null) return false;
    const first = this.#linked.get(linkKey);
    if (first === undefined) {
      this.#linked.set(linkKey, this.#nameOf(place.path));
      return false;
    }
    const entry = this.#entry(place, facts);
    this.#add(encodeTarHeader({ ...entry, kind: 'hardlink', linkTarget: first, sizeBytes: 0 }));
    return true;
  }

  /**
   * What was a file a moment ago. Its properties are read after it was opened: that is faster, and they belong to
   * the same file as the content. Returns the rest of what has to be packed.
   */
  #file(place: Place, above: ParentMatch | null): Iterable<Uint8Array> {
    const isIgnored =
      this.#ignore !== null && matchBelow(this.#ignore, place.path.toString('utf8'), above).isIgnored;
    if (isIgnored) return nothing;
    if (this.#stamps === 'listing') return this.#listFile(place, above);
    const fd = this.#read(place, treeFacts.openFile);
    let isOpen = true;
    try {
      const facts = this.#stamps === 'files' ? treeFacts.stamped(fd) : treeFacts.factsOfOpen(fd);
      if (facts.kind !== 'file') return this.#one(place, above);
      if (this.#addLink(place, facts)) return nothing;
      this.#add(encodeTarHeader(this.#entry(place, facts)));
      if (facts.sizeBytes > smallBytesMax) {
        isOpen = false;
        return this.#large(fd, facts.sizeBytes);
      }
      for (let done = 0; done < facts.sizeBytes;)
        done += this.#addPiece(fd, done, facts.sizeBytes - done);
      this.#add(tarPadding(facts.sizeBytes));
      return nothing;
    } finally {
      if (isOpen) fdFiles.close(fd);
    }
  }

  #listFile(place: Place, above: ParentMatch | null): Iterable<Uint8Array> {
    const facts = this.#read(place, treeFacts.stamped);
    if (facts.kind !== 'file') return this.#one(place, above);
    this.#add(encodeTarHeader({ ...this.#entry(place, facts), sizeBytes: 0 }));
    return nothing;
  }

  *#large(fd: number, sizeBytes: number): Generator<Uint8Array, void, undefined> {
    try {
      for (let done = 0; done < sizeBytes;) {
        const room = this.#chunk.length - this.#filled;
        done += this.#addPiece(fd, done, Math.min(sizeBytes - done, room > 0 ? room : chunkBytes));
        yield* this.#take();
      }
      this.#add(tarPadding(sizeBytes));
    } finally {
      fdFiles.close(fd);
    }
  }

  #addPiece(fd: number, position: number, sizeBytes: number): number {
    const space = this.#space(sizeBytes);
    const count = fdFiles.read(fd, space, position);
    // NOTE: if the file has become shorter in the meantime, it is padded, because its length has already been
    // written.
    if (count === 0) space.fill(0);
    const added = count === 0 ? sizeBytes : count;
    this.#filled += added;
    return added;
  }

  *end(): Generator<Uint8Array, void, undefined> {
    this.#add(tarEnd);
    yield* this.#take();
    yield this.#chunk.subarray(0, this.#filled);
  }

  /** The complete chunks so far. */
  #take(): readonly Uint8Array[] {
    if (this.#ready.length === 0) return nothing;
    const ready = this.#ready;
    this.#ready = [];
    return ready;
  }

  #add(bytes: Uint8Array): void {
    this.#space(bytes.length).set(bytes);
    this.#filled += bytes.length;
  }

  /** The end of a chunk, for as many bytes. */
  #space(sizeBytes: number): Buffer {
    if (this.#filled + sizeBytes > this.#chunk.length) {
      this.#ready.push(this.#chunk.subarray(0, this.#filled));
      this.#chunk = Buffer.allocUnsafeSlow(Math.max(chunkBytes, sizeBytes));
      this.#filled = 0;
    }
    return this.#chunk.subarray(this.#filled, this.#filled + sizeBytes);
  }

  #dirHeader(place: Place, facts: NodeFacts): Buffer {
    const entry = this.#entry(place, facts);
    return encodeTarHeader({ ...entry, kind: 'dir', path: Buffer.concat([entry.path, slash]) });
  }

  #nameOf(path: Buffer): Buffer {
    if (this.#name.length === 0) return path;
    return path.length === 0 ? this.#name : Buffer.concat([this.#name, slash, path]);
  }

  #entry(place: Place, facts: NodeFacts & Partial<StampedFacts>): TarEntry {
    const { kind, mode, sizeBytes, modified, device } = facts;
    return {
      kind: kind === 'socket' ? 'file' : kind,
      path: this.#nameOf(place.path),
      linkTarget:
        kind === 'symlink' ? this.#read(place, treeFacts.linkTarget) : Buffer.from(facts.stamp ?? ''),
      mode,
      uid: this.#isImage ? facts.uid : 0,
      gid: this.#isImage ? facts.gid : 0,
      sizeBytes,
      modified: { seconds: modified.seconds, nanoseconds: 0 },
      device: kind === 'char' || kind === 'block' ? device : noDevice,
      xattrs: new Map(),
    };
  }

  /** Errors: with the path that the caller knows. */
  #read<T>({ path, at }: Place, use: (at: Buffer) => T): T {
    try {
      return use(at);
    } catch (error) {
      const known = path.length === 0 ? this.#root : Buffer.concat([this.#root, slash, path]);
      if (error instanceof Error)
        error.message = error.message.replace(`'${at.toString()}'`, () => `'${known.toString()}'`);
      throw error;
    }
  }
}

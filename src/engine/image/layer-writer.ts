import { AppError } from '../../base/app-error.ts';
import { limits } from '../../base/limits.ts';
import {
  changeMode,
  changeModeAt,
  changeOwner,
  changeOwnerAt,
  changeTimes,
  changeTimesAt,
  closeFd,
  makeDirAt,
  makeLinkAt,
  makeNodeAt,
  makeSymlinkAt,
  openAt,
  openFlags,
  openInside,
  removeAt,
  removeTreeAt,
  resolve,
  setXattr,
  setXattrAt,
} from '../../os/fd-ops.ts';
import type { FileTime } from '../../os/fd-ops.ts';
import { fdFiles } from '../../os/fd-files.ts';
import { errorName } from '../../os/libc.ts';
import { overlayXattr, rootless } from '../../os/rootless/user-namespace.ts';
import { unmappedId } from '../container/unmapped-id.ts';
import { explainWriteError, invalidLayer } from './layer-error.ts';
import { cleanPath, joinPath, pathKey, shownPath } from './layer-path.ts';
import { isImageXattr, opaqueName, whiteoutPrefix } from './layer-rules.ts';
import type { TarEntry } from './tar-reader.ts';

const nodeTypes = { char: 0o020000, block: 0o060000, fifo: 0o010000 } as const;
const walk = {
  flags: openFlags.path | openFlags.directory,
  resolve: resolve.inRoot | resolve.noMagicLinks,
} as const;
/** Zeros are left as a hole if a chunk of at least this size has nothing else. */
const holeBytesMin = 16 * 1024;
/** Other implied directories stay 0755: each recorded one is looked up for every mount. */
const impliedDirsMax = 10_000;
const impliedDepthMax = 16;

export type WrittenFacts = {
  readonly entries: number;
  readonly sizeBytes: number;
  /** Whether the directory has the content of every entry: none was replaced or dropped. */
  readonly hasAllContent: boolean;
  /** The directories that were only created as parents of entries. */
  readonly impliedDirs: readonly string[];
};

/**
 * Writes the entries of an untrusted layer to a directory. The kernel resolves every path from the
 * directory's descriptor with RESOLVE_IN_ROOT, so neither symlinks nor `..` can lead out of it, and the last
 * component is never followed. Whiteouts are converted to those of overlayfs. Nobody else may write to the
 * directory at the same time.
 * Errors: ENGINE_LAYER_INVALID, ENGINE_LAYER_LIMIT, ENGINE_DISK_FULL, ENGINE_UNPACK_FAILED.
 */
export class LayerWriter {
  readonly #root: number;
  readonly #isRoot: boolean;
  readonly #dirTimes: { readonly path: Uint8Array; readonly modified: FileTime }[] = [];
  readonly #whiteouts = new Set<string>();
  readonly #implied = new Set<string>();
  #holeBytes = 0;
  #parentKey: string | null = null;
  #parentFd = -1;
  #file = -1;
  #fileEntry: TarEntry | null = null;
  #hasSetgidDir = false;
  #entries = 0;
  #sizeBytes = 0;
  #hasAllContent = true;

  /** `isRoot`: sets owners, devices and trusted attributes; without root, they are ignored (in tests). */
  constructor(dir: string, options: { readonly isRoot: boolean }) {
    this.#root = fdFiles.openDir(dir);
    this.#isRoot = options.isRoot;
  }

  get holeBytes(): number {
    return this.#holeBytes;
  }

  entry(entry: TarEntry): void {
    this.#entries += 1;
    if (this.#entries > limits.layerEntriesMax)
      throw new AppError({
        code: 'ENGINE_LAYER_LIMIT',
        message: `the layer has more than ${limits.layerEntriesMax} entries`,
      });
    try {
      this.#place(entry);
    } catch (error) {
      throw explainWriteError(error, entry.path, this.#root);
    }
  }

  data(chunk: Uint8Array): void {
    this.#sizeBytes += chunk.length;
    if (this.#file < 0) {
      this.#hasAllContent = false;
      return;
    }
    try {
      if (!isHole(chunk)) return fdFiles.writeAll(this.#file, chunk);
      fdFiles.extend(this.#file, chunk.length);
      this.#holeBytes += chunk.length;
    } catch (error) {
      throw explainWriteError(error, this.#fileEntry?.path ?? new Uint8Array(), this.#root);
    }
  }

  entryEnd(): void {
    const entry = this.#fileEntry;
    if (this.#file < 0 || entry === null) return;
    try {
      this.#finishFd(this.#file, entry);
      changeTimes(this.#file, entry.modified);
    } catch (error) {
      throw explainWriteError(error, entry.path, this.#root);
    } finally {
      closeFd(this.#file);
      this.#file = -1;
      this.#fileEntry = null;
    }
  }

  /** Sets the times of directories, which writing to them has changed. */
  finish(): WrittenFacts {
    for (const one of this.#dirTimes.reverse()) {
      try {
        const fd = this.#openDir(one.path);
        if (fd === null) continue;
        changeTimes(fd, one.modified);
        closeFd(fd);
      } catch (error) {
        throw explainWriteError(error, one.path, this.#root);
      }
    }
    return {
      entries: this.#entries,
      sizeBytes: this.#sizeBytes,
      hasAllContent: this.#hasAllContent,
      impliedDirs: [...this.#implied],
    };
  }

  close(): void {
    if (this.#file >= 0) closeFd(this.#file);
    this.#forgetParent();
    fdFiles.close(this.#root);
  }

  #place(entry: TarEntry): void {
    const unmapped = this.#isRoot ? unmappedId(entry, rootless()) : null;
    if (unmapped !== null) throw unmapped;
    // The kernel creates no devices in a user namespace. Containers get their /dev from the runtime.
    if ((entry.kind === 'char' || entry.kind === 'block') && rootless() !== null) return;
    const path = cleanPath(entry.path);
    const name = path.at(-1);
    if (name === undefined) {
      this.#placeRoot(entry);
      return;
    }
    // NOTE: `.wh..wh.*` entries are internal data of an old union file system.
    if (path.slice(0, -1).some(isWhiteout)) return;
    const parent = this.#parentOf(path.slice(0, -1));
    if (isWhiteout(name)) this.#placeWhiteout(parent, path, name);
    else this.#placeNamed(parent, path, name, entry);
  }

  #placeRoot(entry: TarEntry): void {
    if (entry.kind !== 'dir') throw invalidLayer('the root of the layer is not a directory');
    const fd = this.#openDir(Buffer.from('.'));
    if (fd === null) throw invalidLayer('the root of the layer is missing');
    try {
      this.#finishDir(fd, entry, Buffer.from('.'));
    } finally {
      closeFd(fd);
    }
  }

  #placeNamed(parent: number, path: readonly Uint8Array[], name: Uint8Array, entry: TarEntry): void {
    if (entry.kind === 'dir') {
      this.#placeDir(parent, path, name, entry);
      return;
    }
    const make = (): void => this.#makeOther(parent, name, path, entry);
    try {
      make();
    } catch (error) {
      if (errorName(error) !== 'EEXIST') throw error;
      this.#clear(parent, name, path);
      make();
    }
    if (entry.kind === 'symlink') {
      if (this.#isRoot) changeOwnerAt(parent, name, entry.uid, entry.gid);
      this.#setXattrsAt(parent, name, entry);
      changeTimesAt(parent, name, entry.modified);
    } else if (entry.kind === 'char' || entry.kind === 'block' || entry.kind === 'fifo')
      this.#finishNode(parent, name, entry);
  }

  #makeOther(parent: number, name: Uint8Array, path: readonly Uint8Array[], entry: TarEntry): void {
    switch (entry.kind) {
      case 'file':
        this.#file = openAt(
          parent,
          name,
          openFlags.writeOnly | openFlags.create | openFlags.exclusive | openFlags.append,
          0o600,
        );
        this.#fileEntry = entry;
        break;
      case 'symlink':
        if (entry.linkTarget.length === 0) throw invalidLayer('a symlink without a target');
        makeSymlinkAt(entry.linkTarget, parent, name);
        break;
      case 'hardlink':
        this.#makeHardlink(parent, name, path, entry);
        break;
      case 'char':
      case 'block':
      case 'fifo':
        if (entry.kind !== 'fifo' && !this.#isRoot)
          throw new AppError({
            code: 'ENGINE_UNPACK_FAILED',
            message: 'only root can create device nodes',
          });
        makeNodeAt(parent, name, nodeTypes[entry.kind] | 0o600, entry.device);
        break;
      case 'dir':
        break;
    }
  }

  /**
   * The target must be in this layer: it is resolved from the layer's root, and a symlink at its end is
   * linked itself.
   */
  #makeHardlink(parent: number, name: Uint8Array, path: readonly Uint8Array[], entry: TarEntry): void {
    const target = cleanPath(entry.linkTarget);
    const targetName = target.at(-1);
    if (targetName === undefined) throw invalidLayer('a hard link to the root');
    if (pathKey(target) === pathKey(path)) throw invalidLayer('a hard link to itself');
    const dir = this.#openDir(joinPath(target.slice(0, -1)));
    if (dir === null)
      throw invalidLayer(`a hard link to ${shownPath(entry.linkTarget)}, which is not in the layer`);
    try {
      makeLinkAt({ dir, name: targetName }, { dir: parent, name });
    } catch (error) {
      if (errorName(error) === 'ENOENT' || errorName(error) === 'EPERM')
        throw invalidLayer(
          `a hard link to ${shownPath(entry.linkTarget)}, which is not a file in the layer`,
        );
      throw error;
    } finally {
      closeFd(dir);
    }
  }

  #placeDir(parent: number, path: readonly Uint8Array[], name: Uint8Array, entry: TarEntry): void {
    const key = pathKey(path);
    if (this.#implied.size > 0) this.#implied.delete(Buffer.from(joinPath(path)).toString());
    const fd = this.#makeOrOpenDir(parent, name, path);
    try {
      if (this.#whiteouts.delete(key)) this.#setOpaque(fd);
      this.#finishDir(fd, entry, joinPath(path));
    } finally {
      closeFd(fd);
    }
  }

  /** An existing directory is kept and gets the new mode; anything else with that name is replaced. */
  #makeOrOpenDir(parent: number, name: Uint8Array, path: readonly Uint8Array[]): number {
    const open = (): number => openAt(parent, name, openFlags.readOnly | openFlags.directory);
    try {
      makeDirAt(parent, name, 0o700);
      return open();
    } catch (error) {
      if (errorName(error) !== 'EEXIST') throw error;
    }
    try {
      return open();
    } catch (error) {
      if (errorName(error) !== 'ENOTDIR' && errorName(error) !== 'ELOOP') throw error;
    }
    const wasWhiteout = this.#whiteouts.has(pathKey(path));
    this.#clear(parent, name, path);
    if (wasWhiteout) this.#whiteouts.add(pathKey(path));
    makeDirAt(parent, name, 0o700);
    return open();
  }

  #placeWhiteout(parent: number, path: readonly Uint8Array[], name: Uint8Array): void {
    if (Buffer.from(name).equals(Buffer.from(opaqueName))) {
      const fd = this.#openDir(joinPath(path.slice(0, -1)));
      if (fd === null) return;
      this.#setOpaque(fd);
      closeFd(fd);
      return;
    }
    const hidden = name.subarray(whiteoutPrefix.length);
    const text = Buffer.from(hidden).toString('latin1');
    if (text.startsWith('.wh.')) return;
    if (text === '' || text === '.' || text === '..')
      throw invalidLayer(`a whiteout of ${JSON.stringify(text)}`);
    const hiddenPath = [...path.slice(0, -1), hidden];
    try {
      makeNodeAt(parent, hidden, nodeTypes.char, { major: 0, minor: 0 });
      this.#whiteouts.add(pathKey(hiddenPath));
    } catch (error) {
      if (errorName(error) !== 'EEXIST') throw error;
      this.#hideBelow(parent, hidden);
    }
  }

  /**
   * A whiteout only hides lower layers. If this layer has something with that name, it stays, and hides the
   * lower one: a directory by being opaque.
   */
  #hideBelow(parent: number, name: Uint8Array): void {
    try {
      const fd = openAt(parent, name, openFlags.readOnly | openFlags.directory);
      this.#setOpaque(fd);
      closeFd(fd);
    } catch (error) {
      if (errorName(error) !== 'ENOTDIR' && errorName(error) !== 'ELOOP') throw error;
    }
  }

  #setOpaque(fd: number): void {
    setXattr(
      fd,
      Buffer.from(this.#isRoot ? overlayXattr('opaque') : 'user.overlay.opaque'),
      Buffer.from('y'),
    );
  }

  #finishDir(fd: number, entry: TarEntry, path: Uint8Array): void {
    this.#finishFd(fd, entry);
    if ((entry.mode & 0o2000) !== 0) this.#hasSetgidDir = true;
    this.#dirTimes.push({ path, modified: entry.modified });
  }

  /** The owner first, because changing it clears setuid bits and capabilities. */
  #finishFd(fd: number, entry: TarEntry): void {
    // A new file already belongs to root, unless its directory has the setgid bit.
    if (
      this.#isRoot &&
      (entry.uid !== 0 || entry.gid !== 0 || this.#hasSetgidDir || entry.kind === 'dir')
    )
      changeOwner(fd, entry.uid, entry.gid);
    changeMode(fd, entry.mode);
    for (const [name, value] of entry.xattrs)
      if (isAllowedXattr(name, this.#isRoot)) setXattr(fd, Buffer.from(name, 'latin1'), value);
  }

  #finishNode(parent: number, name: Uint8Array, entry: TarEntry): void {
    if (this.#isRoot) changeOwnerAt(parent, name, entry.uid, entry.gid);
    changeModeAt(parent, name, entry.mode);
    this.#setXattrsAt(parent, name, entry);
    changeTimesAt(parent, name, entry.modified);
  }

  /** Links and devices can't have user attributes. */
  #setXattrsAt(parent: number, name: Uint8Array, entry: TarEntry): void {
    for (const [attribute, value] of entry.xattrs) {
      if (attribute.startsWith('security.') && isAllowedXattr(attribute, this.#isRoot))
        setXattrAt(parent, name, Buffer.from(attribute, 'latin1'), value);
    }
  }

  #clear(parent: number, name: Uint8Array, path: readonly Uint8Array[]): void {
    this.#whiteouts.delete(pathKey(path));
    this.#hasAllContent = false;
    try {
      removeAt(parent, name, 'file');
    } catch (error) {
      if (errorName(error) !== 'EISDIR') throw error;
      removeTreeAt(parent, name);
      // The cached descriptor may belong to the removed directory, but not to the parent of the current
      // entry.
      this.#parentKey = null;
    }
  }

  #openDir(path: Uint8Array): number | null {
    try {
      return openInside(this.#root, path, {
        flags: openFlags.readOnly | openFlags.directory,
        resolve: walk.resolve,
      });
    } catch (error) {
      if (errorName(error) === 'ENOTDIR') return null;
      throw error;
    }
  }

  /**
   * The descriptor of a directory, which is created if it is missing. The last one is cached, because
   * archives are sorted by directory.
   */
  #parentOf(path: readonly Uint8Array[]): number {
    if (path.length === 0) return this.#root;
    const key = pathKey(path);
    if (key === this.#parentKey) return this.#parentFd;
    const fd = openInside(this.#root, joinPath(path), walk) ?? this.#makeParents(path);
    this.#forgetParent();
    this.#parentKey = key;
    this.#parentFd = fd;
    return fd;
  }

  /**
   * Step by step from the root: real directories are opened by name, symlinks are resolved from the layer's
   * root.
   */
  #makeParents(path: readonly Uint8Array[]): number {
    let above = openInside(this.#root, Buffer.from('.'), walk);
    for (const [index, name] of path.entries()) {
      if (above === null) break;
      const prefix = (): Uint8Array => joinPath(path.slice(0, index + 1));
      let inside: number | null = enterDir(above, name) ?? openInside(this.#root, prefix(), walk);
      if (inside === null) {
        inside = makeParent(above, name);
        if (this.#implied.size < impliedDirsMax && index < impliedDepthMax)
          this.#implied.add(Buffer.from(prefix()).toString());
      }
      closeFd(above);
      above = inside;
    }
    if (above === null) throw invalidLayer('a dangling symbolic link is in place of a directory');
    return above;
  }

  #forgetParent(): void {
    if (this.#parentFd >= 0) closeFd(this.#parentFd);
    this.#parentFd = -1;
    this.#parentKey = null;
  }
}

/** The descriptor of a real directory; null for anything else. */
function enterDir(above: number, name: Uint8Array): number | null {
  try {
    return openAt(above, name, openFlags.path | openFlags.directory);
  } catch (error) {
    const code = errorName(error);
    if (code === 'ENOENT' || code === 'ENOTDIR' || code === 'ELOOP') return null;
    throw error;
  }
}

/** Creates a directory that the archive does not contain; null if something else has its name. */
function makeParent(above: number, name: Uint8Array): number | null {
  try {
    makeDirAt(above, name, 0o755);
  } catch (error) {
    if (errorName(error) === 'EEXIST') return null;
    throw error;
  }
  changeModeAt(above, name, 0o755);
  return enterDir(above, name);
}

function isHole(chunk: Uint8Array): boolean {
  return (
    chunk.length >= holeBytesMin &&
    chunk[0] === 0 &&
    Buffer.compare(chunk.subarray(1), chunk.subarray(0, -1)) === 0
  );
}

function isWhiteout(name: Uint8Array): boolean {
  return whiteoutPrefix.equals(name.subarray(0, whiteoutPrefix.length));
}

/** Only root can set capabilities. */
function isAllowedXattr(name: string, isRoot: boolean): boolean {
  return isImageXattr(name) && (isRoot || name !== 'security.capability');
}

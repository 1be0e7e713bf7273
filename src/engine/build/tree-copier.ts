import { AppError } from '../../base/app-error.ts';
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
  resolve,
  setXattr,
  setXattrAt,
} from '../../os/fd-ops.ts';
import type { FileTime } from '../../os/fd-ops.ts';
import { fdFiles } from '../../os/fd-files.ts';
import { errorName } from '../../os/libc.ts';
import type { KnownFile } from '../image/pack-layer.ts';
import { copyUpDir } from './layer-below.ts';
import { changedMode } from './mode-change.ts';
import { folderOf, fromLatin1, joined, lastName } from './tree.ts';
import type { Tree, TreeNode } from './tree.ts';
import { takes } from './tree-digest.ts';
import type { Matches, Selection } from './tree-digest.ts';

export type CopyOptions = {
  readonly owner: { readonly uid: number; readonly gid: number } | null;
  /** Octal digits, or a symbolic mode as for `chmod`; null keeps the mode of each file. */
  readonly mode: string | null;
  /** The modification time of all copied files, for reproducible builds; null keeps that of each file. */
  readonly modified: FileTime | null;
  readonly selection: Selection;
};

/** A directory that files are copied to. */
export type CopyDir = {
  readonly fd: number;
  /** Below the root, in latin1. */
  readonly path: string;
  /** Whether a layer below has the same directory. */
  readonly isBelow: boolean;
};

const nodeTypes = { char: 0o020000, block: 0o060000, fifo: 0o010000 } as const;
const directory = openFlags.readOnly | openFlags.directory;

/** Copies one source of a COPY. */
export class TreeCopier {
  readonly #tree: Tree;
  readonly #options: CopyOptions;
  readonly #count: (bytes: number) => void;
  readonly #below: Tree | null;
  readonly #written: Map<string, KnownFile>;
  readonly #root: number;
  readonly #reach: ((path: string) => CopyDir) | null;
  /**
   * The path of the first copy of each file with several names. NOTE: not descriptors, because there may be a hundred
   * thousand, for example in a package manager's store.
   */
  readonly #linked = new Map<string, string>();

  constructor(
    tree: Tree,
    options: CopyOptions,
    target: {
      /** The root that the paths of directories start at. */
      readonly root: number;
      readonly count: (bytes: number) => void;
      readonly below: Tree | null;
      readonly written: Map<string, KnownFile>;
      /** For a container: opens a directory through links, and only creates it if it is missing. */
      readonly reach: ((path: string) => CopyDir) | null;
    },
  ) {
    this.#tree = tree;
    this.#options = options;
    this.#root = target.root;
    this.#reach = target.reach;
    this.#count = target.count;
    this.#below = target.below;
    this.#written = target.written;
  }

  below(source: string, path: string, dir: CopyDir, above: Matches): void {
    for (const name of this.#tree.names(source)) {
      const inner = joined(path, name);
      const { isTaken, matches, isFinal } = takes(this.#options.selection, fromLatin1(inner), above);
      const node = isTaken || !isFinal ? this.#tree.node(joined(source, name)) : null;
      if (node === null || (node.kind !== 'dir' && !isTaken)) continue;
      if (node.kind !== 'dir') this.leaf(node, dir, name);
      else if (isTaken || this.#hasTaken(node.path, inner, matches))
        this.#folder(node, inner, { dir, name }, matches);
    }
  }

  /** A directory that was not selected itself is only created if it contains selected files. */
  #hasTaken(source: string, path: string, above: Matches): boolean {
    return this.#tree.names(source).some((name) => {
      const inner = joined(path, name);
      const { isTaken, matches, isFinal } = takes(this.#options.selection, fromLatin1(inner), above);
      return (
        isTaken ||
        (!isFinal &&
          this.#tree.node(joined(source, name))?.kind === 'dir' &&
          this.#hasTaken(joined(source, name), inner, matches))
      );
    });
  }

  #folder(
    node: TreeNode,
    path: string,
    { dir, name }: { readonly dir: CopyDir; readonly name: string },
    matches: Matches,
  ): void {
    // As with tar, unpacking tmp/file says nothing about the owner and the mode of /tmp.
    const reached = node.isImplied === true ? this.#reach?.(joined(dir.path, name)) : undefined;
    if (reached !== undefined) {
      try {
        return this.below(node.path, path, reached, matches);
      } finally {
        closeFd(reached.fd);
      }
    }
    const bytes = Buffer.from(name, 'latin1');
    const there = this.#nodeBelow(dir, name);
    if (there !== null && there.kind !== 'dir')
      throw refused(`cannot copy to non-directory: ${fromLatin1(path)}`);
    try {
      if (this.#below === null || there === null) makeDirAt(dir.fd, bytes, 0o700);
      else copyUpDir(this.#below, there, dir.fd, bytes);
    } catch (error) {
      if (errorName(error) !== 'EEXIST') throw error;
    }
    let fd: number;
    try {
      fd = openAt(dir.fd, bytes, directory);
    } catch (error) {
      if (errorName(error) === 'ENOTDIR' || errorName(error) === 'ELOOP')
        throw refused(`cannot copy to non-directory: ${fromLatin1(path)}`);
      throw error;
    }
    try {
      const inner = { fd, path: joined(dir.path, name), isBelow: there !== null };
      this.below(node.path, path, inner, matches);
    } finally {
      closeFd(fd);
    }
    // After its contents, because writing them changes its times.
    this.#finish(node, dir.fd, bytes);
  }

  #nodeBelow(dir: CopyDir, name: string): TreeNode | null {
    return dir.isBelow ? (this.#below?.node(joined(dir.path, name)) ?? null) : null;
  }

  /** Copies anything except a directory. Replaces an existing entry unless that is a directory. */
  leaf(node: TreeNode, dir: CopyDir, name: string): void {
    const bytes = Buffer.from(name, 'latin1');
    if (this.#nodeBelow(dir, name)?.kind === 'dir') throw cannotReplace(name);
    const first = node.linkKey === null ? undefined : this.#linked.get(node.linkKey);
    const make = (): void =>
      first === undefined ? this.#make(node, dir.fd, bytes) : this.#link(first, dir.fd, bytes);
    try {
      make();
    } catch (error) {
      if (errorName(error) !== 'EEXIST') throw error;
      if (this.#reach !== null) refuseMounted(dir, bytes, name);
      clear(dir.fd, bytes, name);
      this.#written.delete(joined(dir.path, name));
      make();
    }
    if (first !== undefined) return;
    if (node.kind !== 'file' && node.kind !== 'socket') this.#finish(node, dir.fd, bytes);
    else this.#remember(node, joined(dir.path, name));
    if (node.linkKey !== null) this.#linked.set(node.linkKey, joined(dir.path, name));
  }

  #link(first: string, dir: number, name: Buffer): void {
    const above = openInside(this.#root, Buffer.from(folderOf(first) || '.', 'latin1'), {
      flags: openFlags.path | openFlags.directory,
      resolve: resolve.beneath | resolve.noSymlinks,
    });
    if (above === null) throw refused(`link /${fromLatin1(first)}: no such file or directory`);
    try {
      makeLinkAt({ dir: above, name: Buffer.from(lastName(first), 'latin1') }, { dir, name });
    } finally {
      closeFd(above);
    }
  }

  #make(node: TreeNode, dir: number, name: Buffer): void {
    if (node.kind === 'symlink')
      makeSymlinkAt(Buffer.from(this.#tree.linkTarget(node.path), 'latin1'), dir, name);
    else if (node.kind === 'char' || node.kind === 'block' || node.kind === 'fifo') {
      // In a layer, it would mark a deletion; an overlay refuses it, too.
      if (node.kind === 'char' && node.device.major === 0 && node.device.minor === 0)
        throw refused(`mknod ${fromLatin1(name.toString('latin1'))}: operation not permitted`);
      makeNodeAt(dir, name, nodeTypes[node.kind] | 0o600, node.device);
    } else {
      // A socket without its program becomes an empty file.
      const fd = openAt(dir, name, openFlags.writeOnly | openFlags.create | openFlags.exclusive, 0o600);
      try {
        if (node.kind === 'file' && node.sizeBytes > 0) {
          this.#count(node.sizeBytes);
          for (const piece of this.#tree.content(node.path)) fdFiles.writeAll(fd, piece);
        }
        this.#finishFile(node, fd);
      } finally {
        closeFd(fd);
      }
    }
  }

  /** Through its descriptor, which is faster than by name. The owner first: changing it clears setuid bits. */
  #finishFile(node: TreeNode, fd: number): void {
    const { owner, modified } = this.#options;
    const { uid, gid } = owner ?? node;
    if (uid !== 0 || gid !== 0) changeOwner(fd, uid, gid);
    changeMode(fd, this.#modeOf(node));
    for (const [attribute, value] of this.#tree.xattrs(node.path))
      setXattr(fd, Buffer.from(attribute, 'latin1'), value);
    changeTimes(fd, modified ?? node.modified);
  }

  /** So that packing the layer does not have to read the file again. */
  #remember(node: TreeNode, path: string): void {
    if (!this.#tree.keepsContent || node.kind !== 'file' || node.linkKey !== null) return;
    const { uid, gid } = this.#options.owner ?? node;
    const modified = this.#options.modified ?? node.modified;
    // Not all file systems can store other numbers.
    const isStored = [uid, gid, modified.seconds].every((value) => value >= 0 && value < 2 ** 31);
    if (!isStored || this.#tree.xattrs(node.path).size > 0) return;
    this.#written.set(path, {
      facts: { ...node, uid, gid, mode: this.#modeOf(node) & 0o7777, modified },
      content: () => this.#tree.content(node.path),
    });
  }

  #modeOf(node: TreeNode): number {
    const { mode } = this.#options;
    return mode === null ? node.mode : changedMode(mode, node);
  }

  #finish(node: TreeNode, dir: number, name: Buffer): void {
    const { owner, modified } = this.#options;
    const { uid, gid } = owner ?? node;
    if (uid !== 0 || gid !== 0 || node.kind === 'dir') changeOwnerAt(dir, name, uid, gid);
    if (node.kind !== 'symlink') changeModeAt(dir, name, this.#modeOf(node));
    for (const [attribute, value] of this.#tree.xattrs(node.path))
      setXattrAt(dir, name, Buffer.from(attribute, 'latin1'), value);
    changeTimesAt(dir, name, modified ?? node.modified);
  }
}

/** NOTE: from outside the container, the kernel would remove the file, and the mount with it. */
function refuseMounted(dir: CopyDir, bytes: Buffer, name: string): void {
  try {
    const flags = openFlags.path | openFlags.noFollow;
    const fd = openInside(dir.fd, bytes, { flags, resolve: resolve.noMounts });
    if (fd !== null) closeFd(fd);
  } catch (error) {
    if (errorName(error) !== 'EXDEV') throw error;
    throw new AppError({
      code: 'ENGINE_BUILD_FILES',
      message: `/${fromLatin1(joined(dir.path, name))} is a mount, and can't be replaced: device or resource busy`,
      hint: 'change the file that is mounted there, or write to it with `exec`',
    });
  }
}

function clear(dir: number, bytes: Buffer, name: string): void {
  try {
    removeAt(dir, bytes, 'file');
  } catch (error) {
    if (errorName(error) === 'EISDIR') throw cannotReplace(name);
    throw error;
  }
}

function cannotReplace(name: string): AppError {
  return refused(`cannot replace to directory ${fromLatin1(name)} with file`);
}

export function refused(message: string): AppError {
  return new AppError({ code: 'ENGINE_BUILD_FILES', message });
}

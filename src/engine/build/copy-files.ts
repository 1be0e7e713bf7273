import { AppError } from '../../base/app-error.ts';
import { limits } from '../../base/limits.ts';
import {
  changeModeAt,
  changeOwnerAt,
  changeTimesAt,
  closeFd,
  makeDirAt,
  openAt,
  openFlags,
  openInside,
  resolve,
} from '../../os/fd-ops.ts';
import type { FileTime } from '../../os/fd-ops.ts';
import { fdFiles } from '../../os/fd-files.ts';
import { errorName } from '../../os/libc.ts';
import { treeFacts } from '../../os/tree-facts.ts';
import type { KnownFile } from '../image/pack-layer.ts';
import { openDiskTree } from './disk-tree.ts';
import { copyUpDir, removeUnused, stackedTree } from './layer-below.ts';
import { folderOf, fromLatin1, joined, lastName, realPathIn } from './tree.ts';
import type { Tree, TreeNode } from './tree.ts';
import { refused, TreeCopier } from './tree-copier.ts';
import type { CopyDir, CopyOptions } from './tree-copier.ts';

const directory = openFlags.readOnly | openFlags.directory;

/**
 * Copies files into a root, by the rules of COPY: links in the target path
 * are followed inside the root, links below it are not. All access is through descriptors, without following
 * links.
 * Errors: ENGINE_BUILD_FILES if a directory would replace a file or vice versa, ENGINE_BUILD_LIMIT.
 * Source: Dockerfile reference, COPY; otherwise, the behaviour of BuildKit.
 */
export class FileCopier {
  readonly #rootPath: string;
  readonly #root: number;
  readonly #below: Tree | null;
  readonly #tree: Pick<Tree, 'node' | 'linkTarget' | 'close'>;
  readonly #written: Map<string, KnownFile>;
  /** Directories that were only created because something is to be written to them. */
  #copiedUp: string[] = [];
  readonly #isLive: boolean;
  #bytes = 0;

  /**
   * `tree`: the files that are there; by default, nobody else changes them. `below`: the root is the directory
   * of a new layer, and these are the files of the layers below it. `written` receives the copied files whose
   * content is still at hand.
   */
  constructor(
    root: string,
    {
      tree = openDiskTree(root),
      below = null,
      written = new Map(),
      isLive = false,
    }: {
      readonly tree?: Tree | undefined;
      readonly below?: Tree | null;
      readonly written?: Map<string, KnownFile>;
      /** The root is that of a container, and the source an archive to unpack there. */
      readonly isLive?: boolean;
    } = {},
  ) {
    this.#rootPath = root;
    this.#root = fdFiles.openDir(root);
    this.#below = below;
    this.#tree = below === null ? tree : stackedTree(tree, below);
    this.#written = written;
    this.#isLive = isLive;
  }

  close(): void {
    this.#tree.close();
    closeFd(this.#root);
  }

  /**
   * In: an existing source, and the target as in the instruction, with a slash at the end if it is a
   * directory. `name` is the source as written.
   */
  copy(tree: Tree, source: TreeNode, name: string, target: string, options: CopyOptions): void {
    const location = realPathIn(this.#tree, target, true);
    const there = this.#tree.node(location);
    const isFolder = target.endsWith('/') || source.kind === 'dir';
    if (there !== null && there.kind !== 'dir' && isFolder)
      throw source.kind === 'dir' && !target.endsWith('/')
        ? refused(`cannot copy to non-directory: /${fromLatin1(location)}`)
        : noDirectory(location);
    const isInside = source.kind !== 'dir' && (there?.kind === 'dir' || isFolder);
    const path = source.kind === 'dir' || isInside ? location : folderOf(location);
    const fd = this.makeDirs(path, options);
    const dir = { fd, path, isBelow: this.#below?.node(path)?.kind === 'dir' };
    const copier = new TreeCopier(tree, options, {
      root: this.#root,
      count: (bytes) => this.#count(bytes),
      below: this.#below,
      written: this.#written,
      reach: this.#isLive ? (inner) => this.#reach(inner, options) : null,
    });
    try {
      if (source.kind === 'dir') copier.below(source.path, '', dir, { include: null, exclude: null });
      else copier.leaf(source, dir, isInside ? name : lastName(location));
    } finally {
      closeFd(fd);
    }
    this.#removeUnused();
  }

  /**
   * Creates a directory and missing parent directories, and returns its descriptor. Existing ones keep their
   * mode and owner. In: a path without links.
   */
  makeDirs(
    path: string,
    { owner, mode, modified }: Pick<CopyOptions, 'owner' | 'mode' | 'modified'>,
  ): number {
    // NOTE: an octal --chmod also applies to created parent directories, within the usual umask.
    const dirMode = mode !== null && /^[0-7]+$/.test(mode) ? Number.parseInt(mode, 8) & 0o755 : 0o755;
    let at = fdFiles.duplicate(this.#root);
    let reached = '';
    for (const part of path.split('/').filter((one) => one !== '')) {
      const name = Buffer.from(part, 'latin1');
      const above = at;
      reached = joined(reached, part);
      try {
        at =
          this.#enter(above, name) ??
          this.#copyUp(above, name, { reached, path }) ??
          makeDir(above, name, { mode: dirMode, owner: owner ?? { uid: 0, gid: 0 }, modified });
      } catch (error) {
        throw errorName(error) === 'ENOTDIR' ? noDirectory(path) : error;
      } finally {
        closeFd(above);
      }
    }
    return at;
  }

  #reach(path: string, options: CopyOptions): CopyDir {
    const real = this.realPath(path);
    return { fd: this.makeDirs(real, options), path: real, isBelow: false };
  }

  /** The path with links resolved. */
  realPath(path: string): string {
    return realPathIn(this.#tree, path, true);
  }

  #enter(above: number, name: Buffer): number | null {
    return openInside(above, name, { flags: directory, resolve: resolve.beneath | resolve.noSymlinks });
  }

  /** null if the layers below don't have it. */
  #copyUp(
    above: number,
    name: Buffer,
    { reached, path }: { readonly reached: string; readonly path: string },
  ): number | null {
    const node = this.#below?.node(reached) ?? null;
    if (this.#below === null || node === null) return null;
    if (node.kind !== 'dir') throw noDirectory(path);
    copyUpDir(this.#below, node, above, name);
    this.#copiedUp.push(reached);
    return openAt(above, name, directory);
  }

  /** As in an overlay, a directory below which nothing is written is not part of the layer. */
  #removeUnused(): void {
    for (const path of this.#copiedUp.reverse()) {
      const above = Buffer.from(`${folderOf(path)}/.`, 'latin1');
      const fd = treeFacts.openDir(Buffer.concat([Buffer.from(`${this.#rootPath}/`), above]), {
        followsLink: false,
      });
      try {
        if (!removeUnused(fd, Buffer.from(lastName(path), 'latin1'))) break;
      } finally {
        closeFd(fd);
      }
    }
    this.#copiedUp = [];
  }

  #count(bytes: number): void {
    this.#bytes += bytes;
    if (this.#bytes > limits.layerBytesMax)
      throw new AppError({
        code: 'ENGINE_BUILD_LIMIT',
        message: `one instruction copies more than ${limits.layerBytesMax} bytes`,
      });
  }
}

function noDirectory(path: string): AppError {
  return refused(`mkdir /${fromLatin1(path)}: not a directory`);
}

function makeDir(above: number, name: Buffer, facts: Finish): number {
  makeDirAt(above, name, 0o700);
  finish(above, name, facts);
  return openAt(above, name, directory);
}

type Finish = {
  readonly mode: number;
  readonly owner: { readonly uid: number; readonly gid: number };
  readonly modified: FileTime | null;
};

/** The owner first, because changing it clears setuid bits. */
function finish(dir: number, name: Buffer, { mode, owner, modified }: Finish): void {
  changeOwnerAt(dir, name, owner.uid, owner.gid);
  changeModeAt(dir, name, mode);
  if (modified !== null) changeTimesAt(dir, name, modified);
}

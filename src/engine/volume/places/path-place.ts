import { dirname, join, relative } from 'node:path';
import { sha256Hex } from '../../../base/sha256.ts';
import { asideOf } from '../../../model/backups/records.ts';
import { ensureDir, fileFacts, pathExists, removeTree, renameDurable } from '../../../os/files.ts';
import { packFiles } from '../../../os/packed-files.ts';
import {
  endExchange,
  exchangeEntries,
  type FixedTree,
  fixedTreeOf,
  linkTree,
  removeExposedTree,
  stageEntries,
  stageFormerEntries,
  stagingOf,
} from '../../../os/paths/entry-exchange.ts';
import { ownDirOf } from '../../../os/paths/own-dir.ts';
import { moveTree } from '../../../os/programs/rsync.ts';
import { requireOwnParent, requireStopped } from './path-users.ts';
import {
  type Fetch,
  type Layout,
  type OpenPlace,
  type PlaceEngine,
  placeFailure,
  type Swap,
} from './place.ts';
import { canUndo, exchangeWhole, hasFormerFiles, inodeOf, isSwapped } from './whole-exchange.ts';

/** `name`: the path as containers mount it. `path`: what is replaced, without links. */
type Wanted = { readonly name: string; readonly path: string; readonly suffix: string };

const entriesPrefix = 'entries:';
const comparedBytesMax = 8 * 1024 * 1024;

/**
 * The place of a path. It is exchanged as a whole with `PATH.SUFFIX`. If a disk is mounted at or below it, its entries
 * are exchanged instead (os/paths/entry-exchange.ts).
 */
export class PathPlace implements OpenPlace {
  readonly #engine: PlaceEngine;
  readonly #own: Wanted & { readonly aside: string };

  constructor(engine: PlaceEngine, wanted: Wanted) {
    this.#engine = engine;
    this.#own = { ...wanted, aside: asideOf({ kind: 'path', name: wanted.path }, wanted.suffix) };
  }

  async check(): Promise<Layout> {
    const { path, dirs, untouched } = await this.#replaceableTree();
    return { dir: dirs.length > 0 ? path : await existingParentOf(path), fixedDirs: dirs, untouched };
  }

  async stage(fetch: Fetch, signal: AbortSignal): Promise<string> {
    const { path, aside, suffix } = this.#own;
    const tree = await this.#replaceableTree();
    if (tree.dirs.length > 0) {
      await requireStopped(this.#engine, path);
      await stageEntries(tree, { suffix, signal }, async (dir) => requireDir(await fetch(dir), path));
      return markOf(tree);
    }
    const part = `${aside}.part`;
    await ensureDir(dirname(path), 0o755);
    await ensureDir(part);
    await moveTree(await fetch(join(part, 'fetched')), join(part, 'new'), signal);
    await renameDurable(join(part, 'new'), aside);
    await this.#remove(part);
    return inodeOf(aside);
  }

  /** Like `stage`, with hard links to the former files that an earlier command has kept. */
  async stageKept(formerSuffix: string): Promise<string> {
    const { path, aside, suffix } = this.#own;
    const tree = await this.#replaceableTree();
    await requireStopped(this.#engine, path);
    if (tree.dirs.length > 0 && (await stageFormerEntries(tree, { suffix, formerSuffix })))
      return markOf(tree);
    const kept = asideOf({ kind: 'path', name: path }, formerSuffix);
    const kind = (await fileFacts(kept))?.kind;
    if (tree.dirs.length > 0 || (kind !== 'dir' && kind !== 'file'))
      throw placeFailure(
        `the former files of ${path} are gone, or other disks are mounted there than when they were replaced`,
        'flotilla volume kept',
      );
    await linkTree(kept, aside);
    return inodeOf(aside);
  }

  async swap(mark: string, options: Swap = {}): Promise<void> {
    this.#engine.knownPaths.noteRestored(this.#own.name);
    if (mark.startsWith(entriesPrefix)) await this.#exchangeEntries(mark, { ...options, isUndo: false });
    else if (!(await isSwapped(this.#own, mark))) await exchangeWhole(this.#own, options);
  }

  async undo(mark: string): Promise<void> {
    if (mark.startsWith(entriesPrefix)) await this.#exchangeEntries(mark, { isUndo: true });
    else if (await canUndo(this.#own, mark)) await exchangeWhole(this.#own);
  }

  async finish(mark?: string): Promise<string | null> {
    const { path, aside, suffix } = this.#own;
    if (await endExchange(await this.#treeOf(mark), { suffix, isToKeep: mark !== undefined }))
      return stagingOf(path, suffix);
    await this.#remove(`${aside}.part`);
    if ((await fileFacts(aside)) === null) return null;
    if ((await hasFormerFiles(aside, mark)) && (this.#isExposed() || !isSame(aside, path))) return aside;
    await this.#remove(aside);
    return null;
  }

  /** The files and directories that `finish` has kept. */
  async keptPaths(): Promise<string[]> {
    const { path, aside, suffix } = this.#own;
    const present: string[] = [];
    for (const one of [aside, ...(await fixedTreeOf(path)).dirs.map((dir) => stagingOf(dir, suffix))])
      if (await pathExists(one)) present.push(one);
    return present;
  }

  async #exchangeEntries(mark: string, how: Swap & { readonly isUndo: boolean }): Promise<void> {
    const { name, path, suffix } = this.#own;
    const tree = await this.#treeOf(mark);
    requireOwnParent(this.#engine, name);
    await requireStopped(this.#engine, path);
    if (!(await exchangeEntries(tree, { ...how, suffix })))
      throw placeFailure(`the files in ${stagingOf(path, suffix)} are gone`, 'run the command again');
  }

  async #replaceableTree(): Promise<FixedTree> {
    const { name, path } = this.#own;
    requireOwnParent(this.#engine, name);
    const tree = await fixedTreeOf(path);
    if (tree.untouched.includes(path))
      throw placeFailure(
        `${name} can't be replaced, because the host mounts it read-only, or as a single file`,
        'mount it writable, or mount the directory around it; backups leave out a mount with `x-backup: false`',
      );
    return tree;
  }

  /** Reads the mounts, and fails if they have changed since the mark: a missing disk would seem to need no undo. */
  async #treeOf(mark: string | undefined): Promise<FixedTree> {
    const tree = await fixedTreeOf(this.#own.path);
    if (mark?.startsWith(entriesPrefix) === true && markOf(tree) !== mark)
      throw placeFailure(
        `other disks are mounted at or below ${tree.path} than when its new files arrived`,
        'mount them as they were',
      );
    return tree;
  }

  /** Whether containers of a deployer can put links and pipes beside the path while the daemon works there. */
  #isExposed(): boolean {
    return ownDirOf(this.#own.aside) !== null;
  }

  #remove(path: string): Promise<void> {
    return this.#isExposed() ? removeExposedTree(path) : removeTree(path);
  }
}

async function existingParentOf(path: string): Promise<string> {
  let parent = dirname(path);
  while (parent !== '/' && !(await pathExists(parent))) parent = dirname(parent);
  return parent;
}

async function requireDir(fetched: string, path: string): Promise<string> {
  if ((await fileFacts(fetched))?.kind === 'dir') return fetched;
  throw placeFailure(
    `a file can't replace ${path}, because a disk is mounted there`,
    'unmount that disk',
  );
}

function markOf({ path, dirs }: FixedTree): string {
  return entriesPrefix + sha256Hex(dirs.map((dir) => `/${relative(path, dir)}`).join('\0')).slice(0, 16);
}

/** Compares two small trees. Most configuration has not changed, and a second copy of it would only be in the way. */
function isSame(former: string, present: string): boolean {
  try {
    const digest = packFiles(former, comparedBytesMax)?.digest;
    return digest !== undefined && digest === packFiles(present, comparedBytesMax)?.digest;
  } catch {
    // A container is changing the files.
    return false;
  }
}

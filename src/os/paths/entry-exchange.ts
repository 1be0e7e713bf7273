import { readdir, rename } from 'node:fs/promises';
import { basename, dirname, join, relative } from 'node:path';
import { isWithin } from '../../base/absolute-path.ts';
import {
  ensureDir,
  fileFacts,
  isReadOnly,
  listDir,
  pathExists,
  realPathOrSame,
  syncDir,
} from '../files.ts';
import { errorName } from '../libc.ts';
import { listMounts } from '../mount.ts';
import { run } from '../spawn.ts';
import { setOwnerAndMode } from '../sync-files.ts';
import { moveTree } from '../programs/rsync.ts';
import { stagingPrefix } from './staging-names.ts';

/**
 * A mount point can't be renamed, and a directory above one would take it along. Such a directory is *fixed*, and
 * its entries are exchanged instead. Each fixed directory gets a staging directory on its own file system:
 *
 *     DIR/.flotilla-SUFFIX/new       the next entries
 *     DIR/.flotilla-SUFFIX/leaving   the former entries, while some of them are still in DIR, or are returning there
 *     DIR/.flotilla-SUFFIX/old       all former entries
 *
 * These names tell how far an exchange has come, so it can be repeated or undone after a power cut.
 * NOTE: containers can reach the staging directories. Only `endExchange` may run while one of them does.
 */

export type FixedTree = {
  readonly path: string;
  /** The deepest first. Empty if the path can be renamed. */
  readonly dirs: readonly string[];
  /** Mounts that can't get other entries: files, and what is read-only. */
  readonly untouched: readonly string[];
};

/** In: a path without links. */
export async function fixedTreeOf(path: string): Promise<FixedTree> {
  const dirs = new Set<string>();
  const untouched: string[] = [];
  const targets = new Set(listMounts().flatMap(({ target }) => (isWithin(path, target) ? target : [])));
  for (const target of [...targets].sort()) {
    // A later mount may hide it.
    const kind = (await fileFacts(target))?.kind;
    if (kind === undefined || untouched.some((one) => isWithin(one, target))) continue;
    if (kind === 'dir' && !(await isReadOnly(target))) dirs.add(target);
    else untouched.push(target);
    for (let dir = target; dir !== path; dir = dirname(dir)) dirs.add(dirname(dir));
  }
  return { path, dirs: [...dirs].sort().reverse(), untouched };
}

export function stagingOf(dir: string, suffix: string): string {
  return join(dir, stagingPrefix + suffix);
}

/** Gives each fixed directory its share of a tree. `fetchTo` returns that tree, and may write it below `dir`. */
export async function stageEntries(
  tree: FixedTree,
  { suffix, signal }: { readonly suffix: string; readonly signal: AbortSignal },
  fetchTo: (dir: string) => Promise<string>,
): Promise<void> {
  for (const dir of tree.dirs) await makeStaging(dir, suffix);
  const fetched = await fetchTo(join(stagingOf(tree.path, suffix), 'fetched'));
  for (const dir of tree.dirs) {
    const share = join(fetched, relative(tree.path, dir));
    const target = join(stagingOf(dir, suffix), 'new');
    // NOTE: a link in the backup would lead anywhere on this node.
    if ((await isDir(share)) && (await realPathOrSame(share)) === share)
      await moveTree(share, target, signal);
    else {
      await makeDirLike(target, dir);
      await program(['sync', '--file-system', target]);
    }
  }
}

/** Stages the former entries of an earlier exchange, which stay as they are. Returns false if they are gone. */
export async function stageFormerEntries(
  { dirs }: FixedTree,
  { suffix, formerSuffix }: { readonly suffix: string; readonly formerSuffix: string },
): Promise<boolean> {
  for (const dir of dirs) {
    const former = stagingOf(dir, formerSuffix);
    if (!(await isDir(former)) || !(await isDir(join(former, 'old')))) return false;
    await makeStaging(dir, suffix);
    await linkTree(join(former, 'old'), join(stagingOf(dir, suffix), 'new'));
  }
  return true;
}

/** Returns false, and changes nothing, if a staging directory is gone. */
export async function exchangeEntries(
  tree: FixedTree,
  {
    suffix,
    isUndo,
    signal,
  }: { readonly suffix: string; readonly isUndo: boolean; readonly signal?: AbortSignal },
): Promise<boolean> {
  for (const staging of tree.dirs.map((dir) => stagingOf(dir, suffix))) {
    if (!(await isDir(staging)) || !(await isDir(join(staging, 'new')))) return false;
    for (const path of ['leaving', 'old'].map((name) => join(staging, name)))
      if ((await pathExists(path)) && !(await isDir(path))) return false;
  }
  for (const dir of tree.dirs)
    await (isUndo ? undoIn : exchangeIn)(dir, suffix, { stays: stayingIn(tree, dir), signal });
  return true;
}

/** Removes what is no longer needed. Returns whether the staging directories stay, because they have former entries. */
export async function endExchange(
  { dirs }: FixedTree,
  { suffix, isToKeep }: { readonly suffix: string; readonly isToKeep: boolean },
): Promise<boolean> {
  const stagings = dirs.map((dir) => stagingOf(dir, suffix));
  let isKept = false;
  for (const old of isToKeep ? stagings.flatMap((one) => [join(one, 'old'), join(one, 'leaving')]) : [])
    isKept ||= (await isDir(old)) && (await listDir(old)).length > 0;
  if (!isKept) for (const staging of stagings) await removeExposedTree(staging);
  return isKept;
}

/** A copy whose files are hard links, so it needs neither time nor space. */
export async function linkTree(source: string, target: string): Promise<void> {
  await program(['cp', '--archive', '--link', '--no-target-directory', '--', source, target]);
  await program(['sync', '--file-system', target]);
}

/** For a tree that a container can change meanwhile. Unlike `removeTree`, `rm` never follows a link that appears. */
export function removeExposedTree(path: string): Promise<void> {
  return program(['rm', '-rf', '--one-file-system', '--', path]);
}

type Stays = (name: string) => boolean;
type Moving = { readonly stays: Stays; readonly signal: AbortSignal | undefined };

async function exchangeIn(dir: string, suffix: string, moving: Moving): Promise<void> {
  const { next, leaving, old } = placesIn(dir, suffix);
  if (!(await pathExists(old))) {
    await makeDirLike(leaving, dir);
    await moveEntries(dir, leaving, moving);
    await rename(leaving, old);
    await syncDir(dirname(old));
  }
  await moveEntries(next, dir, moving);
  await copyAttributes(next, dir);
  await syncDir(dir);
}

async function undoIn(dir: string, suffix: string, moving: Moving): Promise<void> {
  const { next, leaving, old } = placesIn(dir, suffix);
  if (await pathExists(old)) {
    await moveEntries(dir, next, moving);
    await copyAttributes(old, dir);
    await rename(old, leaving);
    await syncDir(dirname(old));
  }
  if (await pathExists(leaving)) await moveEntries(leaving, dir, moving);
}

function placesIn(dir: string, suffix: string): Readonly<Record<'next' | 'leaving' | 'old', string>> {
  const staging = stagingOf(dir, suffix);
  return { next: join(staging, 'new'), leaving: join(staging, 'leaving'), old: join(staging, 'old') };
}

function stayingIn({ dirs, untouched }: FixedTree, dir: string): Stays {
  const names = [...dirs, ...untouched].flatMap((one) => (dirname(one) === dir ? basename(one) : []));
  return (name) => names.includes(name) || name === 'lost+found' || name.startsWith(stagingPrefix);
}

/** Names are bytes, because they need not be UTF-8. */
async function moveEntries(from: string, to: string, { stays, signal }: Moving): Promise<void> {
  const pathIn = (dir: string, name: Buffer): Buffer => Buffer.concat([Buffer.from(`${dir}/`), name]);
  for (const name of await readdir(from, { encoding: 'buffer' })) {
    signal?.throwIfAborted();
    if (stays(name.toString())) continue;
    const move = (): Promise<void> => rename(pathIn(from, name), pathIn(to, name));
    // After a power cut, a container of another application may have created that name again.
    await move().catch(async (error: unknown) => {
      if (!['ENOTEMPTY', 'EEXIST', 'EISDIR', 'ENOTDIR'].includes(errorName(error) ?? '')) throw error;
      await removeExposedTree(join(to, name.toString()));
      await move();
    });
  }
  for (const dir of [to, from]) await syncDir(dir);
}

async function makeStaging(dir: string, suffix: string): Promise<void> {
  await removeExposedTree(stagingOf(dir, suffix));
  await ensureDir(stagingOf(dir, suffix));
}

async function makeDirLike(path: string, model: string): Promise<void> {
  await ensureDir(path);
  await copyAttributes(model, path);
}

/** NOTE: `cp` can't copy the attributes of a directory without its entries. */
const attributesScript = `all() { tar --acls --xattrs --xattrs-include='*' --numeric-owner --file=- "$@"; }
(cd "$1" && all --create --no-recursion .) | (cd "$2" && all --extract --same-permissions --no-same-owner --touch)`;

/** Gives a directory the owner and mode of another one, and its ACLs and extended attributes if the disk has those. */
async function copyAttributes(from: string, to: string): Promise<void> {
  const facts = await fileFacts(from);
  await run(['sh', '-c', attributesScript, 'sh', from, to]);
  if (facts !== null) setOwnerAndMode(to, facts, facts.mode);
}

async function isDir(path: string): Promise<boolean> {
  return (await fileFacts(path))?.kind === 'dir';
}

async function program(argv: readonly [string, ...string[]]): Promise<void> {
  const { code, stderr } = await run(argv);
  if (code !== 0) throw new Error(`${argv[0]}: ${stderr.slice(0, 300).trim()}`);
}

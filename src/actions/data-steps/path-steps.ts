import { dirname, relative } from 'node:path';
import type { BackupStep, BackupStepResult } from '../../api/app-backups.ts';
import { isWithin } from '../../base/absolute-path.ts';
import { sha256Hex } from '../../base/sha256.ts';
import { asideOf } from '../../model/backups/records.ts';
import { type ContainerInfo, isUp } from '../../model/container.ts';
import { resolveLinks } from '../../os/exchange.ts';
import { fileFacts, pathExists, removeTree, renameDurable } from '../../os/files.ts';
import {
  endExchange,
  exchangeEntries,
  type FixedTree,
  fixedTreeOf,
  linkTree,
  stageEntries,
  stageFormerEntries,
  stagingOf,
} from '../../os/paths/entry-exchange.ts';
import { syncTree } from '../../os/programs/rsync.ts';
import { treeSizes } from '../../os/tree-size.ts';
import type { Context } from '../context.ts';
import { backupFailure } from './container-command.ts';
import { makeFormerDirs } from './former-owners.ts';
import { requireOwnParent } from './own-paths.ts';
import { isSpared, pathToReplace } from './system-paths.ts';

/* What is special about the restore of a path: other containers may mount it, and it may be a mount point. */

type Step<Kind> = Extract<BackupStep, { readonly kind: Kind }>;
type Staging = Pick<Step<'finish'>, 'place' | 'suffix'>;

/** The checks with which the restore of a path begins. `dir`: its file system gets the files. It changes nothing. */
export async function inspectPath(
  context: Context,
  step: Step<'inspect'>,
): Promise<BackupStepResult & { readonly dir: string }> {
  const path = await resolveLinks(step.place.name);
  const found = { isMissing: !(await pathExists(path)) };
  let parent = dirname(path);
  while (parent !== '/' && !(await pathExists(parent))) parent = dirname(parent);
  if (await isSpared(step)) return { ...found, dir: parent, isSpared: true };
  const isFixed = (await replaceableTree(context, step, path)).dirs.length > 0;
  const containerIds = (await usersOf(context, path)).map((one) => one.id);
  return { ...found, isFixed, containerIds, dir: isFixed ? path : parent };
}

/** Returns what stands for the inode in the record if the entries are exchanged; null if the path is. */
export async function fetchPath(
  context: Context,
  step: Staging & Pick<Step<'fetch'>, 'owners'>,
  {
    fetchTo,
    signal,
    warn,
  }: {
    readonly fetchTo: (dir: string) => Promise<string>;
    readonly signal: AbortSignal;
    readonly warn: (message: string) => void;
  },
): Promise<string | null> {
  const { place, suffix } = step;
  const path = await pathToReplace(place.name, suffix);
  const tree = await replaceableTree(context, step, path);
  for (const one of tree.untouched)
    warn(`${one} is not restored: it is a read-only mount, or that of a file`);
  if (tree.dirs.length > 0) {
    await requireStopped(context, path);
    await stageEntries(tree, suffix, fetchTo);
    return markOf(tree);
  }
  const aside = asideOf({ kind: 'path', name: path }, suffix);
  await makeFormerDirs(context, dirname(path), { owners: step.owners, warn });
  const entry = await fetchTo(`${aside}.part`);
  await syncTree(`${aside}.part`, signal);
  await renameDurable(entry, aside);
  await removeTree(`${aside}.part`);
  return null;
}

/** The same with the files that an earlier restore has replaced. */
export async function fetchFormerPath(
  context: Context,
  step: Step<'fetch-kept'>,
): Promise<string | null> {
  const { place, suffix, formerSuffix } = step;
  const path = await resolveLinks(place.name);
  const tree = await replaceableTree(context, step, path);
  await requireStopped(context, path);
  const asideBy = (one: string): string => asideOf({ kind: 'path', name: path }, one);
  const kind = (await fileFacts(asideBy(formerSuffix)))?.kind;
  if (tree.dirs.length > 0 && (await stageFormerEntries(tree, step))) return markOf(tree);
  if (tree.dirs.length === 0 && (kind === 'dir' || kind === 'file')) {
    await linkTree(asideBy(formerSuffix), asideBy(suffix));
    return null;
  }
  throw backupFailure(
    `the former files of ${path} are gone, or other disks are mounted there than at the restore`,
    'flotilla volume ls --kept',
  );
}

export function isMarkOfEntries(inode: string): boolean {
  return inode.startsWith('entries:');
}

export async function swapEntries(context: Context, step: Step<'swap'>): Promise<void> {
  const tree = await fixedTreeOf(await resolveLinks(step.place.name));
  requireSameMounts(tree, step.inode);
  requireOwnParent(context, step.place.name);
  await requireStopped(context, tree.path);
  if (!(await exchangeEntries(tree, step)))
    throw backupFailure(
      `the files in ${stagingOf(tree.path, step.suffix)} are gone`,
      'run the command again',
    );
}

/** Returns the directory with the former entries, if there are any. Without an inode, it removes them, too. */
export async function finishEntries({ place, suffix, inode }: Step<'finish'>): Promise<string | null> {
  const tree = await fixedTreeOf(await resolveLinks(place.name));
  if (inode !== undefined && isMarkOfEntries(inode)) requireSameMounts(tree, inode);
  const isKept = await endExchange(tree, { suffix, isToKeep: inode !== undefined });
  return isKept ? stagingOf(tree.path, suffix) : null;
}

/** The size of the files that a restore has replaced, by their path; nothing if they are gone. */
export async function measureFormerPath({ place, suffix }: Staging): Promise<BackupStepResult> {
  const { path, dirs } = await fixedTreeOf(await resolveLinks(place.name));
  const present: string[] = [];
  for (const one of [
    asideOf({ kind: 'path', name: path }, suffix),
    ...dirs.map((dir) => stagingOf(dir, suffix)),
  ])
    if (await pathExists(one)) present.push(one);
  const sizes = new Map(await treeSizes(present));
  for (const one of present) {
    const facts = await fileFacts(one);
    if (facts?.kind === 'file') sizes.set(one, facts.sizeBytes);
  }
  return { sizes: Object.fromEntries(sizes) };
}

async function replaceableTree(
  context: Context,
  { place }: Pick<Staging, 'place'>,
  path: string,
): Promise<FixedTree> {
  requireOwnParent(context, place.name);
  const tree = await fixedTreeOf(path);
  if (tree.untouched.includes(path))
    throw backupFailure(
      `${place.name} can't be replaced, because the host mounts it read-only, or as a single file`,
      'mount it writable, or mount the directory around it; to leave it out, give the mount `x-backup: false`',
    );
  return tree;
}

/** A disk that is missing after a reboot must not look like one with nothing to undo. */
function markOf({ path, dirs }: FixedTree): string {
  return `entries:${sha256Hex(dirs.map((dir) => `/${relative(path, dir)}`).join('\0')).slice(0, 16)}`;
}

function requireSameMounts(tree: FixedTree, mark: string): void {
  if (markOf(tree) !== mark)
    throw backupFailure(
      `other disks are mounted at or below ${tree.path} than when its restore began`,
      'mount them as they were',
    );
}

/** The containers that mount the path or something in it, also through a link. */
async function usersOf({ engine: { containers } }: Context, path: string): Promise<ContainerInfo[]> {
  const users = new Set<ContainerInfo>();
  const all = containers
    .list()
    .flatMap((one) => containers.mounts(one.id).map((mount) => ({ one, mount })));
  for (const { one, mount } of all)
    if (
      mount.kind === 'bind' &&
      isWithin(path, await resolveLinks(mount.source).catch(() => mount.source))
    )
      users.add(one);
  return [...users];
}

async function requireStopped(context: Context, path: string): Promise<void> {
  const user = (await usersOf(context, path)).find(isUp);
  if (user !== undefined)
    throw backupFailure(
      `${path} is in use by ${user.name}`,
      'stop that container, and run the command again',
    );
}

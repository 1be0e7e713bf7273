import { chmodSync, closeSync, mkdirSync, openSync, realpathSync, writeFileSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { isWithin } from '../../base/absolute-path.ts';
import { assert } from '../../base/assert.ts';
import { AppError } from '../../base/app-error.ts';
import { cleanPath } from '../../base/clean-path.ts';
import { shellWord } from '../../base/shell-word.ts';
import { changeMode, makeDirAt, openAt, openFlags, openInside, resolve } from '../fd-ops.ts';
import { errorName } from '../libc.ts';
import { removeTree } from '../files.ts';
import { listMounts } from '../mount.ts';
import { isSymlinkSync, listDirSync, pathExistsSync, resolvedPath } from '../sync-files.ts';
import { measureTrees } from '../tree-size.ts';
import { markOf, noteLinks, notesFileOf, type PathUse, trustedExit } from './trusted-links.ts';

/**
 * The own directory of an application is `projects/NAME` in the daemon's directory. Pushes and deployers may mount
 * anything in it, so its containers can put links there. Every use of a path in it goes through `openHostPath`, which
 * only follows a link out of it if an admin has made that link (trusted-links.ts).
 */

/** From now on, only trusted links lead out of this directory. Only root can enter it. */
export function guardOwnDir(dir: string): void {
  if (pathExistsSync(markOf(dir)) && pathExistsSync(dir)) return;
  mkdirSync(dir, { recursive: true, mode: 0o755 });
  chmodSync(dirname(dir), 0o700);
  writeFileSync(markOf(dir), '', { flag: 'a', mode: 0o600, flush: true });
}

/** The guarded directory that has this path, or null. */
export function ownDirOf(path: string): string | null {
  const clean = cleanPath(path);
  // NOTE: the outermost one counts, because containers can make marks inside it.
  const candidates = [...clean.matchAll(/\/projects\/(?=([^/]+))/g)].map(
    (one) => `${clean.slice(0, one.index)}/projects/${one[1]}`,
  );
  return candidates.find((one) => pathExistsSync(markOf(one))) ?? null;
}

/**
 * A descriptor (O_PATH) of a path of the host; null if it does not exist. `creates`: a missing one becomes a
 * directory. The caller closes it. Errors: ENGINE_MOUNT_SOURCE if a link that is not trusted leads out of an own
 * directory.
 */
export function openHostPath(path: string, { creates = false } = {}): number | null {
  const dir = ownDirOf(path);
  if (dir === null) {
    if (creates && !pathExistsSync(path)) mkdirSync(path, { recursive: true, mode: 0o755 });
    return openIfThere(path);
  }
  const found = openInOwnDir(dir, cleanPath(path), creates);
  if (found !== 'outside') return found;
  throw new AppError({
    code: 'ENGINE_MOUNT_SOURCE',
    message: `${path} leads through a link out of the application's directory`,
    hint: 'remove the link; to use another disk, mount it at that place, or name its own path in the file',
  });
}

/** Notes the links that an admin has made, and returns the wanted paths that `openHostPath` is going to refuse. */
export function untrustedPaths(
  dir: string,
  use: PathUse & { readonly isToGuard: boolean },
): { path: string; isExposed: boolean }[] {
  if (!use.isToGuard && ownDirOf(dir) === null) return [];
  const leadsOut = (path: string): boolean => {
    const found = openInOwnDir(dir, path, false);
    if (typeof found === 'number') closeSync(found);
    return found === 'outside';
  };
  const exposed = noteLinks(dir, use, leadsOut);
  return use.wanted
    .filter(leadsOut)
    .map((path) => ({ path, isExposed: exposed.some((one) => one !== path && isWithin(one, path)) }));
}

/** The names of the applications that have a directory in `projects`. The files beside them have a dot. */
export function ownDirNames(parent: string): string[] {
  return listDirSync(parent).filter((name) => !name.includes('.'));
}

export async function measureOwnDir(dir: string): Promise<{ fileCount: number; sizeBytes: number }> {
  const { fileCount = 0, sizeBytes = 0 } = (await measureTrees([dir])).get(dir) ?? {};
  return { fileCount, sizeBytes };
}

/**
 * Deletes the directory with its guard. It follows no link. Errors: ENGINE_VOLUME_IN_USE if something is mounted in it,
 * because that would be emptied, too.
 */
export async function removeOwnDir(
  dir: string,
  mounts: readonly { readonly target: string }[] = listMounts(),
): Promise<void> {
  assert(/\/projects\/[^/.]+$/.test(dir), `${dir} is not the directory of an application`);
  const real = `${resolvedPath(dirname(dir)) ?? dirname(dir)}/${basename(dir)}`;
  const mounted = mounts.find(({ target }) => isWithin(real, target))?.target;
  if (mounted !== undefined)
    throw new AppError({
      code: 'ENGINE_VOLUME_IN_USE',
      message: `${dir} is not deleted, because a file system is mounted at ${mounted}`,
      hint: `unmount it first, which keeps its files: umount ${shellWord(mounted)}`,
    });
  for (const path of [dir, notesFileOf(dir), markOf(dir)]) await removeTree(path);
}

/** The path without links; one that does not exist stays as it is. Errors: those of `openHostPath`. */
export function resolveHostPath(path: string): string {
  const fd = openHostPath(path);
  if (fd === null) return path;
  try {
    return realpathSync(`/proc/self/fd/${fd}`);
  } finally {
    closeSync(fd);
  }
}

/** Opens a path in an own directory. `outside`: a link that is not trusted leads out of the directory. */
function openInOwnDir(dir: string, path: string, creates: boolean): number | null | 'outside' {
  const inside = openBelow(openIfThere(dir), path.slice(dir.length), creates);
  const exit = inside === 'outside' ? trustedExit(dir, path) : null;
  if (exit === null) return inside;
  // A missing target of a link may be a disk that is not mounted, so only a path below a link is created.
  const isMissing = !isSymlinkSync(exit.path) && !pathExistsSync(exit.target);
  if (creates && isMissing)
    return openBelow(openWithoutLinks(dirname(exit.target)), basename(exit.target), true);
  return openBelow(openWithoutLinks(exit.target), path.slice(exit.path.length), creates);
}

/** Opens `rest` below a descriptor, which it closes or returns. */
function openBelow(root: number | null, rest: string, creates: boolean): number | null | 'outside' {
  const names = rest.split('/').filter(Boolean);
  if (root === null || names.length === 0) return root;
  try {
    if (creates) makeDirsBeneath(root, names);
    return openBeneath(root, names);
  } catch (error) {
    if (errorName(error) !== 'EXDEV') throw error;
    return 'outside';
  } finally {
    closeSync(root);
  }
}

/** Opens a path without following links, because a container may have put one there since the path was resolved. */
function openWithoutLinks(path: string): number | null {
  const root = openSync('/', openFlags.path);
  try {
    return openInside(root, Buffer.from(`.${path}`), {
      flags: openFlags.path,
      resolve: resolve.beneath | resolve.noSymlinks,
    });
  } finally {
    closeSync(root);
  }
}

function openIfThere(path: string): number | null {
  try {
    return openSync(path, openFlags.path);
  } catch (error) {
    if (['ENOENT', 'ENOTDIR'].includes(errorName(error) ?? '')) return null;
    throw error;
  }
}

function openBeneath(root: number, names: readonly string[]): number | null {
  return openInside(root, Buffer.from(['.', ...names].join('/')), {
    flags: openFlags.path,
    resolve: resolve.beneath | resolve.noMagicLinks,
  });
}

function makeDirsBeneath(root: number, names: readonly string[]): void {
  for (const [index, name] of names.entries()) {
    const found = openBeneath(root, names.slice(0, index + 1));
    const parent = found === null ? openBeneath(root, names.slice(0, index)) : null;
    try {
      if (parent === null) continue;
      makeDirAt(parent, Buffer.from(name), 0o755);
      const made = openAt(parent, Buffer.from(name), openFlags.readOnly | openFlags.directory);
      // NOTE: the daemon's umask must not affect the container.
      changeMode(made, 0o755);
      closeSync(made);
    } catch (error) {
      // Another start has made it, or it is a link to nothing.
      if (errorName(error) !== 'EEXIST') throw error;
    } finally {
      for (const fd of [found, parent]) if (fd !== null) closeSync(fd);
    }
  }
}

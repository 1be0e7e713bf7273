import {
  chmodSync,
  closeSync,
  lstatSync,
  mkdirSync,
  openSync,
  realpathSync,
  writeFileSync,
} from 'node:fs';
import { dirname } from 'node:path';
import { AppError } from '../../base/app-error.ts';
import { cleanPath } from '../../base/clean-path.ts';
import { changeMode, makeDirAt, openAt, openFlags, openInside, resolve } from '../fd-ops.ts';
import { errorName } from '../libc.ts';
import { pathExistsSync } from '../sync-files.ts';

/**
 * The own directory of an application is `projects/NAME` in the daemon's directory. Pushes and deployers may mount
 * anything in it, so its containers can put links there. Every use of a path in it goes through `openHostPath`, which
 * follows no link out of it.
 */

/** A file beside the directory, where no container can reach it. */
function markOf(dir: string): string {
  return `${dir}.guarded`;
}

/** From now on, no link leads out of this directory. Only root can enter it. */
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
 * directory. The caller closes it. Errors: ENGINE_MOUNT_SOURCE if a link leads out of an own directory.
 */
export function openHostPath(path: string, { creates = false } = {}): number | null {
  const dir = ownDirOf(path);
  if (dir === null) {
    if (creates && !pathExistsSync(path)) mkdirSync(path, { recursive: true, mode: 0o755 });
    return openIfThere(path);
  }
  const names = cleanPath(path).slice(dir.length).split('/').filter(Boolean);
  const isLinked = names[0] !== undefined && isLinkOfAdmin(dir, names[0]);
  const root = openIfThere(isLinked ? `${dir}/${names.shift()}` : dir);
  if (root === null || names.length === 0) return root;
  try {
    if (creates) makeDirsBeneath(root, names);
    return openBeneath(root, names);
  } catch (error) {
    if (errorName(error) !== 'EXDEV') throw error;
    throw new AppError({
      code: 'ENGINE_MOUNT_SOURCE',
      message: `${path} leads through a link out of the application's directory`,
      hint: 'remove the link; to use another disk, mount it at that place, or name its own path in the file',
    });
  } finally {
    closeSync(root);
  }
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

/** A link at the top that is older than the guard was not made by a container. Nobody can set that time. */
function isLinkOfAdmin(dir: string, name: string): boolean {
  const entry = lstatSync(`${dir}/${name}`, { throwIfNoEntry: false });
  return entry?.isSymbolicLink() === true && entry.ctimeMs < lstatSync(markOf(dir)).mtimeMs;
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

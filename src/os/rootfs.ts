import { closeSync, constants, fstatSync, openSync, readlinkSync, readSync, statSync } from 'node:fs';
import { posix } from 'node:path';
import {
  changeMode,
  closeFd,
  makeDirAt,
  openAt,
  openFlags,
  openInside,
  removeAt,
  resolve,
} from './fd-ops.ts';
import { errorName } from './libc.ts';

/**
 * Access to paths in a container's file system, which come from an image or a program in the container. Every
 * step is relative to a descriptor of the root and uses openat2, so no symlink leads to the host. Source:
 * CVE-2026-47766, CVE-2025-52565.
 */
export type Rootfs = { readonly fd: number; readonly path: string };

const fileBytesMax = 4 * 1024 * 1024;

export function openRootfs(path: string): Rootfs {
  const fd = openSync(path, constants.O_RDONLY | constants.O_DIRECTORY | constants.O_NOFOLLOW);
  return { fd, path: readlinkSync(`/proc/self/fd/${fd}`) };
}

export function closeRootfs(root: Rootfs): void {
  closeSync(root.fd);
}

/**
 * The content of a regular file; '' if there is none, or if it is larger than `fileBytesMax`. Follows
 * symlinks within the root.
 * NOTE: opening a device can have side effects (a watchdog starts, a tape rewinds), so the type is checked
 * before anything is opened.
 */
export function readTextInside(root: Rootfs, path: string): string {
  const found = openPath(root, path, openFlags.path);
  if (found === null) return '';
  try {
    if (!statSync(`/proc/self/fd/${found}`).isFile()) return '';
    return readBounded(`/proc/self/fd/${found}`);
  } finally {
    closeFd(found);
  }
}

/** The first bytes of an executable file, as many as the kernel reads for `#!`; null if there is no such file. */
export function programHeadInside(root: Rootfs, path: string): string | null {
  const found = openPath(root, path, openFlags.path);
  if (found === null) return null;
  try {
    const facts = fstatSync(found);
    if (!facts.isFile() || (facts.mode & 0o111) === 0) return null;
    const fd = openSync(`/proc/self/fd/${found}`, constants.O_RDONLY | constants.O_NONBLOCK);
    try {
      const bytes = Buffer.alloc(256);
      return bytes.toString('latin1', 0, readSync(fd, bytes));
    } finally {
      closeSync(fd);
    }
  } finally {
    closeFd(found);
  }
}

/** A file may grow while it is read, so the limit applies to what is read, not to the file's size. */
function readBounded(path: string): string {
  const fd = openSync(path, constants.O_RDONLY);
  try {
    const bytes = Buffer.allocUnsafe(Math.min(fileBytesMax, fstatSync(fd).size) + 1);
    let length = 0;
    for (let count = -1; count !== 0 && length < bytes.length; length += count)
      count = readSync(fd, bytes, length, bytes.length - length, null);
    return length === bytes.length ? '' : bytes.toString('utf8', 0, length);
  } finally {
    closeSync(fd);
  }
}

/**
 * Makes `path` a real directory in the root, replacing a symlink or a file. For /dev, /proc, /sys and /etc,
 * on which the runtime mounts.
 */
export function forceRealDir(root: Rootfs, name: string): void {
  const bytes = Buffer.from(name);
  try {
    const fd = openInside(root.fd, bytes, {
      flags: openFlags.path | openFlags.directory,
      resolve: resolve.inRoot | resolve.noSymlinks,
    });
    if (fd !== null) return closeFd(fd);
  } catch (error) {
    if (errorName(error) !== 'ELOOP' && errorName(error) !== 'ENOTDIR') throw error;
    removeAt(root.fd, bytes, 'file');
  }
  makeDirAt(root.fd, bytes, 0o755);
}

/**
 * Removes a symlink whose target does not exist in the root, such as /etc/resolv.conf in images of complete
 * systems. `dir` is a real directory.
 */
export function removeDeadLink(root: Rootfs, dir: string, name: string): void {
  if (leadsSomewhere(root, `${dir}/${name}`)) return;
  const at = openInside(root.fd, Buffer.from(dir), {
    flags: openFlags.path | openFlags.directory,
    resolve: resolve.inRoot | resolve.noSymlinks,
  });
  if (at === null) return;
  try {
    removeAt(at, Buffer.from(name), 'file');
  } catch (error) {
    if (errorName(error) !== 'ENOENT') throw error;
  } finally {
    closeFd(at);
  }
}

function leadsSomewhere(root: Rootfs, path: string): boolean {
  try {
    const fd = openPath(root, path, openFlags.path);
    if (fd !== null) closeFd(fd);
    return fd !== null;
  } catch (error) {
    if (errorName(error) === 'ELOOP' || errorName(error) === 'ENOTDIR') return false;
    throw error;
  }
}

/**
 * If a link without a target is on the path: the path with the link's text in its place; otherwise null. `base` is
 * where the root is mounted in the container, because absolute links start at the container's root.
 */
export function behindDeadLink(root: Rootfs, path: string, base: string = ''): string | null {
  if (leadsSomewhere(root, path)) return null;
  const parts = path.split('/').filter((part) => part !== '');
  const missing = parts.findIndex(
    (_, index) => !leadsSomewhere(root, parts.slice(0, index + 1).join('/')),
  );
  const above = parts.slice(0, missing).join('/');
  const dir = openDirInside(root, above);
  if (dir === null) return null;
  try {
    const text = readlinkSync(`/proc/self/fd/${dir}/${parts[missing]}`);
    const from = text.startsWith('/') ? '/' : `${base}${pathOf(root, above, dir)}`;
    return posix.resolve(from, text, ...parts.slice(missing + 1));
  } catch (error) {
    if (errorName(error) === 'ENOENT' || errorName(error) === 'EINVAL') return null;
    throw error;
  } finally {
    closeFd(dir);
  }
}

/** The most links that Linux follows in one path. */
export const linksMax = 40;

/** The reason why a target can't be used: the caller adds the context. */
export class TargetError extends Error {}

/** The target is a file and the source a directory, or vice versa. */
export class TargetKindError extends TargetError {
  readonly isDirectory: boolean;

  constructor(path: string, isDirectory: boolean) {
    super(
      `${JSON.stringify(path)} is ${isDirectory ? 'a directory, but a file is needed' : 'not a directory'}`,
    );
    this.isDirectory = isDirectory;
  }
}

/**
 * Finds or creates the target of a mount, and returns its path with all symlinks resolved inside the root.
 * `kind` is the type of the mount's source, since files can't be mounted on directories and vice versa.
 */
export function ensureTarget(root: Rootfs, path: string, kind: 'dir' | 'file'): string {
  const parts = path.split('/').filter((part) => part !== '');
  const there = placeThere(root, parts.join('/'), kind);
  if (there !== null) return there;
  for (let count = 1; count <= parts.length; count += 1) {
    const prefix = parts.slice(0, count).join('/');
    const isLast = count === parts.length;
    const found = openPath(root, prefix, openFlags.path);
    if (found !== null) {
      const isDir = statSync(`/proc/self/fd/${found}`).isDirectory();
      closeFd(found);
      if (isLast && isDir !== (kind === 'dir')) throw new TargetKindError(`/${prefix}`, isDir);
      if (!isLast && !isDir) throw new TargetError(`${JSON.stringify(`/${prefix}`)} is not a directory`);
      continue;
    }
    makeInside(root, parts.slice(0, count - 1).join('/'), parts[count - 1] ?? '', isLast ? kind : 'dir');
  }
  return realPath(root, parts.join('/'));
}

/**
 * The fast path if the target exists and has the right type; otherwise null, and the slow path finds the
 * reason.
 */
function placeThere(root: Rootfs, path: string, kind: 'dir' | 'file'): string | null {
  let fd: number | null;
  try {
    fd = openPath(root, path, openFlags.path);
  } catch (error) {
    if (errorName(error) === 'ENOTDIR') return null;
    throw error;
  }
  if (fd === null) return null;
  try {
    return statSync(`/proc/self/fd/${fd}`).isDirectory() === (kind === 'dir')
      ? pathOf(root, path, fd)
      : null;
  } finally {
    closeFd(fd);
  }
}

function makeInside(root: Rootfs, parent: string, name: string, kind: 'dir' | 'file'): void {
  const dir = openPath(root, parent === '' ? '.' : parent, openFlags.readOnly | openFlags.directory);
  if (dir === null) throw new TargetError(`${JSON.stringify(`/${parent}`)} went away`);
  try {
    const bytes = Buffer.from(name);
    if (kind === 'dir') makeDirAt(dir, bytes, 0o755);
    const fd =
      kind === 'dir'
        ? openAt(dir, bytes, openFlags.readOnly | openFlags.directory)
        : openAt(dir, bytes, openFlags.writeOnly | openFlags.create | openFlags.exclusive, 0o755);
    // NOTE: the daemon's umask must not affect the container.
    changeMode(fd, kind === 'dir' ? 0o755 : 0o644);
    closeFd(fd);
  } catch (error) {
    // A dangling symlink looks as if nothing existed.
    if (errorName(error) === 'EEXIST')
      throw new TargetError(
        `${JSON.stringify(`/${parent === '' ? '' : `${parent}/`}${name}`)} is a link that leads nowhere`,
      );
    throw error;
  } finally {
    closeFd(dir);
  }
}

/** The path with all symlinks resolved inside the root, as the container sees it; '/' for the root. */
export function realPath(root: Rootfs, path: string): string {
  const fd = openPath(root, path === '' ? '.' : path, openFlags.path);
  if (fd === null) throw new TargetError(`${JSON.stringify(`/${path}`)} does not exist`);
  try {
    return pathOf(root, path, fd);
  } finally {
    closeFd(fd);
  }
}

function pathOf(root: Rootfs, path: string, fd: number): string {
  const host = readlinkSync(`/proc/self/fd/${fd}`);
  if (host === root.path) return '/';
  if (!host.startsWith(`${root.path}/`))
    throw new TargetError(`${JSON.stringify(`/${path}`)} is outside the container`);
  return host.slice(root.path.length);
}

/**
 * A descriptor (O_PATH) of the entry inside the root, and its type; null if it does not exist. The caller
 * closes it.
 */
export function openEntryInside(
  root: Rootfs,
  path: string,
): { readonly fd: number; readonly isDirectory: boolean } | null {
  const fd = openPath(root, path, openFlags.path);
  return fd === null ? null : { fd, isDirectory: statSync(`/proc/self/fd/${fd}`).isDirectory() };
}

/** Where a directory inside a root is on the host at this moment; null if it does not exist. */
export function dirPathInside(rootPath: string, path: string): string | null {
  const root = openRootfs(rootPath);
  let fd: number | null = null;
  try {
    fd = openDirInside(root, path);
    return fd === null ? null : readlinkSync(`/proc/self/fd/${fd}`);
  } finally {
    if (fd !== null) closeSync(fd);
    closeRootfs(root);
  }
}

/** A descriptor of a directory inside the root; null if it does not exist. The caller closes it. */
export function openDirInside(root: Rootfs, path: string): number | null {
  try {
    return openPath(root, path, openFlags.readOnly | openFlags.directory);
  } catch (error) {
    if (errorName(error) === 'ENOTDIR') return null;
    throw error;
  }
}

function openPath(root: Rootfs, path: string, flags: number): number | null {
  const relative = path.replace(/^\/+/, '');
  return openInside(root.fd, Buffer.from(relative === '' ? '.' : relative), {
    flags,
    resolve: resolve.inRoot | resolve.noMagicLinks,
  });
}

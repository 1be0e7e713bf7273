import {
  accessSync,
  appendFileSync,
  chmodSync,
  chownSync,
  closeSync,
  constants,
  existsSync,
  linkSync,
  lstatSync,
  mkdirSync,
  openSync,
  readFileSync,
  readdirSync,
  readlinkSync,
  realpathSync,
  renameSync,
  rmSync,
  rmdirSync,
  statSync,
  statfsSync,
  symlinkSync,
  truncateSync,
  unlinkSync,
  utimesSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { dirname } from 'node:path';
import { errorName } from './libc.ts';

/**
 * Synchronous access to small files, without the thread pool and without waiting for the disk, to start
 * containers fast. The files survive a crash of this process, but not of the machine; files.ts has functions
 * for both.
 */
export function replaceFileSync(path: string, content: Uint8Array | string, mode: number = 0o600): void {
  const temporary = `${path}.new`;
  writeFileSync(temporary, content, { mode });
  renameSync(temporary, path);
}

/**
 * Like `replaceFileSync`, for content that doesn't matter after a reboot. NOTE: ext4 writes a file that replaces
 * another one to disk immediately, which takes 1 ms, so the other one is removed first. If this process is killed in
 * between, only `PATH.new` exists.
 */
export function replaceVolatileSync(path: string, content: string): void {
  const temporary = `${path}.new`;
  writeFileSync(temporary, content, { mode: 0o600 });
  rmSync(path, { force: true });
  renameSync(temporary, path);
}

/**
 * Like `replaceFileSync`, for a file that nobody reads yet: a crash of this process may leave it empty or
 * truncated.
 */
export function writeFresh(path: string, content: Uint8Array | string, mode: number = 0o600): void {
  writeFileSync(path, content, { mode });
}

/** `mode` is for a new file. */
export function appendTextSync(path: string, content: string, mode: number = 0o666): void {
  appendFileSync(path, content, { mode });
}

/** Overwrites the content and keeps the inode, because the file is mounted elsewhere. */
export function rewriteInPlace(path: string, content: Uint8Array): void {
  const fd = openSync(path, constants.O_WRONLY | constants.O_NOFOLLOW);
  try {
    truncateSync(path, 0);
    let done = 0;
    while (done < content.length) done += writeSync(fd, content, done, content.length - done);
  } finally {
    closeSync(fd);
  }
}

export function readTextSync(path: string): string | null {
  return orNull(() => readFileSync(path, 'utf8'));
}

export function readBytesSync(path: string): Uint8Array | null {
  return orNull(() => readFileSync(path));
}

export function makeDirSync(path: string, mode: number = 0o700): void {
  mkdirSync(path, { recursive: true, mode });
}

/**
 * Creates a directory with exactly this mode, regardless of the umask; also sets the mode of an existing one.
 */
export function makeDirExact(
  path: string,
  mode: number,
  owner: { readonly uid: number; readonly gid: number } | null = null,
): void {
  mkdirSync(path, { recursive: true, mode });
  const facts = statSync(path);
  if (owner !== null && (facts.uid !== owner.uid || facts.gid !== owner.gid))
    chownSync(path, owner.uid, owner.gid);
  if ((facts.mode & 0o7777) !== mode) chmodSync(path, mode);
}

/** Does not follow a symlink; null if the path does not exist. */
export function ownerAndMode(
  path: string,
): { readonly mode: number; readonly uid: number; readonly gid: number } | null {
  const facts = lstatSync(path, { throwIfNoEntry: false });
  return facts === undefined ? null : { mode: facts.mode & 0o7777, uid: facts.uid, gid: facts.gid };
}

/** Creates an empty directory or file as a mount point. */
export function makeMountPoint(path: string, kind: 'dir' | 'file'): void {
  if (kind === 'dir') mkdirSync(path, { mode: 0o700 });
  else
    closeSync(
      openSync(
        path,
        constants.O_WRONLY | constants.O_CREAT | constants.O_EXCL | constants.O_NOFOLLOW,
        0o600,
      ),
    );
}

/**
 * Removes a mount point created by `makeMountPoint`, if it exists; fails if the directory is not empty or
 * something is still mounted.
 */
export function removeMountPoint(path: string): void {
  const facts = lstatSync(path, { throwIfNoEntry: false });
  if (facts === undefined) return;
  if (facts.isDirectory()) rmdirSync(path);
  else unlinkSync(path);
}

/** Returns whether the directory was empty or missing. */
export function removeEmptyDirSync(path: string): boolean {
  try {
    rmdirSync(path);
    return true;
  } catch (error) {
    const name = errorName(error);
    if (name === 'ENOENT') return true;
    if (name === 'ENOTEMPTY') return false;
    throw error;
  }
}

export function removeTreeSync(path: string): void {
  rmSync(path, { recursive: true, force: true });
}

/** Sets the modification time to now. */
export function touchFileSync(path: string): void {
  const now = new Date();
  utimesSync(path, now, now);
}

export function listDirSync(dir: string): string[] {
  return (orNull(() => readdirSync(dir)) ?? []).sort();
}

export function pathExistsSync(path: string): boolean {
  return existsSync(path);
}

export type FileStat = {
  readonly isDirectory: boolean;
  readonly isFile: boolean;
  readonly sizeBytes: number;
  readonly inode: number;
  readonly modifiedMs: number;
};

/** Follows symlinks; null if there is nothing. */
export function statFileSync(path: string): FileStat | null {
  const facts = statSync(path, { throwIfNoEntry: false });
  return facts === undefined
    ? null
    : {
        isDirectory: facts.isDirectory(),
        isFile: facts.isFile(),
        sizeBytes: facts.size,
        inode: facts.ino,
        modifiedMs: facts.mtimeMs,
      };
}

/** Creates a hard link, replacing an existing file. */
export function linkFileSync(source: string, target: string): void {
  orNull(() => unlinkSync(target));
  linkSync(source, target);
}

export function makeSymlinkSync(target: string, path: string): void {
  symlinkSync(target, path);
}

export function isSymlinkSync(path: string): boolean {
  return lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() === true;
}

export function renamePathSync(source: string, target: string): void {
  renameSync(source, target);
}

export function setOwnerAndMode(
  path: string,
  owner: { readonly uid: number; readonly gid: number },
  mode: number,
): void {
  chownSync(path, owner.uid, owner.gid);
  chmodSync(path, mode);
}

/** The path with all symlinks resolved; null if it does not exist. */
export function resolvedPath(path: string): string | null {
  return orNull(() => realpathSync(path));
}

/** Where a link leads if nothing is there yet; for other missing paths, the path itself. */
export function endOfLinks(path: string): string {
  let end = path;
  for (let links = 0; links < linksMax; links += 1) {
    const at = end;
    const target = orNull(() => (lstatSync(at).isSymbolicLink() ? readlinkSync(at) : null));
    if (target === null) return end;
    end = target.startsWith('/') ? target : `${resolvedPath(dirname(end)) ?? dirname(end)}/${target}`;
  }
  return end;
}

/** The limit of Linux. */
const linksMax = 40;
const tmpfsMagic = 0x01021994;

/** Whether the path is on a tmpfs. */
export function isOnTmpfs(path: string): boolean {
  return statfsSync(path).type === tmpfsMagic;
}

export function hasFreeSpace(path: string): boolean {
  return statfsSync(path).bavail > 0;
}

function orNull<T>(read: () => T): T | null {
  try {
    return read();
  } catch (error) {
    if (errorName(error) === 'ENOENT' || errorName(error) === 'ENOTDIR') return null;
    throw error;
  }
}

export function isWritable(path: string): boolean {
  try {
    accessSync(path, constants.W_OK);
    return true;
  } catch {
    return false;
  }
}

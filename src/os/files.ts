import { randomBytes } from 'node:crypto';
import { constants, type Stats } from 'node:fs';
import {
  access,
  chmod,
  lstat,
  mkdir,
  open,
  opendir,
  readdir,
  readFile,
  realpath,
  rename,
  rm,
  stat,
  statfs,
  unlink,
} from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { decodeSaved } from '../base/saved-text.ts';
import { countDeadBytes } from './dead-buffers.ts';
import { errorName } from './libc.ts';
import { run } from './spawn.ts';

/**
 * Asynchronous file access for the engine. After a crash, a durably written file is complete or does not
 * exist. Readers see either the old or the new content, never a mixture.
 */
export async function writeFileDurable(
  path: string,
  content: Uint8Array | string,
  mode: number = 0o600,
): Promise<void> {
  await writeFileWhole(path, content, mode);
  await syncDir(dirname(path));
}

/** Like writeFileDurable, but after a crash of the machine, the file may have its old content. */
export async function writeFileWhole(
  path: string,
  content: Uint8Array | string | readonly string[],
  mode: number = 0o600,
): Promise<void> {
  const temporary = join(dirname(path), `.${basename(path)}.${randomBytes(6).toString('hex')}.tmp`);
  try {
    const file = await open(temporary, 'wx', mode);
    try {
      await file.writeFile(content);
      // NOTE: the process's umask applies to the mode of open().
      await file.chmod(mode);
      await file.datasync();
    } finally {
      await file.close();
    }
    await rename(temporary, path);
  } catch (error) {
    await rm(temporary, { force: true });
    throw error;
  }
}

/** Writes over the beginning of a file, or creates it. That also works on a full disk, once the file exists. */
export async function overwriteDurable(path: string, content: string): Promise<void> {
  await using file = await open(path, constants.O_WRONLY | constants.O_CREAT, 0o600);
  await file.write(content, 0);
  await file.datasync();
}

/** Makes the content of a file durable. */
export async function syncFile(path: string): Promise<void> {
  const handle = await open(path, constants.O_RDONLY);
  try {
    await handle.datasync();
  } finally {
    await handle.close();
  }
}

/** Makes created, renamed and removed files in `dir` durable. */
export async function syncDir(dir: string): Promise<void> {
  const handle = await open(dir, constants.O_RDONLY | constants.O_DIRECTORY);
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}

/** Renames a file durably. */
export async function renameDurable(source: string, target: string): Promise<void> {
  await rename(source, target);
  await syncDir(dirname(target));
  if (dirname(source) !== dirname(target)) await syncDir(dirname(source));
}

export async function renamePath(source: string, target: string): Promise<void> {
  await rename(source, target);
}

/** Creates the directory and missing parent directories. */
export async function ensureDir(dir: string, mode: number = 0o700): Promise<void> {
  await mkdir(dir, { recursive: true, mode });
}

export async function setMode(path: string, mode: number): Promise<void> {
  await chmod(path, mode);
}

export async function readFileIfThere(path: string): Promise<Buffer | null> {
  return await orNull(readFile(path), ['ENOENT', 'ENOTDIR']);
}

export async function readTextIfThere(path: string): Promise<string | null> {
  return await orNull(readFile(path, 'utf8'), ['ENOENT', 'ENOTDIR']);
}

/** For a file that a user has written, with any editor. */
export async function readSavedIfThere(path: string): Promise<string | null> {
  const bytes = await readFileIfThere(path);
  return bytes === null ? null : decodeSaved(bytes);
}

export type FileKind = 'file' | 'dir' | 'symlink' | 'other';
export type FileFacts = {
  readonly kind: FileKind;
  readonly sizeBytes: number;
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
  readonly modifiedMs: number;
};

/** The properties of the entry itself, without following a symlink; null if it does not exist. */
export async function fileFacts(path: string): Promise<FileFacts | null> {
  const found = await orNull(lstat(path), ['ENOENT', 'ENOTDIR']);
  if (found === null) return null;
  return {
    kind: kindOf(found),
    sizeBytes: found.size,
    mode: found.mode & 0o7777,
    uid: found.uid,
    gid: found.gid,
    modifiedMs: found.mtimeMs,
  };
}

function kindOf(entry: Pick<Stats, 'isFile' | 'isDirectory' | 'isSymbolicLink'>): FileKind {
  if (entry.isFile()) return 'file';
  if (entry.isDirectory()) return 'dir';
  return entry.isSymbolicLink() ? 'symlink' : 'other';
}

export async function pathExists(path: string): Promise<boolean> {
  return (await orNull(stat(path), ['ENOENT', 'ENOTDIR'])) !== null;
}

/** Whether a directory is on a file system that is mounted read-only. */
export function isReadOnly(dir: string): Promise<boolean> {
  return access(dir, constants.W_OK).then(
    () => false,
    (error: unknown) => errorName(error) === 'EROFS',
  );
}

/** The names in the directory, sorted; empty if it does not exist. */
export async function listDir(dir: string): Promise<string[]> {
  return ((await orNull(readdir(dir), ['ENOENT'])) ?? []).sort();
}

const namesAtOnce = 1000;

/**
 * The names in a directory, not sorted, with one character for each byte (latin1). Other work continues meanwhile,
 * however many there are. Errors: ENOENT.
 */
export async function rawNames(dir: Buffer): Promise<string[]> {
  const names: string[] = [];
  for await (const { name } of await opendir(dir, { encoding: 'latin1', bufferSize: namesAtOnce }))
    names.push(name);
  return names;
}

/** All paths below `dir`, parents first, sorted by name. Does not follow symlinks. */
export async function* walkDir(
  dir: string,
): AsyncGenerator<{ readonly path: string; readonly kind: FileKind }> {
  const entries = await readdir(dir, { withFileTypes: true });
  for (const entry of entries.sort((a, b) => (a.name < b.name ? -1 : 1))) {
    const path = join(dir, entry.name);
    const kind = kindOf(entry);
    yield { path, kind };
    if (kind === 'dir') yield* walkDir(path);
  }
}

/**
 * Removes a file or a directory tree, if it exists. Symlinks are removed, not followed. NOTE: a container can
 * nest directories deeper than a path can name. The program `rm` removes them from inside.
 */
export async function removeTree(path: string): Promise<void> {
  try {
    await rm(path, { recursive: true, force: true, maxRetries: 2 });
  } catch (error) {
    if (errorName(error) !== 'ENAMETOOLONG') throw error;
    const { code, stderr } = await run(['rm', '-rf', '--', path]);
    if (code !== 0) throw new Error(`rm ${path}: ${stderr.slice(0, 200).trim()}`, { cause: error });
  }
}

export async function removeFile(path: string): Promise<void> {
  await orNull(unlink(path), ['ENOENT', 'ENOTDIR']);
}

export async function freeBytes(dir: string): Promise<number> {
  return (await diskSpace(dir)).freeBytes;
}

export async function diskSpace(
  dir: string,
): Promise<Readonly<Record<'freeBytes' | 'sizeBytes' | 'freeInodes' | 'inodes', number>>> {
  const { bavail, blocks, bsize, ffree, files } = await statfs(dir);
  return { freeBytes: bavail * bsize, sizeBytes: blocks * bsize, freeInodes: ffree, inodes: files };
}

/** A file that is only appended to. `size` is the number of bytes written. */
export type GrowingFile = {
  readonly path: string;
  readonly sizeBytes: () => number;
  readonly write: (chunk: Uint8Array) => Promise<void>;
  readonly truncate: (sizeBytes: number) => Promise<void>;
  readonly sync: () => Promise<void>;
  readonly close: () => Promise<void>;
};

export async function openGrowing(path: string, mode: number = 0o600): Promise<GrowingFile> {
  const handle = await open(path, constants.O_RDWR | constants.O_CREAT, mode);
  let end = (await handle.stat()).size;
  return {
    path,
    sizeBytes: () => end,
    write: async (chunk) => {
      let done = 0;
      while (done < chunk.length) {
        const { bytesWritten } = await handle.write(chunk, done, chunk.length - done, end);
        done += bytesWritten;
        end += bytesWritten;
      }
      countDeadBytes(chunk.length);
    },
    truncate: async (sizeBytes) => {
      await handle.truncate(sizeBytes);
      end = sizeBytes;
    },
    sync: async () => {
      await handle.datasync();
    },
    close: async () => {
      await handle.close();
    },
  };
}

/** The first bytes of a file; fewer if it is shorter. */
export async function readBeginning(path: string, sizeBytes: number): Promise<Uint8Array> {
  const handle = await open(path, constants.O_RDONLY);
  try {
    const { bytesRead, buffer } = await handle.read(Buffer.alloc(sizeBytes), 0, sizeBytes, 0);
    return buffer.subarray(0, bytesRead);
  } finally {
    await handle.close();
  }
}

const pieceBytes = 1024 * 1024;

/** Reads `sizeBytes` bytes of a file, starting at `offset`. */
export async function* readPieces(
  path: string,
  range: { readonly offset: number; readonly sizeBytes: number },
): AsyncGenerator<Uint8Array, void, undefined> {
  const handle = await open(path, constants.O_RDONLY);
  try {
    for (let done = 0; done < range.sizeBytes;) {
      // NOTE: a new buffer each time, because a socket may still be using the previous one.
      const buffer = Buffer.allocUnsafeSlow(Math.min(pieceBytes, range.sizeBytes - done));
      const { bytesRead } = await handle.read(buffer, 0, buffer.length, range.offset + done);
      if (bytesRead === 0) throw Object.assign(new Error(`${path} ends early`), { code: 'EIO' });
      yield buffer.subarray(0, bytesRead);
      done += bytesRead;
      countDeadBytes(bytesRead);
    }
  } finally {
    await handle.close();
  }
}

/** Copies a part of a file durably. */
export async function copyRange(
  source: string,
  range: { readonly offset: number; readonly sizeBytes: number },
  target: string,
): Promise<void> {
  const file = await openGrowing(target);
  try {
    for await (const piece of readPieces(source, range)) await file.write(piece);
    await file.sync();
  } finally {
    await file.close();
  }
}

async function orNull<T>(operation: Promise<T>, absent: readonly string[]): Promise<T | null> {
  try {
    return await operation;
  } catch (error) {
    if (absent.includes(errorName(error) ?? '')) return null;
    throw error;
  }
}

const resolving = new Map<string, Promise<string>>();

/** Resolves symlinks, if it can. Callers share an attempt, so that a dead NFS mount blocks only one thread. */
export function realPathOrSame(path: string): Promise<string> {
  const attempt =
    resolving.get(path) ??
    realpath(path)
      .catch(() => path)
      .finally(() => resolving.delete(path));
  resolving.set(path, attempt);
  return attempt;
}

export async function deviceOf(path: string): Promise<number> {
  return (await stat(path)).dev;
}

import {
  chmodSync,
  closeSync,
  fchmodSync,
  fchownSync,
  fstatSync,
  lstatSync,
  openSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  readSync,
  type Stats,
  writeFileSync,
} from 'node:fs';
import { basename, dirname } from 'node:path';
import { limits } from '../../base/limits.ts';
import {
  makeDirAt,
  makeSymlinkAt,
  openAt,
  openFlags,
  openInside,
  removeAt,
  resolve,
  startSync,
} from '../fd-ops.ts';
import { errorName } from '../libc.ts';
import { openHostPath } from './own-dir.ts';
import { type ProjectEntry, sha256OfFile } from './project-entries.ts';

/** `digest` reads a file. A socket, a device and a file that is too large to have been sent have none. */
export type FoundEntry = Pick<ProjectEntry, 'kind' | 'mode' | 'uid' | 'gid'> & {
  readonly modifiedMs: number;
  /** When its content, name or mode was last changed. Unlike `modifiedMs`, no program can set this back. */
  readonly changedMs: number;
  readonly sizeBytes: number;
  readonly digest: () => string;
};

/** The bytes of a file, or the path of a file that has them. */
export type Content = Uint8Array | string;

/**
 * A mounted path of the host that gets files of a project while containers may change it. No link in it is followed.
 * Names are relative to it, and the empty name is the path itself. Errors: those of `openHostPath` and of the system.
 */
export class FilledPath {
  readonly #path: string;

  constructor(path: string) {
    this.#path = path;
  }

  /** null: there is no such entry. */
  entry(name: string): FoundEntry | null {
    const facts = this.#using(name, (fd) => fstatSync(fd));
    if (facts === null) return null;
    const kind = facts.isDirectory() ? 'dir' : facts.isSymbolicLink() ? 'link' : 'file';
    const digest = (): string | null =>
      kind === 'link'
        ? this.#inParent(name, (dir, own) => readlinkSync(at(dir, own)))
        : this.#using(name, (fd) => (isReadable(fstatSync(fd)) ? sha256OfFile(at(fd)) : ''));
    const { mode, uid, gid, mtimeMs } = facts;
    return {
      kind,
      mode,
      uid,
      gid,
      sizeBytes: facts.size,
      modifiedMs: Math.floor(mtimeMs),
      changedMs: Math.floor(facts.ctimeMs),
      digest: () => digest() ?? '',
    };
  }

  /** null: it is no file. */
  read(name: string): Uint8Array | null {
    return this.#using(name, (fd) => (isReadable(fstatSync(fd)) ? readFileSync(at(fd)) : null));
  }

  /** The names in a directory; null for anything else. */
  names(name: string = ''): string[] | null {
    return this.#using(name, (fd) => (fstatSync(fd).isDirectory() ? readdirSync(at(fd)) : null));
  }

  /** Gives the path itself the owner and the mode of an entry. */
  setOwner(entry: ProjectEntry): void {
    this.#using('', (fd) => using(openSync(at(fd), 'r'), (opened) => setOwnerOf(opened, entry)));
  }

  /** Sets the x bits of a file for those who may read it, or clears them. */
  setExecutable(name: string, isExecutable: boolean): void {
    this.#using(name, (fd) => {
      const facts = fstatSync(fd);
      const mode = facts.mode & 0o777;
      if (facts.isFile())
        chmodSync(at(fd), isExecutable ? mode | 0o100 | ((mode & 0o044) >> 2) : mode & 0o666);
    });
  }

  /**
   * A file that exists keeps its owner and its inode, because containers may mount that. Returns false if something
   * is in the way: a directory with entries, or a link or a file in place of a parent.
   */
  write(entry: ProjectEntry, content: Content): boolean {
    const isRewritten = this.#using(entry.name, (fd) => {
      const facts = fstatSync(fd);
      if (entry.kind !== 'file' || !facts.isFile()) return entry.kind === 'dir' && facts.isDirectory();
      using(openSync(at(fd), 'w'), (file) => writeContent(file, content));
      return true;
    });
    if (isRewritten === true) return true;
    if (entry.name === '') closeIfOpen(openHostPath(dirname(this.#path), { creates: true }));
    // NOTE: a mount would follow a link in place of the path itself.
    if ((entry.name === '' && entry.kind === 'link') || !this.remove(entry.name)) return false;
    return (
      this.#inParent(entry.name, (dir, own) => create(dir, Buffer.from(own), entry, content)) ?? false
    );
  }

  /** Returns false for a directory that has entries. */
  remove(name: string): boolean {
    try {
      this.#inParent(name, (dir, own) => {
        const facts = lstatSync(at(dir, own), { throwIfNoEntry: false });
        if (facts !== undefined) removeAt(dir, Buffer.from(own), facts.isDirectory() ? 'dir' : 'file');
      });
      return true;
    } catch (error) {
      if (['ENOTEMPTY', 'EBUSY'].includes(errorName(error) ?? '')) return false;
      throw error;
    }
  }

  /** Waits until all that was written is on the disk. */
  async sync(): Promise<void> {
    const fd = this.#using('', (own) => openSync(at(own), 'r'));
    if (fd !== null) await startSync(fd).finally(() => closeSync(fd));
  }

  #inParent<T>(name: string, use: (dir: number, own: string) => T): T | null {
    if (name === '')
      return using(openHostPath(dirname(this.#path)), (dir) => use(dir, basename(this.#path)));
    const parent = name.includes('/') ? dirname(name) : '';
    return this.#using(parent, (dir) =>
      fstatSync(dir).isDirectory() ? use(dir, basename(name)) : null,
    );
  }

  #using<T>(name: string, use: (fd: number) => T): T | null {
    return using(openHostPath(this.#path), (top) =>
      name === '' ? use(top) : using(openBelow(top, name), use),
    );
  }
}

function openBelow(top: number, name: string): number | null {
  try {
    return openInside(top, Buffer.from(name), {
      flags: openFlags.path | openFlags.noFollow,
      resolve: resolve.beneath | resolve.noSymlinks,
    });
  } catch (error) {
    if (['ELOOP', 'ENOTDIR'].includes(errorName(error) ?? '')) return null;
    throw error;
  }
}

function create(dir: number, name: Buffer, entry: ProjectEntry, content: Content): true {
  if (entry.kind === 'link') {
    makeSymlinkAt(Buffer.from(entry.digest), dir, name);
    return true;
  }
  if (entry.kind === 'dir') makeDirAt(dir, name, 0o700);
  const flags =
    entry.kind === 'dir'
      ? openFlags.readOnly | openFlags.directory
      : openFlags.writeOnly | openFlags.create | openFlags.exclusive;
  using(openAt(dir, name, flags, 0o600), (fd) => {
    if (entry.kind === 'file') writeContent(fd, content);
    setOwnerOf(fd, entry);
  });
  return true;
}

function setOwnerOf(fd: number, entry: ProjectEntry): void {
  try {
    fchownSync(fd, entry.uid, entry.gid);
  } catch (error) {
    // A daemon without root only has some IDs.
    if (!['EINVAL', 'EPERM'].includes(errorName(error) ?? '')) throw error;
  }
  fchmodSync(fd, entry.mode & (entry.kind === 'dir' ? 0o3777 : 0o777));
}

function writeContent(fd: number, content: Content): void {
  if (typeof content !== 'string') return writeFileSync(fd, content);
  const piece = Buffer.allocUnsafe(256 * 1024);
  using(openSync(content, 'r'), (source) => {
    for (let count = 1; count > 0;)
      writeFileSync(fd, piece.subarray(0, (count = readSync(source, piece))));
  });
}

function isReadable(facts: Stats): boolean {
  return facts.isFile() && facts.size <= limits.listedFilesBytesMax;
}

function at(fd: number, name: string = ''): string {
  return name === '' ? `/proc/self/fd/${fd}` : `/proc/self/fd/${fd}/${name}`;
}

function using<T>(fd: number | null, use: (fd: number) => T): T | null {
  try {
    return fd === null ? null : use(fd);
  } finally {
    closeIfOpen(fd);
  }
}

function closeIfOpen(fd: number | null): void {
  if (fd !== null) closeSync(fd);
}

import {
  closeSync,
  fchmodSync,
  fchownSync,
  fstatSync,
  lstatSync,
  openSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname } from 'node:path';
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
import { type ProjectEntry, sha256Of } from './project-entries.ts';

/** Larger files can't have been sent, so they are not read. */
const readBytesMax = 64 * 1024 * 1024;

/**
 * A mounted path of the host that gets files of a project while containers may change it. No link in it is followed.
 * Names are relative to it, and the empty name is the path itself. Errors: those of `openHostPath` and of the system.
 */
export class FilledPath {
  readonly #path: string;

  constructor(path: string) {
    this.#path = path;
  }

  /** null: there is no such entry. A socket, a device and a large file have no digest. */
  entry(name: string): Pick<ProjectEntry, 'kind' | 'digest'> | null {
    return this.#using(name, (fd) => {
      const facts = fstatSync(fd);
      if (facts.isDirectory()) return { kind: 'dir', digest: '' };
      if (facts.isSymbolicLink())
        return {
          kind: 'link',
          digest: this.#inParent(name, (dir, own) => readlinkSync(at(dir, own))) ?? '',
        };
      const isRead = facts.isFile() && facts.size <= readBytesMax;
      return { kind: 'file', digest: isRead ? sha256Of(readFileSync(at(fd))) : '' };
    });
  }

  /** The names in the path itself; null unless it is a directory. */
  names(): string[] | null {
    return this.#using('', (fd) => (fstatSync(fd).isDirectory() ? readdirSync(at(fd)) : null));
  }

  /**
   * A file that exists keeps its owner and its inode, because containers may mount that. Returns false if something
   * is in the way: a directory with entries, or a link or a file in place of a parent.
   */
  write(entry: ProjectEntry, content: Uint8Array): boolean {
    const isRewritten = this.#using(entry.name, (fd) => {
      const facts = fstatSync(fd);
      if (entry.kind !== 'file' || !facts.isFile()) return entry.kind === 'dir' && facts.isDirectory();
      writeFileSync(at(fd), content);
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

function create(dir: number, name: Buffer, entry: ProjectEntry, content: Uint8Array): true {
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
    if (entry.kind === 'file') writeFileSync(fd, content);
    try {
      fchownSync(fd, entry.uid, entry.gid);
    } catch (error) {
      // A daemon without root only has some IDs.
      if (!['EINVAL', 'EPERM'].includes(errorName(error) ?? '')) throw error;
    }
    fchmodSync(fd, entry.mode & 0o777);
  });
  return true;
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

import {
  closeSync,
  constants,
  fdatasyncSync,
  fstatSync,
  ftruncateSync,
  openSync,
  readSync,
  statSync,
  writeSync,
} from 'node:fs';

/** Synchronous calls on descriptors, for code that has its own thread. */
export const fdFiles = {
  openRead: (path: string): number => openSync(path, constants.O_RDONLY),
  /** Creates a file, or empties the one that an interrupted attempt has left. */
  create: (path: string): number =>
    openSync(
      path,
      constants.O_WRONLY | constants.O_CREAT | constants.O_TRUNC | constants.O_NOFOLLOW,
      0o600,
    ),
  openDir: (path: string): number => openSync(path, constants.O_RDONLY | constants.O_DIRECTORY),
  /** A second descriptor of the same directory. */
  duplicate: (fd: number): number =>
    openSync(`/proc/self/fd/${fd}`, constants.O_RDONLY | constants.O_DIRECTORY),
  read: (fd: number, into: Uint8Array, position: number): number =>
    readSync(fd, into, 0, into.length, position),
  writeAll: (fd: number, chunk: Uint8Array): void => {
    let done = 0;
    while (done < chunk.length) done += writeSync(fd, chunk, done, chunk.length - done);
  },
  /** Adds a hole at the end. */
  extend: (fd: number, bytes: number): void => ftruncateSync(fd, fstatSync(fd).size + bytes),
  sizeBytes: (fd: number): number => fstatSync(fd).size,
  /** Whether this is still the file at the path, and not one that has been replaced. */
  isAt: (fd: number, path: string): boolean => {
    const [open, there] = [fstatSync(fd), statSync(path)];
    return open.dev === there.dev && open.ino === there.ino;
  },
  sync: (fd: number): void => fdatasyncSync(fd),
  close: (fd: number): void => closeSync(fd),
} as const;

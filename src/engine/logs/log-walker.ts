import { fdFiles } from '../../os/fd-files.ts';
import { statFileSync } from '../../os/sync-files.ts';
import { logFiles } from './log-rotation.ts';

/** Small, because the logs of many containers are read at the same time. */
const chunkBytes = 16 * 1024;

/** A position in a log. A file keeps its inode when it is rotated. */
export type LogPosition = { readonly inode: number; readonly offset: number };

/** Reads a log in order, across files, even while they are rotated. */
export class LogWalker {
  readonly #path: string;
  readonly #start: LogPosition | null;
  #file: { readonly fd: number; readonly inode: number; offset: number } | null = null;
  /** How often it has gone on to a newer file. */
  switches = 0;

  /** Starts at the beginning if there is no position, or if its file has been removed. */
  constructor(path: string, start: LogPosition | null) {
    this.#path = path;
    this.#start = start;
  }

  /** null: there is nothing new. */
  next(): Uint8Array | null {
    if (this.#file === null && !this.#openFirst()) return null;
    for (;;) {
      const chunk = this.#read();
      if (chunk !== null) return chunk;
      const newer = this.#newerFile();
      if (newer === null) return null;
      // Data that was written to the old file before the new one existed.
      const last = this.#read();
      if (last !== null) return last;
      this.switches += 1;
      this.#open(newer, 0);
    }
  }

  /** After the last chunk. */
  position(): LogPosition | null {
    return this.#file === null ? this.#start : { inode: this.#file.inode, offset: this.#file.offset };
  }

  /** A path of the file of the last chunk, even if it has been removed. */
  openPath(): string | null {
    return this.#file === null ? null : `/proc/self/fd/${this.#file.fd}`;
  }

  close(): void {
    if (this.#file !== null) fdFiles.close(this.#file.fd);
    this.#file = null;
  }

  #openFirst(): boolean {
    const files = logFiles(this.#path);
    const path = files.find((one) => statFileSync(one)?.inode === this.#start?.inode);
    if (path !== undefined) return this.#open(path, this.#start?.offset ?? 0);
    const [oldest] = files;
    return oldest !== undefined && this.#open(oldest, 0);
  }

  #open(path: string, offset: number): boolean {
    if (statFileSync(path) === null) return false;
    this.close();
    const fd = fdFiles.openRead(path);
    this.#file = { fd, inode: statFileSync(`/proc/self/fd/${fd}`)?.inode ?? 0, offset };
    return true;
  }

  #read(): Uint8Array | null {
    if (this.#file === null) return null;
    const chunk = new Uint8Array(chunkBytes);
    const bytes = fdFiles.read(this.#file.fd, chunk, this.#file.offset);
    this.#file.offset += bytes;
    return bytes === 0 ? null : chunk.subarray(0, bytes);
  }

  #newerFile(): string | null {
    const own = statFileSync(`/proc/self/fd/${this.#file?.fd}`);
    const files = logFiles(this.#path).map((path) => ({ path, facts: statFileSync(path) }));
    const index = files.findIndex(({ facts }) => facts?.inode === own?.inode);
    if (index >= 0) return files[index + 1]?.path ?? null;
    // The current file was removed, and the next one was written after it. Older files may still exist.
    const ownMs = own?.modifiedMs ?? 0;
    return (
      files.find(({ path, facts }) => path === this.#path || (facts?.modifiedMs ?? 0) > ownMs)?.path ??
      null
    );
  }
}

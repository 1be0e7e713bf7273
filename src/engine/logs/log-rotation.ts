import { isDiskFull } from '../../os/disk-full.ts';
import { fdFiles } from '../../os/fd-files.ts';
import {
  pathExistsSync,
  statFileSync,
  linkFileSync,
  removeTreeSync,
  renamePathSync,
  appendTextSync,
} from '../../os/sync-files.ts';
import { headBytesMax } from './log-format.ts';

export type RotatedLog = { readonly inode: number; readonly sizeBytes: number };

/**
 * conmon limits the size of its log file: when the file is full, conmon replaces it with an empty one, and
 * the old one would be lost. A hard link (`container.log.keep`) preserves it. This function renames the
 * preserved file to `.1`, moves older ones up, and links the new file. So there are at most `filesMax` files
 * of the maximum size; while the daemon is down, there are two. Idempotent, and correct after a crash at any
 * point. Returns the file that is being written, if any.
 */
export function rotateLogs(options: {
  readonly path: string;
  readonly filesMax: number;
}): RotatedLog | null {
  const { path, filesMax } = options;
  const keep = keepName(path);
  const current = statFileSync(path);
  if (current === null) return null;
  const held = statFileSync(keep);
  if (held !== null && held.inode === current.inode) return current;
  if (held !== null) shift(path, keep, filesMax);
  linkFileSync(path, keep);
  return current;
}

function shift(path: string, keep: string, filesMax: number): void {
  if (filesMax <= 1) return drop(path, keep);
  drop(path, `${path}.${filesMax - 1}`);
  for (let index = filesMax - 2; index >= 1; index -= 1)
    if (pathExistsSync(`${path}.${index}`)) renamePathSync(`${path}.${index}`, `${path}.${index + 1}`);
  renamePathSync(keep, `${path}.1`);
}

/** Frees the oldest file of a log, unless it is the one that is being written. */
export function dropOldestFile(path: string): void {
  const [oldest = path] = logFiles(path);
  if (oldest !== path) drop(path, oldest);
}

/** An empty file says that the log has lost its beginning. */
function drop(path: string, file: string): void {
  if (!pathExistsSync(file)) return;
  removeTreeSync(file);
  try {
    appendTextSync(`${path}.gone`, '');
  } catch (error) {
    if (!isDiskFull(error)) throw error;
  }
}

/** The time before which lines were dropped; null if the log is complete. */
export function goneBeforeMs(path: string): number | null {
  const [mark, [oldest]] = [statFileSync(`${path}.gone`), logFiles(path)];
  if (mark === null || oldest === undefined) return null;
  return Date.parse(firstTimeIn(oldest)) || mark.modifiedMs;
}

/** The files of a log, oldest first; the last one is being written. */
export function logFiles(path: string): string[] {
  const rotated: string[] = [];
  for (let index = 1; pathExistsSync(`${path}.${index}`); index += 1)
    rotated.unshift(`${path}.${index}`);
  const current = statFileSync(path);
  const held = statFileSync(keepName(path));
  // Between conmon's replacement and our renaming, the older file only has its hard link.
  if (held !== null && held.inode !== current?.inode) rotated.push(keepName(path));
  return current === null ? rotated : [...rotated, path];
}

/** The time of the first record in a file of a log, which identifies the file. */
export function firstTimeIn(path: string): string {
  const fd = fdFiles.openRead(path);
  try {
    const head = Buffer.alloc(headBytesMax);
    return head.toString('latin1', 0, fdFiles.read(fd, head, 0)).split(' ')[0] ?? '';
  } finally {
    fdFiles.close(fd);
  }
}

function keepName(path: string): string {
  return `${path}.keep`;
}

import { closeSync } from 'node:fs';
import { errorName } from '../libc.ts';
import { readPlainFile } from '../plain-file.ts';
import { closeRootfs, openEntryInside, openRootfs } from '../rootfs.ts';

/** A file as a process sees it, whose links don't lead out of its root. null: it is missing, or not for this user. */
export function readProcessFile(pid: number, path: string, maxBytes: number): Uint8Array | null {
  try {
    using opened = new DisposableStack();
    const entry = openEntryInside(opened.adopt(openRootfs(`/proc/${pid}/root/.`), closeRootfs), path);
    if (entry === null) return null;
    const found = readPlainFile(`/proc/self/fd/${opened.adopt(entry.fd, closeSync)}`, { maxBytes });
    return found.kind === 'file' ? found.content : null;
  } catch (error) {
    if (errorName(error) === 'EACCES' || errorName(error) === 'ENOENT') return null;
    throw error;
  }
}

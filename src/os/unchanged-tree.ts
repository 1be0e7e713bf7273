import { lstat, opendir, realpath, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';

/** These note every write by this machine's clock, also one through mmap: ext4, XFS, Btrfs, ZFS, F2FS and overlay. */
const trustedTypes: readonly number[] = [
  0xef53, 0x58465342, 0x9123683e, 0x2fc12fc1, 0xf2f52010, 0x794c7630,
];
/** The kernel takes the times of files from a clock that lags by up to one tick. */
const tickMs = 10;

/** Waits until `isUnchangedSince` can tell the changes so far from later ones. */
export function awaitLaterTick(): Promise<void> {
  return setTimeout(2 * tickMs);
}

/**
 * Whether nothing in a directory or file was written, added, renamed or removed since a time. It reads change times,
 * which no program can set. An empty root may have got the owner of an image's directory meanwhile.
 * false if that can't be proven before the signal. Errors: those of the file system.
 */
export async function isUnchangedSince(
  root: string,
  sinceMs: number,
  signal: AbortSignal,
): Promise<boolean> {
  const top = await realpath(root);
  const trustedDevices = new Set<number>();
  const isUnchanged = async (path: string): Promise<boolean> => {
    const found = await lstat(path);
    const isPrepared =
      found.isDirectory() &&
      found.ctimeMs + 1000 + tickMs >= sinceMs &&
      ((path === top && (await isEmpty(path))) || (await isOfPostgres(path)));
    const changedMs = isPrepared ? found.mtimeMs : found.ctimeMs;
    const hasWholeSeconds = found.ctimeMs % 1000 === 0;
    if (signal.aborted || changedMs + tickMs + (hasWholeSeconds ? 1000 : 0) >= sinceMs) return false;
    if (!trustedDevices.has(found.dev) && !trustedTypes.includes((await statfs(path)).type))
      return false;
    trustedDevices.add(found.dev);
    if (!found.isDirectory()) return !found.isBlockDevice();
    for await (const { name } of await opendir(path))
      if (!(await isUnchanged(join(path, name)))) return false;
    return true;
  };
  return isUnchanged(top);
}

/** Whether PostgreSQL has its data here. Its image sets the mode at each start, even if it then refuses the files. */
async function isOfPostgres(path: string): Promise<boolean> {
  return (await lstat(join(path, 'PG_VERSION')).catch(() => null)) !== null;
}

async function isEmpty(path: string): Promise<boolean> {
  await using dir = await opendir(path);
  return (await dir.read()) === null;
}

import { dirname } from 'node:path';
import { isWithin } from '../../base/absolute-path.ts';
import type { Owners } from '../../model/backups/owners.ts';
import { ensureDir, type FileFacts, fileFacts, realPathOrSame } from '../../os/files.ts';
import { errorName } from '../../os/libc.ts';
import { ownDirOf } from '../../os/paths/own-dir.ts';
import { setOwnerAndMode } from '../../os/sync-files.ts';
import type { Context } from '../context.ts';

/**
 * Restic keeps the owners of what it saves. A restore also creates the directories above that, and the project's files,
 * so a backup records their owners and modes. A closed directory is often all that protects the data inside it.
 */

type Wanted = { readonly owners: Owners | undefined; readonly warn: (message: string) => void };

/** The owners of those paths that exist, and of all directories above them. For a link, that of its target. */
export async function readOwners(paths: readonly string[]): Promise<Owners> {
  const owners = new Map<string, Owners[string]>();
  for (const start of paths)
    for (let path = start; path !== dirname(path) && !owners.has(path); path = dirname(path)) {
      const found = ownDirOf(path) === null ? await targetFacts(path) : null;
      if (found === null || found.kind === 'symlink') continue;
      const mode = (await leadsIntoClosedDir(path)) ? found.mode & 0o700 : found.mode;
      owners.set(path, { uid: found.uid, gid: found.gid, mode });
    }
  return Object.fromEntries(owners);
}

/**
 * Whether a link leads into a directory that others can't enter. A restore creates a directory in place of the link,
 * and that directory lacks this protection.
 */
async function leadsIntoClosedDir(path: string): Promise<boolean> {
  if ((await fileFacts(path))?.kind !== 'symlink') return false;
  for (
    let dir = dirname(await realPathOrSame(path));
    dir !== '/' && !isWithin(dir, path);
    dir = dirname(dir)
  )
    if ((((await fileFacts(dir))?.mode ?? 0) & 0o001) === 0) return true;
  return false;
}

/** Creates a directory and those above it, each as it was at the backup. One that `owners` lacks is closed. */
export async function makeFormerDirs(
  { daemon }: Context,
  dir: string,
  { owners, warn }: Wanted,
): Promise<void> {
  // Only root can enter an application's own directory, and containers may mount any level of it.
  if (ownDirOf(dir) !== null || isWithin(daemon.rootDir, dir)) return ensureDir(dir, 0o755);
  const missing: string[] = [];
  for (let path = dir; (await targetFacts(path)) === null; path = dirname(path)) missing.unshift(path);
  const closed: string[] = [];
  for (const path of missing) {
    await ensureDir(path, 0o700);
    if (!(await giveFormerOwner(path, owners))) closed.push(path);
  }
  if (closed.length > 0)
    warn(
      `only one user can enter ${closed.join(', ')}, because the former owner and mode are not known or can't be set ` +
        '(to change that, use chown and chmod)',
    );
}

/**
 * Gives a new file or directory, which is still closed, its former owner and mode. Returns whether it could.
 * Otherwise it stays closed, and goes to the owner of the directory above, such as a user's home.
 */
export async function giveFormerOwner(path: string, owners: Owners | undefined): Promise<boolean> {
  const [own, parent, former] = [
    await fileFacts(path),
    await targetFacts(dirname(path)),
    owners?.[path],
  ];
  if (own === null || parent === null) return false;
  // A file never gets the bits that run it as its owner.
  const allowedBits = own.kind === 'dir' ? 0o7777 : 0o777;
  if (former !== undefined && trySetting(path, former, former.mode & allowedBits)) return true;
  const isShared = (parent.mode & 0o002) !== 0;
  if (!isShared) trySetting(path, parent, own.mode);
  return false;
}

/** Returns false if the daemon may not give files to this owner, as when it runs without root. */
function trySetting(path: string, owner: Pick<FileFacts, 'uid' | 'gid'>, mode: number): boolean {
  try {
    setOwnerAndMode(path, owner, mode);
    return true;
  } catch (error) {
    if (['EINVAL', 'EPERM'].includes(errorName(error) ?? '')) return false;
    throw error;
  }
}

async function targetFacts(path: string): Promise<FileFacts | null> {
  return fileFacts(await realPathOrSame(path));
}

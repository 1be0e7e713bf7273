import type { BackupStep } from '../../api/app-backups.ts';
import { parsePasswd } from '../../engine/container/user.ts';
import { isSystemPath } from '../../model/data/system-paths.ts';
import { resolveLinks } from '../../os/exchange.ts';
import {
  ensureDir,
  fileFacts,
  listDir,
  pathExists,
  readTextIfThere,
  removeTree,
  writeFileDurable,
} from '../../os/files.ts';
import { isEmptyEntry } from '../../engine/volume/places/whole-exchange.ts';

/**
 * A restore leaves the paths of the system alone. Such a path gets an empty stand-in beside it, and all later steps
 * replace the stand-in instead. The node decides this, because only the node knows its links and its users.
 */

type Fetch = Extract<BackupStep, { readonly kind: 'fetch' }>;

export async function isSpared({
  place,
  isClaimed,
}: Pick<Fetch, 'place' | 'isClaimed'>): Promise<boolean> {
  const path = await resolveLinks(place.name);
  const kind = (await fileFacts(path))?.kind;
  if (isClaimed === true || kind === undefined) return false;
  const homes = await homesOfUsers();
  if (![place.name, path].some((one) => isSystemPath(one, homes))) return false;
  // A new machine has an empty /mnt, for example, and nothing is lost there. Programs use an empty /tmp all the same.
  return (
    kind !== 'dir' || path.endsWith('/tmp') || (await listDir(path)).some((one) => one !== 'lost+found')
  );
}

/** Creates the stand-in if the path needs one. */
export async function spareSystemPath(step: Fetch, warn: (message: string) => void): Promise<void> {
  if (!(await isSpared(step))) return;
  const { place, suffix, content } = step;
  const path = await resolveLinks(place.name);
  const standIn = standInOf(path, suffix);
  await (content === 'dir' ? ensureDir(standIn, 0o700) : writeFileDurable(standIn, ''));
  warn(
    `${path} belongs to the system and stays as it is. Its saved files go to ${standIn} ` +
      '(to replace it, give the mount `x-backup: true`, deploy that, and restore again)',
  );
}

/** The path without links, or its stand-in. */
export async function pathToReplace(name: string, suffix: string): Promise<string> {
  const path = await resolveLinks(name);
  const standIn = standInOf(path, suffix);
  return (await pathExists(standIn)) ? standIn : path;
}

/** After an undo, the stand-in is empty again. */
export async function removeUnusedStandIn(name: string, suffix: string): Promise<void> {
  const standIn = standInOf(await resolveLinks(name), suffix);
  if (await isEmptyEntry(standIn)) await removeTree(standIn);
}

function standInOf(path: string, suffix: string): string {
  return `${path}.restored-${suffix.replace(/^replaced-/, '')}`;
}

/** The home of a service's account, such as /var/lib/postgresql, is just that service's data. */
async function homesOfUsers(): Promise<string[]> {
  const users = parsePasswd((await readTextIfThere('/etc/passwd')) ?? '');
  return users.flatMap(({ home }) => (home.startsWith('/home/') ? home : []));
}

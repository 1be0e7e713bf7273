import { basename, dirname, join } from 'node:path';
import { AppError } from '../../base/app-error.ts';
import type { VolumeInfo } from '../../model/container.ts';
import { singleFileLabel, singleFileName } from '../../model/data/path-volume.ts';
import { storedNameOf } from './stored-name.ts';
import { closeFd } from '../../os/fd-ops.ts';
import { ensureDir, fileFacts, listDir, removeTree, renameDurable } from '../../os/files.ts';
import { identityOf } from '../../os/exchange.ts';
import { openHostPath, ownDirOf, resolveHostPath } from '../../os/paths/own-dir.ts';
import { runCopyScript, syncTree } from '../../os/programs/rsync.ts';
import { statFileSync } from '../../os/sync-files.ts';
import { pinOwnPath, unpin } from './pinned-mount.ts';

/** How a path of this machine leaves it and arrives on it, as the volume of model/data/path-volume.ts. */

/** null: there is no such file or directory. Errors: ENGINE_MOUNT_SOURCE. */
export function pathVolume(name: string): VolumeInfo | null {
  const mountpoint = resolveHostPath(name);
  const facts = statFileSync(mountpoint);
  if (facts === null || (!facts.isFile && !facts.isDirectory)) return null;
  return {
    name,
    mountpoint,
    labels: facts.isFile ? { [singleFileLabel]: '' } : {},
    options: {},
    createdMs: 0,
  };
}

/** Where a copy reads the path. Containers can't put a link there until `held` is disposed of. */
export function steadyPlaceOf(path: string, purpose: string, held: DisposableStack): string {
  const pinAt = placeToRead(path, purpose);
  if (ownDirOf(path) === null) return pinAt;
  pinOwnPath(path, pinAt);
  held.defer(() => unpin(pinAt));
  return pinAt;
}

/** The result of `steadyPlaceOf`. */
export function placeToRead(path: string, purpose: string): string {
  const dir = ownDirOf(path);
  return dir === null ? resolveHostPath(path) : `${dir}.${purpose}-${storedNameOf(path)}`;
}

/** Makes `dir` a directory with a copy of the file. */
export async function wrapFile(file: string, dir: string, signal: AbortSignal): Promise<void> {
  await ensureDir(dir, 0o755);
  // NOTE: the last pass of a move also compares the time of the directory.
  const script = 'cp -aT --reflink=auto -- "$1" "$2/$3"; touch -r "$1" -- "$2"';
  await runCopyScript(script, [file, dir, singleFileName], signal);
}

/**
 * Makes received files those of the path. What it had is renamed by adding `suffix`: returns whether there was
 * anything. A disk that is mounted at the path has to be empty. Errors: ENGINE_VOLUME_COPY, ENGINE_MOUNT_SOURCE.
 */
export async function installPath(
  received: string,
  { name, labels, suffix }: Pick<VolumeInfo, 'name' | 'labels'> & { readonly suffix: string },
): Promise<boolean> {
  const never = new AbortController().signal;
  const source = singleFileLabel in labels ? join(received, singleFileName) : received;
  const real = resolveHostPath(name);
  const parent = openHostPath(dirname(real), { creates: true });
  if (parent === null) throw refusal(`${dirname(name)} can't be created`);
  try {
    const path = `/proc/${process.pid}/fd/${parent}/${basename(real)}`;
    const present = await fileFacts(path);
    const isEmpty =
      present === null ||
      (present.kind === 'dir' && (await listDir(path)).every((one) => one === 'lost+found'));
    if (
      present !== null &&
      (await identityOf(path))?.device !== (await identityOf(`${dirname(path)}/.`))?.device
    ) {
      if (!isEmpty || source !== received)
        throw refusal(`a disk with other files is mounted at ${name}`);
      await runCopyScript('cp -aT -- "$1" "$2"', [source, path], never);
      await syncTree(path, never);
      return false;
    }
    // The files may cross to another disk, which takes long. Until then, no container can reach them.
    const staged = `${ownDirOf(real) ?? path}.incoming${suffix}`;
    await runCopyScript('mv -T -- "$1" "$2"', [source, staged], never);
    await syncTree(staged, never);
    if (isEmpty) await removeTree(path);
    else await renameDurable(path, `${path}${suffix}`);
    await renameDurable(staged, path);
    return !isEmpty;
  } finally {
    closeFd(parent);
  }
}

function refusal(message: string): AppError {
  return new AppError({ code: 'ENGINE_VOLUME_COPY', message, hint: 'nothing was changed' });
}

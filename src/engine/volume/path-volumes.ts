import type { VolumeInfo } from '../../model/container.ts';
import { singleFileLabel, singleFileName } from '../../model/data/path-volume.ts';
import { storedNameOf } from './stored-name.ts';
import { ensureDir } from '../../os/files.ts';
import { ownDirOf, resolveHostPath } from '../../os/paths/own-dir.ts';
import { runCopyScript } from '../../os/programs/rsync.ts';
import { statFileSync } from '../../os/sync-files.ts';
import { pinOwnPath, unpin } from './pinned-mount.ts';

/** How a path of this machine leaves it, as the volume of model/data/path-volume.ts. */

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

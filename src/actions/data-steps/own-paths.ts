import { isWithin } from '../../base/absolute-path.ts';
import { sha256Hex } from '../../base/sha256.ts';
import { pinOwnPath, unpin } from '../../engine/volume/pinned-mount.ts';
import { ownDirOf, resolveHostPath } from '../../os/paths/own-dir.ts';
import type { Context } from '../context.ts';
import { backupFailure } from './container-command.ts';

/** Containers can put links into an application's own directory at any time. No backup and no restore follows them. */

/** A name of the path that no container can change, until `held` is disposed of. */
export function steadyPath(path: string, held: DisposableStack): string {
  const dir = ownDirOf(path);
  if (dir === null) return resolveHostPath(path);
  const pinAt = `${dir}.saving-${sha256Hex(path).slice(0, 16)}`;
  pinOwnPath(path, pinAt);
  held.defer(() => unpin(pinAt));
  return pinAt;
}

/** A restore works beside the path. No container is created meanwhile. Errors: CLUSTER_BACKUP_FAILED. */
export function requireOwnParent({ engine: { containers } }: Context, path: string): void {
  if (ownDirOf(path) === null) return;
  const real = resolveHostPath(path);
  const isAbove = (source: string): boolean =>
    ownDirOf(source) !== null && [path, real].some((one) => one !== source && isWithin(source, one));
  const writer = containers
    .list()
    .find(({ id }) =>
      containers.mounts(id).some((one) => one.kind === 'bind' && !one.readOnly && isAbove(one.source)),
    );
  if (writer !== undefined)
    throw backupFailure(
      `${path} can't be restored while ${writer.name} can write to the directory around it`,
      `remove that container first: flotilla rm --force ${writer.name}`,
    );
}

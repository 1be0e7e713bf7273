import { isWithin } from '../../base/absolute-path.ts';
import { ownDirOf, resolveHostPath } from '../../os/paths/own-dir.ts';
import type { Context } from '../context.ts';
import { backupFailure } from './container-command.ts';

/** Containers can put links into an application's own directory at any time. No restore follows them. */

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

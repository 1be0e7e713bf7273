import { checkLinksOnNode, measureOwnDirOnNode, removeOwnDirOnNode } from '../../api/own-dirs.ts';
import { isWithin } from '../../base/absolute-path.ts';
import { AppError } from '../../base/app-error.ts';
import type { DiskShare } from '../../model/disk-usage.ts';
import { measureOwnDir, ownDirNames, removeOwnDir, untrustedPaths } from '../../os/paths/own-dir.ts';
import { type Action, action } from '../action.ts';
import type { Context } from '../context.ts';
import { hasReturned, leftDirRecords } from './left-dirs.ts';

/** What a node does with the own directories of applications. */
export const ownDirActions: readonly Action[] = [
  action(checkLinksOnNode, async (_, { body: { dir, ...use } }) => untrustedPaths(dir, use)),
  action(measureOwnDirOnNode, (_, { body }) => measureOwnDir(body.dir)),
  action(removeOwnDirOnNode, async ({ engine: { containers } }, { body: { dir } }) => {
    const user = containers
      .list()
      .find(({ id }) =>
        containers.mounts(id).some((one) => one.kind === 'bind' && isWithin(dir, one.source)),
      );
    if (user !== undefined)
      throw new AppError({
        code: 'ENGINE_VOLUME_IN_USE',
        message: `${dir} is in use by ${user.name}`,
        hint: `remove that container first: flotilla rm --force ${user.name}`,
      });
    await removeOwnDir(dir);
    return null;
  }),
];

/**
 * Measures the own directories for `system df`. A worker doesn't know which applications are deployed, so it counts all
 * as active.
 */
export async function ownDirUsage({ daemon, queries, manager }: Context): Promise<DiskShare> {
  const parent = `${daemon.rootDir}/projects`;
  const usage = { totalCount: 0, activeCount: 0, sizeBytes: 0, reclaimableBytes: 0 };
  for (const name of ownDirNames(parent)) {
    const { fileCount, sizeBytes } = await measureOwnDir(`${parent}/${name}`);
    if (fileCount === 0) continue;
    const isLeft =
      manager !== null && queries.record(leftDirRecords, name) !== null && !hasReturned(queries, name);
    usage.totalCount += 1;
    usage.sizeBytes += sizeBytes;
    if (!isLeft) usage.activeCount += 1;
  }
  return usage;
}

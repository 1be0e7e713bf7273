import { isWithin } from '../../base/absolute-path.ts';
import type { NodeObject } from '../../model/objects.ts';
import { awaitPaths, writeProjectFiles } from '../app-backups/project-files.ts';
import { warn } from '../data-steps/backup-steps.ts';
import type { Command } from '../data-steps/command.ts';
import { applicationScheduleOf } from '../../cluster/decide/locations/rescue.ts';
import { readOnlyPathsOf } from '../../cluster/decide/locations/read-only-paths.ts';
import { storedRevision } from '../../cluster/decide/revisions/stored-revision.ts';

/**
 * Runs before the lost nodes are removed, because their services then start elsewhere. An application without a
 * schedule gets its files from the store. The nodes let containers wait for each other path that they had read.
 */
export async function recoverReadOnlyFiles(
  command: Command,
  { lost, nodeId }: { readonly lost: readonly NodeObject[]; readonly nodeId: string },
): Promise<void> {
  if (lost.length === 0) return;
  const { context, holds } = command;
  const { queries } = context;
  const isLost = (id: string | undefined): boolean => lost.some((one) => one.id === id);
  const nodeIds = queries.all('node').flatMap((one) => (one.status === 'ready' ? one.id : []));
  for (const { name: project, nodeId: formerId } of queries.all('project')) {
    const stored = storedRevision(queries.view(), project, null);
    const isScheduled = applicationScheduleOf(queries.view(), project) !== undefined;
    const had = readOnlyPathsOf(queries.view(), project).filter(
      (one) => one.nodeId === null || isLost(one.nodeId),
    );
    let written: readonly string[] = [];
    if (!isScheduled && stored !== null && (isLost(formerId) || had.length > 0)) {
      written = await writeProjectFiles(command, {
        ...stored,
        loadedFrom: stored.source,
        files: stored.mounted,
        nodeId,
      });
      await holds.setProjectNode(project, nodeId);
    }
    const paths = had
      .map((one) => one.path)
      .filter((path) => !written.some((one) => isWithin(one, path)));
    const missing = await awaitPaths(command, { project, paths, nodeIds });
    for (const { path, owner, isSaved } of had)
      if (missing.includes(path) && !(isScheduled && isSaved))
        warn(
          command,
          `no backup has ${path}, so service ${owner.serviceName} of ${project} waits until you put it back`,
        );
  }
}

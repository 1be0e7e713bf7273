import {
  backUpProject,
  backUpStoreToRepository,
  listClusterVolumes,
  listKeptPaths,
  listProjectBackups,
  removeKeptPath,
  restoreProject,
  takeBackupStep,
} from '../../api/app-backups.ts';
import { type Action, action, managerAction } from '../action.ts';
import { deleteOwnDir, leftDirRecords, listLeftDirs, ownerOfLeftDir } from '../own-dirs/left-dirs.ts';
import { unattended } from '../data-steps/command.ts';
import { conduct } from '../data-steps/conduct.ts';
import { withStorage } from '../data-steps/named-storage.ts';
import { checkProjectName } from '../projects/project-name.ts';
import { removalRecords } from '../../model/removed-applications.ts';
import type { Context } from '../context.ts';
import type { Command } from '../data-steps/command.ts';

/** Backups of whole applications, and of the store in a repository. Their code is loaded by the first one. */
export const appBackupActions: readonly Action[] = [
  managerAction(backUpProject, (context, { project, body }, caller) =>
    conduct(context, caller, async (command) =>
      (await import('./backup.ts')).backUpApplication(command, {
        ...withStorage(context.queries, body, caller.user),
        project,
        user: caller.user,
      }),
    ),
  ),
  managerAction(restoreProject, (context, { project, body }, caller) =>
    conduct(context, caller, async (command) =>
      (await import('./restore-backup.ts')).restoreApplication(
        command,
        { ...withStorage(context.queries, body, caller.user), project },
        caller,
      ),
    ),
  ),
  managerAction(listProjectBackups, async (context, { project, body }, { signal, user, warn }) => {
    checkProjectName(project);
    const { archiveOf, listBackups } = await import('./repository.ts');
    const given = withStorage(context.queries, body, user).repository;
    const report: Command['report'] = (event) =>
      event.kind === 'warning' ? warn(`${event.code}: ${event.message}`) : undefined;
    return listBackups(archiveOf({ context, signal, report }, { project, given, user }));
  }),
  managerAction(backUpStoreToRepository, async (context, { body }, caller) =>
    (await import('./store.ts')).backUpStore(
      context,
      withStorage(context.queries, body, caller.user),
      caller,
    ),
  ),
  managerAction(listClusterVolumes, async (context, _, caller) =>
    withExpiry(
      context,
      await (await import('../data-steps/cluster-volumes.ts')).clusterVolumes(context, caller),
    ),
  ),
  managerAction(listKeptPaths, async (context, _, { signal }) =>
    withExpiry(context, [
      ...(await (
        await import('./kept-paths.ts')
      ).listKept({ context, signal, report: () => undefined })),
      ...(await listLeftDirs(context, signal)),
    ]),
  ),
  managerAction(removeKeptPath, async (context, { body }, { signal }) => {
    const owner = ownerOfLeftDir(context, body.name);
    if (owner !== null) await deleteOwnDir(context, owner, signal);
    else
      await (await import('./kept-paths.ts')).removeKept(await unattended(context, signal), body.name);
    return {};
  }),
  action(takeBackupStep, async (context, { body }) =>
    (await import('./on-node.ts')).serveStep(context, body),
  ),
];

/** Adds the time at which the kept data of a removed application is deleted. */
function withExpiry<Kept extends { readonly name: string }>(
  { queries }: Context,
  all: readonly Kept[],
): Kept[] {
  const removals = queries.records(removalRecords);
  return all.map((one) => {
    const keptUntilMs = removals.find(
      ({ key, value }) =>
        value.copies.includes(one.name) || queries.record(leftDirRecords, key)?.value.dir === one.name,
    )?.value.untilMs;
    return keptUntilMs === undefined ? one : { ...one, keptUntilMs };
  });
}

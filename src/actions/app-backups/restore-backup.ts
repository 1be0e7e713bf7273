import type { restoreProject } from '../../api/app-backups.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import type { ValueOf } from '../../base/shape.ts';
import { restoreOf } from '../../manager/data-lock.ts';
import { isLimited } from '../../model/access/user.ts';
import { hasSavedData } from '../../model/backups/manifest.ts';
import { copyRecords } from '../../model/backups/records.ts';
import { isSystemPath } from '../../model/data/system-paths.ts';
import { supports } from '../../model/node-version.ts';
import type { NodeObject } from '../../model/objects.ts';
import { fileFacts, readPieces } from '../../os/files.ts';
import type { Caller } from '../caller.ts';
import { imagesOn } from '../images/node-images.ts';
import { checkProjectName } from '../projects/project-name.ts';
import { type Command, lockRepository } from '../data-steps/command.ts';
import { backupFailure } from '../data-steps/container-command.ts';
import { noteBackup } from '../data-steps/pause.ts';
import { checkPlaces, warnOfMissingPaths } from './checks.ts';
import { chooseBackup, type Recovering } from './choose.ts';
import { forgetRemovedCopy, isIsolatedCopy, isOwnApplication } from './copies.ts';
import { warnOfChangedProject } from './changed-project.ts';
import { ownersFor } from './owners.ts';
import { differingVariables, reportPlan, variablesToAdd, warnOfNewerFiles, withLoads } from './plan.ts';
import { awaitEarlier, requireUndoable } from './preconditions.ts';
import { restoreProjectFiles } from './project-files.ts';
import { type Archive, archiveOf } from './repository.ts';
import { giveUpRestore } from './restore-record.ts';
import { fetchEntry } from '../data-steps/restore-steps.ts';
import { restoreFrom, type RestoreSource, type Restoring, tryDeployment } from './restore.ts';
import { ask, warn } from '../data-steps/backup-steps.ts';
import { reviewLosses } from '../data-steps/loss-warning.ts';
import { checkLogins } from '../data-steps/check-logins.ts';
import { claimedFor } from './targets.ts';
import { loadContents } from './file-contents.ts';
import { applicationScheduleOf } from '../../cluster/decide/locations/rescue.ts';

type Wanted = ValueOf<typeof restoreProject.body.shape> & Recovering & { readonly project: string };

/** `compose restore`: a restore whose source is a backup in a repository. */
export async function restoreApplication(
  command: Command,
  wanted: Wanted & Pick<RestoreSource, 'close'>,
  caller: Caller,
): Promise<void> {
  const { context } = command;
  const { project, from = project } = wanted;
  checkProjectName(project);
  checkProjectName(from);
  if (wanted.isToCancel === true) return restoreOf(context, project)?.abort();
  if (wanted.isToGiveUp === true) return giveUpRestore(command, project);
  const { variables } = archiveOf(command, {
    project: from,
    given: wanted.repository,
    user: caller.user,
  });
  using _reading = await lockRepository(command, 'reading', variables);
  const source = await sourceOf(command, wanted, caller);
  const isDataOnly = source.isDataOnly === true;
  requireUndoable(command, project, source.backup);
  if (from === project) warnOfNewerFiles(command, source);
  if (from === project && !isDataOnly) warnOfChangedProject(command, source.backup, caller);
  reportPlan(command, source);
  if (from === project && !isDataOnly) await warnOfMissingPaths(command, source.backup, caller.nodeId);
  if (wanted.isDryRun === true)
    return await checkRestore(command, source, { caller, repository: variables });
  await awaitEarlier(command, project);
  await checkPlaces(command, source, { caller });
  if (from === project && !isDataOnly && !isLimited(caller.user))
    await restoreProjectFiles(command, source.backup, {
      callerNodeId: caller.nodeId,
      isRecovery: wanted.close !== undefined,
    });
  if (from !== project && !isDataOnly)
    await context.records.edit((table) =>
      table.put(copyRecords, project, { from, isIsolated: source.isIsolated }),
    );
  else await forgetRemovedCopy(context, project);
  await restoreFrom(command, { ...source, close: wanted.close }, caller).catch((error: unknown) => {
    if (
      isAppError(error) &&
      [error, ...error.reasons].some(({ code }) => /^ENGINE_(PULL|IMAGE|REGISTRY)_/.test(code))
    )
      warn(
        command,
        `to do without the images of the backup, deploy ${project} with others, and restore with --data-only`,
      );
    throw error;
  });
  if (isDataOnly) await checkLogins(command, context.queries.tasks(project));
  const volumes = source.backup.parts.flatMap(({ kind, name }) =>
    kind === 'volume' ? { kind, name } : [],
  );
  await reviewLosses(command, [{ kind: 'application', name: project }, ...volumes]);
  if (source.backup.missing === undefined && !isDataOnly && hasSavedData(source.backup))
    await noteBackup(command, `proved/${from}`, []);
  if (from === project && applicationScheduleOf(context.queries.view(), project) === undefined)
    warn(command, `${project} has no backup schedule (to create one: flotilla backup schedule --help)`);
}

/** Throws what the restore would throw before it changes anything, as far as that can be known without fetching. */
export async function checkRestore(
  command: Command,
  source: RestoreSource,
  { caller, repository }: { readonly caller: Caller; readonly repository: Archive['variables'] },
): Promise<void> {
  requireUndoable(command, source.backup.deployment.project.name, source.backup);
  await checkPlaces(command, source, { caller, repository });
  await tryDeployment(command, source, caller).catch((error: unknown) => {
    if (!isAppError(error)) throw error;
    // The restore first loads the images of the backup, and creates what is external.
    const isLasting = ({ code }: { readonly code: string }): boolean =>
      !/_NOT_FOUND$|^ENGINE_(PULL|IMAGE|REGISTRY)_/.test(code);
    if ((error.reasons.length > 0 ? error.reasons : [error]).some(isLasting)) throw error;
  });
}

/** Chooses the backup, and what of it is restored. This changes nothing. */
export async function sourceOf(
  command: Command,
  wanted: Wanted & { readonly isRehearsal?: boolean },
  caller: Caller,
): Promise<RestoreSource & { readonly isIsolated: boolean }> {
  const { context } = command;
  const { project, from = project, loads = [] } = wanted;
  const archive = archiveOf(command, { project: from, given: wanted.repository, user: caller.user });
  // An application of its own, such as staging, must not get the keys of another one.
  const isDataOnly =
    wanted.isDataOnly === true || (from !== project && isOwnApplication(context, project));
  if (wanted.isIsolated === true && (from === project || isDataOnly))
    throw backupFailure('only a copy can be isolated', 'use --from, and a new name with -p');
  if (isDataOnly && wanted.isDataOnly !== true)
    warn(
      command,
      `${project} exists, so it keeps its revision and its variables, and only gets the data of ${from}`,
    );
  const isIsolated = wanted.isIsolated === true || isIsolatedCopy(context, project);
  if (isIsolated && wanted.isIsolated !== true)
    warn(
      command,
      `${project} stays isolated until it is removed: flotilla compose -p ${project} down -v`,
    );
  const { backup, overrideChange, text, savedMs } = await chooseBackup(command, archive, {
    ...wanted,
    from,
    caller,
    isDataOnly,
    isIsolated,
  });
  const differing = differingVariables(command, backup).join(', ');
  if (differing !== '')
    warn(
      command,
      `these variables keep their present values, which differ from the backup: ${differing}. ` +
        'The restored containers have the values of the backup until the next deployment',
    );
  const claimed = claimedFor(command, backup);
  return {
    backup: {
      ...backup,
      parts: withLoads(backup.parts, loads),
      variables: from !== project && differing !== '' ? {} : variablesToAdd(command, backup),
      override: isDataOnly ? undefined : backup.override,
      options: isDataOnly ? undefined : backup.options,
    },
    isDataOnly,
    isIsolated,
    overrideChange,
    text: `snapshot ${text}`,
    savedMs,
    backupMs: from === project ? savedMs : undefined,
    loadImages: (restoring) => loadImages(restoring, archive),
    fetch: async (restoring, { snapshot, dump, isFile, owners }, { nodeId, place }) => {
      const content = dump !== undefined ? 'dump' : isFile === true ? 'file' : 'dir';
      const step = {
        place,
        suffix: restoring.suffix,
        repository: archive.variables,
        snapshot,
        ...claimOn(context.queries.get('node', nodeId), place.name, claimed),
        // A deployer must not choose the owners of directories on the host.
        ...ownersFor(command, nodeId, isLimited(caller.user) ? undefined : owners),
      };
      return (
        (await ask(restoring, context.node(nodeId), { kind: 'fetch', ...step, content })).inode ?? ''
      );
    },
  };
}

/**
 * What a node is told about replacing a place. Errors: DAEMON_NODE_OUTDATED if it would replace a path of the
 * system.
 */
function claimOn(
  node: NodeObject | null,
  name: string,
  claimed: readonly string[],
): { readonly isClaimed?: true } {
  if (supports(node, 'systemPaths')) return claimed.includes(name) ? { isClaimed: true } : {};
  if (claimed.includes(name) || !isSystemPath(name)) return {};
  throw new AppError({
    code: 'DAEMON_NODE_OUTDATED',
    message: `node ${node?.hostname} has an earlier version, which would replace ${name} of the system`,
    hint: 'upgrade that node, and restore again',
  });
}

/** An image only gets its name if that is free, so that `up` finds it. Other nodes copy it from the leader. */
async function loadImages(restoring: Restoring, archive: Archive): Promise<void> {
  const { context, backup, backupMs, caller, suffix, signal, report } = restoring;
  // A copy would leave its names behind, and a deployer may not choose any.
  const isNamed =
    backupMs !== undefined && !isLimited(caller.user) && backup.deployment.isConfined !== true;
  const here = imagesOn(context.node(null));
  const transfers = await context.engine.volumes.transfers();
  const read: Parameters<typeof loadContents>[2] = async (snapshot, use) => {
    const incoming = { name: `image.${suffix}`, id: suffix };
    const load = async (dir: string): Promise<void> => {
      const path = await fetchEntry(context, { snapshot, content: 'file', dir }, archive.repository);
      await use(readPieces(path, { offset: 0, sizeBytes: (await fileFacts(path))?.sizeBytes ?? 0 }));
    };
    await transfers.receiveBy(incoming, load, signal).finally(() => transfers.discard(incoming));
  };
  await loadContents(restoring, backup, read);
  for (const [serviceName, { id, snapshot }] of Object.entries(backup.images)) {
    // A deployer has to show that the backup has the image, and not only its ID.
    if (
      snapshot === undefined ||
      (!isLimited(caller.user) && (await here.find(id, [], signal)).id === id)
    )
      continue;
    const event = { kind: 'progress', id: `Image of ${serviceName}` } as const;
    report({ ...event, status: 'working', text: 'Loading' });
    const { image: name } = backup.deployment.project.services[serviceName] ?? {};
    const isFree = name !== undefined && isNamed && (await here.find(name, [], signal)).id === null;
    const names = isFree && !name.includes('@') ? [name] : [];
    await read(snapshot, async (pieces) => {
      for await (const _ of here.load(pieces, { id, names }, signal));
    });
    report({ ...event, status: 'done', text: 'Loaded' });
  }
}

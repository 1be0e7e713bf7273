import { AppError } from '../../base/app-error.ts';
import type { Manifest } from '../../model/backups/manifest.ts';
import type { Command } from '../data-steps/command.ts';
import { backupFailure } from '../data-steps/container-command.ts';
import { isEnding } from './restore-record.ts';
import type { DataGroup } from '../../model/data/data-hold.ts';

/* What has to hold before a restore changes an application. */

const lookEveryMs = 500;

export function awaitEarlier(command: Command, project: string): Promise<void> {
  return waitWhile(command, 'Previous restore', () => isEnding(command.context, project));
}

/** The stop would interrupt the migrations of an open release, and an undo would return to its unproven revision. */
export function awaitRelease(command: Command, project: string): Promise<void> {
  const isOpen = (): boolean =>
    command.context.queries.get('project', project)?.release?.state === 'open';
  return waitWhile(command, 'Running deployment', isOpen);
}

export async function waitWhile(
  { context, signal, report }: Command,
  id: string,
  isBusy: () => boolean,
): Promise<void> {
  if (!isBusy()) return;
  report({ kind: 'progress', id, status: 'working', text: 'Waiting' });
  while (isBusy()) await context.clock.sleep(lookEveryMs, signal);
  report({ kind: 'progress', id, status: 'done', text: 'Ended' });
}

/**
 * A restore removes the services that the backup lacks. An undo would create them anew, without their anonymous
 * volumes. Errors: ENGINE_VOLUME_BACKUP.
 */
export function requireUndoable(
  { context: { queries } }: Command,
  project: string,
  { deployment }: Manifest,
): void {
  const owners = queries
    .all('node')
    .flatMap(({ data = [] }) => data.flatMap((one) => (one.kind === 'anonymous' ? one.source : [])));
  const names = queries
    .services(project)
    .filter(({ id, desired }) => desired !== 'removed' && owners.includes(id))
    .map((one) => one.name)
    .filter((name) => !Object.hasOwn(deployment.project.services, name));
  if (names.length > 0)
    throw backupFailure(
      `the backup lacks ${names.join(', ')}, whose anonymous volumes a restore could not bring back`,
      `save what you need from them, and then run: flotilla compose -p ${project} down ${names.join(' ')}`,
    );
}

/** A one-off container would block the restore and its undoing, after the services have stopped. */
export async function awaitRuns(
  { holds, signal }: Command,
  groups: readonly DataGroup[],
): Promise<void> {
  for (const group of groups) {
    const run = await holds.awaitRuns(group, signal);
    if (run !== undefined)
      throw new AppError({
        code: 'CLUSTER_DATA_BUSY',
        message: `the data can't be restored now: ${run.containerName} has not completed`,
        hint: `try again later, or stop that container: flotilla stop ${run.containerName}`,
      });
  }
}

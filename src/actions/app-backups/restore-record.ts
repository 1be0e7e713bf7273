import { randomHexId } from '../../base/ids.ts';
import { awaitedNodeOf } from '../../cluster/decide/locations/restoring.ts';
import { restoreOf } from '../../manager/data-lock.ts';
import type { RecordTable } from '../../manager/records.ts';
import { asideOf, type RestoreRecord, restoreRecords } from '../../model/backups/records.ts';
import type { ManagerContext } from '../context.ts';
import type { Command } from '../data-steps/command.ts';
import { backupFailure } from '../data-steps/container-command.ts';
import { warn } from '../data-steps/backup-steps.ts';

/** Names the files that one restore fetches and replaces. */
export function newSuffix({ clock, random }: ManagerContext): string {
  return `replaced-${new Date(clock.nowMs()).toISOString().slice(0, 10)}-${randomHexId(random).slice(0, 6)}`;
}

/** Errors: ENGINE_VOLUME_BACKUP, unless `now` is still the record of the restore with this suffix. */
export function recordOf(now: RestoreRecord | null | undefined, suffix: string): RestoreRecord {
  if (now?.suffix === suffix) return now;
  throw backupFailure('another leader has undone the restore', 'run the command again');
}

export function changeRecord(
  table: RecordTable,
  { project, suffix }: { readonly project: string; readonly suffix: string },
  change: (now: RestoreRecord) => Partial<RestoreRecord>,
): void {
  const now = recordOf(table.get(restoreRecords, project), suffix);
  table.put(restoreRecords, project, { ...now, ...change(now) });
}

/** Notes why a restore could not be ended. The wait for a node is no failure, and can't be given up. */
export function noteRestoreFailure(
  context: ManagerContext,
  { project, suffix }: { readonly project: string; readonly suffix: string },
  reason: string,
): Promise<void> {
  return context.records.edit((table) => {
    const now = table.get(restoreRecords, project);
    if (now?.suffix !== suffix) return;
    const failure = waitsForNode(context, now) ? undefined : reason;
    if (failure !== now.failure) table.put(restoreRecords, project, { ...now, failure });
  });
}

function waitsForNode({ queries }: ManagerContext, { staged }: RestoreRecord): boolean {
  return awaitedNodeOf(queries.view(), staged) !== undefined;
}

/** Whether the leader is about to end an earlier restore, as it is right after the removal of a lost node. */
export function isEnding(context: ManagerContext, project: string): boolean {
  const record = context.queries.record(restoreRecords, project)?.value;
  if (record === undefined || restoreOf(context, project) !== undefined) return false;
  return record.failure === undefined && !waitsForNode(context, record);
}

/** `compose restore --give-up`: the leader stops trying to end a restore. All files stay where they are. */
export async function giveUpRestore(command: Command, project: string): Promise<void> {
  const { context, report } = command;
  const { staged, suffix } = await context.records.edit((table) => {
    const record = table.get(restoreRecords, project);
    if (record?.failure === undefined)
      throw backupFailure(`${project} has no restore that keeps failing`, 'flotilla status');
    table.remove(restoreRecords, project);
    return record;
  });
  for (const { nodeId, place, inode } of staged) {
    const node = context.queries.get('node', nodeId);
    if (node === null) continue;
    const aside = asideOf(place, suffix);
    warn(
      command,
      inode === undefined
        ? `${aside} may be left on ${node.hostname}, and is not needed`
        : `${place.name} on ${node.hostname} may have the restored files; if so, the former ones are in ${aside}`,
    );
  }
  const details = `check its data, and then restore or deploy ${project} again`;
  report({ kind: 'progress', id: `Restore of ${project}`, status: 'done', text: 'Given up', details });
}

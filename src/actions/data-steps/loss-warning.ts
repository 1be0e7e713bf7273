import { lossRecords, openLossOf, type SuspectedLoss } from '../../model/backups/records.ts';
import { backupRecords } from '../../model/schedules/schedules.ts';
import { warn } from './backup-steps.ts';
import type { Command } from './command.ts';

type Restored = { readonly kind: 'application' | 'volume'; readonly name: string };

/** A restore without `--snapshot` takes the newest backup, which lacks the data if a schedule has found a loss. */
export function warnOfLoss(command: Command, restored: Restored): void {
  for (const { cause, backup } of lossesOf(command, restored).values())
    warn(
      command,
      `the newest backup may lack data: ${cause} since backup ${backup} (to restore that one: --snapshot ${backup})`,
    );
}

/** After a restore, the next run of a schedule only reports a loss if the data is still missing. */
export async function reviewLosses(command: Command, restored: readonly Restored[]): Promise<void> {
  for (const schedule of new Set(restored.flatMap((one) => [...lossesOf(command, one).keys()])))
    await command.context.records.edit((table) => {
      const record = table.get(lossRecords, schedule);
      if (record !== null) table.put(lossRecords, schedule, { ...record, isRestored: true });
    });
}

/** Finds the open losses of this data, by schedule. */
function lossesOf(
  { context: { queries } }: Command,
  { kind, name }: Restored,
): Map<string, SuspectedLoss> {
  const found = new Map<string, SuspectedLoss>();
  for (const { key, value } of queries.records(lossRecords)) {
    const loss = openLossOf(value);
    const source = queries.record(backupRecords, key)?.value.plan.source;
    const isOfSchedule = source?.kind === kind && source.name === name;
    if (loss !== undefined && (isOfSchedule || (kind === 'volume' && loss.volume === name)))
      found.set(key, loss);
  }
  return found;
}

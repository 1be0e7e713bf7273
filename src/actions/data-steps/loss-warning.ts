import { lossRecords, openLossOf } from '../../model/backups/records.ts';
import { backupRecords } from '../../model/schedules/schedules.ts';
import type { Command } from './command.ts';

/** A restore without `--snapshot` takes the newest backup, which lacks the data if a schedule has found a loss. */
export function warnOfLoss(
  { context: { queries }, report }: Pick<Command, 'context' | 'report'>,
  restored: { readonly kind: 'application' | 'volume'; readonly name: string },
): void {
  for (const { key, value } of queries.records(lossRecords)) {
    const loss = openLossOf(value);
    const source = queries.record(backupRecords, key)?.value.plan.source;
    const isOfSchedule = source?.kind === restored.kind && source.name === restored.name;
    const isPart = restored.kind === 'volume' && loss?.volume === restored.name;
    if (loss === undefined || !(isOfSchedule || isPart)) continue;
    report({
      kind: 'warning',
      code: 'ENGINE_VOLUME_BACKUP',
      message:
        `the newest backup may lack data: ${loss.cause} since backup ${loss.backup} ` +
        `(to restore that one: --snapshot ${loss.backup})`,
    });
  }
}

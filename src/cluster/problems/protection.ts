import { upkeepRecords } from '../../model/backups/records.ts';
import { runBackup } from '../../model/problems/fix-actions.ts';
import { advice } from '../../model/problems/fix.ts';
import { backupRecords } from '../../model/schedules/schedules.ts';
import { recordOf, recordsOf } from '../state/records.ts';
import { allOf } from '../state/view.ts';
import type { Facts, Finding } from './finding.ts';

/** What a schedule has found after it had saved its backup. */
export function* failingUpkeep({ view }: Facts): Iterable<Finding> {
  for (const { key: name, value } of recordsOf(view, upkeepRecords)) {
    const plan = recordOf(view, backupRecords, name)?.value.plan;
    if (plan === undefined || plan.source.kind === 'store') continue;
    const { source } = plan;
    const volume = allOf(view, 'volume').find(
      (one) => source.kind === 'volume' && one.name === source.name,
    );
    const projectName = source.kind === 'application' ? source.name : (volume?.projectName ?? undefined);
    const about = { subject: { type: 'backup', name }, projectName };
    const run = advice`then run \`${runBackup(name)}\``;
    if (value.removalFailure !== undefined)
      yield {
        ...about,
        kind: 'backup-not-removed',
        severity: 'warning',
        title: 'Old backups stay',
        cause: `schedule ${name} saves its backups, but can't remove the old ones`,
        detail: value.removalFailure,
        fix: advice`remove the cause; for an append-only repository, schedule it again with --keep all; ${run}`,
      };
    const anew = `flotilla backup schedule ${name} --init --repo NEW --password-file FILE`;
    if (value.readBack?.damage !== undefined)
      yield {
        ...about,
        kind: 'backup-damaged',
        // This takes the place of the problem of the failed run.
        key: 'runs',
        severity: 'critical',
        title: 'Backups damaged',
        cause: `the repository of schedule ${name} is damaged, so a restore may fail, even that of a new backup`,
        detail: value.readBack.damage,
        fix: advice`repair the repository with restic, or begin a new one: \`${anew}\`; ${run}`,
      };
  }
}

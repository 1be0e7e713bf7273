import { upkeepRecords } from '../../model/backups/records.ts';
import { acceptVolumeLoss, runBackup } from '../../model/problems/fix-actions.ts';
import { advice, type FixAction } from '../../model/problems/fix.ts';
import { backupRecords } from '../../model/schedules/schedules.ts';
import { lostWritesText } from '../../model/standby/standby.ts';
import { standbysOf } from '../decide/standby/groups.ts';
import { recordOf, recordsOf } from '../state/records.ts';
import { allOf } from '../state/view.ts';
import type { Facts, Finding } from './finding.ts';

const failoverShownMs = 24 * 60 * 60_000;

/** What a schedule has found after it had saved its backup. */
export function* failingUpkeep({ view }: Facts): Iterable<Finding> {
  for (const { key: name, value } of recordsOf(view, upkeepRecords)) {
    const source = recordOf(view, backupRecords, name)?.value.plan.source;
    if (source === undefined || source.kind === 'store') continue;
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
        fix: advice`schedule it again with a new --repo and --init, or repair the repository with restic; ${run}`,
      };
  }
}

/** Nobody has watched an automatic failover, so somebody has to learn which writes are gone. */
export function* recentFailovers({ view, nowMs }: Facts): Iterable<Finding> {
  for (const {
    volume,
    record: { failover },
  } of standbysOf(view))
    if (failover !== undefined && nowMs - failover.timeMs < failoverShownMs)
      yield {
        kind: 'standby-promoted',
        severity: 'warning',
        title: 'Failed over',
        subject: { type: 'volume', name: volume.name },
        projectName: volume.projectName ?? undefined,
        sinceMs: failover.timeMs,
        cause: `the standby copy of volume ${volume.name} has taken over from ${failover.from}, ${lostWritesText(failover)}`,
        fix: advice`the node keeps these writes if it returns; to end this report: \`${endReport(volume.name)}\``,
      };
}

function endReport(volume: string): FixAction {
  return { ...acceptVolumeLoss(volume), loss: 'This only ends the report. No files are deleted.' };
}

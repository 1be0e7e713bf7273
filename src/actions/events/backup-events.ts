import type { EventMessage } from '../../api/events.ts';
import type { RecordObject } from '../../model/record.ts';
import { type BackupRecord, backupRecords, lastResult } from '../../model/schedules/schedules.ts';
import { isRecord } from '../../base/record.ts';
import { restoreRecords } from '../../model/backups/records.ts';

/** The event for a run of a backup schedule, or a restore of an application, that has just ended. */
export function backupEvents(before: RecordObject, after: RecordObject, timeMs: number): EventMessage[] {
  if (after.collection === restoreRecords.name && isRestored(after) && !isRestored(before))
    return [
      {
        timeMs,
        type: 'volume',
        action: 'restore',
        id: after.key,
        projectName: after.key,
        serviceName: null,
        attributes: {},
      },
    ];
  if (after.collection !== backupRecords.name) return [];
  // NOTE: `putRecord` has checked both values.
  const [{ runs: earlier }, { runs, plan }] = [
    before.value as BackupRecord,
    after.value as BackupRecord,
  ];
  const run = lastResult(runs);
  if (run === undefined || run.id === lastResult(earlier)?.id) return [];
  const { source } = plan;
  return [
    {
      timeMs,
      type: 'name' in source ? 'volume' : 'node',
      action: run.state === 'succeeded' ? 'backup' : 'backup_failed',
      id: 'name' in source ? source.name : 'store',
      projectName: source.kind === 'application' ? source.name : null,
      serviceName: null,
      attributes: { schedule: after.key },
    },
  ];
}

function isRestored({ value }: RecordObject): boolean {
  return isRecord(value) && value['phase'] === 'done';
}

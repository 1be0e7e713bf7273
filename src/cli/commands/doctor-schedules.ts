import { listBackupSchedules, listJobs } from '../../api/schedules.ts';
import { isAppError } from '../../base/app-error.ts';
import { lastResult, type Run, runText } from '../../model/schedules.ts';
import type { Check } from '../../os/doctor-disk.ts';
import type { ApiClient } from '../context.ts';

/** Scheduled backups and jobs whose last run has failed. */
export async function scheduleChecks(client: ApiClient | null): Promise<readonly Check[]> {
  if (client === null) return [];
  const backups = await client.call(listBackupSchedules, {}).catch(nothing);
  const jobs = await client.call(listJobs, {}).catch(nothing);
  return [
    ...backups.flatMap(({ name, runs }) => failure('backup', name, runs)),
    ...jobs.flatMap(({ projectName, name, schedule, runs }) =>
      schedule === null ? [] : failure('job', `${projectName}_${name}`, runs),
    ),
  ];
}

/** Workers, older daemons and users without the permission have no lists. */
function nothing(error: unknown): [] {
  if (!isAppError(error)) throw error;
  return [];
}

function failure(kind: 'backup' | 'job', name: string, runs: readonly Run[]): Check[] {
  const run = lastResult(runs);
  if (run?.state !== 'failed') return [];
  const found = `the last run of ${name} ${runText(run)}`;
  const fix = `remove the cause, and try again: ${kind === 'job' ? `flotilla job run ${name}` : `flotilla backup run ${name}`}`;
  return [{ name: `${kind}s`, isOk: false, isRequired: false, found, fix }];
}

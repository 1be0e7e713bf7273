import { pauseMsAfter, type Pauses } from '../../base/failure.ts';
import { type BackupRecord, isOpen, type Run } from '../../model/schedules/schedules.ts';
import { decideDue, keptRuns, lateMsMax, type Now } from './timetable.ts';

const pauses: Pauses = { firstMs: 30_000, longestMs: 60 * 60_000 };
/** Their pauses add up to three hours. A nightly backup must not stop its containers all through the next day. */
const retriesMax = 9;
/** Their pauses add up to three and a half minutes, which covers an election or a restart of the storage. */
const quietFailuresMax = 3;

/** When the next run begins, by the schedule or after a temporary failure; null: never. */
export function nextBackupMs(record: BackupRecord, { nextTime }: Now): number | null {
  if (record.pausedMs !== undefined) return null;
  const nextMs = Math.min(nextTime(record.plan, record.markMs) ?? Infinity, retryMsOf(record));
  return nextMs === Infinity ? null : nextMs;
}

/** The record with the run that is due; the same object if nothing is. A run by the schedule replaces a retry. */
export function withDueRun(record: BackupRecord, now: Now): BackupRecord {
  if (record.pausedMs !== undefined) return record;
  const { plan, retry } = record;
  const schedule = { ...plan, missed_fires: plan.skipsMissed === true ? 'skip' : 'one' };
  const { timetable, dueMs } = decideDue(schedule, record, now);
  const { markMs, runs } = timetable;
  if (dueMs !== null) return { plan, markMs, runs: keptRuns([waiting('due', dueMs), ...runs]) };
  if (markMs !== record.markMs) return { ...record, markMs, runs: keptRuns(runs) };
  const lateMs = now.nowMs - retryMsOf(record);
  if (retry === undefined || lateMs < 0) return record;
  if (plan.skipsMissed === true && lateMs > lateMsMax) return { plan, markMs, runs };
  const added = keptRuns([waiting('retry', now.nowMs), ...runs]);
  return { plan, markMs, runs: added, retry: { failures: retry.failures } };
}

/** Only the runs of the schedule are repeated: whoever starts one by hand sees its result. */
export function withEndedRun(
  { retry, ...record }: BackupRecord,
  run: Run & { readonly endedMs: number },
  { isTemporary }: { readonly isTemporary: boolean },
): BackupRecord {
  const ended = {
    ...record,
    runs: record.runs.map((one) => (one.id === run.id ? { ...one, ...run } : one)),
  };
  if (run.state === 'succeeded') return ended;
  if (run.trigger === 'manual') return retry === undefined ? ended : { ...ended, retry };
  const failures = (retry?.failures ?? 0) + 1;
  if (!isTemporary || failures > retriesMax) return ended;
  return { ...ended, retry: { failures, atMs: run.endedMs + pauseMsAfter(failures, pauses) } };
}

/** Whether the backup is only late so far: all failures since the last success are among its first attempts. */
export function isDelayed({ retry, runs }: BackupRecord): boolean {
  const successMs = runs.find((one) => one.state === 'succeeded')?.timeMs ?? -Infinity;
  const failures = runs.filter((one) => one.state === 'failed' && one.timeMs > successMs).length;
  return retry !== undefined && failures <= Math.min(retry.failures, quietFailuresMax);
}

function retryMsOf({ retry, runs }: BackupRecord): number {
  return runs.some(isOpen) ? Infinity : (retry?.atMs ?? Infinity);
}

function waiting(reason: 'due' | 'retry', timeMs: number): Run {
  return { id: `${reason}-${timeMs}`, trigger: 'schedule', timeMs, state: 'waiting' };
}

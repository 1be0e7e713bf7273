import { AppError, isAppError } from '../../base/app-error.ts';
import { decideDue, keptRuns } from '../../cluster/schedules/timetable.ts';
import {
  changesCollection,
  putRecord,
  recordOf,
  recordsOf,
  removeRecord,
} from '../../cluster/state/records.ts';
import type { View } from '../../cluster/state/view.ts';
import { lossRecords, type SuspectedLoss } from '../../model/backups/records.ts';
import { scheduleText } from '../../model/schedules/cron.ts';
import {
  type BackupPlan,
  type BackupRecord,
  backupRecords,
  isOpen,
  type Run,
} from '../../model/schedules/schedules.ts';
import { nextTime } from './next-time.ts';
import { repeat } from './repeat.ts';
import type { PerformBackup, ScheduleParts } from './parts.ts';

export type Backups = {
  readonly lead: (signal: AbortSignal) => Promise<void>;
  readonly list: () => (BackupRecord & { readonly name: string; readonly nextMs: number | null })[];
  /** Creates a schedule, or replaces its plan and resumes it. In: a plan that has been checked. Errors: BASE_LIMIT. */
  readonly put: (name: string, plan: BackupPlan) => Promise<void>;
  /** Also cancels its backup in progress. Errors of this and the next two: CLUSTER_BACKUP_NOT_FOUND. */
  readonly remove: (name: string) => Promise<void>;
  readonly resume: (name: string) => Promise<void>;
  /** Out: the run that it has queued, or one that was already waiting. */
  readonly run: (name: string) => Promise<Run>;
  /** Stores what a run has found. A series of backups without a schedule has no record. */
  readonly noteLosses: (name: string, losses: readonly SuspectedLoss[]) => Promise<void>;
  /** Errors: CLUSTER_BACKUP_NOT_FOUND, CLUSTER_BACKUP_REFUSED. */
  readonly acceptLoss: (name: string) => Promise<void>;
};

export const backupSchedulesMax = 200;
const backupMsMax = 12 * 60 * 60_000;
const messageLengthMax = 1_000;

export function createBackups(parts: ScheduleParts, performer: Promise<PerformBackup>): Backups {
  const { store, records, clock } = parts;
  const list: Backups['list'] = () =>
    recordsOf(store.view(), backupRecords).map(({ key, value }) => ({
      ...value,
      name: key,
      nextMs: value.pausedMs === undefined ? nextTime(value.plan, value.markMs) : null,
    }));
  const queueDue = async (): Promise<number | null> => {
    for (const one of list())
      if (due(one, clock.nowMs()).markMs !== one.markMs)
        await update(parts, one.name, (now) => due(now, clock.nowMs()));
    const times = list().map((one) => one.nextMs ?? Infinity);
    return times.length === 0 ? null : Math.min(...times) - clock.nowMs();
  };
  return {
    lead: async (signal) => {
      const concerns: Parameters<typeof repeat>[1]['concerns'] = ({ events }) =>
        changesCollection(events, backupRecords);
      const perform = await performer;
      await Promise.all([
        repeat(parts, { name: 'backup schedules', concerns, step: queueDue }, signal),
        repeat(
          parts,
          { name: 'backups', concerns, step: () => performNext(parts, perform, signal) },
          signal,
        ),
      ]);
    },
    list,
    put: (name, plan) =>
      records.write((view) => {
        const known = recordOf(view, backupRecords, name)?.value;
        if (known === undefined && recordsOf(view, backupRecords).length >= backupSchedulesMax)
          throw new AppError({
            code: 'BASE_LIMIT',
            message: `there are already ${backupSchedulesMax} backup schedules`,
          });
        const isSameTime =
          known !== undefined &&
          known.pausedMs === undefined &&
          scheduleText(known.plan) === scheduleText(plan);
        const record = {
          plan,
          markMs: isSameTime ? known.markMs : clock.nowMs(),
          runs: known?.runs ?? [],
        };
        return { changes: [putRecord(backupRecords, name, record)], result: undefined };
      }),
    remove: (name) =>
      records.write((view) => {
        find(view, name);
        const losses =
          recordOf(view, lossRecords, name) === null ? [] : [removeRecord(lossRecords, name)];
        return { changes: [removeRecord(backupRecords, name), ...losses], result: undefined };
      }),
    noteLosses: (name, losses) => noteLosses(parts, name, losses),
    acceptLoss: (name) =>
      records.write((view) => {
        find(view, name);
        const losses = recordOf(view, lossRecords, name)?.value.losses;
        if (losses === undefined)
          throw new AppError({
            code: 'CLUSTER_BACKUP_REFUSED',
            message: `schedule ${name} has found no loss of data`,
            hint: 'flotilla status',
          });
        const accepted = losses.map((one) => one.backup);
        return { changes: [putRecord(lossRecords, name, { losses, accepted })], result: undefined };
      }),
    resume: (name) =>
      records.write((view) => {
        const { pausedMs, ...record } = find(view, name);
        const resumed = putRecord(backupRecords, name, { ...record, markMs: clock.nowMs() });
        return { changes: pausedMs === undefined ? [] : [resumed], result: undefined };
      }),
    run: (name) =>
      records.write((view, ids) => {
        const record = find(view, name);
        const waiting = record.runs.find((one) => one.state === 'waiting');
        if (waiting !== undefined) return { changes: [], result: waiting };
        const run: Run = { id: ids.id(), trigger: 'manual', timeMs: clock.nowMs(), state: 'waiting' };
        return {
          changes: [
            putRecord(backupRecords, name, { ...record, runs: keptRuns([run, ...record.runs]) }),
          ],
          result: run,
        };
      }),
  };
}

async function noteLosses(
  { store, records }: ScheduleParts,
  name: string,
  losses: readonly SuspectedLoss[],
): Promise<void> {
  if (recordOf(store.view(), backupRecords, name) === null) return;
  if (losses.length === 0 && recordOf(store.view(), lossRecords, name) === null) return;
  await records.edit((table) => {
    if (losses.length === 0) table.remove(lossRecords, name);
    else table.put(lossRecords, name, { accepted: [], ...table.get(lossRecords, name), losses });
  });
}

function find(view: View, name: string): BackupRecord {
  const found = recordOf(view, backupRecords, name);
  if (found !== null) return found.value;
  throw new AppError({
    code: 'CLUSTER_BACKUP_NOT_FOUND',
    message: `no such backup schedule: ${name}`,
    hint: 'flotilla backup ls',
  });
}

/** The record with the run that is due, if there is one. */
function due(record: BackupRecord, nowMs: number): BackupRecord {
  if (record.pausedMs !== undefined) return record;
  const { plan } = record;
  const schedule = { ...plan, missed_fires: plan.skipsMissed === true ? 'skip' : 'one' };
  const { timetable, dueMs } = decideDue(schedule, record, { nowMs, nextTime });
  const added: Run[] =
    dueMs === null ? [] : [{ id: `due-${dueMs}`, trigger: 'schedule', timeMs: dueMs, state: 'waiting' }];
  return { plan, markMs: timetable.markMs, runs: keptRuns([...added, ...timetable.runs]) };
}

/** false: the schedule has been removed. */
function update(
  { records }: ScheduleParts,
  name: string,
  change: (now: BackupRecord) => BackupRecord,
): Promise<boolean> {
  return records.write((view) => {
    const record = recordOf(view, backupRecords, name)?.value;
    return {
      changes: record === undefined ? [] : [putRecord(backupRecords, name, change(record))],
      result: record !== undefined,
    };
  });
}

/** One backup at a time: restic can't remove old snapshots from a repository while another backup writes to it. */
async function performNext(
  parts: ScheduleParts,
  perform: PerformBackup,
  leading: AbortSignal,
): Promise<null> {
  const { store, clock, log } = parts;
  const [next] = recordsOf(store.view(), backupRecords)
    .flatMap(({ key: name, value: { plan, runs } }) =>
      runs.filter(isOpen).map((run) => ({ name, plan, run })),
    )
    .sort(
      (a, b) =>
        Number(b.run.state === 'running') - Number(a.run.state === 'running') ||
        a.run.timeMs - b.run.timeMs,
    );
  if (next === undefined) return null;
  const { name, plan, run } = next;
  const note = (fields: Partial<Run>): Promise<boolean> =>
    update(parts, name, (now) => ({
      ...now,
      runs: now.runs.map((one) => (one.id === run.id ? { ...one, ...fields } : one)),
    }));
  const fail = async (message: string): Promise<void> => {
    log.warn('manager.backup-failed', { schedule: name, error: message });
    await note({ state: 'failed', endedMs: clock.nowMs(), message: message.slice(0, messageLengthMax) });
  };
  if (run.state === 'running')
    await fail('it was interrupted: the leader has changed, or its daemon has restarted');
  else if (await note({ state: 'running', startedMs: clock.nowMs() }))
    await whileWanted(parts, { name, leading }, (signal) => perform(name, plan, signal)).then(
      (message) => note({ state: 'succeeded', endedMs: clock.nowMs(), message }),
      (error: unknown) =>
        leading.aborted ? undefined : fail(isAppError(error) ? error.message : String(error)),
    );
  return null;
}

async function whileWanted<T>(
  { store, clock }: ScheduleParts,
  { name, leading }: { readonly name: string; readonly leading: AbortSignal },
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const end = new AbortController();
  const abort = (message: string): void =>
    end.abort(new AppError({ code: 'ENGINE_VOLUME_BACKUP', message }));
  const cancel = clock.after(backupMsMax, () => abort('it took more than 12 hours'), true);
  const unsubscribe = store.onCommit(({ view }) => {
    if (recordOf(view, backupRecords, name) === null) abort('its schedule was removed');
  });
  try {
    return await work(AbortSignal.any([leading, end.signal]));
  } finally {
    cancel();
    unsubscribe();
  }
}

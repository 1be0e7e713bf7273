import { AppError, messageOf } from '../../base/app-error.ts';
import { nextBackupMs, withDueRun, withEndedRun } from '../../cluster/schedules/backup-runs.ts';
import { keptRuns, type Now } from '../../cluster/schedules/timetable.ts';
import {
  changesCollection,
  putRecord,
  recordOf,
  recordsOf,
  removeRecord,
} from '../../cluster/state/records.ts';
import type { View } from '../../cluster/state/view.ts';
import {
  lossRecords,
  type SuspectedLoss,
  type Upkeep,
  upkeepRecords,
} from '../../model/backups/records.ts';
import { scheduleText } from '../../model/schedules/cron.ts';
import {
  type BackupPlan,
  type BackupRecord,
  backupRecords,
  isOpen,
  type Run,
  frequentRecords,
} from '../../model/schedules/schedules.ts';
import { nextTime } from './next-time.ts';
import type { Controller, Due } from '../runner.ts';
import type { ScheduleParts } from './parts.ts';
import {
  backupMsMax,
  type BackupRun,
  interruptedText,
  messageLengthMax,
  type PerformBackup,
  withoutSecrets,
} from './backup-run.ts';
import { frequentBackups } from './frequent-backups.ts';
import { allRunsOf, runningMigration, nextFrequentMs } from '../../cluster/schedules/frequent-runs.ts';

export type Backups = {
  readonly controllers: (perform: PerformBackup) => Controller[];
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
  /** Stores what a run in progress waits for, as its message. Undefined: it goes on. */
  readonly noteWait: (run: BackupRun, message: string | undefined) => Promise<void>;
  readonly noteUpkeep: (name: string, change: Upkeep) => Promise<void>;
  /** Errors: CLUSTER_BACKUP_NOT_FOUND, CLUSTER_BACKUP_REFUSED. */
  readonly acceptLoss: (name: string) => Promise<void>;
};

export const backupSchedulesMax = 200;

export function createBackups(parts: ScheduleParts): Backups {
  const { store, records, clock } = parts;
  const now = (): Now => ({ nowMs: clock.nowMs(), nextTime });
  const timetable: Controller = {
    name: 'backup schedules',
    concerns: ({ events }) => changesCollection(events, backupRecords),
    due: (view) =>
      recordsOf(view, backupRecords).map(({ key, value }) => ({
        key,
        atMs: withDueRun(value, now()) === value ? (nextBackupMs(value, now()) ?? Infinity) : 0,
      })),
    run: async ({ key }) => {
      await update(parts, key, (record) => withDueRun(record, now()));
    },
  };
  return {
    controllers: (perform) => [timetable, performer(parts, perform), frequentBackups(parts, perform)],
    list: () =>
      recordsOf(store.view(), backupRecords).map(({ key, value }) => ({
        ...value,
        name: key,
        runs: allRunsOf(store.view(), key, clock.nowMs()),
        nextMs: nextFrequentMs(store.view(), key, clock.nowMs()) ?? nextBackupMs(value, now()),
      })),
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
        const frequent =
          plan.everyMs === undefined ? recordOf(view, frequentRecords, name)?.value : undefined;
        // The frequent runs join the history, apart from an open one, which this cancels.
        const runs =
          frequent === undefined
            ? (known?.runs ?? [])
            : keptRuns(
                allRunsOf(view, name, clock.nowMs()).filter(
                  (one) => !isOpen(one) || !frequent.runs.includes(one),
                ),
              );
        const record = {
          plan,
          markMs: isSameTime ? known.markMs : clock.nowMs(),
          runs,
          ...(known?.pausedMs !== undefined && { pausedMs: known.pausedMs }),
          ...(isSameTime && known.retry !== undefined && { retry: known.retry }),
        };
        // Storage that can't be read back looks damaged, until its schedule is told to skip that.
        // A schedule that has skipped it all along knows of damage from another one.
        const isExcused =
          plan.skipsReadBack === true &&
          known?.plan.skipsReadBack !== true &&
          recordOf(view, upkeepRecords, name) !== null;
        const excused = isExcused ? [removeRecord(upkeepRecords, name)] : [];
        const ended = frequent === undefined ? [] : [removeRecord(frequentRecords, name)];
        return {
          changes: [putRecord(backupRecords, name, record), ...excused, ...ended],
          result: undefined,
        };
      }),
    remove: (name) =>
      records.write((view) => {
        find(view, name);
        const stored = [backupRecords, lossRecords, upkeepRecords, frequentRecords].filter((of) =>
          recordOf<unknown>(view, of, name),
        );
        return { changes: stored.map((of) => removeRecord(of, name)), result: undefined };
      }),
    noteLosses: (name, losses) =>
      records.edit((table) => {
        const known = table.get(lossRecords, name);
        if (losses.length > 0 && table.get(backupRecords, name) !== null)
          table.put(lossRecords, name, { accepted: known?.accepted ?? [], losses });
        else if (known !== null) table.remove(lossRecords, name);
      }),
    noteWait: ({ name, trigger }, message) =>
      records.edit((table) => {
        const noted = (runs: readonly Run[]): Run[] =>
          runs.map((one) => (one.state === 'running' ? { ...one, message } : one));
        const [record, frequent] = [table.get(backupRecords, name), table.get(frequentRecords, name)];
        if (trigger !== 'interval' && record !== null)
          table.put(backupRecords, name, { ...record, runs: noted(record.runs) });
        else if (frequent !== null)
          table.put(frequentRecords, name, { ...frequent, runs: noted(frequent.runs) });
      }),
    noteUpkeep: async (name, change) => {
      if (recordOf(store.view(), backupRecords, name) !== null)
        await records.edit((table) =>
          table.put(upkeepRecords, name, { ...table.get(upkeepRecords, name), ...change }),
        );
    },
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
        const { pausedMs, retry: _, ...record } = find(view, name);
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

function find(view: View, name: string): BackupRecord {
  const found = recordOf(view, backupRecords, name);
  if (found !== null) return found.value;
  throw new AppError({
    code: 'CLUSTER_BACKUP_NOT_FOUND',
    message: `no such backup schedule: ${name}`,
    hint: 'flotilla backup ls',
  });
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

type DueRun = Due & { readonly name: string; readonly plan: BackupPlan; readonly run: Run };

/** Each attempt is a run of its own, so the history shows it, and the next leader knows when to make another. */
function performer(parts: ScheduleParts, perform: PerformBackup): Controller<DueRun> {
  const { clock, log } = parts;
  const end = async (
    { name, plan, run }: DueRun,
    { state, message }: { readonly state: Run['state']; readonly message: string },
    isTemporary: boolean,
  ): Promise<void> => {
    const shown = withoutSecrets(parts.store.view(), plan, message);
    const ended = {
      ...run,
      state,
      message: state === 'failed' ? shown.slice(0, messageLengthMax) : shown,
      endedMs: clock.nowMs(),
    };
    await update(parts, name, (now) => withEndedRun(now, ended, { isTemporary }));
  };
  return {
    name: 'backups',
    deadlineMs: backupMsMax,
    // While a run is queued, the beginning of a migration may make room for it.
    concerns: ({ events }) =>
      changesCollection(events, backupRecords) || openRuns(parts.store.view()).length > 1,
    due: openRuns,
    // Backups and rehearsals take turns, to spare the machines. But a frequent schedule makes a backup at any time.
    hasRoom: ({ name, plan, run }, running) =>
      plan.everyMs !== undefined && run.trigger === 'manual'
        ? running.every((one) => one.name !== name)
        : running.every((one) => one.name !== name && isGivingWay(parts, one)),
    run: async (due, signal) => {
      const { name, plan, run } = due;
      if (run.state === 'running')
        throw new AppError({
          code: 'ENGINE_VOLUME_BACKUP',
          message: interruptedText,
          // The daemon may have been down for hours.
          isTemporary: plan.skipsMissed !== true,
        });
      const started: Run = { ...run, state: 'running', startedMs: clock.nowMs() };
      const start = (now: BackupRecord): BackupRecord => ({
        ...now,
        runs: now.runs.map((one) => (one.id === run.id ? started : one)),
      });
      if (await update(parts, name, start))
        await end(
          due,
          { state: 'succeeded', message: await perform({ name, plan, trigger: run.trigger }, signal) },
          false,
        );
    },
    noteFailure: (due, { error, isFinal }) => {
      const message = messageOf(error);
      const shown = withoutSecrets(parts.store.view(), due.plan, message);
      log.warn('manager.backup-failed', { schedule: due.name, error: shown });
      return end(due, { state: 'failed', message }, !isFinal);
    },
  };
}

/** Whether a run waits for a migration, which may never end. Other schedules go ahead meanwhile. */
function isGivingWay({ store, clock }: ScheduleParts, { plan: { everyMs, source } }: DueRun): boolean {
  if (everyMs === undefined || source.kind !== 'application') return false;
  return runningMigration(store.view(), source.name, clock.nowMs()) !== undefined;
}

function openRuns(view: View): DueRun[] {
  return recordsOf(view, backupRecords)
    .flatMap(({ key: name, value: { plan, runs } }) =>
      runs
        .filter(isOpen)
        .map((run) => ({ key: `${name} ${run.id}`, isCancellable: true, name, plan, run })),
    )
    .sort(
      (a, b) =>
        Number(b.run.state === 'running') - Number(a.run.state === 'running') ||
        a.run.timeMs - b.run.timeMs,
    );
}

import {
  flag,
  integer,
  listOf,
  mapOf,
  named,
  number,
  object,
  oneOf,
  optional,
  text,
  type ValueOf,
  variants,
} from '../../base/shape.ts';
import { collection } from '../record.ts';

export type Run = ValueOf<typeof runShape>;
export const runShape = named(
  'ScheduledRun',
  'One run of a job or of a scheduled backup. `timeMs`: when it was due or requested. `skipped`: the run before was ' +
    'still in progress, `count` times in a row. `missed`: no manager was running.',
  object({
    id: text,
    trigger: oneOf('schedule', 'manual'),
    timeMs: number,
    state: oneOf('waiting', 'running', 'succeeded', 'failed', 'skipped', 'missed'),
    startedMs: optional(number),
    endedMs: optional(number),
    container: optional(text),
    exitCode: optional(integer),
    message: optional(text),
    count: optional(integer),
  }),
);

export function isOpen({ state }: Run): boolean {
  return state === 'waiting' || state === 'running';
}

/** The newest run that has succeeded or failed. */
export function lastResult(runs: readonly Run[]): Run | undefined {
  return runs.find(({ state }) => state === 'succeeded' || state === 'failed');
}

/** `failed (exit code 1)`, `skipped 3 times: …` */
export function runText({ state, exitCode = 0, count = 1, message }: Run): string {
  const code = exitCode === 0 ? '' : ` (exit code ${exitCode})`;
  return `${state}${code}${count > 1 ? ` ${count} times` : ''}${message === undefined ? '' : `: ${message}`}`;
}

const timetable = {
  /** Every time up to this one has been dealt with. */
  markMs: number,
  /** The time of a run that waits for the one in progress. */
  queuedMs: optional(number),
  /** Newest first. */
  runs: listOf(runShape),
};
export type Timetable = Pick<JobRecord, keyof typeof timetable>;

export type JobRecord = ValueOf<typeof jobRecord>;
const jobRecord = object({
  projectName: text,
  name: text,
  /** The job and the schedule that `markMs` is for; '' while the job is only known from `compose run`. */
  basis: text,
  ...timetable,
});

/** By `PROJECT/JOB`. The ID of a run is that of its service. */
export const jobRecords = collection('jobs', jobRecord);

/** As `keep`, this largest value means that nothing is ever removed. */
export const keepAll = 10_000;

const pause = { maxPauseMs: optional(number), isToStop: optional(flag) };

export type RehearsalPlan = ValueOf<typeof rehearsal>;
const rehearsal = object({ check: optional(object({ service: text, command: text })) });

export type BackupPlan = ValueOf<typeof backupPlan>;
export const backupPlan = named(
  'BackupPlan',
  'What is backed up, where to and when. `keep`: how many backups of this schedule are kept. `repository`: the ' +
    'variables of restic. `command`, `container`, `maxPauseMs`, `isToStop`: as for the backup of a volume. ' +
    'With a `keep` of 10000, nothing is removed. `skipsReadBack`: the repository is not checked. ' +
    '`skipsWeekly`: no backup is kept for each of the last four weeks. ' +
    '`rehearsal`: each backup is restored into an isolated copy, in which `check` runs. ' +
    '`everyMs`: an application also gets a backup at this interval; `keep` then counts days, and only the run of ' +
    '`cron` prunes, reads back and rehearses. ' +
    'The kind `store` writes files, and `store-snapshot` uses a repository.',
  object({
    cron: text,
    timezone: optional(text),
    everyMs: optional(integer),
    keep: integer,
    skipsMissed: optional(flag),
    skipsReadBack: optional(flag),
    skipsWeekly: optional(flag),
    source: variants('kind', {
      store: object({ kind: oneOf('store'), dir: text }),
      volume: object({
        kind: oneOf('volume'),
        name: text,
        repository: mapOf(text),
        command: optional(text),
        container: optional(text),
        ...pause,
      }),
      application: object({
        kind: oneOf('application'),
        name: text,
        repository: mapOf(text),
        ...pause,
        hasAllImages: optional(flag),
        rehearsal: optional(rehearsal),
      }),
      'store-snapshot': object({ kind: oneOf('store-snapshot'), repository: mapOf(text) }),
    }),
  }),
);

export type BackupRecord = ValueOf<typeof backupRecord>;
const backupRecord = object({
  plan: backupPlan,
  /** When its store was restored from a backup. It starts no runs until it is resumed. */
  pausedMs: optional(number),
  /** The temporary failures since the last time of the schedule. `atMs`: the next attempt, until that has begun. */
  retry: optional(object({ failures: integer, atMs: optional(number) })),
  ...timetable,
});

/** By the name of the schedule. */
export const backupRecords = collection('backup-schedules', backupRecord);

export type FrequentRecord = ValueOf<typeof frequentRecords.shape>;

/** By schedule: the runs of `everyMs`, and for how long the last ones have worked. Both begin with the newest. */
export const frequentRecords = collection(
  'frequent-backups',
  object({ runs: listOf(runShape), costsMs: listOf(number) }),
);

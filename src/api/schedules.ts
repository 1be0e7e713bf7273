import {
  flag,
  integer,
  listOf,
  named,
  none,
  nullable,
  number,
  object,
  oneOf,
  optional,
  text,
  type ValueOf,
} from '../base/shape.ts';
import { backupPlan, runShape } from '../model/schedules/schedules.ts';
import { message, operation } from './operation.ts';
import { updateParameters, updateSummary } from '../model/kept-settings.ts';

const timetable = { nextMs: nullable(number), runs: listOf(runShape) };

export type ListedJob = ValueOf<typeof listedJob>;
const listedJob = named(
  'Job',
  'A job of an application with its last runs, newest first. `isManual`: it can be started by hand.',
  object({
    projectName: text,
    name: text,
    schedule: nullable(text),
    state: oneOf('active', 'stopped', 'not deployed'),
    isManual: flag,
    ...timetable,
  }),
);

export const listJobs = operation({
  method: 'GET',
  path: '/v1/jobs',
  permission: 'read',
  runsOn: 'leader',
  summary: 'List the jobs of all applications, or of one',
  parameters: { project: optional(text) },
  response: message(listOf(listedJob)),
});

export const runJob = operation({
  method: 'POST',
  path: '/v1/projects/{project}/jobs/{job}/run',
  permission: 'change',
  runsOn: 'leader',
  summary:
    'Start a run of a deployed job, unless one is in progress. Its result appears in the list of jobs',
  parameters: { project: text, job: text },
  response: message(runShape),
});

export type ListedBackupSchedule = ValueOf<typeof listedBackupSchedule>;
const listedBackupSchedule = named(
  'BackupSchedule',
  'A scheduled backup with its last runs, newest first. ' +
    '`target`: the directory or the repository, without passwords. ' +
    '`pausedMs`: when its store was restored; it starts no runs until it is resumed. ' +
    '`plan`: its settings, with an empty `repository`. `projectName`: the application that has the data.',
  object({
    name: text,
    source: text,
    target: text,
    schedule: text,
    keep: integer,
    pausedMs: optional(number),
    plan: optional(backupPlan),
    projectName: optional(text),
    ...timetable,
  }),
);

export const listBackupSchedules = operation({
  method: 'GET',
  path: '/v1/backup-schedules',
  permission: 'admin',
  runsOn: 'leader',
  summary: 'List the scheduled backups',
  response: message(listOf(listedBackupSchedule)),
});

export const putBackupSchedule = operation({
  method: 'PUT',
  path: '/v1/backup-schedules/{name}',
  permission: 'admin',
  runsOn: 'leader',
  summary:
    'Schedule backups of an application, a volume or the store, or ' +
    'change a schedule. The directory or the repository is checked ' +
    'first. `isToCreate`: creates the repository if there is none. ' +
    `\`repositoryOf\`: uses the repository of that schedule. ${updateSummary}`,
  parameters: { name: text, ...updateParameters },
  body: message(object({ plan: backupPlan, isToCreate: optional(flag), repositoryOf: optional(text) })),
  response: message(none),
});

export const removeBackupSchedule = operation({
  method: 'DELETE',
  path: '/v1/backup-schedules/{name}',
  permission: 'admin',
  runsOn: 'leader',
  summary: 'Remove a schedule, and cancel its backup in progress. The backups that it has made are kept',
  parameters: { name: text },
  response: message(none),
});

export const resumeBackupSchedule = operation({
  method: 'POST',
  path: '/v1/backup-schedules/{name}/resume',
  permission: 'admin',
  runsOn: 'leader',
  summary: 'Resume a schedule that the restore of the store has paused',
  parameters: { name: text },
  response: message(none),
});

export const runBackupSchedule = operation({
  method: 'POST',
  path: '/v1/backup-schedules/{name}/run',
  permission: 'admin',
  runsOn: 'leader',
  summary: 'Queue a backup of a schedule now. Its result appears in the list of schedules',
  parameters: { name: text },
  response: message(runShape),
});

export const acceptBackupLoss = operation({
  method: 'POST',
  path: '/v1/backup-schedules/{name}/accept-loss',
  permission: 'admin',
  runsOn: 'leader',
  summary: 'Confirm that the loss of data that a schedule has found was intended. No backup is removed',
  parameters: { name: text },
  response: message(none),
});

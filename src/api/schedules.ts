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
import { repository, storage } from './volume-data.ts';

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
    '`target`: the directory or the repository, without passwords. `storage`: the name of that repository. ' +
    '`pausedMs`: when its store was restored; it starts no runs until it is resumed. ' +
    '`plan`: its settings, with an empty `repository`. `projectName`: the application that has the data. ' +
    '`provedMs`: when a restore of its application last became healthy.',
  object({
    name: text,
    source: text,
    target: text,
    storage: optional(text),
    schedule: text,
    keep: integer,
    pausedMs: optional(number),
    plan: optional(backupPlan),
    projectName: optional(text),
    provedMs: optional(number),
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
    updateSummary,
  parameters: { name: text, ...updateParameters },
  body: message(object({ plan: backupPlan, isToCreate: optional(flag), storage })),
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

export type ListedBackupStorage = ValueOf<typeof listedBackupStorage>;
const listedBackupStorage = named(
  'BackupStorage',
  'A repository whose password and keys are stored. `target`: its address, without passwords.',
  object({ name: text, target: text, schedules: listOf(text) }),
);

export const listBackupStorages = operation({
  method: 'GET',
  path: '/v1/backup-storages',
  permission: 'admin',
  runsOn: 'leader',
  summary:
    'List the backup storages. A repository that was given no name has that of its first schedule',
  response: message(listOf(listedBackupStorage)),
});

export const putBackupStorage = operation({
  method: 'PUT',
  path: '/v1/backup-storages/{name}',
  permission: 'admin',
  runsOn: 'leader',
  summary:
    'Test a repository, and store it under a name. A storage that exists keeps its address and the variables that ' +
    'the body lacks, and its schedules get the new ones. An empty value removes a variable. ' +
    '`isToCreate`: creates the repository if there is none',
  parameters: { name: text },
  body: message(object({ repository, isToCreate: optional(flag) })),
  response: message(none),
});

export const testBackupStorage = operation({
  method: 'POST',
  path: '/v1/backup-storages/{name}/test',
  isQuery: true,
  permission: 'admin',
  runsOn: 'leader',
  summary: 'Check that the leader can open a storage, and write to it',
  parameters: { name: text },
  response: message(none),
});

export const removeBackupStorage = operation({
  method: 'DELETE',
  path: '/v1/backup-storages/{name}',
  permission: 'admin',
  runsOn: 'leader',
  summary: 'Forget a storage that no schedule uses, with its password. Its backups are kept',
  parameters: { name: text },
  response: message(none),
});

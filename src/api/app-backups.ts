import {
  flag,
  integer,
  listOf,
  mapOf,
  named,
  nullable,
  number,
  object,
  oneOf,
  optional,
  text,
  textLike,
  type ValueOf,
  variants,
} from '../base/shape.ts';
import { owners } from '../model/backups/owners.ts';
import { gap, place, readBack } from '../model/backups/records.ts';
import { copyLabels } from '../model/data/data-hold.ts';
import { connection, events, message, operation } from './operation.ts';
import { changeEvent } from './progress.ts';
import { repository, series, storage } from './volume-data.ts';

export const backUpProject = operation({
  method: 'POST',
  path: '/v1/projects/{project}/backup',
  permission: 'change',
  runsOn: 'leader',
  summary:
    "Back up an application's data, revision, variables and built images with restic. Without `repository`, that of " +
    "the application's schedule is used. `hasAllImages`: also save the images of registries. " +
    'The other keys are as for a volume; only admins can give `series`',
  parameters: { project: text },
  body: message(
    object({
      repository: optional(repository),
      storage,
      isToCreate: optional(flag),
      isToStop: optional(flag),
      hasAllImages: optional(flag),
      maxPauseMs: optional(number),
      series: optional(series),
    }),
  ),
  response: events(changeEvent),
});

export type ProjectBackup = ValueOf<typeof projectBackup>;
const projectBackup = named(
  'ProjectBackup',
  'A backup of an application. `isPartial`: it lacks data whose node was down. ' +
    '`isOwn`: this installation has made it, or one that it was restored from.',
  object({
    id: text,
    timeMs: number,
    revision: integer,
    sizeBytes: number,
    schedule: nullable(text),
    isOwn: flag,
    isPartial: optional(flag),
  }),
);

export const listProjectBackups = operation({
  method: 'POST',
  path: '/v1/projects/{project}/list-backups',
  isQuery: true,
  permission: 'change',
  runsOn: 'leader',
  summary:
    'List the backups of an application, newest first. Without `repository`, that of its schedule is used',
  parameters: { project: text },
  body: message(object({ repository: optional(repository), storage })),
  response: message(listOf(projectBackup)),
});

export const restoreProject = operation({
  method: 'POST',
  path: '/v1/projects/{project}/restore',
  permission: 'change',
  runsOn: 'leader',
  summary:
    'Restore an application with its data, by default from its last backup. Its present data is kept under other ' +
    'names. `from`: another application, of which this one becomes a copy without ports, routes and schedules. ' +
    'The call ends when the application is healthy. If the client disconnects before all data is in place, the ' +
    'restore is undone. `isToCancel`: restore nothing, and cancel the running restore, whose own call then ' +
    'reports the outcome. `isToGiveUp`: restore nothing, and stop trying to ' +
    'undo or finish an earlier restore that keeps failing. `isDryRun`: only report what would change. ' +
    '`isDataOnly`: keep the revision that is deployed. `loads`: other commands that read the dumps, each as ' +
    '`COMMAND` or `VOLUME=COMMAND`. `isIsolated`: the networks of the copy are internal',
  parameters: { project: text },
  body: message(
    object({
      repository: optional(repository),
      storage,
      snapshot: optional(text),
      from: optional(text),
      isToCancel: optional(flag),
      isToGiveUp: optional(flag),
      isDryRun: optional(flag),
      isDataOnly: optional(flag),
      isIsolated: optional(flag),
      loads: optional(listOf(text)),
    }),
  ),
  response: events(changeEvent),
});

export const recoverApplications = operation({
  method: 'POST',
  path: '/v1/recover-applications',
  permission: 'admin',
  runsOn: 'leader',
  summary:
    'After the store was restored on new machines: remove the lost nodes, restore the applications and volumes ' +
    'of the paused backup schedules, and resume these schedules',
  response: events(changeEvent),
});

export const backUpStoreToRepository = operation({
  method: 'POST',
  path: '/v1/store/backup-to-repository',
  permission: 'admin',
  runsOn: 'thisManager',
  summary:
    'Save the state as a snapshot in a restic repository. The keys are as for the backup of a volume',
  body: message(object({ repository, storage, isToCreate: optional(flag), series: optional(series) })),
  response: message(
    object({
      snapshot: text,
      clusterId: text,
      revision: integer,
      sizeBytes: integer,
      warnings: listOf(text),
    }),
  ),
});

export type ClusterVolume = ValueOf<typeof clusterVolume>;
const clusterVolume = named(
  'ClusterVolume',
  'A volume on a node. `node`: null if no node has it yet. `sizeBytes`: null if its node has not answered, or if it ' +
    'mounts other storage. `standby`: the node and the time of its standby copy. `isRestored`: its last backup ' +
    'is the one that it was restored from. `formerBackupMs`: its files have no backup, but the files that they ' +
    'replaced have one of this time. `keptUntilMs`: when these files of a removed volume are deleted.',
  object({
    name: text,
    projectName: nullable(text),
    labels: mapOf(text),
    node: nullable(text),
    isInUse: flag,
    isKept: optional(flag),
    keptUntilMs: optional(number),
    sizeBytes: nullable(number),
    lastBackupMs: nullable(number),
    isRestored: optional(flag),
    formerBackupMs: optional(number),
    standby: nullable(object({ node: nullable(text), timeMs: nullable(number) })),
  }),
);

export const listClusterVolumes = operation({
  method: 'GET',
  path: '/v1/cluster-volumes',
  permission: 'read',
  runsOn: 'leader',
  summary: 'List the volumes of all nodes, with their sizes, last backups and standby copies',
  response: message(listOf(clusterVolume)),
});

export type KeptPath = ValueOf<typeof keptPath>;
const keptPath = named(
  'KeptPath',
  'The files that a restore has replaced in `path`. `name`: where they are. `sizeBytes`: null if their node has not ' +
    'answered.',
  object({
    name: text,
    path: text,
    node: text,
    sizeBytes: nullable(number),
    keptUntilMs: optional(number),
  }),
);

/** Lists show kept paths among the kept volumes. */
export function keptPathAsVolume({ path, ...kept }: KeptPath): ClusterVolume {
  const unknown = { projectName: null, isInUse: false, lastBackupMs: null, standby: null };
  return { ...kept, ...unknown, labels: { [copyLabels.of]: path } };
}

export const listKeptPaths = operation({
  method: 'GET',
  path: '/v1/kept-paths',
  permission: 'admin',
  runsOn: 'leader',
  summary:
    'List the former files of restored bind mounts, which are put back like a kept volume, by their `name`; and the ' +
    'own directories of removed applications',
  response: message(listOf(keptPath)),
});

export const removeKeptPath = operation({
  method: 'POST',
  path: '/v1/kept-paths/remove',
  permission: 'admin',
  runsOn: 'leader',
  summary:
    'Delete the former files of a restored bind mount, or the own directory of a removed application',
  body: message(object({ name: text })),
  response: message(object({})),
});

const suffix = textLike('a suffix', /^[\w-]+$/);
const staged = { place, suffix };
const inContainer = { command: text, container: optional(text) };

export type BackupStep = ValueOf<typeof backupStep>;
const backupStep = named(
  'BackupStep',
  "A node's part in the backup or the restore of an application.",
  variants('kind', {
    open: object({ kind: oneOf('open'), repository }),
    save: object({
      kind: oneOf('save'),
      repository,
      places: listOf(place),
      tags: listOf(text),
      /** The longest pause for a still copy. Absent: the containers have been stopped. */
      pauseMsMax: optional(number),
    }),
    dump: object({ kind: oneOf('dump'), repository, name: text, tags: listOf(text), ...inContainer }),
    fetch: object({
      kind: oneOf('fetch'),
      ...staged,
      repository,
      snapshot: text,
      content: oneOf('dir', 'file', 'dump'),
      /** The mount has `x-backup: true`, so even a path of the system is replaced. */
      isClaimed: optional(flag),
      /** For the directories above a path that have to be created. */
      owners: optional(owners),
    }),
    /** The checks of `fetch`. With a snapshot, also that of the space. */
    inspect: object({
      kind: oneOf('inspect'),
      place,
      isClaimed: optional(flag),
      repository: optional(repository),
      snapshot: optional(text),
    }),
    /** Stages an empty directory for a volume. */
    'fetch-empty': object({ kind: oneOf('fetch-empty'), ...staged }),
    /** Keeps the output of a command for the step `load`. */
    'fetch-dump': object({ kind: oneOf('fetch-dump'), ...staged, ...inContainer }),
    /** Asks for the short output of a command in the container with the volume `name`. */
    read: object({ kind: oneOf('read'), name: text, ...inContainer }),
    'fetch-kept': object({ kind: oneOf('fetch-kept'), ...staged, formerSuffix: suffix }),
    'measure-kept': object({ kind: oneOf('measure-kept'), ...staged }),
    'write-project': object({
      kind: oneOf('write-project'),
      configFiles: listOf(text),
      files: mapOf(text),
      copies: mapOf(object({ digest: text, archive: text })),
      owners: optional(owners),
    }),
    /** Asks for the owners of these paths, and of the directories above them. */
    'read-owners': object({ kind: oneOf('read-owners'), paths: listOf(text) }),
    /** These paths had files on a lost node, so containers wait until they have some here. */
    await: object({ kind: oneOf('await'), project: text, paths: listOf(text) }),
    swap: object({
      kind: oneOf('swap'),
      ...staged,
      inode: text,
      isUndo: flag,
      labels: optional(mapOf(text)),
      isForDump: optional(flag),
    }),
    load: object({ kind: oneOf('load'), ...staged, ...inContainer }),
    finish: object({ kind: oneOf('finish'), ...staged, inode: optional(text) }),
    run: object({ kind: oneOf('run'), containerId: text, command: text }),
    survey: object({ kind: oneOf('survey'), containerIds: listOf(text), paths: listOf(text) }),
    measure: object({ kind: oneOf('measure') }),
    check: object({ kind: oneOf('check'), repository, last: optional(readBack), nowMs: number }),
  }),
);

export type BackupStepResult = ValueOf<typeof backupStepResult>;
export type Saved = NonNullable<BackupStepResult['saved']>[number];
export const backupStepResult = object({
  repositoryId: optional(text),
  /** Without the places that have nothing to save. */
  saved: optional(
    listOf(object({ place, snapshot: text, sizeBytes: number, origin: text, isFile: flag })),
  ),
  output: optional(text),
  pauseMs: optional(number),
  gaps: optional(listOf(gap)),
  absentPaths: optional(listOf(text)),
  /** Why no still copy was possible. Nothing has been saved then. */
  obstacle: optional(text),
  inode: optional(text),
  /** The name under which the former files are kept. */
  kept: optional(text),
  /** The place belongs to the system, so the files have gone beside it. */
  isSpared: optional(flag),
  isMissing: optional(flag),
  /** The path is a mount point or has one, so its files are fetched while its containers are stopped. */
  isFixed: optional(flag),
  /** Of the containers that mount the path, or something in it. */
  containerIds: optional(listOf(text)),
  written: optional(listOf(text)),
  owners: optional(owners),
  /** The awaited paths that have files already. */
  present: optional(listOf(text)),
  sizes: optional(mapOf(number)),
  readBack: optional(readBack),
});

export const takeBackupStep = operation({
  method: 'POST',
  path: '/v1/nodes/{node}/backup-steps',
  permission: 'admin',
  callers: 'managers',
  runsOn: 'namedNode',
  summary:
    "Take a step of a backup or a restore on a node. Frames carry restic's warnings; the last has the result",
  parameters: { node: text },
  body: message(backupStep),
  response: connection('flotilla'),
});

import {
  flag,
  integer,
  listOf,
  mapOf,
  nullable,
  number,
  object,
  oneOf,
  optional,
  text,
  type ValueOf,
} from '../../base/shape.ts';
import { collection } from '../record.ts';
import type { ProjectObject } from '../objects.ts';
import { slotHostname } from '../data/hostnames.ts';

/** The nodes on which containers had their data at a backup. A restore prefers them: they reach its repository. */
export const dataNodes = listOf(object({ serviceName: text, slot: integer, nodeId: text }));

/** Data on a node: a volume by its name, or a path. */
export type Place = ValueOf<typeof place>;
export const place = object({ kind: oneOf('volume', 'path'), name: text });

/** Restored files wait beside their place, under this name. After the exchange, the former files have it. */
export function asideOf({ kind, name }: Place, suffix: string): string {
  return `${kind === 'volume' ? name.slice(0, 200) : name}.${suffix}`;
}

/** Finds what `asideOf` has added to a directory of a path. */
export const asideSuffix = /\.(replaced-\d{4}-\d\d-\d\d-[0-9a-f]{6})(?=\/|$)/;

export type Staged = ValueOf<typeof staged>;
const staged = object({
  nodeId: text,
  place,
  /**
   * Of the restored files, which tells whether they have been exchanged; for a mount point, a digest of its mounts.
   * Absent: the exchange has not been tried.
   */
  inode: optional(text),
  /** The services of other applications that mount the path. They stop for the exchange, too. */
  sharers: optional(listOf(text)),
});

export type RestoreRecord = ValueOf<typeof restoreRecord>;
const restoreRecord = object({
  suffix: text,
  /** `fetching`: the application is untouched. `changing`: it has to be put back. `done`: it only has to start. */
  phase: oneOf('fetching', 'changing', 'done'),
  staged: listOf(staged),
  /** The images of the backup. They may be loaded without a name, long before a service refers to them. */
  imageIds: optional(listOf(text)),
  /** null: the application was not deployed. */
  formerRevisionId: nullable(text),
  former: mapOf(object({ replicas: integer, isRunning: flag })),
  /** The names of its volumes that neither the store nor a node had before. An undo removes them. */
  newVolumes: optional(listOf(text)),
  formerHostnames: optional(listOf(slotHostname)),
  dataNodes: optional(dataNodes),
  /** The IDs of the volumes that were waiting for a restore. After an undo, they wait again. */
  lostVolumeIds: optional(listOf(text)),
  /** The node that deploys the backup, and gets the files of the project. */
  nodeId: optional(text),
  /** The external secrets, configs and networks that the restore has created, by ID. */
  created: listOf(object({ kind: oneOf('secret', 'config', 'network'), id: text })),
  /** The import that it is a part of starts the application. */
  isLeftStopped: optional(flag),
  /** The command that it serves, unless that is a restore. */
  purpose: optional(oneOf('upgrade', 'reset')),
  /** It upgrades a database, so stopped services stay stopped. `hasClosedSite`: its end opens the site again. */
  upgrade: optional(object({ hasClosedSite: flag })),
  /** Once it is done: the time of the backup, unless that was of another application. */
  backupMs: optional(number),
  /** Why the leader's last attempt to end it has failed, although none of its nodes was down. */
  failure: optional(text),
});

/** By application: a restore that has not ended. If its command is gone, the leader undoes or finishes it. */
export const restoreRecords = collection('restores', restoreRecord);

/** By the ID of a revision: the last restores that have replaced its data, and have made no revision of their own. */
export const dataRestoreRecords = collection(
  'data-restores',
  listOf(object({ timeMs: number, from: text })),
);

/** A path, or the anonymous volumes of a slot. `name`: for people. `source`: as in a `DataRecord`. */
export type LostData = ValueOf<typeof lostData>;
const lostData = object({
  kind: oneOf('path', 'anonymous'),
  name: text,
  source: text,
  serviceName: text,
  slot: integer,
});

/** By application: what was lost with a node, and is in a backup. Its services wait until it is restored. */
export const lostDataRecords = collection('lost-data', listOf(lostData));

export type KeptPathRecord = ValueOf<typeof keptPathRecords.shape>;
/** The files that the restore with this suffix has replaced in `path`. `name`: where they are. */
export const keptPathRecords = collection(
  'kept-paths',
  object({ name: text, path: text, suffix: text, nodeId: text, project: text }),
);

/** Data that a backup lacks, and what to do about that. */
export type Gap = ValueOf<typeof gap>;
export const gap = object({ data: text, advice: text });

export type LastBackup = ValueOf<typeof lastBackupRecords.shape>;
/**
 * By `volume/NAME` or `application/NAME`: the last backup. By `restored/NAME`: the backup that a volume was restored
 * from. By `partial/NAME`: the last partial backup. By `proved/NAME`: when a restore of the application last
 * became healthy. `origins`: of the volumes in it, by name.
 */
export const lastBackupRecords = collection(
  'last-backups',
  object({
    timeMs: number,
    /** The backup of an application has all that was written before this time. Absent before 0.7.0. */
    beganMs: optional(number),
    origins: mapOf(text),
    isDump: optional(flag),
    /** What else it has: paths, the services with anonymous volumes, and IDs of images. Absent before 0.5.0. */
    content: optional(object({ paths: listOf(text), services: listOf(text), images: listOf(text) })),
    /** The `data` of its gaps. */
    lacks: optional(listOf(text)),
    warnings: optional(listOf(text)),
  }),
);

/** A backup, by its snapshot or file, that has much more data than the newest one of its schedule. */
export type SuspectedLoss = ValueOf<typeof suspectedLoss>;
export const suspectedLoss = object({
  backup: text,
  cause: text,
  /** The volume, if no other part has lost data, and its files can be restored alone. */
  volume: optional(text),
});

/**
 * By schedule: the losses that its runs have found, newest first. `accepted`: the backups whose loss was intended.
 * `isRestored`: the data has been restored since the last run, so the next one judges it anew.
 */
export const lossRecords = collection(
  'backup-losses',
  object({ losses: listOf(suspectedLoss), accepted: listOf(text), isRestored: optional(flag) }),
);

/** The newest loss that nobody has accepted. */
export function openLossOf(
  record: ValueOf<typeof lossRecords.shape> | undefined,
): SuspectedLoss | undefined {
  return record?.losses.find((one) => !record.accepted.includes(one.backup));
}

/** An alarm that is ignored for months must not outgrow its record. */
const rememberedMax = 100;

/** The losses that the next run keeps, because neither a restore nor `accept-loss` has ended them. */
export function rememberedLosses(
  record: ValueOf<typeof lossRecords.shape> | undefined,
): SuspectedLoss[] {
  if (record === undefined || record.isRestored === true) return [];
  return record.losses.filter((one) => !record.accepted.includes(one.backup)).slice(-rememberedMax);
}

export type ReadBack = ValueOf<typeof readBack>;
export const readBack = object({
  /** The share of the repository that is read next, from 0. */
  next: integer,
  /** The shares that were due until this time have been read. */
  untilMs: number,
  /** The repository is read as a whole. */
  isSmall: flag,
  damage: optional(text),
});

export type Upkeep = ValueOf<typeof upkeepRecords.shape>;
/** By schedule: the outcome of what follows a backup. */
export const upkeepRecords = collection(
  'backup-upkeep',
  object({
    removalFailure: optional(text),
    readBack: optional(readBack),
    /** With `--every`: when old backups were last thinned out. */
    thinnedMs: optional(number),
    /** With `--every`: when the last daily run has ended, unless it has failed, or the plan has changed since. */
    dailyMs: optional(number),
  }),
);

/** By application: a restore has made it as a copy of `from`. `schedule`: it only exists for that one's rehearsal. */
export const copyRecords = collection(
  'restored-copies',
  object({
    from: text,
    schedule: optional(text),
    isIsolated: optional(flag),
    /** It has been deployed from a compose file since. */
    hasOwnFile: optional(flag),
  }),
);

/** A restored copy has no compose file. Unlike the services of Docker's clients, it has a directory. */
export function looksLikeCopy({
  configFiles = [],
  workingDir = '',
}: Partial<Pick<ProjectObject, 'configFiles' | 'workingDir'>>): boolean {
  return configFiles.length === 0 && workingDir.length > 1;
}

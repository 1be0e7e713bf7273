import { humanSize } from '../../base/units.ts';
import { type DataSize, hasStartedOver, isCompacted, isEmptied } from '../data/data-loss.ts';
import type { SuspectedLoss } from './records.ts';
import { keepAll } from '../schedules/schedules.ts';

/** A backup of any kind. That of a volume or of the store has one part. */
export type SizedBackup = {
  readonly id: string;
  readonly parts: readonly SizedPart[];
  readonly isPartial?: boolean;
  readonly timeMs?: number;
  /** The last backup from before a recovery. It is compared, but belongs to another installation, and stays. */
  readonly isInherited?: boolean;
};

export type SizedPart = DataSize & {
  /** `volume shop_db`, `the store` */
  readonly name: string;
  /** The container that has this part for itself. */
  readonly owner?: { readonly serviceName: string; readonly slot: number } | undefined;
  /** The name under which `volume restore` finds its files. */
  readonly volume?: string | undefined;
  readonly origin?: string | undefined;
  readonly isDump?: boolean;
};

export type Retention = {
  /** The IDs of the backups to remove. */
  readonly expired: readonly string[];
  /** By reason: the IDs of the backups that stay although they are not among the last `keep`. */
  readonly kept: ReadonlyMap<string, readonly string[]>;
  /** Newest first. */
  readonly losses: readonly SuspectedLoss[];
};

export type Keeping = {
  readonly keep: number;
  readonly newestId: string;
  /**
   * With `--every`, `keep` counts days. Of the backups from before a restore or a loss, only the last one then stays
   * for that reason: older ones are compared with that one, and are thinned out as usual.
   */
  readonly isFrequent?: boolean | undefined;
  readonly skipsWeekly?: boolean | undefined;
  /** What earlier runs have found. These losses and their backups stay, even if the data has grown again. */
  readonly openLosses?: readonly SuspectedLoss[] | undefined;
};

type Neighbours = {
  readonly before: SizedBackup | undefined;
  readonly next: SizedBackup;
  readonly newest: SizedBackup;
};

/** Up to this size, halving is no reason for an alarm: logs and caches come and go. */
const smallPartBytes = 1024 * 1024;
/** The losses have to fit into one message between nodes, and into one record. */
const lossesMax = 20;
const weeksKept = 4;
const hourMs = 60 * 60_000;
const dayMs = 24 * hourMs;
const weekMs = 7 * dayMs;
/** A frequent schedule keeps all backups of this time, and then one for each of these hours. */
const recentMs = 6 * hourMs;
const hoursKept = 48;
/** A Monday. */
const firstWeekMs = Date.UTC(1970, 0, 5);

/**
 * Which backups a schedule removes after a run. A backup stays if it may have data that the newest one lacks.
 * In: the schedule's backups, oldest first. `newestId`: the one just made, which a wrong clock may have dated earlier.
 */
export function decideRetention(all: readonly SizedBackup[], keeping: Keeping): Retention {
  const { keep, newestId, skipsWeekly = false, isFrequent = false, openLosses = [] } = keeping;
  const newest = all.findLast(({ id }) => id.startsWith(newestId));
  const expired: string[] = [];
  const kept = new Map<string, string[]>();
  const losses: SuspectedLoss[] = [];
  if (newest === undefined) return { expired, kept, losses };
  const older = all.filter((one) => one !== newest).toReversed();
  const regular = new Set([
    ...(isFrequent ? keptByAge(older, newest, keep) : keptByCount(older, newest, keep)),
    ...(skipsWeekly ? [] : weeklyAmong(older, newest)),
  ]);
  let reference = newest;
  for (const [index, backup] of older.entries()) {
    const { id, parts, isInherited = false } = backup;
    const neighbours = { before: older[index + 1], next: older[index - 1] ?? newest, newest };
    const isSparse =
      isFrequent || (!skipsWeekly && index >= keep - 1 && isBeforeGap(backup, neighbours));
    const suspects = parts.filter(
      (one) =>
        lossOf(one, { ...neighbours, newest: reference }) !== null &&
        !(isSparse && isRotating(one, neighbours)),
    );
    const [found, ...more] = suspects.flatMap((one) => lossOf(one, neighbours) ?? []);
    const known = openLosses.find((one) => id.startsWith(one.backup));
    const loss = known ?? (more.length === 0 ? found : found && { cause: found.cause });
    if (loss !== undefined && (known !== undefined || losses.length < lossesMax))
      losses.push({ ...loss, backup: id });
    const [reason = loss?.cause] = parts.flatMap((one) => reasonToKeep(one, parts, reference) ?? []);
    if (isFrequent && reason !== undefined) reference = backup;
    if (isInherited || regular.has(backup)) continue;
    if (reason === undefined) expired.push(id);
    else kept.set(reason, [...(kept.get(reason) ?? []), id]);
  }
  return { expired, kept, losses };
}

/** The older ones among the last `keep` backups. A partial backup pushes out no complete one. */
function keptByCount(older: readonly SizedBackup[], newest: SizedBackup, keep: number): SizedBackup[] {
  const complete = older.filter((one) => one.isPartial !== true && one.isInherited !== true);
  return [
    ...older.slice(0, keep - 1),
    ...(newest.isPartial === true ? complete : complete.slice(0, keep - 1)),
  ];
}

/** The recent backups, and the last one of each hour and day. Hours and days without a backup don't count. */
function keptByAge(
  older: readonly SizedBackup[],
  newest: SizedBackup,
  keep: number,
): readonly SizedBackup[] {
  if (keep === keepAll) return older;
  const lastOfEach = (some: readonly SizedBackup[], spanMs: number, count: number): SizedBackup[] =>
    [...Map.groupBy(some, ({ timeMs = 0 }) => Math.floor(timeMs / spanMs)).values()]
      // The first of them is not over yet.
      .slice(0, count + 1)
      .flatMap((own) => own.slice(0, 1));
  // A partial backup pushes out no complete one.
  const complete = older.filter((one) => one.isPartial !== true);
  return [
    ...older.filter(({ timeMs = 0 }) => (newest.timeMs ?? 0) - timeMs <= recentMs),
    ...[older, complete].flatMap((some) => [
      ...lastOfEach(some, hourMs, hoursKept),
      ...lastOfEach(some, dayMs, keep),
    ]),
  ];
}

/**
 * No size tells that a database was emptied, so the last complete backup of each of four weeks stays. A young schedule
 * has no such weeks, and keeps its first backup instead, unless that was only a trial. In: newest first.
 */
function weeklyAmong(
  older: readonly SizedBackup[],
  { timeMs: nowMs = NaN }: SizedBackup,
): SizedBackup[] {
  const complete = older.filter((one) => one.isPartial !== true && one.isInherited !== true);
  const weeks = Map.groupBy(complete, ({ timeMs = NaN }) => weekOf(timeMs));
  // Weeks without a backup don't count, so a clock that is far ahead removes none of them.
  const past = [...weeks]
    .flatMap(([week, own]) => (week < weekOf(nowMs) ? [own] : []))
    .slice(0, weeksKept);
  const recent = [...(weeks.get(weekOf(nowMs)) ?? []), ...past.flat()];
  const lasts = past.flatMap((own) => own.slice(0, 1));
  return [...lasts, ...recent.slice(-1).filter(({ timeMs = NaN }) => nowMs - timeMs >= hourMs)];
}

function weekOf(timeMs: number): number {
  return Math.floor((timeMs - firstWeekMs) / weekMs);
}

/** Whether the backups that followed this one may have been removed, because it is a weekly one, or the first. */
function isBeforeGap({ timeMs = NaN }: SizedBackup, { before, next }: Neighbours): boolean {
  const nextMs = next.timeMs ?? NaN;
  return before === undefined ? nextMs - timeMs >= hourMs : weekOf(nextMs) > weekOf(timeMs);
}

/** Over a week, logs replace all their files too. But unlike a database that has started over, they go on doing so. */
function isRotating(part: SizedPart, { next, newest }: Neighbours): boolean {
  const now = samePartIn(newest, part) ?? part;
  const nextOldestMs = samePartIn(next, part)?.modified?.oldestMs ?? Infinity;
  return !isHalved(part, now) && (now.modified?.oldestMs ?? 0) > nextOldestMs;
}

function reasonToKeep(part: SizedPart, parts: readonly SizedPart[], newest: SizedBackup): string | null {
  const now = samePartIn(newest, part);
  if (now === undefined) {
    // Replicas come and go, unless they had most of the data.
    const isSpare = (part.owner?.slot ?? 1) > 1 && !isHalved(totalOf(parts), totalOf(newest.parts));
    return isSpare ? null : `the newest one lacks ${part.name}`;
  }
  if (now.origin !== part.origin) return `${part.name} was replaced since`;
  return isHalved(part, now) ? `${part.name} has shrunk to less than half` : null;
}

/** A part that the newest backup lacks is no loss, because somebody has removed it from the application. */
function lossOf(
  part: SizedPart,
  { before, next, newest }: Neighbours,
): Omit<SuspectedLoss, 'backup'> | null {
  const partIn = (backup: SizedBackup | undefined): SizedPart =>
    (backup && samePartIn(backup, part)) ?? part;
  const now = partIn(newest);
  // A dump is much smaller than the files of the same rows.
  if ((now.isDump === true && part.isDump !== true) || isCompacted(part, now)) return null;
  const hasShrunk =
    part.sizeBytes > smallPartBytes || part.isDump === true
      ? isHalved(part, now)
      : isEmptied({ sizeBytes: part.sizeBytes }, now);
  // Sessions and caches have only new files in every backup.
  const isNew =
    hasStartedOver(part, partIn(next)) &&
    hasStartedOver(part, now) &&
    !hasStartedOver(partIn(before), part);
  if (!hasShrunk && !isNew) return null;
  const cause = hasShrunk
    ? `${part.name} has shrunk from ${humanSize(part.sizeBytes)} to ${humanSize(now.sizeBytes)}`
    : `${part.name} has lost all its former files`;
  return part.volume === undefined ? { cause } : { cause, volume: part.volume };
}

function isHalved(before: DataSize, now: DataSize): boolean {
  return now.sizeBytes * 2 < before.sizeBytes;
}

function totalOf(parts: readonly SizedPart[]): DataSize {
  return { sizeBytes: parts.reduce((sum, one) => sum + one.sizeBytes, 0) };
}

function samePartIn({ parts }: SizedBackup, { name, owner }: SizedPart): SizedPart | undefined {
  return parts.find(
    (one) =>
      one.name === name &&
      one.owner?.serviceName === owner?.serviceName &&
      one.owner?.slot === owner?.slot,
  );
}

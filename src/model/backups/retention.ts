import { humanSize } from '../../base/units.ts';
import { type DataSize, hasStartedOver, isEmptied } from '../data/data-loss.ts';
import type { SuspectedLoss } from './records.ts';

/** A backup of any kind. That of a volume or of the store has one part. */
export type SizedBackup = {
  readonly id: string;
  readonly parts: readonly SizedPart[];
  readonly isPartial?: boolean;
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

type Neighbours = {
  readonly before: SizedBackup | undefined;
  readonly next: SizedBackup;
  readonly newest: SizedBackup;
};

/** Up to this size, halving is no reason for an alarm: logs and caches come and go. */
const smallPartBytes = 1024 * 1024;
/** The losses have to fit into one message between nodes, and into one record. */
const lossesMax = 20;

/**
 * Which backups a schedule removes after a run. A backup stays if it may have data that the newest one lacks.
 * In: the schedule's backups, oldest first. `newestId`: the one just made, which a wrong clock may have dated earlier.
 */
export function decideRetention(
  all: readonly SizedBackup[],
  { keep, newestId }: { readonly keep: number; readonly newestId: string },
): Retention {
  const newest = all.findLast(({ id }) => id.startsWith(newestId));
  const expired: string[] = [];
  const kept = new Map<string, string[]>();
  const losses: SuspectedLoss[] = [];
  if (newest === undefined) return { expired, kept, losses };
  const older = all.filter((one) => one !== newest).toReversed();
  let completeCount = newest.isPartial === true ? 0 : 1;
  for (const [index, { id, parts, isPartial = false }] of older.entries()) {
    const neighbours = { before: older[index + 1], next: older[index - 1] ?? newest, newest };
    const [loss, ...more] = parts.flatMap((one) => lossOf(one, neighbours) ?? []);
    if (loss !== undefined && losses.length < lossesMax)
      losses.push({ backup: id, ...(more.length === 0 ? loss : { cause: loss.cause }) });
    if (!isPartial) completeCount += 1;
    // A partial backup pushes out no complete one.
    if (isPartial ? index < keep - 1 : completeCount <= keep || newest.isPartial === true) continue;
    const [reason = loss?.cause] = parts.flatMap((one) => reasonToKeep(one, parts, newest) ?? []);
    if (reason === undefined) expired.push(id);
    else kept.set(reason, [...(kept.get(reason) ?? []), id]);
  }
  return { expired, kept, losses };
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

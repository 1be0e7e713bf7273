import { isAppError } from '../../base/app-error.ts';
import { timeout } from '../../base/clock.ts';
import { derived } from '../../base/derived.ts';
import { counted } from '../../base/units.ts';
import type { Engine } from '../../engine/engine.ts';
import { lossRecords, rememberedLosses, type SuspectedLoss } from '../../model/backups/records.ts';
import { decideRetention, type SizedBackup, type SizedPart } from '../../model/backups/retention.ts';
import { factOf, inheritedSnapshot, ofSchedule, partialTag } from '../../model/data/snapshots.ts';
import { keepAll } from '../../model/schedules/schedules.ts';
import type { Repository } from '../../os/programs/restic-process.ts';
import { forget, sizeOf, type Snapshot } from '../../os/programs/restic.ts';
import { warn } from './backup-steps.ts';
import type { Context } from '../context.ts';
import { type Command, lockRepository } from './command.ts';

export type Run = {
  readonly series: {
    readonly name: string;
    readonly keep: number;
    readonly skipsWeekly?: boolean | undefined;
  };
  readonly installation?: string | undefined;
  readonly newestId?: string | undefined;
  /** Of one volume, of the store, or the manifests of one application; oldest first. */
  readonly snapshots: readonly Snapshot[];
  readonly partsOf: (snapshot: Snapshot) => Promise<readonly SizedPart[]>;
  readonly isPruned?: boolean;
  readonly isFrequent?: boolean;
  readonly openLosses?: readonly SuspectedLoss[] | undefined;
};

/** A node before 0.4.0 reports neither of these. */
export type Tidied = {
  readonly losses?: readonly SuspectedLoss[] | undefined;
  readonly removalFailure?: string | undefined;
};

/** A schedule that keeps all backups looks for losses in this many, because measuring takes time. */
const comparedMax = 60;
/** A frequent one only looks once an hour, and has its sizes in tags. */
const comparedFrequentMax = 360;

/** By schedule and snapshot. Measuring a snapshot can take a run of restic, and its result never changes. */
const measured = derived((_engine: Engine) => new Map<string, Map<string, readonly SizedPart[]>>());

/** Removes the snapshots that a schedule no longer keeps, and warns about those that stay longer. */
export async function forgetOld(
  { engine }: Context,
  repository: Repository,
  {
    series: { name: schedule, keep, skipsWeekly },
    installation,
    newestId = '',
    snapshots,
    partsOf,
    isPruned = true,
    isFrequent = false,
    openLosses = [],
  }: Run,
): Promise<Tidied & { readonly expired: readonly string[] }> {
  const count = keep !== keepAll ? Infinity : isFrequent ? comparedFrequentMax : comparedMax;
  const own = ofSchedule(snapshots, { schedule, installation }).filter(
    ({ id }, index, all) =>
      index >= all.length - count || openLosses.some((one) => id.startsWith(one.backup)),
  );
  const inherited = inheritedSnapshot(snapshots, { schedule, installation });
  const backups: SizedBackup[] = [];
  for (const one of inherited === undefined ? own : [inherited, ...own]) {
    const { id, time, tags } = one;
    const isInherited = one === inherited;
    const parts =
      measured(engine).get(schedule)?.get(id) ??
      (await partsOf(one).catch((error: unknown) => {
        if (!isInherited || !isAppError(error)) throw error;
        repository.warn(`the last backup from before the recovery can't be compared: ${error.message}`);
        return null;
      }));
    if (parts !== null)
      backups.push({
        id,
        parts,
        timeMs: Date.parse(time),
        isPartial: tags.includes(partialTag),
        isInherited,
      });
  }
  measured(engine).set(schedule, new Map(backups.map(({ id, parts }) => [id, parts])));
  const keeping = { keep, newestId, skipsWeekly, isFrequent, openLosses };
  const { expired, kept, losses } = decideRetention(backups, keeping);
  for (const [reason, ids] of kept) {
    const shortIds = ids.map((id) => id.slice(0, 8)).join(' ');
    // A command to paste must not remove the only backups of lost data.
    const advice = losses.some((one) => ids.includes(one.backup))
      ? `the newest one may lack that data, so keep ${shortIds} unless that data was deleted on purpose`
      : `once that data is not needed: restic -r REPOSITORY forget --prune ${shortIds}`;
    repository.warn(`kept ${counted(ids.length, 'older snapshot')}, because ${reason} (${advice})`);
  }
  const failure = await forget(repository, expired, { isPruned }).catch(asRemovalFailure);
  return {
    ...failure,
    expired,
    losses: losses.map((one) => ({ ...one, backup: one.backup.slice(0, 8) })),
  };
}

export function asRemovalFailure(error: unknown): Tidied {
  if (!isAppError(error)) throw error;
  return { removalFailure: error.message };
}

/** How long a removal waits for the backups and restores in its repository. Other schedules wait behind it. */
const removalWaitMs = 5 * 60_000;

type Tidying = Run['series'] & {
  readonly repository: Repository['variables'];
  /** For a removal that the next run repeats soon: it only waits this long, and a busy repository is no failure. */
  readonly briefWaitMs?: number | undefined;
};

/**
 * Stores what `tidy` finds. The new backup counts even if no old one can be removed.
 * Out: false if the repository has stayed busy.
 */
export async function tidySeries(
  { context, signal, report }: Pick<Command, 'context' | 'signal' | 'report'>,
  { name, repository, briefWaitMs }: Tidying,
  tidy: (openLosses: readonly SuspectedLoss[]) => Promise<Tidied>,
): Promise<boolean> {
  using late = timeout(context.clock, briefWaitMs ?? removalWaitMs);
  const waiting = { context, report, signal: AbortSignal.any([signal, late]) };
  using lock = await lockRepository(waiting, 'removal', repository).catch((error: unknown) =>
    late.aborted ? null : Promise.reject(error),
  );
  if (lock === null && briefWaitMs !== undefined) return false;
  const { losses, removalFailure }: Tidied =
    lock === null
      ? { removalFailure: 'another backup or a restore keeps the repository busy' }
      : await tidy(rememberedLosses(context.queries.record(lossRecords, name)?.value)).catch(
          asRemovalFailure,
        );
  signal.throwIfAborted();
  const backups = await context.schedules.backups();
  if (losses !== undefined) await backups.noteLosses(name, losses);
  await backups.noteUpkeep(name, { removalFailure });
  const advice = lock === null ? '' : ' (for an append-only repository, use --keep all)';
  if (removalFailure !== undefined)
    warn({ report }, `old backups could not be removed${advice}: ${removalFailure}`);
  return lock !== null;
}

/** What the tags of a snapshot say about its content. */
export function contentOf(snapshot: Snapshot): Pick<SizedPart, 'isDump' | 'fileCount' | 'modified'> {
  const [fileCount = 0, oldestMs = 0, newestMs, logNumber] =
    factOf(snapshot, 'times')?.split(':').map(Number) ?? [];
  return {
    isDump: snapshot.tags.includes('dump'),
    ...(newestMs !== undefined && { fileCount, modified: { oldestMs, newestMs, logNumber } }),
  };
}

/** For the snapshots of a volume or of the store. */
export function asOnePart(repository: Repository, name: string): Run['partsOf'] {
  return async (one) => [
    { ...contentOf(one), name, origin: factOf(one, 'origin'), sizeBytes: await sizeOf(repository, one) },
  ];
}

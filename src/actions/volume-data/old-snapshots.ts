import { derived } from '../../base/derived.ts';
import { counted } from '../../base/units.ts';
import type { Engine } from '../../engine/engine.ts';
import type { SuspectedLoss } from '../../model/backups/records.ts';
import { decideRetention, type SizedPart } from '../../model/backups/retention.ts';
import { factOf, ofSchedule } from '../../model/data/snapshots.ts';
import type { Repository } from '../../os/programs/restic-process.ts';
import { forget, sizeOf, type Snapshot } from '../../os/programs/restic.ts';
import type { Context } from '../context.ts';

type Run = {
  readonly series: { readonly name: string; readonly keep: number };
  readonly installation?: string | undefined;
  readonly newestId?: string | undefined;
  /** Of one volume, of the store, or the manifests of one application; oldest first. */
  readonly snapshots: readonly Snapshot[];
  readonly partsOf: (snapshot: Snapshot) => Promise<readonly SizedPart[]>;
  readonly isPruned?: boolean;
};

/** By schedule and snapshot. Measuring a snapshot can take a run of restic, and its result never changes. */
const measured = derived((_engine: Engine) => new Map<string, Map<string, readonly SizedPart[]>>());

/** Removes the snapshots that a schedule no longer keeps, and warns about those that stay longer. */
export async function forgetOld(
  { engine }: Context,
  repository: Repository,
  {
    series: { name: schedule, keep },
    installation,
    newestId = '',
    snapshots,
    partsOf,
    isPruned = true,
  }: Run,
): Promise<{ readonly expired: readonly string[]; readonly losses: readonly SuspectedLoss[] }> {
  const all = new Map<string, readonly SizedPart[]>();
  for (const one of ofSchedule(snapshots, { schedule, installation }))
    all.set(one.id, measured(engine).get(schedule)?.get(one.id) ?? (await partsOf(one)));
  measured(engine).set(schedule, all);
  const backups = Array.from(all, ([id, parts]) => ({ id, parts }));
  const { expired, kept, losses } = decideRetention(backups, { keep, newestId });
  for (const [reason, ids] of kept) {
    const shortIds = ids.map((id) => id.slice(0, 8)).join(' ');
    // A command to paste must not remove the only backups of lost data.
    const advice = losses.some((one) => ids.includes(one.backup))
      ? `the newest one has far less data, so keep ${shortIds} unless that data was deleted on purpose`
      : `once that data is not needed: restic -r REPOSITORY forget --prune ${shortIds}`;
    repository.warn(`kept ${counted(ids.length, 'older snapshot')}, because ${reason} (${advice})`);
  }
  await forget(repository, expired, { isPruned });
  return { expired, losses: losses.map((one) => ({ ...one, backup: one.backup.slice(0, 8) })) };
}

/** For the snapshots of a volume or of the store. */
export function asOnePart(repository: Repository, name: string): Run['partsOf'] {
  return async (one) => [
    { name, origin: factOf(one, 'origin'), sizeBytes: await sizeOf(repository, one) },
  ];
}

import { type Part, partText, type Manifest, part as partShape } from '../../model/backups/manifest.ts';
import { withoutReadOnlyParts } from '../../model/backups/read-only-parts.ts';
import type { SizedPart } from '../../model/backups/retention.ts';
import { factOf, type SnapshotFacts } from '../../model/data/snapshots.ts';
import { keepAll } from '../../model/schedules/schedules.ts';
import { forget, type Snapshot, prune } from '../../os/programs/restic.ts';
import type { Command } from '../data-steps/command.ts';
import {
  asRemovalFailure,
  contentOf,
  forgetOld,
  type Run,
  type Tidied,
  tidySeries,
} from '../data-steps/old-snapshots.ts';
import { type Archive, isManifest, readManifest } from './repository.ts';
import { lossRecords, upkeepRecords } from '../../model/backups/records.ts';
import { listOf, parseJsonText } from '../../base/shape.ts';

type Wanted = {
  readonly archive: Archive;
  readonly series: Run['series'];
  readonly frequent: { readonly isDaily: boolean; readonly everyMs: number } | undefined;
  readonly newestId: string;
};

const thinEveryMs = 60 * 60_000;
/** A tag has to fit into an argument of restic, and each listing reads it. */
const tagLengthMax = 8_000;

/** Removes old backups after a run. Between its daily runs, a frequent schedule does that hourly. */
export async function tidyBackups(command: Command, wanted: Wanted): Promise<void> {
  const { context } = command;
  const { archive, series, frequent } = wanted;
  const nowMs = context.clock.nowMs();
  const { thinnedMs = 0 } = context.queries.record(upkeepRecords, series.name)?.value ?? {};
  // This run also ends the alarm about a loss that has been restored.
  const isRestored = context.queries.record(lossRecords, series.name)?.value.isRestored === true;
  if (frequent?.isDaily === false && !isRestored && Math.abs(nowMs - thinnedMs) < thinEveryMs) return;
  // Another schedule may always be at work at this moment. Half an interval outlasts its run, and delays no backup.
  const briefWaitMs = frequent?.isDaily === false ? frequent.everyMs / 2 : undefined;
  const isDone = await tidySeries(
    command,
    { ...series, repository: archive.variables, briefWaitMs },
    (openLosses) => removeOld(command, wanted, openLosses),
  );
  if (isDone && frequent !== undefined)
    await (await context.schedules.backups()).noteUpkeep(series.name, { thinnedMs: nowMs });
}

/** Returns the tags that tell the removal about a frequent backup. Without them, restic would read each manifest. */
export function retentionFactsOf(made: Manifest): SnapshotFacts {
  const shared = [...Object.values(made.images), { snapshot: made.contents }].flatMap(
    (one) => one.snapshot ?? [],
  );
  const brief = withoutReadOnlyParts(made).parts.map(
    ({ dump: _dump, owners: _owners, ...rest }) => rest,
  );
  const parts = Buffer.from(JSON.stringify(brief)).toString('base64url');
  return {
    shares: shared.join(':') || undefined,
    parts: parts.length > tagLengthMax ? undefined : parts,
  };
}

async function partsOf(archive: Archive, manifest: Snapshot): Promise<readonly Part[]> {
  const tag = Buffer.from(
    factOf(manifest, 'parts')?.slice(0, tagLengthMax) ?? '',
    'base64url',
  ).toString();
  const parsed = parseJsonText(listOf(partShape), tag, 'parts');
  return parsed.kind === 'parsed'
    ? parsed.value
    : withoutReadOnlyParts(await readManifest(archive, manifest)).parts;
}

/** Removes the parts of this installation's unfinished backups, and the backups that a schedule no longer keeps. */
async function removeOld(
  { context }: Command,
  { archive, series, frequent, newestId }: Wanted,
  openLosses: Run['openLosses'],
): Promise<Tidied> {
  const isFrequent = frequent !== undefined;
  const unreadable: string[] = [];
  const all = await archive.list((line) => unreadable.push(line));
  const own = all.filter((one) => factOf(one, 'installation') === archive.installation);
  const { expired, ...tidied } = await forgetOld(context, archive.repository, {
    series,
    installation: archive.installation,
    newestId,
    snapshots: all.filter(isManifest),
    partsOf: async (one) => (await partsOf(archive, one)).map((part) => sizedPart(part, all)),
    isFrequent,
    openLosses,
    isPruned: !isFrequent && own.every(isManifest),
  });
  if (tidied.removalFailure !== undefined || series.keep === keepAll) return tidied;
  // The parts of a manifest that can't be read look like those of an unfinished backup.
  if (unreadable.length > 0) return { ...tidied, removalFailure: unreadable[0] };
  // The manifests have gone first, so that no listed backup ever lacks a part.
  const kept = own.filter((one) => isManifest(one) && !expired.includes(one.id));
  const complete = new Set(kept.map((one) => factOf(one, 'set')));
  const shared = new Set(kept.flatMap((one) => factOf(one, 'shares')?.split(':') ?? []));
  const ids = own
    .filter(
      (one) => !isManifest(one) && !complete.has(factOf(one, 'set')) && !shared.has(one.id.slice(0, 8)),
    )
    .map(({ id }) => id);
  try {
    await forget(archive.repository, ids, { isPruned: !isFrequent });
    if (frequent?.isDaily === true) await prune(archive.repository);
    return tidied;
  } catch (error) {
    return { ...tidied, ...asRemovalFailure(error) };
  }
}

function sizedPart(part: Part, all: readonly Snapshot[]): SizedPart {
  const snapshot = all.find(({ id }) => id.startsWith(part.snapshot));
  const content = snapshot && contentOf(snapshot);
  const isPlainVolume = part.kind === 'volume' && part.owner === undefined && content?.isDump === false;
  return {
    ...part,
    ...content,
    volume: isPlainVolume ? part.name : undefined,
    name: partText(part).replace(/^./, (first) => first.toLowerCase()),
  };
}

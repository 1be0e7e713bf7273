import { type Part, partText } from '../../model/backups/manifest.ts';
import { withoutReadOnlyParts } from '../../model/backups/read-only-parts.ts';
import type { SizedPart } from '../../model/backups/retention.ts';
import { factOf } from '../../model/data/snapshots.ts';
import { keepAll } from '../../model/schedules/schedules.ts';
import { forget, type Snapshot } from '../../os/programs/restic.ts';
import type { Command } from '../data-steps/command.ts';
import {
  asRemovalFailure,
  contentOf,
  forgetOld,
  type Run,
  type Tidied,
} from '../data-steps/old-snapshots.ts';
import { type Archive, isManifest, readManifest } from './repository.ts';

/** Removes the parts of this installation's unfinished backups, and the backups that a schedule no longer keeps. */
export async function removeOld(
  { context }: Command,
  { archive, series }: { readonly archive: Archive; readonly series: Run['series'] },
  newestId: string,
): Promise<Tidied> {
  const all = await archive.list();
  const own = all.filter((one) => factOf(one, 'installation') === archive.installation);
  const { expired, ...tidied } = await forgetOld(context, archive.repository, {
    series,
    installation: archive.installation,
    newestId,
    snapshots: all.filter(isManifest),
    partsOf: async (one) =>
      withoutReadOnlyParts(await readManifest(archive, one)).parts.map((part) => sizedPart(part, all)),
    isPruned: own.every(isManifest),
  });
  if (tidied.removalFailure !== undefined || series.keep === keepAll) return tidied;
  // The manifests have gone first, so that no listed backup ever lacks a part.
  const complete = new Set(
    own.filter((one) => isManifest(one) && !expired.includes(one.id)).map((one) => factOf(one, 'set')),
  );
  const parts = own.filter((one) => !isManifest(one) && !complete.has(factOf(one, 'set')));
  const ids = parts.map(({ id }) => id);
  return { ...tidied, ...(await forget(archive.repository, ids).catch(asRemovalFailure)) };
}

function sizedPart(part: Part, all: readonly Snapshot[]): SizedPart {
  const snapshot = all.find(({ id }) => id.startsWith(part.snapshot));
  const isPlainVolume = part.kind === 'volume' && part.owner === undefined && part.dump === undefined;
  return {
    ...part,
    ...(snapshot && contentOf(snapshot)),
    volume: isPlainVolume ? part.name : undefined,
    name: partText(part).replace(/^./, (first) => first.toLowerCase()),
  };
}

import { type Part, partText } from '../../model/backups/manifest.ts';
import type { SizedPart } from '../../model/backups/retention.ts';
import { factOf } from '../../model/data/snapshots.ts';
import { forget } from '../../os/programs/restic.ts';
import type { Command } from '../volume-data/command.ts';
import { forgetOld } from '../volume-data/old-snapshots.ts';
import { type Archive, isManifest, readManifest } from './repository.ts';

/** Removes the parts of this installation's unfinished backups, and the backups that a schedule no longer keeps. */
export async function removeOld(
  { context }: Command,
  {
    archive,
    series,
  }: { readonly archive: Archive; readonly series: { readonly name: string; readonly keep: number } },
  newestId: string,
): Promise<void> {
  const own = (await archive.list()).filter(
    (one) => factOf(one, 'installation') === archive.installation,
  );
  const { expired, losses } = await forgetOld(context, archive.repository, {
    series,
    installation: archive.installation,
    newestId,
    snapshots: own.filter(isManifest),
    partsOf: async (one) => (await readManifest(archive, one)).parts.map(sizedPart),
    isPruned: own.every(isManifest),
  });
  await (await context.schedules.backups()).noteLosses(series.name, losses);
  // The manifests have gone first, so that no listed backup ever lacks a part.
  const complete = new Set(
    own.filter((one) => isManifest(one) && !expired.includes(one.id)).map((one) => factOf(one, 'set')),
  );
  const parts = own.filter((one) => !isManifest(one) && !complete.has(factOf(one, 'set')));
  await forget(
    archive.repository,
    parts.map(({ id }) => id),
  );
}

function sizedPart(part: Part): SizedPart {
  const isPlainVolume = part.kind === 'volume' && part.owner === undefined && part.dump === undefined;
  return {
    ...part,
    volume: isPlainVolume ? part.name : undefined,
    name: partText(part).replace(/^./, (first) => first.toLowerCase()),
  };
}

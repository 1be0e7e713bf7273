import type { listVolumeSnapshots } from '../../api/storage.ts';
import type { ValueOf } from '../../base/shape.ts';
import { tagsOf } from '../../model/data/snapshots.ts';
import { listSnapshots } from '../../os/programs/restic.ts';
import type { Caller } from '../caller.ts';
import type { Context } from '../context.ts';
import { checkInput, repositoryOn } from '../data-steps/repository.ts';

/** Newest first. Errors: ENGINE_PROGRAM_MISSING, ENGINE_VOLUME_BACKUP. */
export async function snapshotsOf(
  context: Context,
  { name, repository }: { readonly name: string; readonly repository: Readonly<Record<string, string>> },
  { signal, warn }: Caller,
): Promise<ValueOf<typeof listVolumeSnapshots.response.shape>> {
  checkInput({ repository });
  const opened = repositoryOn(context, repository, { signal, warn });
  const all = await listSnapshots(opened, tagsOf({ volume: name }).join());
  return all.toReversed().map(({ id, time, sizeBytes, tags }) => ({
    id: id.slice(0, 8),
    timeMs: Date.parse(time),
    sizeBytes,
    isDump: tags.includes('dump'),
  }));
}

import { factOf, tagsOf } from '../../model/data/snapshots.ts';
import type { Pipe } from '../../os/programs/program-pipe.ts';
import { backUp, type Snapshot } from '../../os/programs/restic.ts';
import type { Archive } from './repository.ts';

/** Saves a stream that its digest identifies, such as an image. Returns the ID of the snapshot. */
export type SaveOnce = (stream: {
  readonly name: string;
  readonly digest: string;
  readonly read: () => Pipe['input'];
}) => Promise<string>;

/** Creates the `SaveOnce` of one backup. With `isSharing`, it reuses the snapshots of earlier backups. */
export function savingOnce(
  archive: Archive,
  { tags, isSharing }: { readonly tags: readonly string[]; readonly isSharing: boolean },
): SaveOnce {
  const saved = new Map<string, string>();
  let earlier: readonly Snapshot[] | undefined;
  return async ({ name, digest, read }) => {
    earlier ??= isSharing ? await archive.list() : [];
    // Another installation would remove its snapshot without regard to this backup.
    const same = earlier.findLast(
      (one) => factOf(one, 'digest') === digest && factOf(one, 'installation') === archive.installation,
    );
    const id =
      saved.get(digest) ??
      same?.id.slice(0, 8) ??
      (await backUp(archive.repository, { name, input: read() }, [...tags, ...tagsOf({ digest })])).id;
    saved.set(digest, id);
    return id;
  };
}

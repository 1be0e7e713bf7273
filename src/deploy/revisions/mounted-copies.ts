import { base64FromBytes } from '../../base/base64.ts';
import type { Deployment } from '../../model/deployment.ts';
import type { RevisionSource } from '../../model/revisions/revision-source.ts';
import { packFiles } from '../../os/packed-files.ts';
import { mountsOf } from '../mounts/project-mounts.ts';
import { sourcesOf } from '../../model/data/mount-kinds.ts';
import type { OpenedRevision } from '../../model/revisions/stored-revision.ts';

/** All copies together, uncompressed. More would slow down every `up` on a laptop. */
const bytesMax = 512 * 1024;

/** Copies of the small files that a single node mounts where they are. The others are left out. */
export function copiesOf(
  deployment: Deployment,
  revision: OpenedRevision | undefined,
  charsMax: number,
): RevisionSource['copies'] {
  const copies: Record<string, RevisionSource['copies'][string]> = {};
  let leftBytes = Math.min(bytesMax, charsMax / 2);
  for (const path of sourcesOf(mountsOf(deployment), 'source').filter(
    (one) => deployment.files?.[one] === undefined,
  )) {
    const copy =
      revision?.hasDirectory === false ? revision.source.copies[path] : copyOf(path, leftBytes);
    if (copy === undefined || copy.archive.length > 2 * leftBytes) continue;
    copies[path] = copy;
    leftBytes -= copy.archive.length;
  }
  return copies;
}

function copyOf(path: string, leftBytes: number): RevisionSource['copies'][string] | undefined {
  try {
    const packed = packFiles(path, leftBytes);
    return packed === null
      ? undefined
      : { digest: packed.digest, archive: base64FromBytes(packed.archive) };
  } catch {
    // The container may be able to read what the caller can't.
    return undefined;
  }
}

import { base64FromBytes } from '../../base/base64.ts';
import type { Deployment } from '../../model/deployment.ts';
import type { RevisionSource } from '../../model/revisions/revision-source.ts';
import { packFiles } from '../../os/packed-files.ts';
import { isOfProject, mountsOf } from '../mounts/project-mounts.ts';
import { isNameOfFile, sourcesOf } from '../../model/data/mount-kinds.ts';
import type { OpenedRevision } from '../../model/revisions/stored-revision.ts';
import { join } from 'node:path';
import { keysOfPath } from '../../model/data/file-keys.ts';
import { trackedNames, uneditedNames } from '../../os/paths/project-entries.ts';
import { entriesAt } from '../mounts/sending.ts';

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

/** A larger directory is left out, for the same reason. */
const inPlaceLimits = { bytesMax: 2 * 1024 * 1024, entriesMax: 200 };

/** Lists the files that containers mount where they are, so that a rollback can name what differs. */
export async function filesInPlace(
  deployment: Deployment,
  env: Readonly<Record<string, string | undefined>>,
): Promise<Pick<RevisionSource, 'inPlace' | 'unedited'>> {
  const { files = {}, isRemote } = deployment;
  const mounts = isRemote === true ? [] : mountsOf(deployment).filter(isOfProject);
  const digests = new Map<string, string>();
  for (const path of sourcesOf(mounts, 'source', 'project-data').filter((one) =>
    keysOfPath(one).every((key) => !(key in files)),
  )) {
    const isCode =
      mounts.some((one) => one.source === path && one.kind === 'source') || isNameOfFile(path);
    const tracked = isCode ? null : await trackedNames(path, env);
    if (tracked?.size === 0) continue;
    const entries = entriesAt(path, () => 'tracked', {
      isWanted: (name) => tracked?.has(name) !== false,
      most: inPlaceLimits,
    });
    for (const { kind, name, digest } of entries ?? [])
      if (kind === 'file') digests.set(join(path, name), digest);
  }
  if (digests.size === 0) return {};
  const inPlace = Object.fromEntries([...digests].slice(0, inPlaceLimits.entriesMax));
  const unedited = new Set<string>();
  for (const path of sourcesOf(mounts, 'project-data'))
    for (const name of await uneditedNames(path, env)) unedited.add(join(path, name));
  return { inPlace, unedited: Object.keys(inPlace).filter((one) => unedited.has(one)) };
}

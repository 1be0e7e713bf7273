import { base64FromBytes } from '../../base/base64.ts';
import type { Deployment } from '../../model/deployment.ts';
import { type RevisionSource, inPlaceFilesMax } from '../../model/revisions/revision-source.ts';
import { packFiles } from '../../os/packed-files.ts';
import { isOfProject, mountsOf } from '../mounts/project-mounts.ts';
import { isNameOfFile, sourcesOf } from '../../model/data/mount-kinds.ts';
import type { OpenedRevision } from '../../model/revisions/stored-revision.ts';
import { join } from 'node:path';
import { keysOfPath, seedKey } from '../../model/data/file-keys.ts';
import { checkoutOf, trackedNames, uneditedNames } from '../../os/paths/project-entries.ts';
import { entriesAt } from '../mounts/sending.ts';
import { isExecutable, type SentEntry } from '../../model/data/sent-files.ts';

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
const inPlaceLimits = { bytesMax: 2 * 1024 * 1024, entriesMax: inPlaceFilesMax };

type Environment = Readonly<Record<string, string | undefined>>;

/**
 * Lists the files that containers mount in a shell's directory. A rollback names those of `inPlace` that differ, and
 * `inWritable` tells the first placing in a path which files no container has changed.
 */
export async function filesInPlace(
  deployment: Deployment,
  env: Environment,
): Promise<Pick<RevisionSource, 'inPlace' | 'inWritable'>> {
  const { files = {}, isRemote, workingDir } = deployment;
  const mounts = isRemote === true ? [] : mountsOf(deployment).filter(isOfProject);
  // A push has no seeds.
  const paths = sourcesOf(mounts, 'source', 'project-data').filter(
    (one) => seedKey(one) in files || keysOfPath(one).every((key) => !(key in files)),
  );
  const inPlace = new Map<string, string>();
  const inWritable = new Map<string, NonNullable<RevisionSource['inWritable']>[string]>();
  const written = sourcesOf(mounts, 'project-data').filter((one) => paths.includes(one));
  const hasGit = written.length > 0 && (await checkoutOf(workingDir, env)) !== null;
  for (const path of paths) {
    const isWritten = written.includes(path);
    const code = await codeIn(path, !isWritten || isNameOfFile(path), env);
    for (const { name, digest } of code) inPlace.set(join(path, name), digest);
    if (!isWritten) continue;
    const committed = new Set(code.length > 0 ? await uneditedNames(path, env) : []);
    for (const one of hasGit || code.length > 0 ? code : await withoutDatabases(deployment, path))
      inWritable.set(join(path, one.name), {
        digest: one.digest,
        isExecutable: isExecutable(one),
        isCommitted: committed.has(one.name),
      });
  }
  const limited = <Value>(all: ReadonlyMap<string, Value>): Record<string, Value> =>
    Object.fromEntries(all.entries().take(inPlaceLimits.entriesMax));
  return {
    ...(inPlace.size > 0 && { inPlace: limited(inPlace) }),
    ...(inWritable.size > 0 && { inWritable: limited(inWritable) }),
  };
}

/** Lists all files of a path, or only those under version control. */
async function codeIn(path: string, isAllCode: boolean, env: Environment): Promise<SentEntry[]> {
  if (isAllCode) return smallFiles(path);
  const tracked = await trackedNames(path, env);
  return tracked.size === 0 ? [] : smallFiles(path, (name) => tracked.has(name));
}

/** Lists the files of a path that may be code in a project without Git. */
async function withoutDatabases(deployment: Deployment, path: string): Promise<SentEntry[]> {
  const found = smallFiles(path);
  if (found.length === 0) return [];
  const { databaseDirsOf, screen, without } = await import('../mounts/withheld.ts');
  const { withheld } = screen(path, { databaseDirs: databaseDirsOf(deployment) });
  const isWanted = without(
    withheld.filter((one) => one.kind === 'database'),
    path,
  );
  return found.filter((one) => isWanted(one.name));
}

function smallFiles(path: string, isWanted: (name: string) => boolean = () => true): SentEntry[] {
  const entries = entriesAt(path, () => 'tracked', { isWanted, most: inPlaceLimits }) ?? [];
  return entries.filter((one) => one.kind === 'file');
}

import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import {
  compareProjectFiles,
  findMissingFileContents,
  sendProjectFiles,
  uploadFileContents,
} from '../../api/project-files.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import { base64FromBytes } from '../../base/base64.ts';
import { limits } from '../../base/limits.ts';
import type { ValueOf } from '../../base/shape.ts';
import { projectDirOf } from '../../model/data/mount-kinds.ts';
import { type SentEntry, withoutPlaceholders } from '../../model/data/sent-files.ts';
import {
  emptyDigest,
  fileOwnership,
  listEntries,
  type ListLimits,
} from '../../os/paths/project-entries.ts';
import { readBytesSync } from '../../os/sync-files.ts';
import type { Access } from '../access.ts';
import type { Mounting } from './project-mounts.ts';
import { counted, firstOf } from '../../base/units.ts';
import { mountName } from '../../model/data/mount-table.ts';
import type { Reporting } from '../events.ts';

/** The files of one path of a project, as they are offered to the nodes that have that path. */
export type Offer = {
  readonly path: string;
  /** Where this machine has the files, if not at `path`. */
  readonly from?: string;
  readonly entries: readonly SentEntry[];
  readonly isComplete: boolean;
  readonly isGlobal: boolean;
  readonly isLocal: boolean;
  /** Only a daemon that places files knows these. */
  readonly mount?: { readonly target: string; readonly hasConstraints: boolean } | undefined;
};

export type Answer = ValueOf<(typeof sendProjectFiles)['response']['shape']>[number];

/** What a path has on this machine. null: that is too much, or can't be read. */
export function entriesAt(
  path: string,
  claimOf: (name: string) => SentEntry['claim'],
  {
    isWanted,
    most = comparedLimits,
    cacheDir,
  }: {
    readonly isWanted?: (name: string) => boolean;
    readonly most?: ListLimits;
    readonly cacheDir?: string | undefined;
  } = {},
): SentEntry[] | null {
  try {
    return (
      listEntries(path, most, isWanted, cacheDir)?.map((one) => ({
        ...one,
        claim: claimOf(one.name),
      })) ?? null
    );
  } catch {
    // A database that has run here keeps its directory to itself.
    return null;
  }
}

const comparedLimits: ListLimits = {
  bytesMax: limits.deployedFilesUnpackedMax,
  entriesMax: limits.sentEntriesMax,
};

/** An empty file with the owner and mode of the one at this path; nothing if that is no file. */
export function emptyFileAt(path: string): SentEntry[] {
  const owner = fileOwnership(path);
  if (owner === null) return [];
  const content = base64FromBytes(gzipSync(new Uint8Array()));
  return [{ ...owner, name: '', kind: 'file', digest: emptyDigest, claim: 'untracked', content }];
}

/** Asks what the nodes would do with the files. A daemon that doesn't know the call answers for no node. */
export async function compare(
  deployment: Mounting,
  offer: Offer,
  access: Access,
): Promise<readonly Answer[]> {
  try {
    return await call(compareProjectFiles, deployment, offer, access);
  } catch (error) {
    if (!isAppError(error) || access.signal?.aborted === true) throw error;
    // The deployment is refused for the same reason, with the place in the file.
    if (error.code === 'DAEMON_NOT_PERMITTED') return [];
    return offer.isLocal
      ? []
      : [{ hostname: access.client.remoteHost ?? 'the node', result: null, error: error.message }];
  }
}

/** The offer with the contents that the nodes have asked for, and their size. */
export function withContents(
  offer: Offer,
  answers: readonly Answer[],
): Offer & { readonly sizeBytes: number } {
  const wanted = new Set(answers.flatMap(({ result }) => result?.written ?? []));
  let sizeBytes = 0;
  const entries = offer.entries.map((one) => {
    const bytes =
      one.kind === 'file' && one.content === undefined && wanted.has(one.name)
        ? readBytesSync(join(offer.from ?? offer.path, one.name))
        : null;
    if (bytes === null) return one;
    const packed = gzipSync(bytes);
    sizeBytes += packed.length;
    return { ...one, content: base64FromBytes(packed) };
  });
  return { ...offer, entries, sizeBytes };
}

function call(
  operation: typeof sendProjectFiles,
  deployment: Mounting,
  { path, entries, isComplete, isGlobal, isLocal, mount }: Offer,
  { client, signal }: Access,
): Promise<readonly Answer[]> {
  const body = {
    path,
    entries: withoutPlaceholders(entries),
    isComplete,
    isGlobal,
    isLocal,
    projectDir: projectDirOf(deployment),
    isConfined: deployment.isConfined === true,
    ...((mount !== undefined || deployment.isRemote === true) && {
      ...mount,
      workingDir: deployment.workingDir,
      isRemote: deployment.isRemote === true,
    }),
  };
  return client.call(operation, { project: deployment.project.name, body }, signal);
}

/** Sends the offers outside of a revision, and says what has arrived. Errors: CLI_REMOTE_MOUNT. */
export async function* sendOffers(
  deployment: Mounting,
  offers: readonly Offer[],
  access: Access,
): Reporting {
  for (const offer of offers)
    for (const { hostname, result, error = '' } of await call(
      sendProjectFiles,
      deployment,
      offer,
      access,
    )) {
      const shown = mountName(offer.path, deployment.workingDir);
      if (result === null)
        throw new AppError({
          code: 'CLI_REMOTE_MOUNT',
          message: `${hostname} did not get the files in ${shown}: ${error}`,
          hint: 'run the command again, which completes the transfer',
        });
      const written = new Set(result.written);
      const count = offer.entries.filter(({ kind, name }) => kind !== 'dir' && written.has(name)).length;
      if (count + result.removed.length === 0) continue;
      const removed = result.removed.map((name) =>
        mountName(join(offer.path, name), deployment.workingDir),
      );
      const removals = removed.length > 0 ? `; removed ${firstOf(removed)}` : '';
      const details = `${counted(count, 'file')} to ${hostname}${removals}`;
      const event = {
        kind: 'progress',
        id: `Path ${shown}`,
        status: 'done',
        text: 'Sent',
        details,
      } as const;
      yield { kind: 'progress', step: 'change', event };
    }
}

/** Uploads the contents that the managers lack. In: digest → path. */
export async function uploadContents(
  project: string,
  contents: ReadonlyMap<string, string>,
  { client, signal }: Access,
): Promise<void> {
  const unasked = [...contents.keys()];
  const missing = new Set<string>();
  while (unasked.length > 0) {
    const asked = { digests: unasked.splice(0, limits.askedContentsMax) };
    const { digests } = await client.call(findMissingFileContents, { project, body: asked }, signal);
    for (const digest of digests) missing.add(digest);
  }
  if (missing.size === 0) return;
  const { streamContents } = await import('../../os/paths/file-contents.ts');
  const body = streamContents([...contents].filter(([digest]) => missing.has(digest)));
  await client.call(uploadFileContents, { project, body }, signal);
}

import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { compareProjectFiles, sendProjectFiles } from '../../api/project-files.ts';
import { isAppError } from '../../base/app-error.ts';
import { base64FromBytes } from '../../base/base64.ts';
import { limits } from '../../base/limits.ts';
import type { ValueOf } from '../../base/shape.ts';
import { projectDirOf } from '../../model/data/mount-kinds.ts';
import { type SentEntry, withoutPlaceholders } from '../../model/data/sent-files.ts';
import { fileOwnership, listEntries, sha256Of } from '../../os/paths/project-entries.ts';
import { readBytesSync } from '../../os/sync-files.ts';
import type { Access } from '../access.ts';
import type { Mounting } from './project-mounts.ts';

/** The files of one path of a project, as they are offered to the nodes that have that path. */
export type Offer = {
  readonly path: string;
  /** Where this machine has the files, if not at `path`. */
  readonly from?: string;
  readonly entries: readonly SentEntry[];
  readonly isComplete: boolean;
  readonly isGlobal: boolean;
  readonly isLocal: boolean;
};

export type Answer = ValueOf<(typeof sendProjectFiles)['response']['shape']>[number];

/** What a path has on this machine. null: that is too much, or can't be read. */
export function entriesAt(
  path: string,
  claimOf: (name: string) => SentEntry['claim'],
  isWanted?: (name: string) => boolean,
): SentEntry[] | null {
  const most = { bytesMax: limits.deployedFilesUnpackedMax, entriesMax: limits.sentEntriesMax };
  try {
    const listed = listEntries(path, most, isWanted);
    return listed && withoutPlaceholders(listed).map((one) => ({ ...one, claim: claimOf(one.name) }));
  } catch {
    // A database that has run here keeps its directory to itself.
    return null;
  }
}

/** An empty file with the owner and mode of the one at this path; nothing if that is no file. */
export function emptyFileAt(path: string): SentEntry[] {
  const owner = fileOwnership(path);
  if (owner === null) return [];
  const empty = new Uint8Array();
  const content = base64FromBytes(gzipSync(empty));
  return [{ ...owner, name: '', kind: 'file', digest: sha256Of(empty), claim: 'untracked', content }];
}

export function hasFiles(entries: readonly SentEntry[]): boolean {
  return entries.some(({ kind, name }) => kind !== 'dir' || name !== '');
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

export function send(deployment: Mounting, offer: Offer, access: Access): Promise<readonly Answer[]> {
  return call(sendProjectFiles, deployment, offer, access);
}

function call(
  operation: typeof sendProjectFiles,
  deployment: Mounting,
  { path, entries, isComplete, isGlobal, isLocal }: Offer,
  { client, signal }: Access,
): Promise<readonly Answer[]> {
  const body = {
    path,
    entries,
    isComplete,
    isGlobal,
    isLocal,
    projectDir: projectDirOf(deployment),
    isConfined: deployment.isConfined === true,
  };
  return client.call(operation, { project: deployment.project.name, body }, signal);
}

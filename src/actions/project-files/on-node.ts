import { gunzipSync } from 'node:zlib';
import type { receiveProjectFiles } from '../../api/project-files.ts';
import { receiveFiles } from '../../agent/receive-files.ts';
import { AppError } from '../../base/app-error.ts';
import { bytesFromBase64 } from '../../base/base64.ts';
import { limits } from '../../base/limits.ts';
import type { ValueOf } from '../../base/shape.ts';
import type { Owner } from '../../model/data/new-owners.ts';
import { hasFiles, type SendResult, type SentEntry } from '../../model/data/sent-files.ts';
import { FileContents } from '../../os/paths/file-contents.ts';
import type { Content } from '../../os/paths/filled-path.ts';
import { guardOwnDir } from '../../os/paths/own-dir.ts';
import type { Context } from '../context.ts';
import { contentsHere } from './contents.ts';
import { mountPointsIn } from './mount-points.ts';

type Received = ValueOf<(typeof receiveProjectFiles)['body']['shape']>;

const uploadMsMax = 24 * 60 * 60_000;

/** Gives a writable path on this node its files. Errors: AGENT_PATH_MISSING, and those of the system. */
export async function receiveOnNode(
  context: Context,
  { project, ownDir, dryRun, writers, ...sending }: Received,
): Promise<SendResult> {
  const dataDir = `${context.daemon.rootDir}/agent`;
  if (writers !== undefined && isAwaited(context, project, sending))
    return { wasEmpty: false, written: [], removed: [], differing: [] };
  const planned = {
    ...sending,
    projectName: project,
    mountPoints: mountPointsIn(context.engine, sending.path),
  };
  if (dryRun) return receiveFiles(dataDir, planned);
  if (ownDir !== undefined) guardOwnDir(ownDir);
  return receiveFiles(dataDir, {
    ...planned,
    isOwnDir: sending.path === ownDir,
    writers: writers && (await usersOf(context, writers)),
    contentOf: contentReader(contentsHere(context, project)),
  });
}

/** Whether the path's data is missing, so that its containers wait. Nothing may take the place of that data. */
function isAwaited(
  { engine }: Context,
  project: string,
  { path, entries }: Pick<Received, 'path' | 'entries'>,
): boolean {
  const missing = engine.knownPaths.check(project, [{ path, isCreated: true }], { isUnattended: false });
  if (missing === null || !hasFiles(entries)) return missing !== null;
  const reason =
    missing.mountPoint === null ? 'has lost its data' : `needs the disk at ${missing.mountPoint}`;
  throw new AppError({
    code: 'AGENT_PATH_MISSING',
    message: `the path ${reason}; \`flotilla node update --forget-data\` does without that data`,
  });
}

/**
 * Finds the users that write to each mounted path. A user's name is looked up in its container, so only a numeric user
 * is known before that container exists.
 */
async function usersOf(
  { engine }: Context,
  writers: NonNullable<Received['writers']>,
): Promise<Map<string, Owner[]>> {
  const users = new Map<string, Owner[]>();
  for (const { name, containerId, user = '' } of writers) {
    const [, uid, gid] = /^(\d+)(?::(\d+))?$/.exec(user) ?? [];
    const numeric = { uid: Number(uid ?? 0), gid: Number(gid ?? 0) };
    const isKnown = gid !== undefined || engine.containers.get(containerId) === null;
    // The start of the container reports a user that doesn't exist.
    const owner = isKnown ? numeric : await engine.containers.user(containerId).catch(() => numeric);
    users.set(name, [...(users.get(name) ?? []), owner]);
  }
  return users;
}

/**
 * Returns a function that gets the content of an entry. The contents in a call share one limit. Those of large files
 * are already on this node.
 */
function contentReader(stored: FileContents): (entry: SentEntry) => Content | null {
  let leftBytes = limits.deployedFilesUnpackedMax;
  return ({ content, digest }) => {
    if (content === undefined)
      return stored.missing([digest]).length === 0 ? stored.pathOf(digest) : null;
    const bytes = gunzipSync(bytesFromBase64(content), { maxOutputLength: leftBytes + 1 });
    leftBytes = Math.max(0, leftBytes - bytes.length);
    return bytes;
  };
}

export async function pruneOnNode(
  context: Context,
  kept: Readonly<Record<string, readonly string[]>>,
): Promise<void> {
  for (const name of await FileContents.projectNames(`${context.daemon.rootDir}/agent`)) {
    const digests = new Set(Object.hasOwn(kept, name) ? kept[name] : []);
    await contentsHere(context, name).keepOnly(digests, context.clock.nowMs() - uploadMsMax);
  }
}

import {
  missingContentsOnNode,
  pruneContentsOnNode,
  readContentsOnNode,
  writeContentsOnNode,
} from '../../api/project-files.ts';
import { AppError, messageOf } from '../../base/app-error.ts';
import { limits } from '../../base/limits.ts';
import { bytesSize, counted } from '../../base/units.ts';
import { archivesOf } from '../../manager/placed-files.ts';
import type { Controller } from '../../manager/runner.ts';
import { contentsOf, parseFileList } from '../../model/data/file-list.ts';
import type { Deployment } from '../../model/deployment.ts';
import { supports } from '../../model/node-version.ts';
import type { ChangeEvent } from '../../model/progress.ts';
import { hasList, joinParts, openArchive } from '../../os/packed-files.ts';
import { FileContents } from '../../os/paths/file-contents.ts';
import type { Context, ManagerContext } from '../context.ts';
import { whileUp } from '../images/node-images.ts';

/*
 * Files that are too large for the store are only listed there. Every manager keeps their contents, and the leader
 * copies those to the nodes that need them.
 */

type Wanted = {
  readonly project: string;
  readonly digests: readonly string[];
  readonly signal: AbortSignal;
};

const pruneEveryMs = 60 * 60_000;

/** When a deployment last reserved each content, by daemon, application and digest. */
const reservations = new WeakMap<object, Map<string, Map<string, number>>>();

export function contentsHere({ daemon }: Pick<Context, 'daemon'>, project: string): FileContents {
  return new FileContents(`${daemon.rootDir}/agent`, project);
}

/** Keeps contents from being pruned until their deployment has had the time to build its images. */
export function reserveContents(context: Context, project: string, digests: readonly string[]): void {
  const byProject = reservations.get(context.daemon) ?? new Map<string, Map<string, number>>();
  const times = byProject.get(project) ?? new Map<string, number>();
  const nowMs = context.clock.monotonicMs();
  for (const digest of digests) {
    times.delete(digest);
    times.set(digest, nowMs);
  }
  // Repeated requests must not fill the memory, so the oldest reservations give way.
  const surplus = times.size - Math.max(digests.length, 2 * limits.askedContentsMax);
  for (const digest of times.keys().take(Math.max(0, surplus))) times.delete(digest);
  reservations.set(context.daemon, byProject.set(project, times));
}

/** For each list among these archives: the digest of each of its files. Errors: DAEMON_BAD_REQUEST, BASE_LIMIT. */
async function listsIn(
  archives: Iterable<readonly string[]>,
  charsMax: number = Infinity,
): Promise<string[][]> {
  const lists: string[][] = [];
  let chars = 0;
  for (const parts of archives) {
    const text =
      hasList(parts[0] ?? '') && (await openArchive(joinParts(parts), limits.deployedFilesUnpackedMax));
    if (typeof text !== 'string') continue;
    chars += text.length;
    if (chars > charsMax)
      throw new AppError({
        code: 'BASE_LIMIT',
        message: `the lists of the project's files exceed ${bytesSize(charsMax)} together`,
        hint: 'mount fewer files, or copy them into an image',
      });
    // In a seed, the files that another archive has lack their digests.
    lists.push(
      parseFileList(text).entries.flatMap((one) => (one.digest === '' ? [] : contentsOf([one]))),
    );
  }
  return lists;
}

async function listedContents(archives: Iterable<readonly string[]>): Promise<string[]> {
  return [...new Set((await listsIn(archives)).flat())];
}

export function contentsOfDeployment({ files = {} }: Pick<Deployment, 'files'>): Promise<string[]> {
  return listedContents(Object.values(files).map((one) => one.parts));
}

/** Copies the contents that a node lacks from the nodes that have them. Errors: CLUSTER_FILES_NOT_PLACED. */
export async function supplyContents(
  context: Context,
  { project, nodeId, digests, signal }: Wanted & { readonly nodeId: string },
): Promise<void> {
  if (digests.length === 0) return;
  const lackedBy = async (id: string, some: readonly string[]): Promise<readonly string[]> =>
    (await context.node(id).call(missingContentsOnNode, { project, body: { digests: some } }, signal))
      .digests;
  let missing = await lackedBy(nodeId, digests);
  let reason = 'no node that can be reached has them';
  const rank = ({ id, role }: { id: string; role: string }): number =>
    id === context.nodeId ? 0 : role === 'manager' ? 1 : 2;
  const sources = context.queries
    .all('node')
    .filter((one) => one.id !== nodeId && one.status === 'ready');
  for (const { id } of sources.toSorted((a, b) => rank(a) - rank(b))) {
    if (missing.length === 0) return;
    try {
      using up = whileUp(context.queries, id);
      const either = AbortSignal.any([signal, up]);
      const lacked = new Set(await lackedBy(id, missing));
      const body = { digests: missing.filter((one) => !lacked.has(one)) };
      if (body.digests.length === 0) continue;
      const stream = context.node(id).bytes(readContentsOnNode, { project, body }, either);
      await context.node(nodeId).call(writeContentsOnNode, { project, body: stream }, either);
      missing = await lackedBy(nodeId, missing);
    } catch (error) {
      signal.throwIfAborted();
      reason = messageOf(error);
    }
  }
  if (missing.length === 0) return;
  throw new AppError({
    code: 'CLUSTER_FILES_NOT_PLACED',
    message: `${counted(missing.length, 'large file')} of ${project} can't be copied: ${reason}`,
    hint: 'deploy the project again from its directory or its repository',
  });
}

/** Gives all managers the contents of a deployment. Errors: those of `supplyContents`, for the leader. */
export async function* shareContents(
  context: ManagerContext,
  deployment: Deployment,
  signal: AbortSignal,
): AsyncGenerator<ChangeEvent, void, undefined> {
  const lists = await listsIn(
    Object.values(deployment.files ?? {}).map((one) => one.parts),
    2 * limits.deployedFilesUnpackedMax,
  );
  const wanted = { project: deployment.project.name, digests: [...new Set(lists.flat())], signal };
  if (wanted.digests.length === 0) return;
  reserveContents(context, wanted.project, wanted.digests);
  await supplyContents(context, { ...wanted, nodeId: context.nodeId });
  const stored = contentsHere(context, wanted.project);
  if ([wanted.digests, ...lists].some((one) => stored.sizeOf(one) > limits.listedFilesBytesMax))
    throw new AppError({
      code: 'BASE_LIMIT',
      message: `the files of ${wanted.project} exceed ${bytesSize(limits.listedFilesBytesMax)}`,
    });
  const others = context.queries
    .all('node')
    .filter(({ id, role, status }) => id !== context.nodeId && role === 'manager' && status === 'ready');
  const copies = others.map(async ({ id: nodeId, hostname }): Promise<ChangeEvent[]> => {
    using up = whileUp(context.queries, nodeId);
    try {
      await supplyContents(context, { ...wanted, nodeId, signal: AbortSignal.any([signal, up]) });
      return [];
    } catch (error) {
      const message = `${hostname} has no spare copy of the project's large files: ${messageOf(error)}`;
      return [{ kind: 'warning', code: 'CLUSTER_FILES_NOT_PLACED', message }];
    }
  });
  yield* (await Promise.all(copies)).flat();
}

/** Gives a manager that has joined or returned the contents that it lacks. */
export function spareContents(context: ManagerContext): Controller {
  const { queries, records } = context;
  return {
    name: 'spare file contents',
    concerns: ({ events }) => events.some(({ object }) => object.kind === 'node'),
    due: () =>
      queries
        .all('node')
        .filter(
          (one) => one.role === 'manager' && one.status === 'ready' && supports(one, 'placedFiles'),
        )
        .map(({ id, bootId }) => ({ key: id, basis: bootId, isCancellable: true })),
    run: async ({ key: nodeId }, signal) => {
      for (const { name: project } of queries.all('project')) {
        const digests = await listedContents(archivesOf(records.read(), project).values());
        await supplyContents(context, { project, nodeId, digests, signal }).catch((error: unknown) => {
          signal.throwIfAborted();
          context.log.warn('cluster.contents-not-copied', { project, error: messageOf(error) });
        });
      }
      return pruneEveryMs;
    },
  };
}

/** Removes the contents that no revision needs any more, from all nodes. */
export function contentPruner(context: ManagerContext): Controller {
  const { queries, records, clock, log } = context;
  return {
    name: 'file contents',
    concerns: () => false,
    due: () => [{ key: 'all', delayMs: pruneEveryMs }],
    run: async (_, signal) => {
      const reserved = reservations.get(context.daemon) ?? new Map<string, Map<string, number>>();
      for (const node of queries
        .all('node')
        .filter((one) => one.status === 'ready' && supports(one, 'placedFiles'))) {
        const kept = new Map<string, string[]>();
        for (const { name } of queries.all('project'))
          kept.set(name, await listedContents(archivesOf(records.read(), name).values()));
        for (const [name, times] of reserved) {
          for (const [digest, ms] of times)
            if (clock.monotonicMs() - ms > pruneEveryMs) times.delete(digest);
          kept.set(name, [...(kept.get(name) ?? []), ...times.keys()]);
        }
        await context
          .node(node.id)
          .call(pruneContentsOnNode, { body: { kept: Object.fromEntries(kept) } }, signal)
          .catch((error: unknown) =>
            log.warn('cluster.contents-stay', { node: node.hostname, error: messageOf(error) }),
          );
      }
      return pruneEveryMs;
    },
  };
}

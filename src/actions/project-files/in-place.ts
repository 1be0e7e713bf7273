import { digestPathOnNode } from '../../api/project-files.ts';
import { isAppError } from '../../base/app-error.ts';
import type { PreparedDeployment } from '../../model/deployment.ts';
import type { Context } from '../context.ts';
import { limits } from '../../base/limits.ts';
import { shellWord } from '../../base/shell-word.ts';
import { firstOf } from '../../base/units.ts';
import { mountName } from '../../model/data/mount-table.ts';
import type { ClusterProblem } from '../../model/problems/problem.ts';
import { packFiles } from '../../os/packed-files.ts';
import { resolveHostPath } from '../../os/paths/own-dir.ts';
import { sha256OfFile } from '../../os/paths/project-entries.ts';
import { statFileSync } from '../../os/sync-files.ts';
import { timeout } from '../../base/clock.ts';
import { filledPathOf, hasFilesOf } from '../../model/data/file-keys.ts';
import { pathsOf } from '../../model/data/mount-kinds.ts';
import { pathsInPlace } from '../../cluster/lower/project-files.ts';
import { storedRevision } from '../../cluster/decide/revisions/stored-revision.ts';

/* Compares the files that a shell on the server has deployed with those in its directory. */

const answerMsMax = 2_000;

/**
 * One machine mounts a project's files where they are, and a cluster gets copies. Returns the copied paths that running
 * containers still mount in place, and that have the same files on their node. Those containers can stay.
 */
export async function sameInPlaceOf(
  { queries, node }: Pick<Context, 'queries' | 'node'>,
  { project, files = {}, nodeId, isConfined }: PreparedDeployment,
  signal: AbortSignal,
): Promise<string[]> {
  // A deployer must not get a container that mounts a path of the host.
  if (nodeId === undefined || isConfined === true || Object.keys(files).length === 0) return [];
  const same: string[] = [];
  for (const path of pathsInPlace(queries.services(project.name)).filter((one) =>
    Object.hasOwn(files, one),
  )) {
    const found = await unlessRefused(node(nodeId).call(digestPathOnNode, { body: { path } }, signal));
    if (found?.digest === files[path]?.digest) same.push(path);
  }
  return same;
}

/** Lists the small copies whose originals have changed in the directory of a shell, as a renewed certificate does. */
export async function outdatedCopies(context: Context, projectName: string): Promise<ClusterProblem[]> {
  const { queries, node, clock } = context;
  const nodeId = queries.get('project', projectName)?.nodeId;
  const hasCopies = queries
    .services(projectName)
    .some(({ spec, refs }) => pathsOf(spec).some((one) => hasFilesOf(refs, one)));
  const revision = hasCopies ? storedRevision(queries.view(), projectName, null) : null;
  if (
    nodeId === undefined ||
    revision?.source == null ||
    revision.isConfined ||
    revision.source.isRemote
  )
    return [];
  const { packed, workingDir } = revision.source;
  using late = timeout(clock, answerMsMax);
  const changed: string[] = [];
  for (const [path, deployed] of Object.entries(packed)) {
    if (filledPathOf(path) !== null || revision.mounted[path]?.parts.length !== 1) continue;
    const found = await unlessRefused(
      node(nodeId).call(digestPathOnNode, { body: { path } }, late),
      late,
    );
    if (found?.digest != null && found.digest !== deployed) changed.push(mountName(path, workingDir));
  }
  if (changed.length === 0) return [];
  const files =
    queries.get('project', projectName)?.configFiles.map((one) => `-c ${shellWord(one)}`) ?? [];
  const command = revision.source.isStack
    ? `flotilla stack deploy ${files.join(' ')} ${projectName}`
    : 'flotilla compose up -d';
  return [
    {
      id: `application/${projectName}/copies-outdated`,
      kind: 'files-outdated',
      severity: 'warning',
      title: 'Old files',
      isPlanned: true,
      subject: { type: 'application', name: projectName },
      projectName,
      sinceMs: clock.nowMs(),
      cause: `the containers of ${projectName} have a copy of ${firstOf(changed)}, which has changed since`,
      fix: `to deploy the change, run this in ${workingDir}: ${command}`,
    },
  ];
}

/** The digest that a copy of a path on this node would have; null if it can't be copied. */
export function digestOfPath(path: string): string | null {
  try {
    return packFiles(resolveHostPath(path), limits.deployedFilesUnpackedMax)?.digest ?? null;
  } catch {
    return null;
  }
}

export function digestOfFile(path: string): string | null {
  try {
    const resolved = resolveHostPath(path);
    const { isFile, sizeBytes = 0 } = statFileSync(resolved) ?? {};
    return isFile === true && sizeBytes <= limits.deployedFilesUnpackedMax
      ? sha256OfFile(resolved)
      : null;
  } catch {
    return null;
  }
}

/** Returns the result of a call; null if the node is too old, can't be reached, or has not answered before `late`. */
export function unlessRefused<T>(call: Promise<T>, late?: AbortSignal): Promise<T | null> {
  return call.catch((error: unknown) => {
    if (!isAppError(error) && late?.aborted !== true) throw error;
    return null;
  });
}

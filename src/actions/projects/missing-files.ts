import { listPathOnNode, type PathEntry } from '../../api/nodes.ts';
import { isAppError } from '../../base/app-error.ts';
import type { MissingFiles, PathChange } from '../../model/data/data-record.ts';
import { placeholders } from '../../model/data/sent-files.ts';
import type { PreparedDeployment } from '../../model/deployment.ts';
import { resolveHostPath } from '../../os/paths/own-dir.ts';
import { pathEntries } from '../../os/paths/path-entries.ts';
import { type Action, action } from '../action.ts';
import type { Context } from '../context.ts';
import { pathChanges } from '../../cluster/decide/locations/changed-paths.ts';

export const listPathAction: Action = action(listPathOnNode, (_, { body }) =>
  pathEntries(resolveHostPath(body.path), body.names),
);

/**
 * For a deployment from another directory: compares the paths that have the services' data with those that they would
 * get. Paths on nodes that can't be asked are left out, so the deployment is rejected.
 */
export function missingFilesOf(
  { queries, node }: Pick<Context, 'queries' | 'node'>,
  deployment: PreparedDeployment,
  signal: AbortSignal,
): Promise<MissingFiles[]> {
  return comparePaths(pathChanges(queries.view(), deployment), node, signal);
}

export async function comparePaths(
  changes: readonly PathChange[],
  node: Context['node'],
  signal: AbortSignal,
): Promise<MissingFiles[]> {
  const found: MissingFiles[] = [];
  for (const change of changes.filter((one) => one.needsCopy)) {
    try {
      const { nodeId, path } = change.from;
      found.push({ nodeId, path, names: await missingNames(change, node, signal) });
    } catch (error) {
      if (!isAppError(error)) throw error;
    }
  }
  return found;
}

/** Archives and some file systems round the times of files. */
const copyPrecisionMs = 2_000;

/**
 * A new checkout may lack files of the old one on purpose. So only files count that have changed since the service got
 * the path, unless the two have nothing in common. A copy from before their last change is as good as none.
 */
async function missingNames(
  { from, to }: PathChange,
  node: Context['node'],
  signal: AbortSignal,
): Promise<string[]> {
  const had = (
    await node(from.nodeId).call(listPathOnNode, { body: { path: from.path } }, signal)
  ).filter((one) => !placeholders.has(one.name));
  if (had.length === 0) return [];
  const names = had.map((one) => one.name);
  const present = new Map(
    (await node(to.nodeId).call(listPathOnNode, { body: { path: to.path, names } }, signal)).map(
      (one) => [one.name, one.modifiedMs],
    ),
  );
  const isLacking = ({ name, modifiedMs }: PathEntry): boolean =>
    modifiedMs >= from.sinceMs && (present.get(name) ?? -Infinity) < modifiedMs - copyPrecisionMs;
  return had.filter((one) => present.size === 0 || isLacking(one)).map((one) => one.name);
}

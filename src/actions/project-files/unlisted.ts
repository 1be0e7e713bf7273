import { packSentFilesOnNode, receiveProjectFiles } from '../../api/project-files.ts';
import { isWithin } from '../../base/absolute-path.ts';
import { recordFormerFiles } from '../../manager/placed-files.ts';
import { fillKey, seedKey } from '../../model/data/file-keys.ts';
import type { UnlistedChange } from '../../model/data/placed-files.ts';
import type { Deployment, PreparedDeployment } from '../../model/deployment.ts';
import type { NodeObject } from '../../model/objects.ts';
import type { ManagerContext } from '../context.ts';
import { wantedEntries } from './place.ts';

/* A command of version 0.5 sends a laptop's files to the nodes, so its revision has no list of them. */

/** Asks the nodes which files a deployment is going to write or remove in these paths. A silent node has no say. */
export async function findChanges(
  { queries, node }: ManagerContext,
  { project: { name: project }, files = {} }: Deployment,
  { paths, signal }: { readonly paths: readonly string[]; readonly signal: AbortSignal },
): Promise<UnlistedChange[]> {
  const changes: UnlistedChange[] = [];
  for (const path of paths) {
    const [fill = [], seed = []] = [fillKey(path), seedKey(path)].map((key) => files[key]?.parts);
    const { entries } = await wantedEntries({ fill, seed, mounted: [''] });
    const hasPath = ({ data = [] }: NodeObject): boolean =>
      data.some((one) => one.projectName === project && isWithin(one.source, path));
    const nodeId = queries.all('node').find((one) => one.status === 'ready' && hasPath(one))?.id;
    if (nodeId === undefined) continue;
    const body = { project, path, entries, isComplete: true, dryRun: true };
    const result = await node(nodeId)
      .call(receiveProjectFiles, { body }, signal)
      .catch(() => null);
    const names = result === null || result.wasEmpty ? [] : [...result.written, ...result.removed];
    if (names.length > 0) changes.push({ path, nodeId, names });
  }
  return changes;
}

/**
 * Gives the running revision the files that a deployment is about to change, so that a rollback can bring them back.
 */
export async function keepFormerFiles(
  { node, records }: ManagerContext,
  { project: { name: project }, unlistedChanges = [] }: PreparedDeployment,
  signal: AbortSignal,
): Promise<void> {
  for (const { path, nodeId, names } of unlistedChanges) {
    // Without them, a rollback warns that it can't.
    const answer = await node(nodeId)
      .call(packSentFilesOnNode, { body: { project, path, names } }, signal)
      .catch(() => null);
    if (answer?.files != null)
      await recordFormerFiles(records, { projectName: project, path, ...answer.files });
  }
}

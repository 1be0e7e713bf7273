import { packSentFilesOnNode, receiveProjectFiles } from '../../api/project-files.ts';
import { isWithin } from '../../base/absolute-path.ts';
import { recordFormerFiles } from '../../manager/placed-files.ts';
import { fillKey, seedKey } from '../../model/data/file-keys.ts';
import type { UnlistedChange } from '../../model/data/placed-files.ts';
import type { Deployment, PreparedDeployment } from '../../model/deployment.ts';
import type { NodeObject } from '../../model/objects.ts';
import type { ChangeEvent } from '../../model/progress.ts';
import type { ManagerContext } from '../context.ts';
import { unlessRefused } from './in-place.ts';
import { wantedEntries } from './place.ts';

/* A command of version 0.5 sends a laptop's files to the nodes, so its revision has no list of them. */

/** Asks the nodes which of these paths a deployment is going to change. A node that doesn't answer is skipped. */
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
    const result = await unlessRefused(node(nodeId).call(receiveProjectFiles, { body }, signal));
    if (result === null || result.wasEmpty) continue;
    const changed = [...result.written, ...result.removed];
    if (changed.length === 0) continue;
    // A rollback removes the files under version control that its revision lacks.
    const differing = new Set(result.differing);
    const staying = entries.flatMap(({ name, claim }) =>
      claim === 'tracked' && !differing.has(name) ? name : [],
    );
    changes.push({ path, nodeId, names: [...new Set([...changed, ...staying])] });
  }
  return changes;
}

/**
 * Gives the running revision the files that a deployment is about to change, so that a rollback can bring them back.
 */
export async function* keepFormerFiles(
  { node, records }: ManagerContext,
  { project: { name: project }, unlistedChanges = [] }: PreparedDeployment,
  signal: AbortSignal,
): AsyncGenerator<ChangeEvent, void, undefined> {
  for (const { path, nodeId, names } of unlistedChanges) {
    const body = { project, path, names };
    const answer = await unlessRefused(node(nodeId).call(packSentFilesOnNode, { body }, signal));
    if (answer?.files == null)
      yield {
        kind: 'warning',
        code: 'CLUSTER_ROLLBACK_RISK',
        message: `the present files of ${path} could not be saved, so a rollback can't bring them back`,
      };
    else await recordFormerFiles(records, { projectName: project, path, ...answer.files });
  }
}

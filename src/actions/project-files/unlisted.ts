import { packSentFilesOnNode, receiveProjectFiles } from '../../api/project-files.ts';
import { isWithin } from '../../base/absolute-path.ts';
import { listsOfShell } from '../../cluster/decide/locations/shell-files.ts';
import { recordFormerFiles } from '../../manager/placed-files.ts';
import { fillKey, seedKey } from '../../model/data/file-keys.ts';
import type { UnlistedChange } from '../../model/data/placed-files.ts';
import type { PreparedDeployment } from '../../model/deployment.ts';
import type { NodeObject } from '../../model/objects.ts';
import type { ChangeEvent } from '../../model/progress.ts';
import type { ManagerContext } from '../context.ts';
import { unlessRefused } from './in-place.ts';
import { compareAfterMoves } from './moved-files.ts';
import { wantedEntries } from './place.ts';
import { supports } from '../../model/node-version.ts';
import {
  type FormerLists,
  isCode,
  type SendResult,
  type SentEntry,
} from '../../model/data/sent-files.ts';

/* A revision has no list of a path's files if a shell has mounted them, or a command of version 0.5 has sent them. */

/** Asks the nodes what a deployment is going to change in these paths. A node that doesn't answer is skipped. */
export async function findChanges(
  context: ManagerContext,
  { project: { name: project }, files = {}, nodeId: ownNodeId }: PreparedDeployment,
  { paths, signal }: { readonly paths: readonly string[]; readonly signal: AbortSignal },
): Promise<UnlistedChange[]> {
  const { queries, records, node } = context;
  const changes: UnlistedChange[] = [];
  for (const path of paths) {
    const [fill = [], seed = []] = [fillKey(path), seedKey(path)].map((key) => files[key]?.parts);
    const { entries, isLocal } = await wantedEntries({ fill, seed, mounted: [''] });
    const hasPath = ({ data = [] }: NodeObject): boolean =>
      data.some((one) => one.projectName === project && isWithin(one.source, path));
    const holder = queries.all('node').find((one) => one.status === 'ready' && hasPath(one));
    // Nothing is placed in a shell's own directory.
    if (holder === undefined || (isLocal === true && holder.id === ownNodeId)) continue;
    const former = listsOfShell(records.read(), { projectName: project, path, isLocal });
    const nodeId = holder.id;
    const compare = (lists: FormerLists): Promise<SendResult> => {
      const known = supports(holder, 'placedFiles') && { former: lists };
      const body = { project, path, entries, isComplete: true, dryRun: true, ...known };
      return node(nodeId).call(receiveProjectFiles, { body }, signal);
    };
    const comparing = { project, path, nodeId, entries, former, isLocal, signal };
    const found = await unlessRefused(compareAfterMoves(context, comparing, compare));
    if (found !== null && !found.result.wasEmpty)
      changes.push({ path, nodeId, names: namesToKeep(entries, found.result), former: found.former });
  }
  return changes;
}

/** Lists what changes, and the code that stays, which a later deployment may change. Empty if nothing changes. */
function namesToKeep(
  entries: readonly SentEntry[],
  { written, removed, differing }: SendResult,
): string[] {
  if (written.length + removed.length === 0) return [];
  const ofNode = new Set(differing);
  const code = entries.filter((one) => isCode(one) && !ofNode.has(one.name));
  return [...new Set([...written, ...removed, ...code.map((one) => one.name)])];
}

/** Gives the running revision the files that it runs with, so that a rollback can bring them back. */
export async function* keepFormerFiles(
  { node, records }: ManagerContext,
  { project: { name: project }, files = {}, unlistedChanges = [] }: PreparedDeployment,
  signal: AbortSignal,
): AsyncGenerator<ChangeEvent, void, undefined> {
  const packOnNode = async ({
    nodeId,
    ...wanted
  }: UnlistedChange): Promise<(typeof files)[string] | undefined> => {
    const body = { project, ...wanted };
    const answer = await unlessRefused(node(nodeId).call(packSentFilesOnNode, { body }, signal));
    return answer?.files == null
      ? undefined
      : { digest: answer.files.digest, parts: [answer.files.archive] };
  };
  for (const change of unlistedChanges) {
    const { path, names } = change;
    const former = names.length === 0 ? files[fillKey(path)] : await packOnNode(change);
    if (former === undefined)
      yield {
        kind: 'warning',
        code: 'CLUSTER_ROLLBACK_RISK',
        message: `the present files of ${path} could not be saved, so a rollback can't bring them back`,
      };
    else await recordFormerFiles(records, { projectName: project, path, ...former });
  }
}

import { listPathOnNode } from '../../api/nodes.ts';
import { isWithin, withParents } from '../../base/absolute-path.ts';
import { AppError } from '../../base/app-error.ts';
import { firstOf } from '../../base/units.ts';
import type { DataMove } from '../../model/data/data-hold.ts';
import { placeholders } from '../../model/data/sent-files.ts';
import type { Context } from '../context.ts';
import { isProjectPath } from '../../cluster/decide/locations/mounts.ts';
import { unlistedPaths } from '../../cluster/lower/project-files.ts';

/**
 * Refuses a move after which a service would lack files. A read-only directory above a moved path stays behind, so its
 * other entries have to be in the revision, or on the new node. Only names are compared. Errors: CLUSTER_MOVE_REFUSED.
 */
export async function refuseLeftFiles(
  { queries, node }: Pick<Context, 'queries' | 'node'>,
  { group, data, toNodeId }: DataMove,
  signal: AbortSignal,
): Promise<void> {
  const moved = data.flatMap((one) => (one.kind === 'path' ? one.name : []));
  const projectNames = new Set(
    group.serviceIds.flatMap((id) => queries.get('service', id)?.projectName ?? []),
  );
  const unlisted = [...projectNames].flatMap((name) =>
    unlistedPaths(queries.services(name)).filter((path) => isProjectPath(queries.view(), name, path)),
  );
  const arriving = new Set(moved.flatMap(withParents));
  for (const path of arriving) {
    if (moved.includes(path) || !unlisted.some((one) => isWithin(one, path))) continue;
    const names = (await node(group.nodeId).call(listPathOnNode, { body: { path } }, signal))
      .map((one) => one.name)
      .filter((name) => !placeholders.has(name) && !arriving.has(`${path}/${name}`));
    const there = await node(toNodeId).call(listPathOnNode, { body: { path, names } }, signal);
    const lacking = names.filter((name) => there.every((one) => one.name !== name));
    if (lacking.length > 0)
      throw new AppError({
        code: 'CLUSTER_MOVE_REFUSED',
        message: `containers read files in ${path} that ${node(toNodeId).hostname} lacks: ${firstOf(lacking)}`,
        hint: 'deploy the application again, so that its revision has them; or copy them to that node',
      });
  }
}

import { digestPathOnNode } from '../../api/project-files.ts';
import { isAppError } from '../../base/app-error.ts';
import type { PreparedDeployment } from '../../model/deployment.ts';
import type { Context } from '../context.ts';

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
  for (const path of queries.pathsInPlace(project.name).filter((one) => Object.hasOwn(files, one)))
    try {
      const { digest } = await node(nodeId).call(digestPathOnNode, { body: { path } }, signal);
      if (digest === files[path]?.digest) same.push(path);
    } catch (error) {
      if (!isAppError(error)) throw error;
    }
  return same;
}

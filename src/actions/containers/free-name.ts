import { AppError } from '../../base/app-error.ts';
import { checkContainerName } from '../../engine/container/create.ts';
import type { ManagerContext } from '../context.ts';

/** Names are unique in the cluster. Errors: CLUSTER_NAME_INVALID, CLUSTER_NAME_IN_USE. */
export function checkFreeName({ queries, node }: ManagerContext, name: string): void {
  checkContainerName(name, 'CLUSTER_NAME_INVALID');
  const holder = queries
    .all('task')
    .find((one) => one.containerName === name && one.desired !== 'removed');
  if (holder !== undefined) {
    const { isHere, hostname } = node(holder.nodeId);
    throw new AppError({
      code: 'CLUSTER_NAME_IN_USE',
      message:
        `Conflict. The container name "/${name}" is already in use ` +
        `by container "${holder.containerId}"${isHere ? '' : ` on node ${hostname}`}. ` +
        'You have to remove (or rename) that container to be able to reuse that name.',
    });
  }
}

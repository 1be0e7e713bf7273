import { AppError } from '../../base/app-error.ts';
import { waitUntil } from '../../base/wait-until.ts';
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

const removalMsMax = 5_000;

/** `rm` returns a moment before the store has forgotten the container, which keeps its name until then. */
export function nameReleased({ queries, clock }: ManagerContext, name: string): Promise<void> {
  const isReleased = (): boolean =>
    !queries.all('task').some((one) => one.containerName === name && one.desired === 'removed');
  return waitUntil(isReleased, queries.onCommit, { clock, msMax: removalMsMax });
}

import { isOneOff } from '../../cluster/decide/run-once.ts';
import type { Queries } from '../../manager/queries.ts';
import { isOfCompose } from '../../model/services/service-kinds.ts';

/** Whether a container gets a successor if it is killed or removed, as in Swarm. One that runs to its end does not. */
export function getsSuccessor(queries: Queries, containerId: string): boolean {
  const task = queries.taskOfContainer(containerId);
  const service = queries.get('service', task?.serviceId ?? '');
  if (service?.desired !== 'running' || service.run !== undefined) return false;
  const project = queries.get('project', service.projectName) ?? undefined;
  return !isOfCompose(service, project) && !isOneOff(queries.view(), service);
}

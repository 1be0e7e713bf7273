import { isOneOff } from '../../cluster/decide/run-once.ts';
import type { Queries } from '../../manager/queries.ts';
import { isOfCompose } from '../../model/services/service-kinds.ts';
import { isStandalone } from '../../model/standalone.ts';
import type { TaskObject } from '../../model/task-object.ts';

/** Whether a task belongs to a stack, or to a service by itself. Workers know no applications, and assume so. */
export function isSwarmTask(queries: Queries, { projectName, serviceId }: TaskObject): boolean {
  const [service, project] = [queries.get('service', serviceId), queries.get('project', projectName)];
  if (isStandalone(projectName) || service?.run !== undefined) return false;
  return project === null || (service !== null && !isOfCompose(service, project));
}

/** Whether a container gets a successor if it is killed or removed, as in Swarm. One that runs to its end does not. */
export function getsSuccessor(queries: Queries, containerId: string): boolean {
  const task = queries.taskOfContainer(containerId);
  const service = queries.get('service', task?.serviceId ?? '');
  if (task === null || service?.desired !== 'running') return false;
  return isSwarmTask(queries, task) && !isOneOff(queries.view(), service);
}

import { isStandalone } from '../../model/standalone.ts';
import type { ManagerContext } from '../context.ts';
import { isSwarmTask } from './swarm-containers.ts';

/**
 * Takes a container out of its application, so that another tool can remove it without getting a
 * replacement. In a cluster with several nodes, it stays where it is.
 */
export async function releaseContainer({ queries, control }: ManagerContext, id: string): Promise<void> {
  const task = queries.taskOfContainer(id);
  if (task === null || isStandalone(task.projectName) || queries.all('node').length > 1) return;
  if (!isSwarmTask(queries, task)) await control.releaseContainer(id);
}

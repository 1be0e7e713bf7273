import { composeHashOf } from '../../cluster/lower/compose-hash.ts';
import type { Queries } from '../../manager/queries.ts';
import type { ContainerInfo } from '../../model/container.ts';
import { isAlone, isStandalone } from '../../model/standalone.ts';
import type { TaskObject } from '../../model/task-object.ts';
import { serviceNameOf, taskNameOf } from '../../model/services/names.ts';
import { isSwarmTask } from './swarm-containers.ts';

type Labels = ContainerInfo['labels'];

/**
 * The labels of a container, with those that can change while it exists: what Docker Compose compares to find out
 * whether it is up to date, and Swarm's.
 */
export function labelsOf(
  queries: Queries,
  { labels, imageId }: Pick<ContainerInfo, 'labels' | 'imageId'>,
  task: TaskObject | null,
): Labels {
  if (task === null || isStandalone(task.projectName)) return labels;
  const service = queries.get('service', task.serviceId);
  // In a cluster, each container of a service is replaced when it is gone.
  const isOfSwarm =
    isSwarmTask(queries, task) || (service?.run === undefined && queries.all('node').length > 1);
  const current = service?.specHash === task.specHash ? service : undefined;
  const hash = current === undefined || isOfSwarm ? current?.composeHash : composeHashOf(current, task);
  return {
    ...labels,
    'com.docker.compose.image': imageId,
    ...(hash === undefined ? {} : { 'com.docker.compose.config-hash': hash }),
    ...(isOfSwarm ? swarmLabels(queries, task) : {}),
  };
}

function swarmLabels(queries: Queries, task: TaskObject): Labels {
  const { projectName, serviceName, serviceId, nodeId, slot, id } = task;
  // NOTE: on a worker, the names have to tell.
  const isOwn = isAlone(
    { projectName, name: serviceName },
    queries.get('project', projectName) ?? { workingDir: '' },
  );
  const name = serviceNameOf({ projectName, serviceName, isAlone: isOwn });
  return {
    ...(isOwn ? {} : { 'com.docker.stack.namespace': projectName }),
    'com.docker.swarm.node.id': nodeId ?? '',
    'com.docker.swarm.service.id': serviceId,
    'com.docker.swarm.service.name': name,
    'com.docker.swarm.task': '',
    'com.docker.swarm.task.id': id,
    'com.docker.swarm.task.name': taskNameOf(name, slot, id),
  };
}

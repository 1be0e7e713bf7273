import { hasHealthcheck } from '../../cluster/decide/update-config.ts';
import type { Queries } from '../../manager/queries.ts';
import type { ServiceObject } from '../../model/objects.ts';
import { isOfStack } from '../../model/services/service-kinds.ts';
import { isAlone } from '../../model/standalone.ts';

/** Whether Swarm's commands have made the service. Its containers only count as running once they are healthy. */
export function isSwarmService(queries: Queries, service: ServiceObject): boolean {
  return isOfStack(service.spec) || isAlone(service, queries.get('project', service.projectName));
}

/** Whether scaling to this number adds containers whose health checks the command has to wait for. */
export function addsCheckedReplicas(
  queries: Queries,
  service: ServiceObject,
  replicas: number,
): boolean {
  if (replicas <= service.replicas || !isSwarmService(queries, service)) return false;
  const task = queries.tasks(service.projectName).find((one) => one.serviceId === service.id);
  return hasHealthcheck(service.spec, task?.status.image);
}

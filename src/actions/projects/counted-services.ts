import type { ServiceSummary } from '../../api/services.ts';
import type { Queries } from '../../manager/queries.ts';
import { hasTriggers } from '../../model/services/service-kinds.ts';
import type { TaskObject } from '../../model/task-object.ts';
import { summaryOf } from './services.ts';

export type CountedService = ServiceSummary & {
  /** The containers that should be running: none if the service is stopped, and none for work that is done. */
  readonly desiredReplicas: number;
  /** Those of them that are healthy or have no health check, and listen on the ports of their routes. */
  readonly readyReplicas: number;
  /** Of its present containers, by their restart policy. */
  readonly restarts: number;
};

/** The services of all applications, without jobs and containers of `run`. */
export function countedServices(
  queries: Queries,
  all: readonly TaskObject[] = queries.all('task'),
): CountedService[] {
  const tasks = Map.groupBy(all, (task) => task.serviceId);
  return queries
    .all('service')
    .filter((one) => one.run === undefined && !hasTriggers(one.spec) && one.desired !== 'removed')
    .map((service) => {
      const own = tasks.get(service.id) ?? [];
      const summary = summaryOf(queries, service, own);
      const done = own.filter((task) => task.isDone).length;
      const desiredReplicas = summary.desired === 'running' ? Math.max(0, summary.replicas - done) : 0;
      return {
        ...summary,
        desiredReplicas,
        readyReplicas: Math.min(desiredReplicas, summary.runningReplicas, own.filter(isReady).length),
        restarts: own.reduce((sum, task) => sum + task.status.restarts, 0),
      };
    });
}

function isReady({ desired, status: { state, health, closedPort } }: TaskObject): boolean {
  const isHealthy = health === 'none' || health === 'healthy';
  return desired === 'running' && state === 'running' && isHealthy && closedPort === undefined;
}

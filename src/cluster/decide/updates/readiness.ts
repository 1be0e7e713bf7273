import { isRouted } from '../../../model/ingress/routes.ts';
import type { ServiceObject } from '../../../model/objects.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import { isRestartFar } from '../../restart.ts';
import { hasHealthcheck } from '../update-config.ts';

/**
 * Whether a container accepts requests: it runs, listens on the ports of its routes, and has passed its health check.
 */
export function isReady(task: TaskObject, service: ServiceObject): boolean {
  const { status } = task;
  if (task.isDone) return true;
  // Periodic work may end before it was seen running.
  const isServer = hasHealthcheck(service.spec, status.image) || isRouted(service);
  if (isRestartFar(task, service.spec) && status.exitCode === 0 && !isServer) return true;
  if (task.desired !== 'running' || status.desired !== 'running' || status.state !== 'running')
    return false;
  if (status.closedPort !== undefined) return false;
  return (
    task.rollout?.isHealthIgnored === true ||
    status.health === 'healthy' ||
    (status.health === 'none' && !hasHealthcheck(service.spec, status.image))
  );
}

/** Whether a container has become ready, and nothing is known against it. */
export function servesWell({ desired, status, rollout }: TaskObject): boolean {
  const isRunning = desired === 'running' && status.state === 'running' && status.startedMs !== null;
  return (
    isRunning &&
    status.health !== 'unhealthy' &&
    status.closedPort === undefined &&
    rollout?.readyMs !== null
  );
}

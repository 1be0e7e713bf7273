import { isGeneratedService } from '../../model/generated-keys.ts';
import { seeLogs } from '../../base/error-fact.ts';
import { isQuiet, tasksInReach } from './facts.ts';
import { derived } from '../../base/derived.ts';
import { hasEnded, isAlive } from '../state/node-use.ts';
import { reasonOfClosedPort } from './updates/update-failure.ts';
import { healthHint } from './verdict.ts';
import { allOf, get, servicesOfProject, tasksOfService, type View } from '../state/view.ts';
import type { ServiceObject } from '../../model/objects.ts';
import type { ObjectError, TaskObject } from '../../model/task-object.ts';
import { isJob } from '../../model/services/service-kinds.ts';
import type { Goal } from '../../model/progress.ts';
import { awaitedRestartsMax, isRestartFar } from '../restart.ts';

/* Judges one task against the goal of a command. goals.ts does that for whole services. */

export function hasReached(
  view: View,
  service: ServiceObject,
  task: TaskObject,
  goal: Exclude<Goal, 'removed'>,
): boolean {
  const { status } = task;
  const isUpToDate = status.desired === task.desired;
  // A job is waited for until it has completed, and has started if its first containers have.
  if (goal === 'healthy' && isJob(service.spec)) return task.isDone;
  if (goal !== 'stopped' && isQueued(view, task)) return true;
  // `service update` only waits for a crash. In Swarm, periodic work exits with 0, and restarts after a delay.
  const isBetweenRuns = status.state === 'restarting' && status.exitCode === 0;
  if (goal === 'healthy' && service.putMs !== undefined && isBetweenRuns) return true;
  switch (goal) {
    case 'created':
      return (
        task.isDone ||
        (isUpToDate && (status.state === 'prepared' || status.state === 'exited' || isAlive(task)))
      );
    case 'started':
      return hasStarted(task);
    case 'restarted':
      return hasStarted(task) && (task.isDone || hasEnded(task) || hasRestarted(service, task));
    case 'healthy':
      return task.isDone || (isRunningAsDesired(task) && hasRestarted(service, task) && isHealthy(task));
    case 'stopped':
      return isQuiet(view, task) || hasEnded(task);
  }
}

function isRunningAsDesired({ desired, status }: TaskObject): boolean {
  return desired === 'running' && status.desired === 'running' && status.state === 'running';
}

/** Also true without a health check. */
function isHealthy({ status }: TaskObject): boolean {
  return status.closedPort === undefined && (status.health === 'none' || status.health === 'healthy');
}

function hasRestarted(service: ServiceObject, task: TaskObject): boolean {
  return task.restartCount >= service.restartCount && task.status.restartCountDone >= task.restartCount;
}

function hasStarted(task: TaskObject): boolean {
  if (task.isDone) return true;
  return (
    task.desired === 'running' &&
    task.status.desired === 'running' &&
    task.status.startedMs !== null &&
    task.status.state !== 'starting' &&
    task.status.state !== 'stopping'
  );
}

/** The error that permanently prevents a task from reaching the goal, if there is one. */
export function failureOf(view: View, task: TaskObject, goal: Goal): ObjectError | null {
  const { status } = task;
  if (status.state === 'rejected')
    return (
      status.error ?? {
        code: 'CLUSTER_TASK_FAILED',
        message: `container ${task.containerName} could not be created`,
        hint: null,
      }
    );
  if (
    status.error?.code === 'CLUSTER_NO_NODE' &&
    !allOf(view, 'node').some((node) => node.status === 'ready')
  )
    return null;
  if (isQueued(view, task)) return null;
  if (status.error?.code === 'CLUSTER_NODE_DOWN' && isToRun(goal))
    return serviceOf(view, task)?.places === undefined ? status.error : null;
  // Another container of the slot is about to release what this one needs.
  if (status.error !== null && status.error.code.startsWith('CLUSTER_') && !isAlive(task))
    return status.error;
  if (goal !== 'healthy') return null;
  if (
    status.state === 'restarting' &&
    status.restarts >= awaitedRestartsMax &&
    !isAnyStarting(view, task)
  )
    return {
      code: 'CLUSTER_TASK_FAILED',
      message:
        `container ${task.containerName} keeps exiting (${status.exitCode ?? '?'}): it was ` +
        `restarted ${status.restarts} times`,
      ...seeLogs(task.containerName),
    };
  const service = serviceOf(view, task);
  if (
    (hasEnded(task) || isRestartFar(task, service?.spec ?? {})) &&
    !task.isDone &&
    status.exitCode !== 0
  )
    return {
      code: 'CLUSTER_TASK_FAILED',
      message: `container ${task.containerName} exited (${status.exitCode ?? '?'})`,
      ...seeLogs(task.containerName),
    };
  if (status.health === 'unhealthy' && (isRunningAsDesired(task) || isEndedByPolicy(view, task)))
    return {
      code: 'CLUSTER_TASK_FAILED',
      message: `container ${task.containerName} is unhealthy`,
      hint: healthHint(task.containerName),
    };
  const deafness =
    service !== undefined && isRunningAsDesired(task) ? reasonOfClosedPort(task, service) : null;
  if (deafness === null) return null;
  return {
    code: 'CLUSTER_TASK_FAILED',
    message: `container ${task.containerName} ${deafness}`,
    hint: 'check the port in x-ingress, and that the program listens on 0.0.0.0',
  };
}

/**
 * Whether the restart policy of a generated service is stopping this container, as it does at once with an unhealthy
 * one. Other files may rely on such a restart to become healthy, so their deployments keep waiting.
 */
function isEndedByPolicy(view: View, task: TaskObject): boolean {
  const { desired, status } = task;
  const service = serviceOf(view, task);
  const isStopping =
    desired === 'running' && status.desired === 'running' && status.state === 'stopping';
  return (
    isStopping &&
    service !== undefined &&
    isGeneratedService(service.spec) &&
    hasRestarted(service, task) &&
    !isAnyStarting(view, task)
  );
}

/** The IDs of jobs with a container that has a node, and is going to leave its place there to the next one. */
const advancingJobs = derived((view: View) => {
  const isUnderWay = (task: TaskObject): boolean =>
    task.nodeId !== null && !task.isDone && !hasEnded(task) && task.status.state !== 'rejected';
  return new Set(
    allOf(view, 'service')
      .filter((one) => isJob(one.spec) && tasksInReach(view, one.id).some(isUnderWay))
      .map((one) => one.id),
  );
});

/** It waits for a node until other containers of its job have completed. */
function isQueued(view: View, { status, serviceId }: TaskObject): boolean {
  return status.error?.code === 'CLUSTER_NO_NODE' && advancingJobs(view).has(serviceId);
}

export function isToRun(goal: Goal): boolean {
  return goal === 'started' || goal === 'healthy' || goal === 'restarted';
}

/** A container may keep exiting until another one of its application is healthy, such as its database. */
function isAnyStarting(view: View, { projectName }: TaskObject): boolean {
  return servicesOfProject(view, projectName)
    .flatMap((one) => tasksOfService(view, one.id))
    .some(({ status }) => status.state === 'running' && status.health === 'starting');
}

export function serviceOf(view: View, task: TaskObject): ServiceObject | undefined {
  return get(view, 'service', task.serviceId);
}

import { seeLogs } from '../../base/error-fact.ts';
import { provenRunMs } from '../../model/services/update-policy.ts';
import {
  isCurrent,
  isLeaving,
  isWantedSlot,
  projectGraph,
  sortedTasksInReach,
  tasksInReach,
  withoutStopped,
} from './facts.ts';
import { counted } from '../../base/units.ts';
import { isAlive } from '../state/node-use.ts';
import { isOutOfReach } from './relocate.ts';
import { lenderOf } from './updates/lent-routes.ts';
import { mayRestartFormer } from './updates/restarts.ts';
import { updateError } from './updates/update-text.ts';
import { isHalted, isUpdateHeld, presentUpdate } from './update.ts';
import { dependencyError, missingOwners, skippedDependencies, verdictOf } from './verdict.ts';
import {
  allOf,
  get,
  networksOfProject,
  servicesOfProject,
  tasksOfService,
  volumesOfProject,
  type View,
} from '../state/view.ts';
import type { ServiceObject } from '../../model/objects.ts';
import type { ObjectError, TaskObject } from '../../model/task-object.ts';
import { isOnlyCause } from '../../model/failure-causes.ts';
import type { Goal } from '../../model/progress.ts';
import { isRouted } from '../../model/ingress/routes.ts';
import { moveOf } from '../../model/task-move.ts';
import { hasLeavingGuests } from './docker-clients/guests.ts';
import { activeSlots } from './updates/active-slots.ts';
import { slowStopText } from './updates/slow-stops.ts';
import {
  deferralTexts,
  deferredSlots,
  sparedMembers,
  withoutDeferred,
} from './members/deferred-slots.ts';
import { restartFailure } from './members/restart-turns.ts';
import { awaitedPlacings, placingError } from './locations/placed-files.ts';
import { failureOf, hasReached, isToRun, serviceOf } from './task-goal.ts';

export type GoalScope = {
  readonly projectName: string;
  readonly services: readonly string[];
  readonly goal: Goal;
  /** The command is about this container of a service alone. */
  readonly slot?: number | undefined;
  /** The store's revision before the command: earlier updates don't belong to it. */
  readonly fromRevision?: number;
  /** The services whose earlier update was still in progress: its failure is that of the command, too. */
  readonly updating?: readonly string[];
};

export type GoalVerdict =
  | { readonly kind: 'reached' }
  | { readonly kind: 'open' }
  | { readonly kind: 'failed'; readonly failures: readonly Failure[] };

export type Failure = { readonly task: TaskObject; readonly error: ObjectError };

/** Whether the goal of a command has been reached, is still possible, or has failed. */
export function judgeGoal(view: View, scope: GoalScope): GoalVerdict {
  if (scope.goal === 'stopped' || scope.goal === 'removed') return judgeContainers(view, scope);
  const placings = awaitedPlacings(view, scope.projectName);
  // A failure, too, only counts once the paths have the files of what runs then.
  if (placings.some((one) => one.error === undefined)) return { kind: 'open' };
  const failures = placings.flatMap((one): Failure[] => {
    const task = one.tasks.find(({ serviceName }) => scope.services.includes(serviceName));
    const error = placingError(view, one);
    return task === undefined || error === null ? [] : [{ task, error }];
  });
  return failures.length > 0 ? { kind: 'failed', failures } : judgeContainers(view, scope);
}

function judgeContainers(view: View, scope: GoalScope): GoalVerdict {
  const services = servicesOfProject(view, scope.projectName).filter((one) =>
    scope.services.includes(one.name),
  );
  const { goal } = scope;
  if (goal === 'removed') return { kind: isRemoved(view, scope, services) ? 'reached' : 'open' };
  const results = services.map((one) => judgeService(view, one, { ...scope, goal }));
  const failures = results.flatMap((one) => one.failures);
  if (failures.length > 0) {
    // The other services don't need the node that is missing, so the command has more to say about them.
    const isWaiting = results.some((one) => one.failures.length === 0 && !one.isReached);
    const errors = failures.map((one) => one.error);
    // A dependency only reports why its update has failed at the end of its rollback.
    const isCauseToCome =
      errors.every((one) => one.code === 'CLUSTER_DEPENDENCY_FAILED') &&
      services.some(
        (one, at) =>
          presentUpdate(one)?.state === 'rollback_started' && results[at]?.failures.length === 0,
      );
    return isCauseToCome || (isWaiting && isOnlyCause('CLUSTER_NODE_DOWN', errors))
      ? { kind: 'open' }
      : { kind: 'failed', failures };
  }
  const isReached = results.every((one) => one.isReached);
  if (isReached && scope.slot === undefined && (scope.goal === 'started' || scope.goal === 'healthy'))
    return judgeDependencies(view, scope);
  return { kind: isReached ? 'reached' : 'open' };
}

function judgeService(
  view: View,
  service: ServiceObject,
  scope: GoalScope & { readonly goal: Exclude<Goal, 'removed'> },
): { readonly isReached: boolean; readonly failures: readonly Failure[] } {
  const { goal } = scope;
  const failures: Failure[] = [];
  // The goal is not reached during an update, and resting slots have no failures.
  const active = goal === 'stopped' || scope.slot !== undefined ? null : activeSlots(view, service);
  const all = active?.inReach ?? sortedTasksInReach(view, service.id);
  if (scope.slot !== undefined)
    return judgeReplica(
      view,
      service,
      all.filter((one) => one.slot === scope.slot),
      goal,
    );
  // It goes as soon as its heir is ready.
  if (service.desired === 'removed' && service.lentRoutes !== undefined)
    return { isReached: true, failures };
  const lender = isToRun(goal) ? lenderOf(view, service) : undefined;
  const { tasks, isSteady } = withoutDeferred(view, service, all);
  const leaving = tasks.filter(isLeaving);
  let isReached = goal === 'stopped' ? !leaving.some(isAlive) : isSteady && leaving.length === 0;
  const update = goal === 'stopped' ? null : presentUpdate(service);
  const isUpdating = update !== null && update.endedMs === null;
  const isDeferred =
    isUpdating &&
    sparedMembers(view, service).length > 0 &&
    tasks.every((one) => one.rollout?.readyMs !== null);
  if ((isUpdating && !isDeferred) || lender !== undefined) isReached = false;
  const unrestarted =
    goal === 'restarted' ? restartFailure({ view, service, nowMs: view.timeMs }) : null;
  if (unrestarted !== null) return { isReached: false, failures: [unrestarted] };
  const [first] = all;
  const hasFailed = update !== null && !isUpdating && update.message !== null;
  if (hasFailed && first !== undefined && isUpdateOf(scope, service))
    return { isReached: false, failures: [{ task: first, error: updateError(view, service, update) }] };
  const blocked = isUpdating ? blockedUpdate(view, service, tasks) : null;
  const isBlockedRestart = goal === 'restarted' && blocked?.error.code === 'CLUSTER_DEPENDENCY_FAILED';
  if (isUpdating && (isBlockedRestart || isLeftHeld(scope, service)))
    return leaving.some(isAlive) ? { isReached, failures } : judgeReplica(view, service, tasks, goal);
  if (blocked !== null) failures.push(blocked);
  if (goal === 'created' && service.desired === 'stopped')
    failures.push(...uncreatable(view, service, tasks));
  for (const task of isToRun(goal) ? withoutStopped(tasks) : tasks) {
    // The result of the new container decides the update.
    if (isLeaving(task) || (isUpdating && task.rollout !== undefined)) continue;
    // A global service continues on the other nodes.
    if (service.places !== undefined && isOutOfReach(view, task)) continue;
    // It is about to be replaced by a version that may correct its failure.
    if (goal !== 'stopped' && !isCurrent(task, service) && !isHalted(service)) continue;
    // Another node gets its replacement.
    if (moveOf(task).kind === 'failing') {
      isReached = false;
      continue;
    }
    const own = goal === 'stopped' ? null : failureOf(view, task, goal);
    const error = lender === undefined ? own : failureOfHeir(view, task, lender);
    if (error !== null) failures.push({ task, error });
    else if (!hasReached(view, service, task, goal) || (isToRun(goal) && isInDoubt(view, task)))
      isReached = false;
  }
  return { isReached, failures };
}

/** After a power cut of the cluster, its status is from before, until its node reports or counts as down. */
function isInDoubt(view: View, { nodeId, isDone }: TaskObject): boolean {
  const node = get(view, 'node', nodeId ?? '');
  return !isDone && node?.status === 'ready' && node.isUnconfirmed === true;
}

/** Taking over a route is an update: it has failed if the container will not become ready. */
function failureOfHeir(view: View, task: TaskObject, lender: ServiceObject): ObjectError | null {
  const name = task.containerName;
  const exit = {
    code: 'CLUSTER_TASK_FAILED',
    message: `container ${name} exited (0)`,
    ...seeLogs(name),
  };
  const error = task.isDone ? exit : failureOf(view, task, 'healthy');
  return (
    error && { ...error, message: `${error.message}; service ${lender.name} still gets the requests` }
  );
}

function judgeReplica(
  view: View,
  service: ServiceObject,
  ofSlot: readonly TaskObject[],
  goal: Exclude<Goal, 'removed'>,
): ReturnType<typeof judgeService> {
  const staying = ofSlot.filter((one) => !isLeaving(one));
  // The command is about the container that exists, and not about a successor that can't start.
  const project = projectGraph(view, service.projectName);
  const formers = staying.filter((one) => mayRestartFormer(project, service, one));
  const tasks = formers.length > 0 ? formers : staying;
  const failures = tasks.flatMap((task): Failure[] => {
    if (goal === 'stopped') return [];
    const message = `another command has stopped container ${task.containerName} in the meantime`;
    const isOverruled = task.desired === 'stopped' && !task.isDone;
    const error = isOverruled
      ? { code: 'CLUSTER_OVERRULED', message, hint: null }
      : failureOf(view, task, goal);
    return error === null ? [] : [{ task, error }];
  });
  const isReplaced = tasks.length === 0 && goal !== 'stopped' && ofSlot.length > 0;
  return {
    failures,
    isReached:
      !isReplaced &&
      tasks.every((one) =>
        one.desired === 'fetched' ? goal === 'stopped' : hasReached(view, service, one, goal),
      ),
  };
}

/**
 * The new containers of an update can't start because no node fits or a dependency has failed; the update continues
 * once that is fixed.
 */
function blockedUpdate(
  view: View,
  service: ServiceObject,
  tasks: readonly TaskObject[],
): Failure | null {
  const unplaced = tasks.find(
    (one) => one.rollout !== undefined && one.nodeId === null && !isLeaving(one),
  );
  const error = unplaced === undefined ? null : failureOf(view, unplaced, 'started');
  if (unplaced !== undefined && error !== null) return { task: unplaced, error };
  // The old container may have made way already, for example for a port that passes.
  const task = tasks.find(
    ({ rollout, desired, status }) =>
      rollout !== undefined &&
      (desired === 'fetched' || status.error?.code === 'CLUSTER_DEPENDENCY_FAILED'),
  );
  if (task === undefined) return null;
  const verdict = verdictOf(projectGraph(view, service.projectName), service);
  return verdict.kind === 'failed' ? { task, error: dependencyError(verdict) } : null;
}

/**
 * Finds a container that can't be created, because the container whose namespaces or volumes it needs is missing or
 * stopped. The gate doesn't report that for a stopped service.
 */
function uncreatable(view: View, service: ServiceObject, tasks: readonly TaskObject[]): Failure[] {
  const task = tasks.find((one) => one.desired === 'fetched');
  if (task === undefined) return [];
  const verdicts = missingOwners(projectGraph(view, service.projectName), service);
  return verdicts.map((one) => ({ task, error: dependencyError(one) }));
}

function isUpdateOf(scope: GoalScope, { name, update }: ServiceObject): boolean {
  const isOwn = (update?.revision ?? -1) >= (scope.fromRevision ?? Infinity);
  return isOwn || scope.updating?.includes(name) === true;
}

/** An earlier deployment has left it held, so the command is about the containers that serve. */
function isLeftHeld(scope: GoalScope, service: ServiceObject): boolean {
  return isUpdateHeld(service) && scope.updating !== undefined && !isUpdateOf(scope, service);
}

/**
 * Running containers also have conditions: if the command runs a migration again, it waits for it and fails
 * with it, although no container had to wait. This is how Compose behaves.
 */
function judgeDependencies(view: View, scope: GoalScope): GoalVerdict {
  const project = projectGraph(view, scope.projectName);
  let isReached = true;
  const failures: Failure[] = [];
  const held = [...project.services.values()].filter((one) => isLeftHeld(scope, one));
  const among = scope.services.filter((name) => held.every((one) => one.name !== name));
  for (const name of scope.services) {
    const service = project.services.get(name);
    const [task] = project.tasks.get(name) ?? [];
    if (service === undefined || task === undefined) continue;
    const verdict = verdictOf(project, service, among);
    if (verdict.kind === 'failed') failures.push({ task, error: dependencyError(verdict) });
    if (verdict.kind === 'waits') isReached = false;
  }
  return failures.length > 0 ? { kind: 'failed', failures } : { kind: isReached ? 'reached' : 'open' };
}

/** The failures of optional dependencies, without which the services of a command have started. */
export function skippedIn(view: View, { projectName, services }: GoalScope): Set<string> {
  const isOptional = ({ spec }: ServiceObject): boolean =>
    Object.values(spec.depends_on ?? {}).some((one) => one.required === false);
  return new Set(
    servicesOfProject(view, projectName)
      .filter((one) => isOptional(one) && services.includes(one.name))
      .flatMap((one) => skippedDependencies(projectGraph(view, projectName), one)),
  );
}

/** What a command has left for the time when lost nodes are back. */
export function deferredIn(view: View, { projectName, services, slot }: GoalScope): string[] {
  return servicesOfProject(view, projectName)
    .filter((one) => slot === undefined && services.includes(one.name))
    .flatMap((one) => deferralTexts(view, one));
}

/** Like `failureOf`, but a task that the command does not wait for has none. */
export function failureIn(view: View, task: TaskObject, { goal, slot }: GoalScope): ObjectError | null {
  const [failure, service] = [failureOf(view, task, goal), serviceOf(view, task)];
  if (failure === null || service === undefined || slot !== undefined) return failure;
  return deferredSlots(view, service).includes(task.slot) ? null : failure;
}

function isRemoved(view: View, scope: GoalScope, services: readonly ServiceObject[]): boolean {
  // Don't wait for a service that was deployed again in the meantime.
  const isLeft = (one: ServiceObject): boolean => {
    const tasks = tasksInReach(view, one.id);
    return tasks.some(isLeaving) || (one.desired === 'removed' && tasks.length > 0);
  };
  if (services.some(isLeft) || hasLeavingGuests(view, scope.projectName)) return false;
  if (networksOfProject(view, scope.projectName).some((one) => one.desired === 'removed')) return false;
  return volumesOfProject(view, scope.projectName).every(
    (one) => one.desired === 'present' || isNodeDown(view, one.nodeId),
  );
}

function isNodeDown(view: View, nodeId: string | null): boolean {
  return nodeId !== null && get(view, 'node', nodeId)?.status === 'down';
}

/** What nodes that are down have left of a removed application: one sentence per node. */
export function leftOnLostNodes(view: View, projectName: string): string[] {
  const tasks = servicesOfProject(view, projectName)
    .flatMap((one) => tasksOfService(view, one.id))
    .filter(isLeaving);
  const volumes = volumesOfProject(view, projectName).filter((one) => one.desired === 'removed');
  return allOf(view, 'node')
    .filter((node) => node.status === 'down')
    .flatMap(({ id, hostname }) => {
      const left = [
        { count: tasks.filter((one) => one.nodeId === id).length, noun: 'container' },
        { count: volumes.filter((one) => one.nodeId === id).length, noun: 'volume' },
      ].filter((one) => one.count > 0);
      const text = left.map(({ count, noun }) => counted(count, noun)).join(' and ');
      return text === ''
        ? []
        : [`node ${hostname} is down; when it is back, it removes ${text} of ${projectName}`];
    });
}

/**
 * When `reached` can be trusted: the time at which the last container without a health check has run long
 * enough.
 */
export function provenAtMs(view: View, scope: GoalScope, runMs: number = provenRunMs): number {
  if (scope.goal !== 'healthy') return 0;
  const services = servicesOfProject(view, scope.projectName).filter((one) =>
    scope.services.includes(one.name),
  );
  const tasks = services.flatMap((one) => tasksOfService(view, one.id));
  const unproven = tasks.filter(
    (task) => !isLeaving(task) && task.status.state === 'running' && task.status.health === 'none',
  );
  // A program that ends well, and that its restart policy repeats, may never run for long. A server has to.
  const neededMs = (task: TaskObject): number =>
    task.status.restarts > 0 && task.lastFailure === undefined && !isRouted(serviceOf(view, task))
      ? provenRunMs
      : runMs;
  return Math.max(0, ...unproven.map((task) => (task.status.startedMs ?? 0) + neededMs(task)));
}

/** What a goal is still waiting for, one phrase per container, to explain a timeout. */
export function obstaclesOf(view: View, scope: GoalScope): string[] {
  const project = projectGraph(view, scope.projectName);
  const found: string[] = [];
  for (const name of scope.services) {
    const service = project.services.get(name);
    if (service === undefined) continue;
    const verdict = verdictOf(project, service);
    const deferred = deferredSlots(view, service);
    for (const task of project.tasks.get(name) ?? []) {
      if (scope.slot === undefined ? deferred.includes(task.slot) : task.slot !== scope.slot) continue;
      const failure = isToRun(scope.goal) && !isLeaving(task) ? failureOf(view, task, scope.goal) : null;
      if (failure !== null) {
        found.push(failure.message);
        continue;
      }
      if (scope.goal !== 'removed' && !isLeaving(task) && hasReached(view, service, task, scope.goal))
        continue;
      const situation =
        verdict.kind === 'waits' && !isAlive(task)
          ? verdict.reason
          : (slowStopText(project, service, task) ?? situationOf(task));
      found.push(`container ${task.containerName} ${situation}`);
    }
  }
  return found;
}

function situationOf({ desired, status }: TaskObject): string {
  if (desired === 'fetched')
    return status.state === 'fetched'
      ? 'waits for its turn in the update, or for a container whose namespaces it joins'
      : 'waits for its node and its image';
  if (status.state === 'restarting') return `keeps exiting (${status.exitCode ?? '?'})`;
  if (status.closedPort !== undefined) return `does not listen on port ${status.closedPort.port}`;
  if (status.state === 'running' && status.health !== 'none')
    return status.health === 'starting' ? 'has not passed its health check yet' : `is ${status.health}`;
  return `is ${status.state}`;
}

/** The container is about to be replaced. In: the other tasks of its slot. */
export function hasSuccessor(view: View, task: TaskObject, others: readonly TaskObject[]): boolean {
  const service = serviceOf(view, task);
  return (
    service !== undefined &&
    service.desired !== 'removed' &&
    isWantedSlot(service, task.slot) &&
    others.some((one) => !isLeaving(one) && isCurrent(one, service))
  );
}

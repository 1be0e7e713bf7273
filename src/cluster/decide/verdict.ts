import { derived } from '../../base/derived.ts';
import { type ErrorFact, seeLogs } from '../../base/error-fact.ts';
import type { Edge } from '../../graph/graph.ts';
import { isRouted } from '../../model/ingress/routes.ts';
import type { ServiceObject } from '../../model/objects.ts';
import { isScaledToZero } from '../../model/services/service-kinds.ts';
import type { ObjectError, TaskObject } from '../../model/task-object.ts';
import {
  isAtRest,
  isCurrent,
  isLeaving,
  standingTasks,
  type ProjectGraph,
  wantedSlots,
  withoutStopped,
} from './facts.ts';
import { awaitedRestartsOf, isRestartFar, restartPolicyOf } from '../restart.ts';
import { hasEnded, isAlive } from '../state/node-use.ts';
import { get } from '../state/view.ts';
import { hasHealthcheck } from './update-config.ts';
import { hasFailure, isHalted, isSteady, presentUpdate } from './update.ts';
import { namespaceKeys, namespaceServices } from './namespaces.ts';
import { activeSlots } from './updates/active-slots.ts';
import { restartOf } from './updates/restarts.ts';
import { withoutDeferred } from './members/deferred-slots.ts';

/** Whether a dependency meets its condition. `failed` remains until the dependency changes. */
export type Verdict =
  | { readonly kind: 'holds' }
  | { readonly kind: 'waits'; readonly reason: string }
  | Failed;

type Failed = {
  readonly kind: 'failed';
  readonly reason: string;
  readonly hint?: string;
  readonly fact?: ErrorFact;
  /** How a job has ended, if that is the reason. */
  readonly ending?: string;
  /** The container of the dependency that has failed. */
  readonly task?: TaskObject;
};

const holds: Verdict = { kind: 'holds' };

/**
 * The combined verdict on all dependencies of a service, or on those `among` the given services: the first
 * failure, otherwise the first one that is not ready. Only the verdict on all of them includes a hold, and the
 * waits for indirect dependencies.
 */
export function verdictOf(
  project: ProjectGraph,
  service: ServiceObject,
  among: readonly string[] | null = null,
): Verdict {
  const edges = needsOf(project, service).filter((edge) => among === null || among.includes(edge.to));
  const indirect =
    among === null ? [...updatesAwaitedBy(project, service), ...startsAwaitedBy(project, service)] : [];
  return combined([
    ...missingOwners(project, service),
    among === null ? verdictOfHold(project, service) : holds,
    ...edges.map((edge) => verdictOfEdge(project, edge)),
    ...indirect.map((edge) => verdictOfEdge(project, edge)).filter((one) => one.kind === 'waits'),
  ]);
}

/**
 * Returns the edges to the updating services that an idle one-off service needs, also through others. Without this
 * wait, tests behind a proxy would run against the old version.
 */
export function updatesAwaitedBy(project: ProjectGraph, service: ServiceObject): Edge[] {
  const updating = updatingServices(project);
  if (updating.size === 0 || !isIdleOneOff(project, service)) return [];
  return needsOf(project, service, { isDeep: true }).filter((edge) => updating.has(edge.to));
}

/** Returns the edges behind the dependencies with 0 replicas. The services there still start first. */
function startsAwaitedBy(project: ProjectGraph, service: ServiceObject): Edge[] {
  // `--no-deps` has left dependencies out.
  if (service.ignoredDependencies !== undefined) return [];
  const behind = ({ to }: Edge): readonly Edge[] => {
    const dependency = project.services.get(to);
    const isEmpty = dependency?.desired === 'running' && isScaledToZero(dependency);
    return isEmpty ? (project.graph.needs.get(to) ?? []) : [];
  };
  const found = new Set((project.graph.needs.get(service.name) ?? []).flatMap(behind));
  for (const edge of found) for (const next of behind(edge)) found.add(next);
  return [...found].map((edge) => ({ ...edge, condition: 'service_started' }));
}

/** Whether nothing suggests that a service has visitors, and it neither runs nor is being replaced. */
function isIdleOneOff({ tasks }: ProjectGraph, service: ServiceObject): boolean {
  const { name, spec, replicas } = service;
  const mayServe =
    replicas > 1 ||
    restartPolicyOf(spec).condition !== 'no' ||
    (spec.ports ?? []).length > 0 ||
    isRouted(service);
  const isIdle = (task: TaskObject): boolean =>
    !isAlive(task) && (task.rollout === undefined || task.status.startedMs !== null);
  return !mayServe && (tasks.get(name) ?? []).every(isIdle);
}

const updatingServices = derived(
  ({ services }: ProjectGraph): ReadonlySet<string> =>
    new Set(
      services.values().flatMap((one) => (presentUpdate(one)?.endedMs === null ? [one.name] : [])),
    ),
);

/**
 * Whether the dependency that had failed for a service is mended. It is not if a command has only got it out of the
 * way, nor before its next update has succeeded.
 */
export function verdictOfHold(project: ProjectGraph, service: ServiceObject): Verdict {
  const name = service.failedDependency;
  if (name == null) return holds;
  const dependency = project.services.get(name);
  const isOneOff = service.spec.depends_on?.[name]?.condition === 'service_completed_successfully';
  const isUnmended =
    dependency?.desired !== 'running' ||
    hasFailure(dependency) ||
    dependency.replicas === 0 ||
    (project.tasks.get(name) ?? []).every(isLeaving) ||
    dependency.isRolledBackByHand === true ||
    // `service update` edits the version that a failed update has returned to, and not the one that is awaited.
    // A service that has never run accepts any version.
    (dependency.putMs !== undefined && !isOneOff && hasRun(project, service));
  if (isUnmended)
    return {
      kind: 'failed',
      reason: `the last deployment of service ${name} has failed`,
      hint: `correct service ${name}, and deploy again`,
    };
  const isUpdating = presentUpdate(dependency)?.endedMs === null;
  return isUpdating ? { kind: 'waits', reason: `waits until ${name} is replaced` } : holds;
}

export function hasRun(project: ProjectGraph, { name }: ServiceObject): boolean {
  return (project.tasks.get(name) ?? []).some((task) => task.status.startedMs !== null);
}

/**
 * Like `verdictOf`, for a container that only starts again. It waits for the dependencies that start, too. A failed
 * migration or update doesn't hold it back. Neither does a failed dependency that is newer than the container, which
 * has served without it. A former version ignores all failures, because it may not even have these dependencies.
 * null: the container is new, or a command has asked for it.
 */
export function verdictOfRestart(
  project: ProjectGraph,
  service: ServiceObject,
  task: TaskObject,
): Verdict | null {
  const restart = restartOf(service, task);
  if (restart === null) return null;
  const isIgnored = ({ to, condition }: Edge): boolean => {
    const dependency = project.services.get(to);
    const isUpdated =
      dependency !== undefined && (presentUpdate(dependency)?.endedMs === null || isHalted(dependency));
    const isNewer = dependency !== undefined && dependency.createdMs > task.createdMs;
    return (
      restart === 'former' || condition === 'service_completed_successfully' || isUpdated || isNewer
    );
  };
  const ofEdges = needsOf(project, service).map((edge) => {
    const tasks = project.tasks.get(edge.to) ?? [];
    // Only a command starts this dependency again.
    if (tasks.length > 0 && tasks.every((one) => isAtRest(project.view, one))) return holds;
    const verdict = verdictOfEdge(project, edge);
    return verdict.kind === 'failed' && isIgnored(edge) ? holds : verdict;
  });
  return combined([...missingOwners(project, service), ...ofEdges]);
}

function combined(verdicts: readonly Verdict[]): Verdict {
  return (
    verdicts.find((one) => one.kind === 'failed') ??
    verdicts.find((one) => one.kind === 'waits') ??
    holds
  );
}

/**
 * A container can't be created without the containers whose namespaces or volumes it uses, whatever
 * `--no-deps` says.
 */
export function missingOwners(project: ProjectGraph, { name, spec }: ServiceObject): Failed[] {
  const owners = namespaceServices(spec);
  if (owners.length === 0) return [];
  const isToCreate = (project.tasks.get(name) ?? []).some((task) => task.desired === 'fetched');
  return owners.flatMap(({ serviceName, mustRun }): Failed[] => {
    const owner = project.services.get(serviceName);
    const isMissing =
      owner === undefined || owner.desired === 'removed' || wantedSlots(owner).length === 0;
    const key = namespaceKeys.find((one) => spec[one] === `service:${serviceName}`);
    // An existing container keeps the volumes that it has borrowed.
    const isNeeded = isToCreate || key !== undefined;
    const isStopped = isToCreate && mustRun && owner?.desired === 'stopped';
    if (!(isMissing && isNeeded) && !isStopped) return [];
    const shared = key === undefined ? 'volume' : `${key.replace('_mode', '')} namespace`;
    const reason = `cannot share ${shared} with service ${serviceName}: container ${isMissing ? 'missing' : 'stopped'}`;
    return [{ kind: 'failed', reason, hint: `flotilla compose up -d ${serviceName} ${name}` }];
  });
}

/**
 * What a service waits for. After a reboot, a finished job is not run again, so the service waits for the
 * job's dependencies instead: with web → migrate (done) → db, db still starts before web.
 * `isDeep` adds all that the required dependencies need, even if these are running. `compose run` waits for all of it.
 */
function needsOf(
  project: ProjectGraph,
  { name, run, spec, ignoredDependencies = [] }: ServiceObject,
  { isDeep } = { isDeep: run !== undefined && spec.depends_on !== undefined },
): Edge[] {
  const found: Edge[] = [];
  const seen = new Set([name]);
  for (const next of seen) {
    for (const edge of project.graph.needs.get(next) ?? []) {
      if (ignoredDependencies.includes(edge.to)) continue;
      found.push(edge);
      const isNeeded = edge.isRequired && project.services.get(edge.to)?.desired === 'running';
      if ((isDeep && isNeeded) || isFinished(project, edge.to)) seen.add(edge.to);
    }
  }
  return found;
}

function isFinished(project: ProjectGraph, name: string): boolean {
  const service = project.services.get(name);
  const tasks = service === undefined ? [] : standingTasks(service, tasksToJudge(project, service));
  return tasks.length > 0 && tasks.every((task) => task.isDone);
}

/**
 * While an update has old containers left, the dependents wait unless a container has failed. The active slots are
 * enough to tell that, because a resting slot has neither failed nor completed.
 */
function tasksToJudge(project: ProjectGraph, service: ServiceObject): readonly TaskObject[] {
  const active = activeSlots(project.view, service)?.inReach ?? [];
  const hasOld = active.some((task) => !isLeaving(task) && !isCurrent(task, service));
  return hasOld ? active : (project.tasks.get(service.name) ?? []);
}

/** The optional dependencies of a service that have failed, in the words of Docker Compose. */
export function skippedDependencies(project: ProjectGraph, service: ServiceObject): string[] {
  return needsOf(project, service).flatMap((edge) => {
    const verdict = edge.isRequired ? holds : verdictOfEdge(project, { ...edge, isRequired: true });
    if (verdict.kind !== 'failed') return [];
    const outcome = verdict.ending ?? `failed to start: ${verdict.reason}`;
    return [`optional dependency "${edge.to}" ${outcome}`];
  });
}

export function dependenciesHold(project: ProjectGraph, service: ServiceObject): boolean {
  return verdictOf(project, service).kind === 'holds';
}

/** The error for services whose dependency has failed. */
export function dependencyError({ reason, hint, fact }: Failed): ObjectError {
  return {
    code: 'CLUSTER_DEPENDENCY_FAILED',
    message: `dependency failed to start: ${reason}`,
    hint: hint ?? 'see flotilla compose logs; to retry, deploy again',
    ...(fact && { fact }),
  };
}

/**
 * Source: Compose spec, depends_on. As in Compose, a dependency is ignored if it is not part of the
 * deployment (`--no-deps`), was stopped by a command, or is scaled to 0. An optional dependency is ignored
 * when it fails. So is a replica that waits for a lost node, unless all of them do.
 */
export function verdictOfEdge(project: ProjectGraph, edge: Edge): Verdict {
  const dependency = project.services.get(edge.to);
  if (dependency === undefined || dependency.desired !== 'running' || dependency.replicas === 0)
    return holds;
  // A container whose image has no health check fails the condition, even in a resting slot.
  const mayLackCheck =
    edge.condition === 'service_healthy' && !hasHealthcheck(dependency.spec, undefined);
  const all = mayLackCheck ? (project.tasks.get(edge.to) ?? []) : tasksToJudge(project, dependency);
  // Each container of a one-off service has its own work to complete.
  const { tasks, isSteady: isInPlace } =
    edge.condition === 'service_completed_successfully'
      ? { tasks: all, isSteady: isSteady(dependency, all) }
      : withoutDeferred(project.view, dependency, all);
  const staying = isHalted(dependency)
    ? tasks.filter((task) => !isLeaving(task))
    : standingTasks(dependency, tasks);
  const awaited =
    edge.condition === 'service_completed_successfully' ? staying : withoutStopped(staying);
  const verdicts = awaited.map(
    (task) => unconfirmed(project, task) ?? verdictOfTask(dependency, task, edge),
  );
  for (const [index, task] of awaited.entries()) {
    const verdict = verdicts[index];
    if (verdict?.kind === 'failed') return edge.isRequired ? { ...verdict, task } : holds;
  }
  if (!isInPlace) return { kind: 'waits', reason: `waits until ${edge.to} is replaced` };
  return verdicts.find((one) => one.kind === 'waits') ?? holds;
}

/** Nothing is known about the task since the cluster was restarted; null if there is. */
function unconfirmed({ view }: ProjectGraph, task: TaskObject): Verdict | null {
  const node = get(view, 'node', task.nodeId ?? '');
  if (task.isDone || node?.isUnconfirmed !== true) return null;
  const reason = `container ${task.containerName} is on node ${node.hostname}, which has not returned yet`;
  return node.status === 'down'
    ? { kind: 'failed', reason, hint: `start node ${node.hostname}` }
    : { kind: 'waits', reason: `waits, because ${reason}` };
}

function verdictOfTask(service: ServiceObject, task: TaskObject, edge: Edge): Verdict {
  const name = task.containerName;
  const { status } = task;
  if (status.state === 'rejected')
    return {
      kind: 'failed',
      reason: `container ${name} could not be started: ${status.error?.message ?? 'no reason was given'}`,
    };
  if (status.error !== null && task.desired !== 'running')
    return { kind: 'failed', reason: `container ${name} was not started: ${status.error.message}` };
  if (status.error?.code === 'CLUSTER_NODE_DOWN' && !holdsWithoutNode(service, task, edge))
    return {
      kind: 'failed',
      reason: status.error.message,
      hint: status.error.hint ?? 'start the node again',
    };
  // How it was before a restart says nothing about how it will be.
  if (
    task.desired === 'running' &&
    status.health === 'unhealthy' &&
    status.restartCountDone < service.restartCount
  )
    return { kind: 'waits', reason: `waits for ${name} to restart` };
  switch (edge.condition) {
    case 'service_completed_successfully':
      return completed(task, edge.to);
    case 'service_healthy':
      return healthy(service, task);
    case 'service_started':
      return hasStarted(task) ? holds : { kind: 'waits', reason: `waits for ${name} to start` };
  }
}

/** Nobody can say whether it is healthy now. A global service continues on the other nodes. */
function holdsWithoutNode(service: ServiceObject, task: TaskObject, { condition }: Edge): boolean {
  return service.places !== undefined || (condition === 'service_started' && hasStarted(task));
}

function completed(task: TaskObject, serviceName: string): Verdict {
  if (task.isDone) return holds;
  const failed = (ending: string): Failed => ({
    kind: 'failed',
    reason: `service "${serviceName}" ${ending}`,
    ending,
  });
  const { exitCode } = task.status;
  if (hasEnded(task))
    return exitCode === 0
      ? holds
      : {
          ...failed(`didn't complete successfully: exit ${exitCode ?? '?'}`),
          ...seeLogs(task.containerName),
        };
  // A reboot has ended it, and only a command starts it again.
  if (task.desired === 'stopped' && task.status.state === 'exited')
    return failed('was interrupted before it completed');
  return { kind: 'waits', reason: `waits for ${task.containerName} to complete` };
}

function healthy(service: ServiceObject, task: TaskObject): Verdict {
  const name = task.containerName;
  const keepsExiting =
    task.status.state === 'restarting' && task.status.restarts >= awaitedRestartsOf(service.spec);
  if (hasEnded(task) || keepsExiting || isRestartFar(task, service.spec))
    return {
      kind: 'failed',
      reason: `container ${name} ${keepsExiting ? 'keeps exiting' : 'exited'} (${task.status.exitCode ?? '?'})`,
      ...seeLogs(name),
    };
  if (
    task.desired === 'running' &&
    task.status.desired === 'running' &&
    task.status.state === 'running'
  ) {
    if (task.status.health === 'healthy') return holds;
    if (task.status.health === 'unhealthy')
      return {
        kind: 'failed',
        reason: `container ${name} is unhealthy`,
        hint: `the deployment goes on by itself if it recovers; ${healthHint(name)}`,
      };
    // The image may have its own health check, so only the agent knows that there is none.
    if (task.status.health === 'none' && !hasHealthcheck(service.spec, undefined))
      return {
        kind: 'failed',
        reason: `container ${name} has no healthcheck configured`,
        hint: `give service ${service.name} a healthcheck, or depend on it with condition: service_started`,
      };
  }
  return { kind: 'waits', reason: `waits for ${name} to be healthy` };
}

/** The output of a health check is not in the logs. */
export function healthHint(containerName: string): string {
  return `to see what its health check printed: flotilla inspect -f '{{json .State.Health}}' ${containerName}`;
}

/** The condition holds once it has started, even if it has exited since. */
function hasStarted(task: TaskObject): boolean {
  return (
    task.isDone ||
    (task.desired === 'running' &&
      task.status.desired === 'running' &&
      (isAlive(task) ? task.status.state !== 'starting' : task.status.state === 'exited'))
  );
}

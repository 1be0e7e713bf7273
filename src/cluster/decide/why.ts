import { humanDuration } from '../../base/units.ts';
import type { ServiceObject } from '../../model/objects.ts';
import { exitText } from '../../model/problems/crashing.ts';
import { withoutContainerName } from '../../model/released-texts.ts';
import type { TaskObject } from '../../model/task-object.ts';
import type { Service } from '../../model/project.ts';
import { hasTriggers, isJob, isJobRun } from '../../model/services/service-kinds.ts';
import { allOf, get, revisionsOfProject, type View } from '../state/view.ts';
import { isLeaving, projectGraph, type ProjectGraph } from './facts.ts';
import { dataPlaces } from './locations/explain.ts';
import { excludedFrom, networksOfService, spansNodes } from './spans.ts';
import { lenderOf } from './updates/lent-routes.ts';
import { lastStopFailure } from './updates/stop-failures.ts';
import { failureOutlook, updateLines } from './updates/update-text.ts';
import { updateOrderOf } from './update-config.ts';
import { asVersionOf } from './versions.ts';
import { removalErrorOf, waitOf } from './waits.ts';
import { isMacvlan } from '../lower/network-options.ts';
import { causeAndDetails } from '../../model/revisions/deployment-record.ts';
import { hasFailed, versionsOf } from './revisions.ts';
import { slowStopMsOf } from './updates/slow-stops.ts';
import { isSkipped } from './wake.ts';

type Question = {
  readonly projectName: string;
  readonly serviceName: string;
  readonly nowMs: number;
  /** The tasks that this node holds back without a leader. The store still has their former state. */
  readonly withheldIds?: readonly string[];
  /** Only a few containers, those in trouble first, and nothing about the next update. */
  readonly isBrief?: boolean;
  /** The sentences are written without the values that viewers don't see. */
  readonly isViewer?: boolean;
};

const briefTasksMax = 3;

/**
 * Explains the state of a service's containers in sentences: what they wait for, why they were restarted or
 * replaced, and how the next update will replace them. Empty if there is no such service.
 */
export function explainService(view: View, question: Question): string[] {
  const { projectName, serviceName, nowMs, isBrief = false } = question;
  const project = projectGraph(view, projectName);
  const service = project.services.get(serviceName);
  if (service === undefined) return [];
  const tasks = project.tasks.get(serviceName) ?? [];
  // `Less than a second` is in the middle of a sentence here.
  const since = (ms: number | null): string =>
    humanDuration(Math.max(0, nowMs - (ms ?? nowMs)) / 1000).toLowerCase();
  const image = tasks.find((one) => one.status.image !== undefined)?.status.image;
  const { order, reason } = updateOrderOf(project, service, image, false);
  const failure = lastStopFailure(view, { projectName, serviceName });
  const shown = isBrief
    ? tasks
        .toSorted((a, b) => Number(justRuns(a, question)) - Number(justRuns(b, question)))
        .slice(0, briefTasksMax)
    : tasks;
  return [
    ...shown.map((task) => taskLine({ project, service, task, since }, question)),
    ...(shown.length < tasks.length ? [`and ${tasks.length - shown.length} more`] : []),
    ...(failure === undefined ? [] : [`a hook failed ${since(failure.timeMs)} ago: ${failure.message}`]),
    ...dataPlaces(view, service).map((place) => `it has data that other nodes don't: ${place}`),
    ...misplacedLines(view, tasks),
    ...lendingLines(view, service),
    ...updateLines(view, service, { since, isViewer: question.isViewer }),
    ...failedDeploymentLines(view, service, { since, isViewer: question.isViewer }),
    ...networkLines(view, service),
    ...(!isBrief && service.desired === 'running' && !hasTriggers(service.spec) && !isJobRun(service)
      ? [
          `the next update of ${serviceName} is ${order}: ${reason}`,
          `if that update fails, ${failureOutlook(project, service, { image, former: null })}`,
        ]
      : []),
  ];
}

type Context = {
  readonly project: ProjectGraph;
  readonly service: ServiceObject;
  readonly task: TaskObject;
  readonly since: (ms: number | null) => string;
};

function justRuns({ id, desired, status }: TaskObject, { withheldIds = [] }: Question): boolean {
  const { state, health, restarts, error, closedPort, oomKilledMs } = status;
  const hasTrouble =
    health === 'unhealthy' || restarts > 0 || (error ?? closedPort ?? oomKilledMs) !== undefined;
  return desired === 'running' && state === 'running' && !hasTrouble && !withheldIds.includes(id);
}

function taskLine(context: Context, { withheldIds = [] }: Question): string {
  const { task } = context;
  const { error } = task.status;
  if (withheldIds.includes(task.id)) return `${task.containerName} is stopped, and waits for a leader`;
  // This error names the container itself.
  if (error?.code === 'CLUSTER_NODE_DOWN' && !isLeaving(task))
    return [error.message, error.hint ?? []].flat().join('; ');
  return `${task.containerName} ${situationOf(context)}`;
}

function situationOf(context: Context): string {
  const { task, service } = context;
  const { status } = task;
  if (isLeaving(task) || slowStopMsOf(service, task) !== null) return waitingText(context);
  if (status.state === 'rejected')
    return `could not be started: ${status.error?.message ?? 'no reason was given'}`;
  if (isSkipped(task))
    return 'counts as completed: after a rollback, its earlier version is not run again';
  if (task.isDone) return completedText(service);
  switch (task.desired) {
    case 'stopped':
      return status.startedMs !== null || service.desired === 'stopped'
        ? 'was stopped by a command, or by a reboot after which its restart policy does not start it'
        : 'was created but not started';
    case 'running':
      return runningText(context);
    default:
      return waitingText(context);
  }
}

function completedText({ spec }: ServiceObject): string {
  const when = isJob(spec) ? 'if the service changes' : 'with the next `compose up`';
  return `has completed: it exited (0), and runs again ${when}`;
}

function waitingText({ project, service, task }: Context): string {
  const { error } = task.status;
  const wait = waitOf(project, service, task);
  if (error === null || error.code === 'CLUSTER_DEPENDENCY_FAILED') return wait;
  const message = withoutContainerName(error.message, task.containerName);
  if (isLeaving(task)) return removalErrorOf(task) !== null ? `${wait}: ${message}` : wait;
  // The hint has the reason of each node.
  return `waits: ${message}${error.code === 'CLUSTER_NO_NODE' && error.hint !== null ? `: ${error.hint}` : ''}`;
}

function runningText({ project, service, task, since }: Context): string {
  const { status } = task;
  const policy = `its restart policy is ${policyText(asVersionOf(service, task).spec)}`;
  const exit = `exited ${exitText(status)}`;
  if (status.state === 'restarting')
    return `${exit} and will be started again: ${policy}, and it was restarted ${times(status.restarts)}`;
  if (status.state === 'exited')
    return `${exit} ${since(status.finishedMs)} ago and stays down: ${policy}`;
  if (status.state !== 'running') return `is ${status.state}`;
  const health = {
    none: '',
    starting: ', and has not passed its health check yet',
    healthy: ', and is healthy',
    unhealthy: ', and its health check fails',
  }[status.health];
  const port =
    status.closedPort === undefined
      ? ''
      : `; it gets no requests${status.closedPort.isAdded === true ? ' for a changed route' : ''}, ` +
        `because it does not accept connections from other hosts on port ${status.closedPort.port}`;
  const last = task.lastFailure === undefined ? '' : ` ${exitText(task.lastFailure)}`;
  const end = task.lastFailure?.wasUnhealthy === true ? 'become unhealthy' : `exited${last}`;
  const restarts =
    status.restarts === 0 ? '' : `; it was restarted ${times(status.restarts)} after it had ${end}`;
  const killed =
    status.oomKilledMs === undefined
      ? ''
      : `; one of its processes was killed ${since(status.oomKilledMs)} ago because it ran out of memory`;
  const cause = updatedDependency(project, task);
  const because = cause === null ? '' : `; it was restarted because ${cause} was updated`;
  return `has been running for ${since(status.startedMs)}${health}${port}${restarts}${killed}${because}`;
}

/**
 * The dependency whose last update restarted this container (`depends_on` with `restart: true`), or null. Later
 * starts have other reasons.
 */
function updatedDependency(
  project: ProjectGraph,
  { serviceName, createdMs, status }: TaskObject,
): string | null {
  const startedMs = status.startedMs ?? 0;
  const cause = (project.graph.needs.get(serviceName) ?? []).find((edge) => {
    const update = project.services.get(edge.to)?.update ?? null;
    return (
      edge.isRestarted &&
      update !== null &&
      createdMs < update.startedMs &&
      startedMs >= update.startedMs &&
      startedMs < (update.endedMs ?? Infinity) + dependentStartMs
    );
  });
  return cause?.to ?? null;
}

/** Dependents start again within this time after an update: they wait until the new container is ready. */
const dependentStartMs = 60_000;

function times(count: number): string {
  return count === 1 ? 'once' : `${count} times`;
}

function policyText({ restart, deploy }: Service): string {
  return deploy?.restart_policy === undefined
    ? `\`restart: ${restart ?? 'no'}\``
    : `\`deploy.restart_policy.condition: ${deploy.restart_policy.condition ?? 'any'}\``;
}

function lendingLines(view: View, service: ServiceObject): string[] {
  const lender = lenderOf(view, service);
  const hosts = [...new Set(service.lentRoutes?.map((one) => one.host))].join(', ');
  return [
    ...(lender === undefined
      ? []
      : [`service ${lender.name} gets the requests until ${service.name} has a ready container`]),
    ...(hosts === ''
      ? []
      : [`it gets the requests for ${hosts} until their new service has a ready container`]),
  ];
}

/** The stored result of the last deployment, if this service has made it fail. */
function failedDeploymentLines(
  view: View,
  { projectName, name, specHash }: ServiceObject,
  { since, isViewer }: Pick<Context, 'since'> & { readonly isViewer: boolean | undefined },
): string[] {
  const [newest] = revisionsOfProject(view, projectName);
  if (newest?.deployment?.error === undefined || newest.deployment.failedService !== name) return [];
  // While the failed containers are there, they speak for themselves.
  if (versionsOf(view, newest)[name]?.specHash === specHash && !hasFailed(newest)) return [];
  const head = `the deployment of revision ${newest.number} failed ${since(newest.updatedMs)} ago`;
  if (isViewer === true) return [head];
  const { cause, details } = causeAndDetails(newest.deployment.error);
  const hasReturned = versionsOf(view, newest)[name]?.specHash !== specHash;
  return [`${head}: ${cause}`, ...(hasReturned ? details.map((line) => line.slice(2)) : [])];
}

/** Containers that were moved because they kept failing. */
function misplacedLines(view: View, tasks: readonly TaskObject[]): string[] {
  const lines = tasks.flatMap(({ containerName, avoidedNodes = [] }) =>
    avoidedNodes
      .filter((one) => one.untilMs > view.timeMs)
      .map(({ nodeId, reason }) => {
        const name = get(view, 'node', nodeId)?.hostname ?? nodeId;
        return `${containerName} was moved away from node ${name}, which it avoids for a few minutes: ${reason}`;
      }),
  );
  // A container and its replacement have the same name, and avoid the same nodes.
  return [...new Set(lines)];
}

/** Why containers that share a network can't be on different nodes; see spans.ts. */
function networkLines(view: View, service: ServiceObject): string[] {
  const nodes = allOf(view, 'node').filter((one) => one.status !== 'unknown');
  if (nodes.length < 2) return [];
  return networksOfService(view, service).flatMap((network) => {
    if (spansNodes(view, network) || isMacvlan(network)) return [];
    const reasons = nodes.flatMap((node) => {
      const reason = excludedFrom(network, node);
      return reason === null ? [] : [`${node.hostname}: ${reason}`];
    });
    return [
      `services on network ${network.name} run on the same node, because of ${reasons.join('; ')}`,
    ];
  });
}

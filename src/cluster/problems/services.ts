import { bytesSize } from '../../base/units.ts';
import type { NodeObject, ServiceObject } from '../../model/objects.ts';
import { crashesOf, exitText, isCrashing, oomKilledMsOf } from '../../model/problems/crashing.ts';
import { restartContainer, restartService, startService } from '../../model/problems/fix-actions.ts';
import { advice, type Fix, type FixAction } from '../../model/problems/fix.ts';
import { withoutContainerName } from '../../model/released-texts.ts';
import { storedNameOf } from '../../model/services/names.ts';
import { hasTriggers } from '../../model/services/service-kinds.ts';
import { isStandalone } from '../../model/standalone.ts';
import { isStoppedByReboot, type TaskObject } from '../../model/task-object.ts';
import { displacedFromOf } from '../../model/task-move.ts';
import { isLeaving, projectGraph } from '../decide/facts.ts';
import { isDeployedSince } from '../decide/revisions.ts';
import { isPaused, presentUpdate } from '../decide/update.ts';
import { updateError } from '../decide/updates/update-text.ts';
import { verdictOf } from '../decide/verdict.ts';
import { removalErrorOf } from '../decide/waits.ts';
import { allOf, get, servicesOfProject, tasksOfService, type View } from '../state/view.ts';
import { apartMsMax } from './causes.ts';
import { databaseFix, isLoginRejected } from './databases.ts';
import { type Facts, type Finding, idOf } from './finding.ts';
import { lostNodeId, reconnectAdvice, witnessOf } from './nodes.ts';
import { lastFailureOf, releaseAdvice, releaseOf } from '../decide/releases/release-outcome.ts';
import { shutdownOf } from '../../model/node-availability.ts';
import { nodeWithRoomFor } from '../decide/members/lost-nodes.ts';
import type { FailedTrial, ReleaseFailure } from '../../model/revisions/release.ts';
import { restartPolicyOf } from '../restart.ts';

type Failure = Pick<Finding, 'kind' | 'title' | 'cause' | 'detail' | 'sinceMs' | 'causedBy'> & {
  readonly lostNode?: NodeObject;
  readonly isOfMemory?: boolean;
  readonly ownFix?: Finding['fix'];
};

/** How long an automatic rollback is pointed out. */
const rolledBackMs = 60 * 60_000;
/** How long a kill for memory is, after the container has got over it. That is long enough for a notification. */
const oomKilledMsMax = 90_000;

export function* failingServices(facts: Facts): Iterable<Finding> {
  for (const service of allOf(facts.view, 'service')) {
    const found = failureOfService(facts, service);
    if (found !== null) yield found;
  }
}

/** One problem for all containers of a service. It is critical unless some of them still work. */
export function failureOfService(facts: Facts, service: ServiceObject): Finding | null {
  const { view, nowMs } = facts;
  const isContainer = isStandalone(service.projectName);
  if (service.desired !== 'running' || hasTriggers(service.spec)) return null;
  if (service.run !== undefined && !isContainer) return null;
  // A container that no other node can take waits for the reboot of its own.
  const isSpare = (task: TaskObject): boolean =>
    task.nodeId === null && shutdownOf(get(view, 'node', displacedFromOf(task) ?? '')) !== undefined;
  const tasks = tasksOfService(view, service.id).filter(
    (one) =>
      !isLeaving(one) &&
      !one.isDone &&
      (one.desired !== 'stopped' || isStoppedByReboot(one)) &&
      !isSpare(one),
  );
  const failures = tasks.map((task) => failureOf(view, task, nowMs));
  // Whoever starts a container with `run` sees how it starts and ends.
  const [first] = failures
    .flatMap((one) =>
      one === null || (isContainer && ['exited', 'not-started'].includes(one.kind)) ? [] : one,
    )
    .sort((a, b) => Number(isBroken(b)) - Number(isBroken(a)));
  if (first === undefined) return null;
  const works = tasks.some(
    (task, index) => !isBroken(failures[index] ?? null) && task.status.state === 'running',
  );
  const failing = slotCount(tasks.filter((_, index) => failures[index] !== null));
  const name = tasks[0]?.containerName ?? service.name;
  const isOfFiles = ['unhealthy', 'crash-loop', 'exited'].includes(first.kind);
  const {
    lostNode: _node,
    isOfMemory: _memory,
    ownFix = isOfFiles ? databaseFix(view, service) : undefined,
    ...failure
  } = first;
  return {
    ...failure,
    ...(isContainer ? { subject: { type: 'container', name } } : aboutService(view, service)),
    key: 'containers',
    severity: works || !isBroken(first) ? 'warning' : 'critical',
    cause:
      failing < 2 ? first.cause : `${failing} of ${slotCount(tasks)} containers fail; ${first.cause}`,
    fix: ownFix ?? fixOfFailure(facts, service, { ...first, containerName: name }),
    ...(first.causedBy === undefined &&
      first.isOfMemory !== true &&
      ownFix === undefined &&
      asEffectOfRelease(view, service, first)),
  };
}

/** Counts the slots of these tasks, so that a container and its waiting successor count as one. */
function slotCount(tasks: readonly TaskObject[]): number {
  return new Set(tasks.map((task) => task.slot)).size;
}

/** A failure that has made an atomic deployment fail is no problem of its own, and has the same fix. */
function asEffectOfRelease(
  view: View,
  { projectName, name }: ServiceObject,
  { sinceMs = 0 }: Failure,
): Pick<Finding, 'causedBy' | 'fix'> | null {
  const { state, failure } = releaseOf(view, projectName) ?? {};
  if (state !== 'failed' || failure === undefined || !Object.hasOwn(failure.held, name)) return null;
  if (sinceMs - failure.failedMs > apartMsMax) return null;
  const subject = { type: 'application', name: projectName };
  return {
    causedBy: idOf({ subject, kind: 'release-failed' }),
    fix: releaseAdvice(view, projectName, failure),
  };
}

function fixOfFailure(
  facts: Facts,
  service: ServiceObject,
  { kind, lostNode, isOfMemory, containerName }: Failure & { readonly containerName: string },
): Finding['fix'] {
  const { view } = facts;
  if (lostNode !== undefined && witnessOf(facts, lostNode) !== undefined)
    return reconnectAdvice(lostNode);
  if (lostNode !== undefined)
    return (
      `start ${lostNode.hostname} again; its own problem in \`flotilla status\` says what to do if it is ` +
      'lost for good'
    );
  if (isOfMemory === true) return memoryFix(service);
  const [correction, restart] = isStandalone(service.projectName)
    ? [`correct what \`flotilla logs ${containerName}\` shows`, restartContainer(containerName)]
    : [whyHint(view, service), restartService(service.projectName, service.name)];
  if (kind === 'not-started') return correction;
  return (
    startOfDependency(view, service) ??
    (kind === 'unhealthy' ? orRestart(correction, restart, service) : correction)
  );
}

/** A stopped service is no problem, but it is the likeliest reason why one that depends on it fails. */
export function startOfDependency(
  view: View,
  { projectName, name, spec }: ServiceObject,
): Fix | undefined {
  const stopped = servicesOfProject(view, projectName).find((one) => {
    const need = spec.depends_on?.[one.name];
    return (
      one.desired === 'stopped' &&
      need?.required === true &&
      need.condition !== 'service_completed_successfully'
    );
  });
  if (stopped === undefined) return undefined;
  const start = startService(projectName, stopped.name);
  return advice`${name} depends on ${stopped.name}, which was stopped: \`${start}\``;
}

/** A program that hangs needs a restart, because a deployment of the same files replaces no container. */
export function orRestart(
  correction: string,
  restart: FixAction,
  { spec, projectName }: ServiceObject,
): Fix {
  const policy =
    isStandalone(projectName) || restartPolicyOf(spec).endsUnhealthy
      ? ''
      : ' (with a health check, `deploy.restart_policy` does that by itself)';
  return advice`${correction}; if it only hangs: \`${restart}\`${policy}`;
}

function isBroken(failure: Failure | null): boolean {
  return failure !== null && failure.kind !== 'out-of-memory';
}

function memoryFix({ spec }: ServiceObject): string {
  const limit = spec.deploy?.resources?.limits?.memory ?? spec.mem_limit;
  const ofNode = 'limit the memory of the largest containers, which `flotilla stats` shows';
  return Number(limit) > 0
    ? `raise its memory limit of ${bytesSize(Number(limit))}, or make it use less; ` +
        `if its node is short of memory, ${ofNode}`
    : `its node has run out of memory: ${ofNode}, and give this one a memory reservation`;
}

function failureOf(view: View, task: TaskObject, nowMs: number): Failure | null {
  const { containerName: name, status, updatedMs } = task;
  const { state, error, exitCode, finishedMs, health } = status;
  const node = awaitedNode(view, task);
  if (node !== undefined)
    return {
      kind: 'waits-for-node',
      title: 'Node is down',
      cause:
        `${name} waits for ${[node.id, null].includes(task.nodeId) ? '' : 'a dependency on '}` +
        `node ${node.hostname}, which is down`,
      sinceMs: node.lastContactMs ?? updatedMs,
      causedBy: lostNodeId(node.hostname),
      lostNode: node,
    };
  if (isStoppedByReboot(task)) return stopByReboot(task);
  const last = state === 'restarting' ? status : task.lastFailure;
  if (isCrashing(task, nowMs))
    return {
      kind: 'crash-loop',
      title: 'Crashing',
      cause:
        task.lastFailure?.wasUnhealthy === true
          ? `${name} keeps being restarted, because its health check fails`
          : `${name} keeps exiting${last === undefined ? '' : ` ${exitText(last)}`}`,
      sinceMs: crashesOf(task)[0] ?? finishedMs ?? updatedMs,
      isOfMemory: last?.oomKilled === true,
    };
  if (error?.code === 'AGENT_PATH_MISSING' && error.hint !== null)
    return {
      kind: 'path-missing',
      title: 'Waits for its files',
      cause: error.message,
      sinceMs: updatedMs,
      ownFix: error.hint,
    };
  if (state === 'rejected' || (error !== null && state !== 'running'))
    return {
      kind: 'not-started',
      title: "Can't start",
      cause: `${name} can't be started`,
      detail: error === null ? undefined : withoutContainerName(error.message, name),
      sinceMs: updatedMs,
    };
  const rivals = task.desired === 'fetched' ? tasksOfService(view, task.serviceId) : [];
  const stuck = rivals.find((one) => one.slot === task.slot && removalErrorOf(one) !== null);
  if (stuck !== undefined)
    return {
      kind: 'not-started',
      title: "Can't start",
      cause: `${name} can't be started, because the previous container can't be removed`,
      detail: stuck.status.error?.message,
      sinceMs: updatedMs,
    };
  if (state === 'exited' && exitCode !== 0 && task.desired === 'running' && status.desired === 'running')
    return {
      kind: 'exited',
      title: `Exited (${exitCode ?? '?'})`,
      cause: `${name} has exited ${exitText(status)}, and its restart policy does not start it again`,
      sinceMs: finishedMs ?? updatedMs,
      isOfMemory: status.oomKilled,
    };
  const isFailing = health === 'unhealthy' || isLoginRejected(view, task);
  if (state !== 'running' || !isFailing) return recentKillOf(task, nowMs);
  return {
    kind: 'unhealthy',
    title: 'Unhealthy',
    cause: `the health check of ${name} fails`,
    sinceMs: updatedMs,
  };
}

function stopByReboot({ containerName, projectName, serviceName, updatedMs }: TaskObject): Failure {
  const start = startService(projectName, serviceName);
  return {
    kind: 'exited',
    title: 'Down since a reboot',
    cause: `${containerName} has no restart policy that starts it after a reboot`,
    sinceMs: updatedMs,
    ownFix: advice`start it: \`${start}\`; for the next reboot, give it \`restart: unless-stopped\``,
  };
}

function recentKillOf(task: TaskObject, nowMs: number): Failure | null {
  const killedMs = oomKilledMsOf(task);
  if (killedMs === null || nowMs - killedMs > oomKilledMsMax) return null;
  const { containerName: name, status } = task;
  return {
    kind: 'out-of-memory',
    title: 'Out of memory',
    cause:
      status.oomKilledMs === undefined
        ? `${name} ran out of memory, and was killed and restarted`
        : `${name} ran out of memory, and one of its processes was killed`,
    sinceMs: killedMs,
    isOfMemory: true,
  };
}

/** The lost node that has this container or room for it, or has the dependency that keeps it from starting. */
function awaitedNode(view: View, task: TaskObject): NodeObject | undefined {
  const chain = new Set([task]);
  for (const one of chain) {
    const { nodeId, serviceId, projectName, status } = one;
    const node = nodeId === null ? nodeWithRoomFor(view, one) : get(view, 'node', nodeId);
    if (node?.status === 'down') return node;
    if (status.error?.code !== 'CLUSTER_DEPENDENCY_FAILED') continue;
    const service = get(view, 'service', serviceId);
    const verdict = service && verdictOf(projectGraph(view, projectName), service);
    if (verdict?.kind === 'failed' && verdict.task !== undefined) chain.add(verdict.task);
  }
  return undefined;
}

export function* failedUpdates({ view, nowMs }: Facts): Iterable<Finding> {
  for (const service of allOf(view, 'service')) {
    const update = service.desired === 'running' ? presentUpdate(service) : null;
    if (update === null) continue;
    const sinceMs = update.endedMs ?? update.startedMs;
    const isRolledBack =
      update.state === 'rollback_completed' &&
      nowMs - sinceMs < rolledBackMs &&
      !isDeployedSince(view, service, update.startedMs);
    if (!isRolledBack && !isPaused(service)) continue;
    const release = releaseOf(view, service.projectName);
    const isOfRelease = release?.state === 'failed' && update.revision >= release.fromRevision;
    const subject = { type: 'application', name: service.projectName };
    yield {
      ...aboutService(view, service),
      kind: isRolledBack ? 'update-rolled-back' : 'update-paused',
      key: 'update',
      severity: isRolledBack ? 'warning' : 'critical',
      title: isRolledBack ? 'Rolled back' : 'Update failed',
      sinceMs,
      cause: `the update of ${service.name} has failed, and ${isRolledBack ? 'was rolled back' : 'is paused'}`,
      detail: update.message ?? undefined,
      causedBy: isOfRelease ? idOf({ subject, kind: 'release-failed' }) : undefined,
      fix:
        isOfRelease && release.failure !== undefined
          ? releaseAdvice(view, service.projectName, release.failure)
          : (updateError(view, service, update).hint ?? whyHint(view, service)),
    };
  }
}

/** A failed release is a problem until the next deployment or rollback. */
export function* failedReleases({ view }: Facts): Iterable<Finding> {
  for (const { name } of allOf(view, 'project')) {
    const failure = lastFailureOf(view, name);
    if (failure === undefined) continue;
    const { error, failedMs, held, returnedTo, trial, restores } = failure;
    const attempt =
      restores === undefined
        ? `the last deployment of ${name}`
        : `the rollback of ${name} to revision ${restores}`;
    const staying = Object.keys(held).join(', ');
    if (error.code === 'CLUSTER_RELEASE_CANCELLED' && staying === '') continue;
    const outcome =
      returnedTo === null
        ? 'there is no earlier revision'
        : staying === ''
          ? `the application has returned to revision ${returnedTo}`
          : `has left ${staying} on the new version`;
    yield {
      kind: 'release-failed',
      severity: staying === '' ? 'warning' : 'critical',
      title: restores === undefined ? 'Deployment failed' : 'Rollback failed',
      subject: { type: 'application', name },
      projectName: name,
      sinceMs: failedMs,
      ...(trial === undefined
        ? {
            cause: `${attempt} has failed, and ${outcome}`,
            detail: error.message.split('\n')[0],
          }
        : { cause: trialText(trial, failure), revision: trial.revision }),
      fix: releaseAdvice(view, name, failure),
    };
  }
}

function trialText({ revision, evidence }: FailedTrial, { held, returnedTo }: ReleaseFailure): string {
  const staying = Object.entries(held).map(([name, why]) => `${name} can't return, because ${why}`);
  const outcome = staying.join('; ') || `the application has returned to revision ${returnedTo}`;
  return `revision ${revision} has failed its trial: ${evidence}; ${outcome}`;
}

export function whyHint(view: View, service: ServiceObject): string {
  const name = storedNameOf(service, get(view, 'project', service.projectName));
  return `correct what \`flotilla why ${name}\` shows, and deploy again`;
}

export function aboutService(
  view: View,
  service: ServiceObject,
): Pick<Finding, 'subject' | 'projectName' | 'serviceName'> {
  const { projectName, name: serviceName } = service;
  return {
    subject: { type: 'service', name: storedNameOf(service, get(view, 'project', service.projectName)) },
    projectName,
    serviceName,
  };
}

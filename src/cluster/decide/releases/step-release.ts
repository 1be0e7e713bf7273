import { humanDuration } from '../../../base/units.ts';
import type { ServiceObject } from '../../../model/objects.ts';
import { isCrashing } from '../../../model/problems/crashing.ts';
import {
  type Release,
  type ReleaseFailure,
  releaseStallMsMax,
} from '../../../model/revisions/release.ts';
import { get, type View } from '../../state/view.ts';
import { type IdGenerator, patch } from '../draft.ts';
import { isCurrent, projectGraph, type ProjectGraph } from '../facts.ts';
import { type GoalScope, judgeGoal, obstaclesOf, provenAtMs } from '../goals.ts';
import type { Orchestration } from '../orchestrate.ts';
import { updatePolicyOf } from '../../../model/services/update-policy.ts';
import { presentUpdate } from '../update.ts';
import { activeSlots } from '../updates/active-slots.ts';
import { isOnTrial } from '../updates/canary.ts';
import { evidenceText } from '../updates/update-text.ts';
import { changedSince } from './begin-release.ts';
import { routesCheckedAtMs } from './checked-routes.ts';
import { failRelease } from './fail-release.ts';
import { mainFailure } from '../revisions/failure-output.ts';
import { slowStopMsOf } from '../updates/slow-stops.ts';
import { isReady } from '../updates/readiness.ts';
import {
  endedServers,
  failedRetries,
  isAnythingUp,
  retriesJudgedAtMs,
  unhealthyServers,
  skipRestartDelays,
  watchMs,
} from './crashed-services.ts';

const obstaclesMax = 5;
const crashCheckMs = 2_000;
/** A container's requests, its `pre_stop` hooks and its process each get the grace period. */
const gracePeriodsMax = 3;

type Cause = Pick<ReleaseFailure, 'error' | 'serviceName' | 'wasDownBefore'>;

/**
 * Decides whether the open release of an application has succeeded or failed. It judges as `up --wait` does, so the
 * result is the same whether or not a command waits. In: a view in which all else about the application is decided.
 */
export function stepRelease(
  view: View,
  projectName: string,
  { idGenerator, nowMs }: { readonly idGenerator: IdGenerator; readonly nowMs: number },
): Orchestration {
  const project = get(view, 'project', projectName);
  const release = project?.release;
  if (project === undefined || release?.state !== 'open') return { changes: [], wakeAtMs: null };
  const note = (fields: Partial<Release>): Orchestration => ({
    changes: [patch<'project'>(project, { release: { ...release, ...fields } })],
    wakeAtMs: null,
  });
  const fail = (cause: Cause): Orchestration => ({
    changes: failRelease(view, projectName, { ...cause, idGenerator, nowMs }),
    wakeAtMs: null,
  });
  if (release.startedMs === 0) {
    const { changes } = note({ startedMs: nowMs });
    return { changes: [...changes, ...skipRestartDelays(view, projectName, release)], wakeAtMs: null };
  }
  const graph = projectGraph(view, projectName);
  const services = release.services.flatMap((name) => graph.services.get(name) ?? []);
  if (services.filter((one) => one.desired === 'running').length < release.services.length)
    return note({ state: 'overruled' });
  const ofUpdate = failedUpdate(release, services);
  if (ofUpdate !== null) return fail(ofUpdate);
  const scope: GoalScope = { ...release, projectName, goal: 'healthy' };
  const verdict = judgeGoal(view, scope);
  const failure = verdict.kind === 'failed' ? mainFailure(view, verdict.failures) : undefined;
  if (failure !== undefined)
    return fail({ error: failure.error, serviceName: failure.task.serviceName });
  // A container in a crash loop runs most of the time. It either recovers, or fails the release by its restarts.
  const isUnsteady = verdict.kind === 'reached' && hasCrashLoop(view, { graph, release, nowMs });
  if (verdict.kind === 'reached' && !isUnsteady) {
    // A first run has no trial.
    const isFirstRun = release.commit !== undefined && release.previousId === null;
    const provenMs = Math.max(
      provenAtMs(view, scope, isFirstRun ? watchMs : undefined),
      retriesJudgedAtMs(view, projectName, release),
      routesCheckedAtMs(graph, release, services),
    );
    if (provenMs > nowMs) return { changes: [], wakeAtMs: provenMs };
    const down = causeOfDownService(view, projectName, { release, services });
    if (down !== null) return fail(down);
    const { trial } = release;
    return note({
      state: 'succeeded',
      ...(trial && { trial: { ...trial, endsMs: trial.endsMs ?? nowMs + trial.durationMs } }),
    });
  }
  const stoppedByMs = slowStopsEndMs(graph);
  const isUnderWay = stoppedByMs !== null;
  if (isUnderWay !== (release.slowStop?.isUnderWay ?? false))
    return note({ slowStop: { isUnderWay, changedMs: nowMs } });
  const deadlineMs = deadlineOf(graph, release, { services, stoppedByMs });
  if (deadlineMs === null || deadlineMs > nowMs)
    return { changes: [], wakeAtMs: isUnsteady ? nowMs + crashCheckMs : deadlineMs };
  const span = humanDuration((nowMs - release.startedMs) / 1000).toLowerCase();
  const obstacles = obstaclesOf(view, scope).slice(0, obstaclesMax).join('; ');
  const message = `${projectName} is not healthy after ${span}${obstacles === '' ? '' : `: ${obstacles}`}`;
  return fail({ error: { code: 'DAEMON_TIMEOUT', message, hint: null } });
}

/** A service that is down fails a run if the run has changed it, or if nothing else runs. */
function causeOfDownService(
  view: View,
  projectName: string,
  { release, services }: { readonly release: Release; readonly services: readonly ServiceObject[] },
): Cause | null {
  const ended = release.commit === undefined ? [] : endedServers(view, services);
  const unhealthy = release.commit === undefined ? [] : unhealthyServers(view, projectName, release);
  const changed = ended.find((one) => changedBy(view, release).includes(one.serviceName));
  const down = changed ?? failedRetries(view, projectName, release)[0] ?? ended[0] ?? unhealthy[0];
  if (down === undefined || (changed === undefined && isAnythingUp(view, projectName, release)))
    return null;
  const error = { code: 'CLUSTER_TASK_FAILED', message: down.message, hint: null };
  return { error, serviceName: down.serviceName, wasDownBefore: changed === undefined };
}

function changedBy(view: View, release: Release): readonly string[] {
  const previous = get(view, 'revision', release.previousId ?? '');
  return previous === undefined ? release.services : changedSince(view, previous);
}

/** Only the services that the release changes count. */
function hasCrashLoop(
  view: View,
  {
    graph,
    release,
    nowMs,
  }: { readonly graph: ProjectGraph; readonly release: Release; readonly nowMs: number },
): boolean {
  return changedBy(view, release).some((name) =>
    graph.tasks.get(name)?.some((task) => isCrashing(task, nowMs)),
  );
}

/** The other services return at once, and don't wait until the failed one has been rolled back. */
function failedUpdate(release: Release, services: readonly ServiceObject[]): Cause | null {
  for (const service of services) {
    const update = presentUpdate(service);
    if (update?.message == null) continue;
    if (update.revision < release.fromRevision && !release.updating.includes(service.name)) continue;
    // With `failure_action: continue`, the file asks for all containers to be replaced first.
    if (update.state === 'updating') continue;
    const message = [`service ${service.name}: ${update.message}`, ...evidenceText(update)].join('\n');
    return { error: { code: 'CLUSTER_UPDATE_FAILED', message, hint: null }, serviceName: service.name };
  }
  return null;
}

/** null while a canary serves: its trial has a duration of its own. Times that the file asks for don't count either. */
function deadlineOf(
  { view, tasks }: ProjectGraph,
  { startedMs, timeoutMs, slowStop }: Release,
  {
    services,
    stoppedByMs,
  }: { readonly services: readonly ServiceObject[]; readonly stoppedByMs: number | null },
): number | null {
  if (timeoutMs !== undefined) return startedMs + timeoutMs;
  let progressMs = Math.max(startedMs, slowStop?.changedMs ?? 0, stoppedByMs ?? 0);
  for (const service of services) {
    const { delayMs, monitorMs } = updatePolicyOf(service.spec, false);
    // Only containers of the new version count as progress. The one that became ready last is in an active slot.
    for (const task of activeSlots(view, service)?.inReach ?? tasks.get(service.name) ?? []) {
      if (!isCurrent(task, service)) continue;
      if (isOnTrial(service) && isReady(task, service)) return null;
      const readyMs = task.rollout?.readyMs ?? null;
      if (readyMs !== null) progressMs = Math.max(progressMs, readyMs + Math.max(delayMs, monitorMs));
    }
  }
  return progressMs + releaseStallMsMax;
}

/** When the containers that are stopping slowly are gone at the latest; null if there are none. */
function slowStopsEndMs({ view, services, tasks }: ProjectGraph): number | null {
  const ends = [...services.values()].flatMap((service) =>
    (activeSlots(view, service)?.inReach ?? tasks.get(service.name) ?? []).flatMap((task) => {
      const graceMs = service.run === undefined ? slowStopMsOf(service, task) : null;
      return graceMs === null ? [] : task.updatedMs + gracePeriodsMax * graceMs;
    }),
  );
  return ends.length === 0 ? null : Math.max(...ends);
}

import { humanDuration } from '../../base/units.ts';
import type { RevisionObject, ServiceObject } from '../../model/objects.ts';
import { advice } from '../../model/problems/fix.ts';
import type { ProblemKind } from '../../model/problems/kinds.ts';
import type { ClusterProblem } from '../../model/problems/problem.ts';
import { slotMs } from '../../model/problems/route-history.ts';
import { trialMsMax } from '../../model/revisions/trial.ts';
import { changedSince } from '../decide/releases/begin-release.ts';
import { lastFailureOf, releaseOf } from '../decide/releases/release-outcome.ts';
import { runningTrial } from '../decide/releases/running-trial.ts';
import { deployedMsOf, presentRevision } from '../decide/revisions.ts';
import { undoAction } from '../decide/revisions/code-and-settings.ts';
import { resultOf } from '../decide/revisions/deployment-result.ts';
import { revisionsOfProject, servicesOfProject, tasksOfService, type View } from '../state/view.ts';
import { dependenciesOf } from './causes.ts';
import { type Facts, idOf } from './finding.ts';
import { startOfDependency } from './services.ts';

/** The problems that a new version can cause. */
const symptoms: readonly string[] = [
  'crash-loop',
  'exited',
  'out-of-memory',
  'unhealthy',
  'route-dead',
  'route-failing',
] satisfies ProblemKind[];

/** The proxies count in slots, so the beginning of a failure is only known this well. */
const slackMs = 2 * slotMs;
/** A problem that begins within this time after a deployment begins "with" it. */
const soonMs = 2 * 60_000;
/** How long the services of a failed trial get to return, before their problems count by themselves again. */
const returnMsMax = 2 * 60_000;

/** Names the newest revision in a problem that began with it, and offers the previous one. */
export function withRevision({ view, nowMs }: Facts, problem: ClusterProblem): ClusterProblem {
  const { kind, projectName, serviceName, sinceMs, fix, actions = [] } = problem;
  if (!symptoms.includes(kind) || projectName === null || problem.causedBy !== undefined) return problem;
  if (followsFailedTrial(view, problem, nowMs)) {
    const subject = { type: 'application', name: projectName };
    return { ...problem, causedBy: idOf({ subject, kind: 'release-failed' }) };
  }
  const [newest, ...earlier] = revisionsOfProject(view, projectName);
  // The newest revision may only repeat the one that has begun the trial.
  const tried = releaseOf(view, projectName)?.tried && runningTrial(view, projectName, nowMs);
  const previous = tried?.previous ?? earlier.find((one) => resultOf(one) === 'succeeded');
  const service = servicesOfProject(view, projectName).find((one) => one.name === serviceName);
  if (newest === undefined || previous === undefined || service === undefined) return problem;
  const afterMs = resultOf(newest) === 'running' ? 0 : sinceMs - newest.updatedMs;
  const isSuspect =
    sinceMs > (tried?.release.startedMs ?? deployedMsOf(newest)) - slackMs &&
    afterMs < trialMsMax &&
    newest.deployment?.restores === undefined &&
    newest.deployment?.failingBefore?.includes(service.name) !== true &&
    presentRevision(view, projectName) === newest &&
    isAffected(view, { problem, service, previous });
  if (!isSuspect || hasOtherReason(view, service)) return problem;
  const back = undoAction(view, projectName, previous.number);
  const offer = advice`${{ text: fix, actions }}; or, if the previous version can read the data: \`${back}\``;
  const when = afterMs < soonMs ? 'with' : `${humanDuration(afterMs / 1000).toLowerCase()} after`;
  const cause = `${problem.cause}; this began ${when} revision ${newest.number}`;
  return { ...problem, cause, fix: offer.text, actions: offer.actions, revision: newest.number };
}

/** Whether the service has changed. For a route, the services behind it count, too, as those behind an nginx. */
function isAffected(
  view: View,
  {
    problem,
    service,
    previous,
  }: {
    readonly problem: ClusterProblem;
    readonly service: ServiceObject;
    readonly previous: RevisionObject;
  },
): boolean {
  const changed = changedSince(view, previous);
  const behind = problem.kind === 'route-failing' ? dependenciesOf(view, service) : [];
  return [service, ...behind].some(
    ({ id, name }) => changed.includes(name) && tasksOfService(view, id).some((one) => !one.isDone),
  );
}

/** A new container may only be slow to start, or a dependency was stopped. */
function hasOtherReason(view: View, service: ServiceObject): boolean {
  return (
    tasksOfService(view, service.id).some((one) => one.rollout?.readyMs === null) ||
    startOfDependency(view, service) !== undefined
  );
}

/** Whether a problem has made a trial fail. It is then reported as a part of the failed release. */
function followsFailedTrial(
  view: View,
  { projectName, serviceName = '', sinceMs }: ClusterProblem,
  nowMs: number,
): boolean {
  const { trial, failedMs = 0, held = {} } = lastFailureOf(view, projectName ?? '') ?? {};
  if (trial?.services.includes(serviceName) !== true || sinceMs > failedMs + returnMsMax) return false;
  return Object.hasOwn(held, serviceName) || nowMs < failedMs + returnMsMax;
}

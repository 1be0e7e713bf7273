import { shorten } from '../../../base/shorten.ts';
import type { RevisionObject } from '../../../model/objects.ts';
import type { DeploymentRecord, DeploymentResult } from '../../../model/revisions/deployment-record.ts';
import type { Change } from '../../../model/transaction.ts';
import { get, revisionsOfProject, servicesOfProject, type View } from '../../state/view.ts';
import { patch } from '../draft.ts';
import { judgeGoal, provenAtMs } from '../goals.ts';
import type { Orchestration } from '../orchestrate.ts';
import { releaseError } from '../releases/release-outcome.ts';
import { deployedMsOf, hasFailed, versionsOf } from '../revisions.ts';
import type { Resting } from '../updates/resting.ts';
import { writeLog } from './deployment-log.ts';
import { mainFailure } from './failure-output.ts';
import { maskSecrets } from './hidden-secrets.ts';

type Outcome = Pick<DeploymentRecord, 'result' | 'failedService' | 'error'> & {
  readonly wakeAtMs?: number;
};
type Now = { readonly nowMs: number; readonly resting: Resting };

/** Enough for the output that a node reports of a container. */
const errorCharsMax = 8_000;

/** The one result of a deployment, for the history, the web UI and the messages. */
export function resultOf(revision: RevisionObject): DeploymentResult {
  // Version 0.3.0 has kept no record.
  const result = revision.deployment?.result ?? 'succeeded';
  // The revision of a deployment that another one has taken over was never reached, but nothing has failed.
  return hasFailed(revision) && result !== 'interrupted' ? 'failed' : result;
}

/**
 * Ends the running deployments that have a result, by the rules that their commands follow. In: a view in which all
 * else about the application is decided.
 */
export function recordResults(view: View, projectName: string, now: Now): Orchestration {
  const changes: Change[] = [];
  const wakes: number[] = [];
  const release = get(view, 'project', projectName)?.release;
  // A failed trial ends its deployment a second time.
  const takenBackId = release?.state === 'failed' && release.failure?.trial ? release.revisionId : null;
  for (const revision of revisionsOfProject(view, projectName)) {
    const { result } = revision.deployment ?? {};
    if (result !== 'running' && (result !== 'succeeded' || revision.id !== takenBackId)) continue;
    const { wakeAtMs, ...outcome } = outcomeOf(view, revision, now);
    if (outcome.result !== 'running') changes.push(endDeployment(view, revision, outcome));
    else if (wakeAtMs !== undefined) wakes.push(wakeAtMs);
  }
  return { changes, wakeAtMs: wakes.length === 0 ? null : Math.min(...wakes) };
}

/** Every deployment ends here, however it was begun and whatever its result is. */
function endDeployment(view: View, revision: RevisionObject, { error, ...outcome }: Outcome): Change {
  const { awaited: _, ...rest } = revision.deployment ?? {};
  const message = maskSecrets(view, revision.projectName, error?.message ?? '');
  return patch<'revision'>(revision, {
    deployment: {
      ...rest,
      ...outcome,
      ...(error && {
        error: { code: error.code, message: shorten(message, errorCharsMax), hint: error.hint },
      }),
      log: writeLog(view, revision),
      startedMs: deployedMsOf(revision),
    },
  });
}

function outcomeOf(view: View, revision: RevisionObject, { nowMs, resting }: Now): Outcome {
  const { projectName, deployment } = revision;
  if (deployment?.awaited === undefined) return outcomeOfRelease(view, revision);
  const scope = { ...deployment.awaited, projectName };
  const names = new Set(scope.services);
  const services = servicesOfProject(view, projectName).filter(
    (one) => names.has(one.name) && (one.desired === 'running' || scope.goal === 'created'),
  );
  // Its update may have failed before, and was still being rolled back.
  if (services.length < names.size || isTakenOver(view, revision, scope.services))
    return { result: hasFailed(revision) ? 'failed' : 'interrupted' };
  // Most decisions concern few services. While one of those is under way, the others need not be read.
  const active = services.flatMap((one) => (resting.serviceIds.has(one.id) ? [] : one.name));
  if (judgeGoal(view, { ...scope, services: active }).kind === 'open') return { result: 'running' };
  const verdict = judgeGoal(view, scope);
  if (verdict.kind === 'open') return { result: 'running' };
  const failure = verdict.kind === 'failed' ? mainFailure(view, verdict.failures) : undefined;
  if (failure !== undefined)
    return { result: 'failed', error: failure.error, failedService: failure.task.serviceName };
  const wakeAtMs = provenAtMs(view, scope);
  return wakeAtMs > nowMs ? { result: 'running', wakeAtMs } : { result: 'succeeded' };
}

function outcomeOfRelease(view: View, { id, projectName }: RevisionObject): Outcome {
  const release = get(view, 'project', projectName)?.release;
  if (release?.revisionId !== id || release.state === 'overruled') return { result: 'interrupted' };
  const { state, failure } = release;
  if (failure === undefined) return { result: state === 'open' ? 'running' : 'succeeded' };
  return {
    result: 'failed',
    error: releaseError(view, projectName, failure),
    ...(failure.serviceName === undefined ? {} : { failedService: failure.serviceName }),
  };
}

/** Whether a later deployment has given one of these services another version. */
function isTakenOver(view: View, revision: RevisionObject, services: readonly string[]): boolean {
  const [newest = revision] = revisionsOfProject(view, revision.projectName);
  if (newest.id === revision.id) return false;
  const own = versionsOf(view, revision);
  const later = versionsOf(view, newest);
  return services.some((name) => own[name]?.specHash !== later[name]?.specHash);
}

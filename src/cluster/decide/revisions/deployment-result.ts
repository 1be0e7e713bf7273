import type { RevisionObject } from '../../../model/objects.ts';
import type { DeploymentRecord, DeploymentResult } from '../../../model/revisions/deployment-record.ts';
import type { Release } from '../../../model/revisions/release.ts';
import { get, revisionsOfProject, servicesOfProject, type View } from '../../state/view.ts';
import { patch } from '../draft.ts';
import { judgeGoal, provenAtMs } from '../goals.ts';
import type { Orchestration } from '../orchestrate.ts';
import { releaseError } from '../releases/release-outcome.ts';
import { deployedMsOf, hasFailed } from '../revisions.ts';
import type { Resting } from '../updates/resting.ts';
import { writeLog } from './deployment-log.ts';

type Outcome = Pick<DeploymentRecord, 'result' | 'failedService'> & {
  readonly wakeAtMs?: number;
  readonly error?: string | undefined;
};
type Now = { readonly nowMs: number; readonly resting: Resting };

const resultsOfReleases: Readonly<Record<Release['state'], DeploymentResult>> = {
  open: 'running',
  succeeded: 'succeeded',
  failed: 'failed',
  overruled: 'interrupted',
};

/** The one result of a deployment, for the history, the web UI and the messages. */
export function resultOf(view: View, revision: RevisionObject): DeploymentResult {
  if (hasFailed(revision)) return 'failed';
  // Version 0.3.0 has kept no record.
  const result = revision.deployment?.result ?? 'succeeded';
  const isNewest = revisionsOfProject(view, revision.projectName)[0]?.id === revision.id;
  return result === 'running' && !isNewest ? 'interrupted' : result;
}

/**
 * Stores the result of the running deployment, by the rules that its command follows. In: a view in which all else
 * about the application is decided.
 */
export function recordResult(view: View, projectName: string, now: Now): Orchestration {
  const [revision] = revisionsOfProject(view, projectName);
  if (revision?.deployment?.result !== 'running') return { changes: [], wakeAtMs: null };
  const { wakeAtMs = null, error, ...outcome } = outcomeOf(view, revision, now);
  if (outcome.result === 'running') return { changes: [], wakeAtMs };
  const { awaited: _, ...rest } = revision.deployment;
  const log = writeLog(view, revision, error);
  const deployment = { ...rest, ...outcome, log, startedMs: deployedMsOf(revision) };
  return { changes: [patch<'revision'>(revision, { deployment })], wakeAtMs };
}

function outcomeOf(
  view: View,
  { projectName, deployment }: RevisionObject,
  { nowMs, resting }: Now,
): Outcome {
  if (deployment?.awaited === undefined) {
    const { state = 'overruled', failure } = get(view, 'project', projectName)?.release ?? {};
    return {
      result: resultsOfReleases[state],
      error: failure && releaseError(view, projectName, failure).message,
    };
  }
  const scope = { ...deployment.awaited, projectName };
  const names = new Set(scope.services);
  const services = servicesOfProject(view, projectName).filter(
    (one) => names.has(one.name) && (one.desired === 'running' || scope.goal === 'created'),
  );
  if (services.length < names.size) return { result: 'interrupted' };
  // Most decisions concern few services. While one of those is under way, the others need not be read.
  const active = services.flatMap((one) => (resting.serviceIds.has(one.id) ? [] : one.name));
  if (judgeGoal(view, { ...scope, services: active }).kind === 'open') return { result: 'running' };
  const verdict = judgeGoal(view, scope);
  if (verdict.kind === 'open') return { result: 'running' };
  if (verdict.kind === 'failed') {
    const failedService = verdict.failures[0]?.task.serviceName;
    const error = [...new Set(verdict.failures.map((one) => one.error.message))].join('\n');
    return { result: 'failed', error, ...(failedService === undefined ? {} : { failedService }) };
  }
  const wakeAtMs = provenAtMs(view, scope);
  return wakeAtMs > nowMs ? { result: 'running', wakeAtMs } : { result: 'succeeded' };
}

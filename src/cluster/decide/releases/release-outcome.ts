import { undoAction } from '../revisions/code-and-settings.ts';
import { advice, type Fix } from '../../../model/problems/fix.ts';
import type { ServiceObject } from '../../../model/objects.ts';
import type { Release, ReleaseFailure } from '../../../model/revisions/release.ts';
import type { ObjectError } from '../../../model/task-object.ts';
import {
  get,
  revisionsOfProject,
  servicesOfProject,
  tasksOfService,
  type View,
} from '../../state/view.ts';
import { projectGraph, tasksInReach } from '../facts.ts';
import { type GoalVerdict, judgeGoal } from '../goals.ts';
import { isMigrating } from './one-offs.ts';
import { reasonAgainstRollback, rollbackKeysText } from '../updates/opened-data.ts';
import { causeAndDetails } from '../../../model/revisions/deployment-record.ts';
import { rollBack } from '../../../model/problems/fix-actions.ts';

/* What commands and the list of problems say about a release. */

/** Whether the services of a failed release are back on the previous revision. */
export function judgeReturn(view: View, projectName: string, failure: ReleaseFailure): GoalVerdict {
  const all = servicesOfProject(view, projectName).filter((one) => failure.returned.includes(one.name));
  if (all.some((one) => one.desired === 'removed' && tasksInReach(view, one.id).length > 0))
    return { kind: 'open' };
  const services = all.filter((one) => one.desired === 'running').map((one) => one.name);
  return judgeGoal(view, { projectName, services, goal: 'healthy', fromRevision: failure.fromRevision });
}

/** Why a release has failed, and what runs now. */
export function releaseError(view: View, projectName: string, failure: ReleaseFailure): ObjectError {
  const { cause, details } = causeAndDetails(failure.error);
  const verdict = judgeReturn(view, projectName, failure);
  const again =
    verdict.kind === 'failed' ? verdict.failures[0]?.error.message.split('\n')[0] : undefined;
  return {
    code: failure.error.code,
    message: [
      `${cause}; ${outcomeText(failure, verdict)}`,
      ...Object.entries(failure.held).map(([name, why]) => `  ${name} stays on the new version: ${why}`),
      ...(isHeldForData(view, projectName, failure) ? [`  ${rollbackKeysText}`] : []),
      ...(again === undefined ? [] : [`  with the previous revision, ${again}`]),
      ...details,
    ].join('\n'),
    hint: releaseAdvice(view, projectName, failure).text,
  };
}

function isHeldForData(view: View, projectName: string, { held }: ReleaseFailure): boolean {
  const project = projectGraph(view, projectName);
  return [...project.services.values()].some(
    (one) => Object.hasOwn(held, one.name) && reasonAgainstRollback(project, one, one.previous) !== null,
  );
}

function outcomeText(
  { returnedTo, held, wasDownBefore }: ReleaseFailure,
  { kind }: GoalVerdict,
): string {
  if (wasDownBefore === true) return 'it was down before, and nothing else runs';
  if (returnedTo === null) return 'there is no earlier revision to return to';
  if (Object.keys(held).length > 0) return `not all services can return to revision ${returnedTo}`;
  if (kind === 'reached') return `revision ${returnedTo} is running again`;
  return `all services ${kind === 'open' ? 'return' : 'have returned'} to revision ${returnedTo}`;
}

export function releaseAdvice(view: View, projectName: string, failure: ReleaseFailure): Fix {
  const { returnedTo, held, serviceName, trial, restores, wasDownBefore } = failure;
  const logs = `flotilla logs -p ${projectName}`;
  // The logs of replaced containers go back many versions.
  const which = serviceName === undefined ? '--tail 50' : `--tail 50 ${serviceName}`;
  const [reset] = servicesOfProject(view, projectName).flatMap((one) =>
    one.name === serviceName ? (resetAdvice(view, one) ?? []) : [],
  );
  if (reset !== undefined) return advice`${reset}; to see more output: ${logs} ${which}`;
  if (restores !== undefined && Object.keys(held).length === 0)
    return advice`remove the cause, and roll back again: ${rollBack(projectName, restores)}`;
  if (returnedTo === null || wasDownBefore === true)
    return advice`deploy a correction; to see more output: ${logs} ${which}`;
  if (Object.keys(held).length === 0) {
    const fix = advice`deploy a correction; to see the output of the failed version: ${logs} --previous ${which}`;
    if (trial?.migration === undefined) return fix;
    const forward = advice`go forward again: ${rollBack(projectName, trial.revision)}`;
    return advice`${fix}; what ${trial.migration} has changed is not undone, so if the former code fails, ${forward}`;
  }
  const undo = undoAction(view, projectName, returnedTo);
  return advice`deploy a correction; or, if the previous version can read the data: ${undo}`;
}

/** Offers a new volume to an added database that has never been healthy; undefined for any other service. */
export function resetAdvice(view: View, { id, projectName }: ServiceObject): string | undefined {
  // New files don't help against a lack of memory.
  const isHalfMade = tasksOfService(view, id).some(
    ({ status, lastFailure }) =>
      status.isFirstStartOpen === true && !status.oomKilled && lastFailure?.oomKilled !== true,
  );
  if (!isHalfMade) return undefined;
  return (
    'this new database has never been healthy, so its first start may have been cut short; ' +
    `to set its files aside and begin again: flotilla database reset -p ${projectName}`
  );
}

export function releaseOf(view: View, projectName: string): Release | undefined {
  return get(view, 'project', projectName)?.release;
}

/** Why the last deployment of an application has failed, if it was atomic and has. */
export function lastFailureOf(view: View, projectName: string): ReleaseFailure | undefined {
  const release = releaseOf(view, projectName);
  if (release?.state === 'failed') return release.failure;
  if (release?.completes === undefined) return undefined;
  return revisionsOfProject(view, projectName)[0]?.id === release.revisionId
    ? release.completes
    : undefined;
}

/** The one-off services that the open release is running now. The next release waits for them. */
export function runningMigrations(view: View, projectName: string): string[] {
  const release = releaseOf(view, projectName);
  if (release?.state !== 'open') return [];
  const project = projectGraph(view, projectName);
  return [...project.services.values()]
    .filter((one) => release.services.includes(one.name) && isMigrating(project, one))
    .map((one) => one.name);
}

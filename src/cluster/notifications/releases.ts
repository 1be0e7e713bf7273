import type { RevisionObject } from '../../model/objects.ts';
import type { Notice, Outbox, Receiver } from '../../model/problems/notifications.ts';
import { resultOf } from '../decide/revisions/deployment-result.ts';
import { isRehearsal } from '../problems/restores.ts';
import { allOf, revisionsOfProject, servicesOfProject, type View } from '../state/view.ts';
import { shorten } from '../../base/shorten.ts';
import type { ClusterProblem } from '../../model/problems/problem.ts';
import { causeAndDetails } from '../../model/revisions/deployment-record.ts';
import { maskAllValues } from '../decide/revisions/hidden-secrets.ts';
import { deployedMsOf, versionsOf } from '../decide/revisions.ts';
import { lastFailureOf } from '../decide/releases/release-outcome.ts';
import type { ObjectError } from '../../model/task-object.ts';

/** With these limits, a notice fits into the shortest kind of message. */
const causeLengthMax = 400;
const outputLinesMax = 5;
const lineLengthMax = 160;

/**
 * A notice for each revision whose deployment has ended since the last round.
 * In and out: the last revision of each project that was dealt with. Without them, earlier revisions are no news.
 */
export function decideReleases(
  { view, nowMs }: { readonly view: View; readonly nowMs: number },
  { projects }: Receiver,
  before: Outbox['revisions'],
): { readonly notices: readonly Notice[]; readonly revisions: NonNullable<Outbox['revisions']> } {
  const known = new Map(Object.entries(before ?? {}));
  const notices: Notice[] = [];
  const after = allOf(view, 'project').flatMap(({ name }): [string, number][] => {
    const revisions = revisionsOfProject(view, name);
    const newest = revisions[0]?.number;
    if (newest === undefined || (projects.length > 0 && !projects.includes(name))) return [];
    if (isRehearsal(view, name)) return [];
    // The numbers begin again if an application was removed and deployed anew.
    const last = (known.get(name) ?? Infinity) > newest ? 0 : (known.get(name) ?? 0);
    if (before === undefined || last === newest) return [[name, newest]];
    if (revisions.some((one) => one.deployment?.result === 'running')) return [[name, last]];
    notices.push(
      ...revisions
        .filter((one) => one.number > last)
        .map((one) => noticeOf(view, one, nowMs))
        .reverse(),
    );
    return [[name, newest]];
  });
  return { notices, revisions: Object.fromEntries(after) };
}

function noticeOf(view: View, revision: RevisionObject, nowMs: number): Notice {
  const { projectName, number, commit, deployment } = revision;
  const subject =
    deployment?.subject === undefined ? '' : `: ${shorten(deployment.subject, lineLengthMax)}`;
  const source = commit === undefined ? '' : ` (commit ${commit.slice(0, 7)}${subject})`;
  const result = resultOf(revision);
  const isNewest = revisionsOfProject(view, projectName)[0] === revision;
  const outcome =
    result === 'succeeded'
      ? `was ${revision.deployment?.adoptedFrom === undefined ? 'deployed' : 'adopted from running containers'}`
      : result === 'failed'
        ? 'could not be deployed'
        : isNewest
          ? 'was interrupted by another command'
          : 'was superseded by a later deployment';
  const restored = revision.deployment?.restores;
  const rollback = restored === undefined ? '' : `, as a rollback to revision ${restored}`;
  const notice: Notice = {
    event: 'release',
    subject: `application ${projectName}`,
    projectName,
    sinceMs: nowMs,
    text: `revision ${number}${source} ${outcome}${rollback}`,
  };
  if (deployment?.error === undefined) return notice;
  const { cause, output } = quotedError(view, revision, deployment.error);
  return {
    ...notice,
    text: `${notice.text}: ${shorten(cause, causeLengthMax)}`,
    ...(output.length === 0 ? {} : { output }),
    fix: `correct what \`flotilla app history -p ${projectName} ${number}\` shows, and deploy again`,
  };
}

function quotedError(
  view: View,
  revision: RevisionObject,
  error: ObjectError,
): { readonly cause: string; readonly output: string[] } {
  const message = maskAllValues(view, revision, error.message);
  const { cause, details } = causeAndDetails({ ...error, message });
  return {
    cause,
    output: details.slice(-outputLinesMax).map((line) => shorten(line.trim(), lineLengthMax)),
  };
}

/** Whether a problem says that a trial has failed. The notice of its revision has said "deployed" by then. */
export function isFailedTrial({ kind, revision }: ClusterProblem): boolean {
  return kind === 'release-failed' && revision !== undefined;
}

/** The last lines of the container that has failed a trial; none for any other problem. */
export function outputOfTrial(view: View, problem: ClusterProblem): Pick<Notice, 'output'> {
  const projectName = problem.projectName ?? '';
  const failure = isFailedTrial(problem) ? lastFailureOf(view, projectName) : undefined;
  const revision = revisionsOfProject(view, projectName).find((one) => one.number === problem.revision);
  const output = failure && revision ? quotedError(view, revision, failure.error).output : [];
  return output.length === 0 ? {} : { output };
}

/** Whether a problem is what the last deployment has left when it failed. */
export function isLeftByFailure(view: View, problem: ClusterProblem): boolean {
  const { projectName, serviceName = '', sinceMs, subject } = problem;
  const [newest] = revisionsOfProject(view, projectName ?? '');
  if (newest === undefined || resultOf(newest) !== 'failed') return false;
  if (onlyRepeatsResult(problem)) return true;
  if (subject.type !== 'service' || sinceMs < deployedMsOf(newest) || sinceMs > newest.updatedMs)
    return false;
  // The problem of a service that returns to its previous version ends by itself.
  const service = servicesOfProject(view, newest.projectName).find((one) => one.name === serviceName);
  return service?.specHash === versionsOf(view, newest)[serviceName]?.specHash;
}

/** Whether a problem only says that a deployment has failed, as the notice of its revision does. */
export function onlyRepeatsResult(problem: ClusterProblem): boolean {
  return (
    ['release-failed', 'update-rolled-back', 'update-paused'].includes(problem.kind) &&
    !isFailedTrial(problem)
  );
}

import { undoAction } from '../decide/revisions/code-and-settings.ts';
import { advice } from '../../model/problems/fix.ts';
import type { ClusterProblem } from '../../model/problems/problem.ts';
import { slotMs } from '../../model/problems/route-history.ts';
import { deployedMsOf, presentRevision } from '../decide/revisions.ts';
import { resultOf } from '../decide/revisions/deployment-result.ts';
import { revisionsOfProject, servicesOfProject, tasksOfService, type View } from '../state/view.ts';
import { startOfDependency } from './services.ts';

/** The proxies count in slots, so the beginning of a failure is only known this well. */
const slackMs = 2 * slotMs;

/** Offers the previous revision for a route that began to fail while its service was being deployed. */
export function withRollback(view: View, problem: ClusterProblem): ClusterProblem {
  const { subject, projectName, serviceName = '', sinceMs, fix, actions = [] } = problem;
  if (subject.type !== 'route' || projectName === null || problem.causedBy !== undefined) return problem;
  const [newest, previous] = revisionsOfProject(view, projectName);
  if (newest === undefined || previous === undefined) return problem;
  const endedMs = resultOf(newest) === 'running' ? Infinity : newest.updatedMs;
  const isSuspect =
    sinceMs > deployedMsOf(newest) - slackMs &&
    sinceMs < endedMs + slackMs &&
    newest.deployment?.restores === undefined &&
    presentRevision(view, projectName) === newest;
  const before = previous.services[serviceName]?.definitionId;
  const canHelp =
    before !== undefined &&
    before !== newest.services[serviceName]?.definitionId &&
    resultOf(previous) === 'succeeded';
  if (!isSuspect || !canHelp || hasOtherReason(view, projectName, serviceName)) return problem;
  const back = undoAction(view, projectName, previous.number);
  const offer = advice`${{ text: fix, actions }}; or, if the previous version can read the data: \`${back}\``;
  const cause = `${problem.cause}; this began with revision ${newest.number}`;
  return { ...problem, cause, fix: offer.text, actions: offer.actions };
}

/** A new container may only be slow to start, or a dependency was stopped. */
function hasOtherReason(view: View, projectName: string, serviceName: string): boolean {
  const service = servicesOfProject(view, projectName).find((one) => one.name === serviceName);
  return (
    service === undefined ||
    tasksOfService(view, service.id).some((one) => one.rollout?.readyMs === null) ||
    startOfDependency(view, service) !== undefined
  );
}

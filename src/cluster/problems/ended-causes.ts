import type { ServiceObject } from '../../model/objects.ts';
import type { ClusterProblem } from '../../model/problems/problem.ts';
import { slotMs } from '../../model/problems/route-history.ts';
import { get, servicesOfProject, tasksOfService, type View } from '../state/view.ts';
import { routedServiceOf } from '../view/ingress.ts';
import { stateOf } from '../view/remote-tasks.ts';
import { dependenciesOf } from './causes.ts';
import type { Facts } from './finding.ts';
import { mergedSlots, requestFailureOf } from './request-failures.ts';
import { nameOf, startMsMax } from './routes.ts';
import { type Outage, outageOf } from './outages.ts';

/** Requests that have waited for the cause fail within this time after its end. */
const settleMs = 10_000;
/** How long containers get to work again after the loss of a node. */
const recoveryMsMax = 2 * 60_000;

/**
 * The failures of a route are judged over minutes, so they outlast their cause. Until the requests since its end have
 * failed too, the service is not to blame. What the loss of a node has caused also gets time to end.
 * In: `before`, the last result of `findProblems`.
 */
export function withEndedCauses(
  facts: Facts,
  problems: readonly ClusterProblem[],
  before: readonly ClusterProblem[],
): ClusterProblem[] {
  const formerById = new Map(before.map((one) => [one.id, one]));
  return problems.map((problem) => {
    const former = formerById.get(problem.id);
    if (problem.causedBy !== undefined) return problem;
    const { actions: _restart, ...rest } = problem;
    const outage = outageOf(facts.view, problem);
    const recoveredMs = outage === undefined ? null : recoveryFrom(facts, problem, outage);
    if (recoveredMs !== null) {
      const wait = `wait a moment: the application is recovering from the loss of ${outage?.node.hostname}`;
      // A copy can fail for a reason of its own meanwhile, and only its fix names that.
      const fix = problem.subject.type === 'volume' ? `${wait}; if this stays, ${problem.fix}` : wait;
      return { ...rest, causeEndedMs: recoveredMs, fix };
    }
    if (problem.kind !== 'route-failing') return problem;
    const cause = formerById.get(former?.causedBy ?? '');
    const endedMs =
      cause !== undefined && isOfDependency(facts, problem, cause) ? facts.nowMs : former?.causeEndedMs;
    const causeEndedMs = endedMs === undefined ? null : holdFrom(facts, problem, endedMs);
    if (causeEndedMs === null) return problem;
    const fix = 'wait a moment: the problem that has made these requests fail is over';
    return { ...rest, causeEndedMs, fix };
  });
}

/** When the outage ended for a problem that it has caused; null if the problem has had enough time to end, too. */
function recoveryFrom(facts: Facts, problem: ClusterProblem, { endedMs }: Outage): number | null {
  if (endedMs === null) return null;
  const dueMs = endedMs + (problem.subject.type === 'volume' ? startMsMax : recoveryMsMax);
  if (facts.nowMs < dueMs) return endedMs;
  return problem.kind === 'route-failing' ? holdFrom(facts, problem, dueMs) : null;
}

/** Other causes, such as the full disk of one replica's node, are guesses. They must not delay the alarm. */
function isOfDependency({ view }: Facts, problem: ClusterProblem, cause: ClusterProblem): boolean {
  const service = serviceOf(view, problem);
  return (service === undefined ? [] : dependenciesOf(view, service)).some(
    ({ id, name }) =>
      cause.serviceName === name ||
      tasksOfService(view, id).some(
        (one) => get(view, 'node', one.nodeId ?? '')?.hostname === cause.subject.name,
      ),
  );
}

function serviceOf(view: View, { projectName, serviceName }: ClusterProblem): ServiceObject | undefined {
  return servicesOfProject(view, projectName ?? '').find((one) => one.name === serviceName);
}

/** The end of the cause, which moves on while a dependency is still starting; null if requests have failed anew. */
function holdFrom(
  { view, nowMs, histories }: Facts,
  problem: ClusterProblem,
  endedMs: number,
): number | null {
  const service = serviceOf(view, problem);
  if (service === undefined) return null;
  const isStarting = dependenciesOf(view, service)
    .flatMap((one) => tasksOfService(view, one.id))
    .some(
      (one) =>
        nowMs - one.updatedMs < startMsMax &&
        (stateOf(view, one) === 'coming' ||
          (stateOf(view, one) === 'running' && one.status.health === 'starting')),
    );
  if (isStarting) return nowMs;
  const route = routedServiceOf(view, service).routes.find(
    (one) => nameOf(one) === problem.subject.name,
  );
  const slots = mergedSlots(histories.get(route?.id ?? '') ?? []);
  const newCount = Math.floor((nowMs - endedMs - settleMs) / slotMs);
  return newCount > 0 && requestFailureOf(slots.slice(-newCount)) !== null ? null : endedMs;
}

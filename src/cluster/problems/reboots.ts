import { shutdownOf } from '../../model/node-availability.ts';
import type { ClusterProblem } from '../../model/problems/problem.ts';
import { allOf, servicesOfProject } from '../state/view.ts';
import { allRouted } from '../view/ingress.ts';
import type { Facts } from './finding.ts';
import { lostNodeId } from './nodes.ts';

/** A machine has this long from the beginning of its shutdown until it counts as lost. */
const rebootMsMax = 5 * 60_000;

/** Marks a node that has just shut down as planned, and also what follows from that, unless visitors may notice it. */
export function withReboots(facts: Facts, problems: readonly ClusterProblem[]): ClusterProblem[] {
  const rebooting = new Set(
    allOf(facts.view, 'node')
      .filter((node) => Math.abs(facts.nowMs - (shutdownOf(node)?.sinceMs ?? Infinity)) < rebootMsMax)
      .map((node) => lostNodeId(node.hostname)),
  );
  const byId = new Map<string | undefined, ClusterProblem>(problems.map((one) => [one.id, one]));
  const rootOf = (problem: ClusterProblem): string => {
    const cause = byId.get(problem.causedBy);
    return cause === undefined ? problem.id : rootOf(cause);
  };
  const quiet = rebooting.difference(
    new Set(problems.filter((one) => rebooting.has(rootOf(one)) && isNoticed(facts, one)).map(rootOf)),
  );
  return problems.map((problem) => {
    if (!quiet.has(rootOf(problem))) return problem;
    if (!quiet.has(problem.id)) return { ...problem, isPlanned: true };
    const cause = `${problem.subject.name} has shut down, and is expected back within five minutes`;
    const fix = 'wait for it to boot, or switch it on again';
    const { actions: _removal, ...rest } = problem;
    return { ...rest, isPlanned: true, severity: 'warning', title: 'Shut down', cause, fix };
  });
}

/** Only proxies count requests, so a published port is assumed to have visitors. */
function isNoticed(
  { view, histories }: Facts,
  { kind, severity, projectName, serviceName }: ClusterProblem,
): boolean {
  if (kind === 'route-failing') return true;
  if (severity !== 'critical' || projectName === null) return false;
  if (kind !== 'route-dead')
    return servicesOfProject(view, projectName).some(({ spec }) => (spec.ports?.length ?? 0) > 0);
  const routed = allRouted(view).find(
    (one) => one.projectName === projectName && one.name === serviceName,
  );
  return routed?.routes.some(({ id }) => histories.has(id)) === true;
}

import type { ServiceObject } from '../../model/objects.ts';
import type { ProblemKind } from '../../model/problems/kinds.ts';
import type { ClusterProblem } from '../../model/problems/problem.ts';
import { usedServices } from '../../model/services/used-services.ts';
import { get, servicesOfProject, tasksOfService, type View } from '../state/view.ts';
import type { Facts } from './finding.ts';
import { brokenPaths } from './paths.ts';
import { lostNodeId } from './nodes.ts';
import { outageOf } from './outages.ts';

/** The problems of a service that can follow from something else. */
const symptoms: readonly string[] = [
  'route-failing',
  'crash-loop',
  'unhealthy',
  'exited',
] satisfies ProblemKind[];
/** The problems of a node that make its containers fail, once they are critical. */
const ofNodes: readonly string[] = ['disk-filling', 'network-silent'] satisfies ProblemKind[];
/** The problems of a service that make its requests and its dependents fail. */
const ofServices: readonly string[] = [
  'crash-loop',
  'unhealthy',
  'exited',
  'out-of-memory',
  'not-started',
  'path-missing',
  'waits-for-node',
] satisfies ProblemKind[];

/** A failure that begins this long after another one has a reason of its own, and needs a message of its own. */
export const apartMsMax: number = 10 * 60_000;

/**
 * Ties the failures of services to the problem that they follow from, and gives them its fix. A cause that makes
 * visitors fail is critical.
 */
export function withCauses(facts: Facts, problems: readonly ClusterProblem[]): ClusterProblem[] {
  const causes = new Map<string, ClusterProblem>();
  const leadsTo = (from: ClusterProblem | undefined, id: string): boolean =>
    from !== undefined && (from.id === id || leadsTo(causes.get(from.id), id));
  const byProject = Map.groupBy(problems, (one) => one.projectName);
  const nodeProblems = problems.filter(
    (one) => one.severity === 'critical' && ofNodes.includes(one.kind),
  );
  const lossOf = (problem: ClusterProblem): ClusterProblem | undefined => {
    const { node } = outageOf(facts.view, problem) ?? {};
    return node?.status === 'down'
      ? problems.find(({ id }) => id === lostNodeId(node.hostname))
      : undefined;
  };
  for (const problem of problems) {
    if (problem.causedBy !== undefined || problem.projectName === null) continue;
    const related = [...nodeProblems, ...(byProject.get(problem.projectName) ?? [])];
    const cause =
      (symptoms.includes(problem.kind) ? candidatesOf(facts, problem, related) : []).find(
        (one) => problem.sinceMs - one.sinceMs < apartMsMax && !leadsTo(one, problem.id),
      ) ?? lossOf(problem);
    if (cause !== undefined) causes.set(problem.id, cause);
  }
  const felt = new Set(
    problems.flatMap(({ id, kind, severity }) =>
      kind === 'route-failing' && severity === 'critical' ? (causes.get(id)?.id ?? []) : [],
    ),
  );
  const fixOf = (problem: ClusterProblem): Pick<ClusterProblem, 'fix' | 'actions'> => {
    const cause = causes.get(problem.id);
    if (cause === undefined) return { fix: problem.fix, actions: problem.actions };
    // The fix of a node can name what belongs to other applications.
    return cause.projectName === null
      ? { fix: `correct the problem of node ${cause.subject.name} first`, actions: undefined }
      : fixOf(cause);
  };
  return problems.map((problem) => {
    const cause = causes.get(problem.id);
    return {
      ...problem,
      ...(felt.has(problem.id) ? { severity: 'critical' } : {}),
      ...(cause === undefined ? {} : { causedBy: cause.id, ...fixOf(problem) }),
    };
  });
}

/** The likeliest first: the service's own containers, its dependencies, their nodes, and its other routes. */
function candidatesOf(
  facts: Facts,
  { projectName, serviceName, kind }: ClusterProblem,
  problems: readonly ClusterProblem[],
): ClusterProblem[] {
  const { view } = facts;
  const own = servicesOfProject(view, projectName ?? '').find((one) => one.name === serviceName);
  if (own === undefined) return [];
  const needed = [own, ...dependenciesOf(view, own)];
  const hostnames = needed
    .flatMap((one) => tasksOfService(view, one.id))
    .map((task) => get(view, 'node', task.nodeId ?? '')?.hostname);
  // A broken path is only listed with one of its ends.
  const farEnds = [...brokenPaths(facts)].flatMap(([node, others]) =>
    hostnames.includes(node.hostname) ? Array.from(others, (one) => one.hostname) : [],
  );
  const isOfRoute = kind === 'route-failing';
  const ofNeeded = needed.flatMap(({ name }) =>
    problems.filter(
      (one) =>
        one.serviceName === name &&
        ofServices.includes(one.kind) &&
        (isOfRoute || one.severity === 'critical'),
    ),
  );
  // A container that waits for a node gets no requests, so it fails none.
  const isAbsent = (one: ClusterProblem): boolean =>
    one.kind === 'waits-for-node' && one.serviceName === serviceName;
  return [
    ...ofNeeded.toSorted((a, b) => Number(isAbsent(a)) - Number(isAbsent(b))),
    ...problems.filter((one) => one.projectName === null && hostnames.includes(one.subject.name)),
    ...problems.filter((one) => one.kind === 'network-silent' && farEnds.includes(one.subject.name)),
    ...problems.filter((one) => isOfRoute && one.kind === kind && one.serviceName === serviceName),
  ];
}

/** The other services of its application that a service names. */
export function dependenciesOf(view: View, { projectName, name, spec }: ServiceObject): ServiceObject[] {
  const names = new Set([...Object.keys(spec.depends_on ?? {}), ...usedServices(spec)]);
  return servicesOfProject(view, projectName).filter((one) => one.name !== name && names.has(one.name));
}

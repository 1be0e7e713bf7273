import { readHistory } from '../../../api/history.ts';
import { getStatus, silenceApplication } from '../../../api/status.ts';
import type { Incident } from '../../../model/history/incident.ts';
import type { ClusterProblem } from '../../../model/problems/problem.ts';
import { ofProject, type Rule } from '../rule.ts';
import type { Scope } from '../scope.ts';

export const statusRules: readonly Rule[] = [
  ofProject(getStatus, {
    show: (status, scope) => ({
      ...status,
      applications: status.applications.filter((one) => scope.has(one.name)),
      problems: status.problems.flatMap((one) => shown(one, scope)),
      ...(status.waits && {
        waits: status.waits.filter(({ projectName }) => projectName !== null && scope.has(projectName)),
      }),
      ...(status.silences && {
        silences: status.silences.filter((one) => one.type === 'node' || scope.has(one.name)),
      }),
    }),
  }),
  ofProject(readHistory, {
    show: (history, scope) => ({
      ...history,
      incidents: history.incidents.flatMap((one): Incident[] =>
        one.kind === 'problem'
          ? shown(one.problem, scope).map((problem) => ({ ...one, problem }))
          : [one],
      ),
    }),
  }),
  ofProject(silenceApplication),
];

/** A detail can quote the value of a variable, or name what belongs to others. */
function shown(problem: ClusterProblem, scope: Scope): ClusterProblem[] {
  const { detail: _detail, actions: _actions, ...brief } = problem;
  const { subject, projectName } = problem;
  // The commands that rescue the data of a node name the volumes of all applications.
  if (problem.kind === 'node-down')
    return [{ ...brief, fix: 'ask an admin to start the node again, or to remove it' }];
  // The largest user may belong to any application.
  if (problem.kind === 'disk-filling' || problem.kind === 'memory-low')
    return [{ ...brief, fix: 'ask an admin to make room on the node' }];
  if (projectName === null && ['node', 'cluster'].includes(subject.type)) return [brief];
  // Only admins can list receivers and the alarms of the store.
  if ((projectName === null && subject.type !== 'container') || !scope.has(projectName)) return [];
  if (subject.type === 'backup')
    return [{ ...brief, fix: 'ask an admin, who can see the backup schedules' }];
  return [subject.type === 'node' ? brief : problem];
}

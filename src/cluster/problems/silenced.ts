import type { ClusterProblem } from '../../model/problems/problem.ts';
import { silenceKey, silenceRecords } from '../../model/problems/silences.ts';
import { recordsOf } from '../state/records.ts';
import type { Facts } from './finding.ts';

/** Marks the problems of silenced applications and nodes, and those that follow from them. */
export function withSilences(
  { view, nowMs }: Facts,
  problems: readonly ClusterProblem[],
): ClusterProblem[] {
  const ends = new Map(recordsOf(view, silenceRecords).map(({ key, value }) => [key, value.untilMs]));
  const byId = new Map<string | undefined, ClusterProblem>(problems.map((one) => [one.id, one]));
  const untilMsOf = ({ subject, projectName, causedBy }: ClusterProblem): number => {
    const cause = byId.get(causedBy);
    return Math.max(
      ends.get(silenceKey({ type: 'application', name: projectName ?? '' })) ?? 0,
      subject.type === 'node' ? (ends.get(silenceKey({ type: 'node', name: subject.name })) ?? 0) : 0,
      cause === undefined ? 0 : untilMsOf(cause),
    );
  };
  return problems.map((problem) => {
    const silencedUntilMs = untilMsOf(problem);
    return silencedUntilMs > nowMs ? { ...problem, silencedUntilMs } : problem;
  });
}

import type { ClusterProblem } from '../../model/problems/problem.ts';

type Named = { readonly id: string; readonly projectName: string; readonly serviceName: string };

export type Card<Service> = {
  readonly key: string;
  readonly problems: readonly ClusterProblem[];
  readonly service: Service | undefined;
};

/** A service that begins to fail this long before or after a deployment has failed has another reason. */
const apartMsMax = 10 * 60_000;

/** All problems of one service share a card, and so do those of one failed deployment. */
export function cardsOf<Service extends Named>(
  problems: readonly ClusterProblem[],
  services: readonly Service[],
): Card<Service>[] {
  const releaseOf = ({ projectName }: ClusterProblem): ClusterProblem | undefined =>
    problems.find((one) => one.kind === 'release-failed' && one.projectName === projectName);
  const isOfRelease = (one: ClusterProblem): boolean =>
    one.kind === 'release-failed' || (one.causedBy !== undefined && one.causedBy === releaseOf(one)?.id);
  const ownServiceOf = ({ projectName, serviceName }: ClusterProblem): Service | undefined =>
    services.find((one) => one.projectName === projectName && one.serviceName === serviceName);
  const serviceOf = (problem: ClusterProblem): Service | undefined => {
    const release = releaseOf(problem);
    if (release === undefined || !isOfRelease(problem)) return ownServiceOf(problem);
    return problems
      .filter((one) => one.projectName === release.projectName && !isOfRelease(one))
      .filter((one) => Math.abs(one.sinceMs - release.sinceMs) < apartMsMax)
      .map(ownServiceOf)
      .find((one) => one !== undefined);
  };
  const keyOf = (one: ClusterProblem): string =>
    serviceOf(one)?.id ?? (isOfRelease(one) ? releaseOf(one)?.id : undefined) ?? one.id;
  return Array.from(Map.groupBy(problems, keyOf), ([key, some]) => ({
    key,
    problems: some.toSorted(
      (a, b) => Number(b.kind === 'release-failed') - Number(a.kind === 'release-failed'),
    ),
    service: services.find((one) => one.id === key),
  }));
}

import { refusalOf } from './filters.ts';
import { asAvailable } from './pick.ts';
import type { Candidate, Demand } from './types.ts';

/** A service that has to follow a volume, with all nodes as it sees them. */
type User = {
  readonly demand: Demand;
  readonly replicas: number;
  readonly candidates: readonly Candidate[];
};

/**
 * The nodes on which each of these services can run, at best those with room for all of them at once. A node that is
 * only unavailable counts, because a volume stays. A service that can run nowhere has no say.
 */
export function commonNodes(users: readonly User[]): string[] {
  const fitting = users.map(({ demand, candidates }) => {
    // A tie to no node stands for data that is yet to be restored.
    const ties = demand.ties.filter((tie) =>
      candidates.some(({ node }) => tie.nodeIds.includes(node.id)),
    );
    const own = candidates.filter((one) => refusalOf({ ...demand, ties }, asAvailable(one)) === null);
    return new Set(own.map((one) => one.node.id));
  });
  const common = (users[0]?.candidates ?? []).filter(({ node }) =>
    fitting.every((ids) => ids.size === 0 || ids.has(node.id)),
  );
  const total = (key: keyof Candidate['free']): number =>
    users.reduce((sum, one) => sum + one.demand[key] * one.replicas, 0);
  const roomy = common.filter(
    ({ free }) => free.nanoCpus >= total('nanoCpus') && free.memoryBytes >= total('memoryBytes'),
  );
  const hasRoom = roomy.some(({ node }) => node.status === 'ready' && node.availability === 'active');
  return (hasRoom ? roomy : common).map((one) => one.node.id);
}

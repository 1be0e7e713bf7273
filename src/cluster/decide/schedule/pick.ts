import { failuresMany } from '../failures.ts';
import { filters, refusalOf } from './filters.ts';
import type { Candidate, Demand, Tie } from './types.ts';

export type Pick = { readonly nodeId: string } | Refusal;

/** `lostNodeId`: a node that would take the task if it weren't down. */
export type Refusal = {
  readonly nodeId: null;
  readonly summary: string;
  readonly reasons: readonly string[];
  readonly lostNodeId?: string;
};

/**
 * Picks the node for one task: among those that pass every filter and where the service doesn't keep failing, the one
 * in the emptiest branch of the spread preferences, then the one with the fewest tasks of the service, the fewest
 * of its kin, the fewest tasks, the most unreserved memory, and the lowest ID. If it keeps failing on all of them, its
 * failures are ignored.
 * In: candidates in any order. Bound: O(candidates × filters).
 */
export function pickNode(demand: Demand, candidates: readonly Candidate[]): Pick {
  const counts = new Map<string, number>();
  const reasons = new Map<string, string[]>();
  const fitting: Candidate[] = [];
  for (const candidate of [...candidates].sort((a, b) => (a.node.id < b.node.id ? -1 : 1))) {
    const refusing = refusalOf(demand, candidate);
    if (refusing === null) {
      fitting.push(candidate);
      continue;
    }
    counts.set(refusing.filter.name, (counts.get(refusing.filter.name) ?? 0) + 1);
    const { hostname } = candidate.node;
    const same = reasons.get(refusing.reason);
    if (same === undefined) reasons.set(refusing.reason, [hostname]);
    else same.push(hostname);
  }
  const sound = fitting.filter((one) => one.failures < failuresMany);
  const [best] = emptiestBranch(sound.length > 0 ? sound : fitting, demand.spreadOver).sort(byLoad);
  if (best !== undefined) return { nodeId: best.node.id };
  const parts = filters
    .filter((filter) => counts.has(filter.name))
    .map((filter) => filter.summary(counts.get(filter.name) ?? 0));
  const [lostNodeId] = candidates
    .filter(({ node }) => node.status === 'down' && node.availability === 'active')
    .flatMap((one) =>
      refusalOf({ ...demand, oldVolumes: [] }, asAvailable(one)) === null ? one.node.id : [],
    )
    .sort();
  return {
    nodeId: null,
    ...(lostNodeId !== undefined && { lostNodeId }),
    summary: parts.length === 0 ? 'no suitable node' : `no suitable node (${parts.join('; ')})`,
    reasons: [...reasons].map(([reason, hostnames]) => `${hostnames.join(', ')}: ${reason}`),
  };
}

/**
 * The same, on a preferred node if the task's own requirements permit one. A preferred node that is only unavailable,
 * because it is down, paused or drained, is waited for.
 */
export function pickPreferred(
  demand: Demand,
  candidates: readonly Candidate[],
  preferred: readonly Tie[],
): Pick {
  if (preferred.length === 0) return pickNode(demand, candidates);
  const tied = { ...demand, ties: [...demand.ties, ...preferred] };
  const couldFit = candidates.some((one) => refusalOf(tied, asAvailable(one)) === null);
  return pickNode(couldFit ? tied : demand, candidates);
}

export function asAvailable({ node: { shutdown: _, ...node }, ...one }: Candidate): Candidate {
  return { ...one, node: { ...node, status: 'ready', availability: 'active' } };
}

type Load = Omit<Candidate, 'usedPorts'>;

function failing({ failures }: Load): number {
  return failures >= failuresMany ? failures : 0;
}

type Replicas = { readonly tasksOfService: number; readonly outgoing: number };

/** The tasks that stay decide. Outgoing ones break a tie, so an update leaves an even spread where it is. */
function byReplicas(a: Replicas, b: Replicas): number {
  return a.tasksOfService - a.outgoing - (b.tasksOfService - b.outgoing) || a.outgoing - b.outgoing;
}

export function byLoad(a: Load, b: Load): number {
  return (
    failing(a) - failing(b) ||
    byReplicas(a, b) ||
    (a.kin ?? 0) - (b.kin ?? 0) ||
    a.tasks - b.tasks ||
    b.free.memoryBytes - a.free.memoryBytes ||
    (a.node.id < b.node.id ? -1 : 1)
  );
}

/** At each level, keeps the candidates whose label value has the fewest tasks of the service. */
function emptiestBranch(candidates: readonly Candidate[], spreadOver: readonly string[]): Candidate[] {
  let left = [...candidates];
  for (const key of spreadOver) {
    const branches = Map.groupBy(left, (one) => spreadLabelOf(one.node, key));
    const load = (branch: readonly Candidate[]): Replicas => ({
      tasksOfService: branch.reduce((sum, one) => sum + one.tasksOfService, 0),
      outgoing: branch.reduce((sum, one) => sum + one.outgoing, 0),
    });
    left = [...branches.values()].reduce<Candidate[]>(
      (best, branch) => (best.length === 0 || byReplicas(load(branch), load(best)) < 0 ? branch : best),
      [],
    );
  }
  return left;
}

export function spreadLabelOf(node: Candidate['node'], key: string): string {
  if (key.startsWith('node.labels.')) return node.labels[key.slice('node.labels.'.length)] ?? '';
  if (key.startsWith('engine.labels.'))
    return node.engineLabels[key.slice('engine.labels.'.length)] ?? '';
  return '';
}

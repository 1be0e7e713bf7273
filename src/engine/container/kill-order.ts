import { cgroupProcesses } from '../../os/cgroup.ts';
import { heldMemory } from '../../os/cgroup-usage.ts';
import { oomScoreAdjOf, setOomScoreAdjOf } from '../../os/oom-score.ts';
import type { EngineContext } from './engine-context.ts';
import type { ManagedContainer } from './managed-container.ts';

export type MemoryClaim = { readonly reservedBytes: number; readonly heldBytes: number };

/** The kernel also counts the mapped files and the page tables of a process. */
const scoreMargin = 50;
/** Builds have 1000. */
const scoreMax = 999;

/**
 * The `oom_score_adj` of each container, so that those within their reservation are killed last. The kernel kills the
 * process with the most memory, and each point counts as a thousandth of all memory. So the others get as many points
 * as the largest reservation is worth. Scores are raised because lowering one needs a privilege that a daemon may lack.
 * Source: proc_pid_oom_score_adj(5).
 */
export function oomScoresOf(
  claims: readonly MemoryClaim[],
  { totalBytes, usualScore }: { readonly totalBytes: number; readonly usualScore: number },
): number[] {
  const largestBytes = claims.reduce((most, one) => Math.max(most, one.reservedBytes), 0);
  const points = largestBytes === 0 ? 0 : Math.ceil((1000 * largestBytes) / totalBytes) + scoreMargin;
  const raised = Math.max(usualScore, Math.min(scoreMax, usualScore + points));
  return claims.map(({ reservedBytes, heldBytes }) =>
    reservedBytes > 0 && heldBytes <= reservedBytes ? usualScore : raised,
  );
}

/** Gives the processes of running containers their scores. A container with a score of its own keeps that. */
export function orderKills(
  { cgroups, layout, machine }: EngineContext,
  running: readonly ManagedContainer[],
): void {
  const containers = running.filter((one) => one.spec.oomScoreAdj === null);
  const claims = containers.map(({ id, spec }): MemoryClaim => {
    const reservedBytes = spec.resources.memoryReservationBytes ?? 0;
    const heldBytes = reservedBytes === 0 ? 0 : heldMemory(cgroups, layout.cgroup(id)).heldBytes;
    return { reservedBytes, heldBytes };
  });
  const hasReservations = claims.some((one) => one.reservedBytes > 0);
  const totalBytes = hasReservations ? heldMemory(cgroups, layout.cgroupParent).limitBytes : Infinity;
  const scores = oomScoresOf(claims, { totalBytes, usualScore: machine.oomScoreAdj });
  for (const [index, container] of containers.entries()) {
    const score = scores[index] ?? machine.oomScoreAdj;
    const before = (container.oomScore ??= oomScoreAdjOf(container.state.run?.pid ?? 0) ?? score);
    if (score === before) continue;
    container.oomScore = score;
    // A program may have chosen a score for one of its processes, as browsers and PostgreSQL do.
    for (const pid of cgroupProcesses(cgroups, layout.cgroup(container.id)))
      if (oomScoreAdjOf(pid) === before) setOomScoreAdjOf(pid, score);
  }
}

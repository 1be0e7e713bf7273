import type { Agent } from '../../agent/agent.ts';
import type { Clock } from '../../base/clock.ts';
import { waitUntil } from '../../base/wait-until.ts';
import type { Queries } from '../../manager/queries.ts';

/** If the manager can't write now, the change that follows reports it. */
const waitMs = 2_000;

/**
 * Returns what runs before new networks get their subnets: it tells the manager which subnets the host can reach now,
 * since a VPN may have connected. Usually nothing has changed, and it costs nearly nothing.
 */
export function hostRefresher(options: {
  readonly agent: Promise<Pick<Agent, 'refreshHost'>>;
  readonly queries: Pick<Queries, 'get' | 'onCommit'>;
  readonly clock: Clock;
  readonly nodeId: string;
}): () => Promise<void> {
  const { agent, queries, clock, nodeId } = options;
  return async () => {
    const subnets = JSON.stringify(await (await agent).refreshHost());
    const isKnown = (): boolean =>
      JSON.stringify(queries.get('node', nodeId)?.hostSubnets ?? null) === subnets;
    await waitUntil(isKnown, (check) => queries.onCommit(check), { clock, msMax: waitMs });
  };
}

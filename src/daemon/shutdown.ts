import type { Agent } from '../agent/agent.ts';
import type { ShutdownProgress } from '../api/membership.ts';
import type { Clock } from '../base/clock.ts';
import type { Log } from '../base/log.ts';

type Parts = {
  readonly agent: Pick<Agent, 'objects' | 'beginShutdown' | 'whenQuiet'>;
  /** Tells the leader. */
  readonly announce: (isStopping: boolean) => Promise<ShutdownProgress>;
  readonly clock: Clock;
  readonly log: Log;
};

const movesMsMax = 50_000;
const requestsMsMax = 10_000;
/** A load balancer has this long to notice that the health path fails. */
const balancerMs = 15_000;
/** The leader has this long to remove the node's DNS records. */
const dnsChangeMs = 5_000;
/** Other nodes apply a change within this time, and short connections end. */
const settleMs = 2_000;
const pollMs = 500;
/** The leader may change meanwhile, but a cluster that shuts down as a whole must not hold up its machines. */
const failuresMax = 3;

/** Before a machine shuts down, its visitors and its containers go to other nodes. It takes 75 seconds at most. */
export async function vacateNode({ agent, announce, clock, log }: Parts): Promise<void> {
  const { nodes = [], routed = [] } = agent.objects;
  if (nodes.length < 2) return;
  const beganMs = clock.monotonicMs();
  const spentMs = (): number => clock.monotonicMs() - beganMs;
  let failures = 0;
  const noteFailure = (error: unknown): undefined => {
    failures += 1;
    log.warn('daemon.shutdown-step-failed', { error: String(error) });
  };
  log.info('daemon.shutdown');
  agent.beginShutdown();
  const mayAsk = (): boolean => failures < failuresMax;
  let inDnsMs = 0;
  while (mayAsk() && spentMs() < movesMsMax) {
    const progress = await announce(false).catch(noteFailure);
    if (progress?.dnsTtlMs !== undefined) inDnsMs = dnsChangeMs + progress.dnsTtlMs;
    if (progress?.movingCount === 0) break;
    await clock.sleep(pollMs);
  }
  // Containers that stay on this node serve its last visitors, too.
  if (routed.length > 0 && inDnsMs > spentMs()) await clock.sleep(inDnsMs - spentMs());
  if (mayAsk()) await announce(true).catch(noteFailure);
  await clock.sleep(Math.max(settleMs, routed.length === 0 ? 0 : balancerMs - spentMs()));
  await agent.whenQuiet(requestsMsMax).catch(noteFailure);
}

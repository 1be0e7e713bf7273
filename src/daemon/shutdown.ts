import type { Agent } from '../agent/agent.ts';
import type { ShutdownNotice, ShutdownProgress } from '../api/membership.ts';
import type { Clock } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import type { Containers } from '../engine/engine.ts';

type Parts = {
  readonly agent: Pick<Agent, 'objects' | 'beginShutdown' | 'whenQuiet' | 'releaseContainers'>;
  readonly stops: ContainerStops;
  /** Whether the standby copies of these applications are all from after that time. */
  readonly areCopiedSince: (projects: readonly string[], sinceMs: number) => boolean;
  /** Tells the leader. */
  readonly announce: (notice: ShutdownNotice) => Promise<ShutdownProgress>;
  readonly clock: Clock;
  readonly log: Log;
};

// NOTE: all steps together must take less than `TimeoutStopSec` in packaging/flotilla.service.
/** Longer than the grace period of an added database, so that its last copy follows even a slow stop. */
const stopsMsMax = 80_000;
/** This includes a minute in which a leader of version 0.6 begins its next regular copy. */
const lastCopiesMsMax = 90_000;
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
    const progress = await announce({ isStopping: false }).catch(noteFailure);
    if (progress?.dnsTtlMs !== undefined) inDnsMs = dnsChangeMs + progress.dnsTtlMs;
    if (progress?.movingCount === 0) break;
    await clock.sleep(pollMs);
  }
  // Containers that stay on this node serve its last visitors, too.
  if (routed.length > 0 && inDnsMs > spentMs()) await clock.sleep(inDnsMs - spentMs());
  if (mayAsk()) await announce({ isStopping: true }).catch(noteFailure);
  await clock.sleep(Math.max(settleMs, routed.length === 0 ? 0 : balancerMs - spentMs()));
  await agent.whenQuiet(requestsMsMax).catch(noteFailure);
}

/** Stops the containers of a node whose data has standby copies, and waits until these have the last writes. */
export async function handOverData(parts: Parts): Promise<void> {
  const { agent, stops, log } = parts;
  const writers = agent.objects.tasks.flatMap(({ task }) => (task.awaitsLeader === true ? task : []));
  if (writers.length === 0) return;
  await agent.releaseContainers();
  const projects = writers.map((one) => one.projectName);
  const message = (await stops.stopAll(writers.map((one) => one.containerId)))
    ? await awaitLastCopies(parts, projects)
    : 'a container that writes to the data has not stopped';
  if (message !== null) log.warn('daemon.no-last-copy', { message });
}

/** Asks for the last copies until no more are to come. Returns why one is missing, or null. */
async function awaitLastCopies(
  { announce, areCopiedSince, clock, log }: Parts,
  projects: readonly string[],
): Promise<string | null> {
  const stoppedMs = clock.monotonicMs();
  let progress: ShutdownProgress | undefined;
  let failures = 0;
  while (failures < failuresMax && clock.monotonicMs() - stoppedMs < lastCopiesMsMax) {
    // A leader of version 0.6 counts no copies, and would refuse the key.
    const isUnderstood = progress?.copyingCount !== undefined;
    progress = await announce({
      isStopping: true,
      ...(isUnderstood && { hasStoppedWriters: true }),
    }).catch((error: unknown): undefined => {
      log.warn('daemon.shutdown-step-failed', { error: String(error) });
    });
    failures = progress === undefined ? failures + 1 : 0;
    const count = progress?.copyingCount;
    if (count === undefined ? areCopiedSince(projects, stoppedMs) : count === 0)
      return (progress?.uncopiedCount ?? 0) === 0
        ? null
        : 'no node can take the copy, or the volume was emptied';
    await clock.sleep(pollMs);
  }
  return 'there is no leader, or the copy has taken too long';
}

/**
 * Stops each container once, with its own signal and grace period. systemd would use neither, and wait for containers
 * that ignore SIGTERM.
 */
export class ContainerStops {
  readonly #containers: Pick<Containers, 'list' | 'stop'>;
  readonly #clock: Clock;
  readonly #stops = new Map<string, Promise<boolean>>();
  #deadline: Promise<boolean> | undefined;

  constructor(containers: Pick<Containers, 'list' | 'stop'>, clock: Clock) {
    this.#containers = containers;
    this.#clock = clock;
  }

  /** Returns whether the awaited containers, by default all, have ended within `stopsMsMax` of the first call. */
  async stopAll(awaitedIds?: readonly string[]): Promise<boolean> {
    this.#deadline ??= this.#clock.sleep(stopsMsMax).then(() => false);
    for (const { id } of this.#containers.list())
      if (!this.#stops.has(id))
        this.#stops.set(
          id,
          this.#containers.stop(id, {}).then(
            () => true,
            () => false,
          ),
        );
    const awaited = [...this.#stops].flatMap(([id, stop]) =>
      awaitedIds?.includes(id) === false ? [] : stop,
    );
    return await Promise.race([Promise.all(awaited).then((all) => all.every(Boolean)), this.#deadline]);
  }
}

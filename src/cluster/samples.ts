import type { NodeSample, Samples } from '../model/samples.ts';

/** What a container did between two samples. */
export type TaskRates = {
  /** Counts, summed over the proxies of all nodes. */
  readonly requests: number;
  readonly errors: number;
  readonly requestsPerSecond: number;
  /** At the later sample, like the memory. */
  readonly inFlight: number;
  /** 1 is one core; null if the container is missing from a sample, or was restarted between them. */
  readonly cpus: number | null;
  readonly memoryBytes: number | null;
  readonly memoryLimitBytes: number | null;
};

type Rates = { -readonly [Key in keyof TaskRates]: TaskRates[Key] };

const unknown: TaskRates = {
  requests: 0,
  errors: 0,
  requestsPerSecond: 0,
  inFlight: 0,
  cpus: null,
  memoryBytes: null,
  memoryLimitBytes: null,
};

/** By task ID. The requests of a node only count if both samples have it, with the same epoch. */
export function ratesBetween(before: Samples, after: Samples): ReadonlyMap<string, TaskRates> {
  const rates = new Map<string, Rates>();
  const of = (taskId: string): Rates => {
    const one = rates.get(taskId) ?? { ...unknown };
    rates.set(taskId, one);
    return one;
  };
  for (const [nodeId, now] of after.nodes) {
    const earlier = before.nodes.get(nodeId);
    const then = earlier !== undefined && earlier.monotonicMs < now.monotonicMs ? earlier : null;
    addTraffic(of, then?.epoch === now.epoch ? then : null, now);
    addUsage(of, then, now);
  }
  return rates;
}

function addTraffic(of: (taskId: string) => Rates, then: NodeSample | null, now: NodeSample): void {
  const totals = new Map(then?.traffic.map((one) => [one.taskId, one]));
  for (const { taskId, requests, errors, inFlight } of now.traffic) {
    const rates = of(taskId);
    rates.inFlight += inFlight;
    if (then === null) continue;
    const earlier = totals.get(taskId);
    // The totals of a container begin at 0 when the proxy adds it, also after its restart.
    const start = earlier !== undefined && earlier.requests <= requests ? earlier : unknown;
    rates.requests += requests - start.requests;
    rates.errors += Math.max(0, errors - start.errors);
    rates.requestsPerSecond +=
      (1000 * (requests - start.requests)) / (now.monotonicMs - then.monotonicMs);
  }
}

function addUsage(of: (taskId: string) => Rates, then: NodeSample | null, now: NodeSample): void {
  const totals = new Map(then?.usage.map((one) => [one.taskId, one.cpuMs]));
  for (const { taskId, cpuMs, memoryBytes, memoryLimitBytes } of now.usage) {
    const usedMs = cpuMs - (totals.get(taskId) ?? Infinity);
    const cpus = then === null || usedMs < 0 ? null : usedMs / (now.monotonicMs - then.monotonicMs);
    Object.assign(of(taskId), { cpus, memoryBytes, memoryLimitBytes });
  }
}

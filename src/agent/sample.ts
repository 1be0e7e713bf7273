import type { Clock } from '../base/clock.ts';
import { createPacer } from '../base/pacer.ts';
import type { Engine } from '../engine/engine.ts';
import type { AssignedTask } from '../model/assignment.ts';
import type { NodeSample, TaskUsage } from '../model/samples.ts';

type SampleParts = {
  readonly clock: Clock;
  readonly containers: Pick<Engine['containers'], 'usage'>;
  readonly tasks: readonly AssignedTask[];
  readonly traffic: () => Promise<Pick<NodeSample, 'epoch' | 'traffic'>>;
};

/** Measures this node for the leader. `serviceIds`: whose containers are measured; null: all. */
export async function takeSample(
  { clock, containers, tasks, traffic }: SampleParts,
  serviceIds: readonly string[] | null,
): Promise<NodeSample> {
  const { epoch, traffic: requests } = await traffic();
  const monotonicMs = clock.monotonicMs();
  const pace = createPacer(clock);
  const wanted = new Set(serviceIds);
  const usage: TaskUsage[] = [];
  for (const { task } of tasks) {
    if (serviceIds !== null && !wanted.has(task.serviceId)) continue;
    const used = await pace(() => containers.usage(task.containerId));
    if (used === null) continue;
    const { cpuMs, memoryBytes, memoryLimitBytes } = used;
    usage.push({ taskId: task.id, cpuMs, memoryBytes, memoryLimitBytes });
  }
  return { epoch, monotonicMs, traffic: requests, usage };
}

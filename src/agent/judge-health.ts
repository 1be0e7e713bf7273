import { restartPolicyOf } from '../cluster/restart.ts';
import type { Containers } from '../engine/engine.ts';
import type { AssignedTask } from '../model/assignment.ts';
import type { ContainerInfo } from '../model/container.ts';
import { isDataMount } from '../model/data/mount-kinds.ts';
import type { TaskMemory } from './step.ts';

/** `noted`: what has to be remembered for later verdicts. */
type Verdict = { readonly isToEnd: boolean; readonly noted: Partial<TaskMemory> | null };

const stays: Verdict = { isToEnd: false, noted: null };

/**
 * Whether the restart policy ends a container because it is unhealthy. One that writes to data must have been healthy
 * since its start: until then it may be migrating or recovering that data, which a restart would interrupt.
 */
export function judgeHealth(
  { task, spec }: AssignedTask,
  container: ContainerInfo | null,
  { healthyRunMs }: TaskMemory,
  containers: Pick<Containers, 'mounts'>,
): Verdict {
  if (container === null || (container.health !== 'healthy' && container.health !== 'unhealthy'))
    return stays;
  if (!restartPolicyOf(spec ?? {}).endsUnhealthy) return stays;
  const { id, health, startedMs } = container;
  const mayConvert =
    healthyRunMs !== startedMs &&
    containers
      .mounts(id)
      .some(
        (one) => isDataMount(one) && !one.readOnly && !('source' in one && one.source.endsWith('.sock')),
      );
  if (health === 'healthy')
    return mayConvert && startedMs !== null
      ? { isToEnd: false, noted: { healthyRunMs: startedMs } }
      : stays;
  // If a new container was never ready, the update decides what happens to it.
  return { isToEnd: !mayConvert && task.rollout?.readyMs !== null, noted: null };
}

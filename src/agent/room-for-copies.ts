import type { Containers } from '../engine/engine.ts';
import type { TaskObject } from '../model/task-object.ts';
import { memoryLeftOf } from '../model/problems/shortages.ts';
import { projectLabel, serviceLabel } from '../model/services/compose-labels.ts';
import { updateWidthMax } from '../model/services/update-policy.ts';
import { memoryNow } from '../os/machine-usage.ts';

/** Other services may be updated at the same time, and a new version may need more. */
const usedShare = 0.25;

/**
 * For how many more containers of a task's service this node has memory, judged by one that is running here.
 * undefined: there is none.
 */
export function roomForCopies(
  containers: Pick<Containers, 'list' | 'usage' | 'memory'>,
  { projectName, serviceName }: Pick<TaskObject, 'projectName' | 'serviceName'>,
  freeBytes: number = memoryNow().freeBytes,
): number | undefined {
  const running = containers
    .list()
    .find(
      ({ state, labels }) =>
        state === 'running' &&
        labels[projectLabel] === projectName &&
        labels[serviceLabel] === serviceName,
    );
  const eachBytes = running === undefined ? 0 : (containers.usage(running.id)?.memoryBytes ?? 0);
  if (eachBytes === 0) return undefined;
  const spareBytes = usedShare * memoryLeftOf(freeBytes, containers.memory());
  return Math.min(Math.floor(spareBytes / eachBytes), updateWidthMax);
}

import { hasLabel } from '../../model/has-label.ts';
import type { TaskObject } from '../../model/task-object.ts';
import type { ManagerContext } from '../context.ts';
import { waitForRemoval } from './wait-for-removal.ts';
import type { PruneFilters } from '../../model/image-facts.ts';

export type ContainerFilters = Omit<PruneFilters, 'areAll'>;

/**
 * Removes stopped standalone containers. Containers of applications are kept: their services would create
 * them again, and a completed migration would run twice.
 */
export async function pruneContainers(
  context: Pick<ManagerContext, 'engine' | 'queries' | 'control'>,
  filters: ContainerFilters,
  signal: AbortSignal,
): Promise<{ readonly removed: readonly string[]; readonly reclaimedBytes: number }> {
  const { engine, queries, control } = context;
  const isUnused = (task: TaskObject): boolean => {
    const container = engine.containers.get(task.containerId);
    if (container === null || (container.state !== 'exited' && container.state !== 'created'))
      return false;
    if (queries.get('service', task.serviceId)?.run === undefined) return false;
    if (filters.untilMs !== null && container.createdMs >= filters.untilMs) return false;
    const has = (label: string): boolean => hasLabel(container.labels, label);
    return filters.labels.every(has) && !filters.withoutLabels.some(has);
  };
  const unused = queries.tasks(null).filter(isUnused);
  const ids = unused.map((task) => task.containerId);
  const written = await engine.writtenBytes(ids);
  for (const { id: taskId, containerId } of unused) {
    await control.removeTask(taskId, { volumes: false, stopGraceMs: null });
    await waitForRemoval({ engine, queries, containerId, taskId, signal });
  }
  return { removed: ids, reclaimedBytes: [...written.values()].reduce((sum, size) => sum + size, 0) };
}

import type { ServiceObject } from '../../../model/objects.ts';
import { awaitsStart, type TaskObject } from '../../../model/task-object.ts';
import type { Change } from '../../../model/transaction.ts';
import { get } from '../../state/view.ts';
import { patch } from '../draft.ts';
import type { ServiceContext } from '../slots.ts';
import { hasFailure } from '../update.ts';
import { hasRun, verdictOfEdge, verdictOfHold } from '../verdict.ts';
import { isServedFormer, restartOf } from './restarts.ts';

/**
 * Holds the dependents whose new containers wait for this service when it fails, and releases them once it is mended.
 * It fails if its update does, or if it can't meet their condition. Without the hold, its rollback or its removal would
 * let them start. An atomic deployment returns all services by itself.
 * In: `next`, what its update changes in the service now.
 */
export function holdDependents(
  { view, project, service }: ServiceContext,
  next: Partial<ServiceObject>,
): Change[] {
  const isAtomic = get(view, 'project', service.projectName)?.release?.state === 'open';
  const isFailing =
    service.update?.state === 'updating' && hasFailure(next) && next.update?.state !== 'updating';
  return (project.graph.neededBy.get(service.name) ?? []).flatMap((edge) => {
    const dependent = project.services.get(edge.from);
    if (dependent?.desired !== 'running' || !edge.isRequired) return [];
    if (dependent.failedDependency === service.name) {
      const verdicts = [verdictOfHold(project, dependent), verdictOfEdge(project, edge)];
      const isMended = verdicts.every((one) => one.kind === 'holds');
      return isMended && !isFailing ? patch<'service'>(dependent, { failedDependency: null }) : [];
    }
    // A dependency that is only unwell for a while must not hold a service that has run.
    const isLasting =
      edge.condition === 'service_completed_successfully' || service.failedDependency != null;
    const hasFailed =
      (isLasting || !hasRun(project, dependent)) &&
      dependent.failedDependency == null &&
      verdictOfEdge(project, edge).kind === 'failed';
    if (isAtomic || !(isFailing || hasFailed) || dependent.ignoredDependencies?.includes(service.name))
      return [];
    const tasks = project.tasks.get(edge.from) ?? [];
    const waiting = tasks.filter((task) => isNew(dependent, task));
    // If the last old container has already made way, a hold would keep the site down.
    const isTooLate =
      !hasFailed &&
      waiting.some((task) => task.rollout !== undefined) &&
      !tasks.some((task) => isServedFormer(dependent, task));
    return waiting.length === 0 || isTooLate
      ? []
      : patch<'service'>(dependent, { failedDependency: service.name });
  });
}

function isNew(service: ServiceObject, task: TaskObject): boolean {
  return awaitsStart(task) && restartOf(service, task) === null;
}

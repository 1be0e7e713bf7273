import { derived } from '../../../base/derived.ts';
import type { Edge } from '../../../graph/graph.ts';
import type { ServiceObject } from '../../../model/objects.ts';
import { awaitsStart, type TaskObject } from '../../../model/task-object.ts';
import type { Change } from '../../../model/transaction.ts';
import { get } from '../../state/view.ts';
import { patch } from '../draft.ts';
import type { ProjectGraph } from '../facts.ts';
import type { ServiceContext } from '../slots.ts';
import { hasFailure } from '../update.ts';
import { hasRun, updatesAwaitedBy, verdictOfEdge, verdictOfHold } from '../verdict.ts';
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
  return edgesTo(project, service.name, isFailing).flatMap((edge) => {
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

/** The edges to a service. An indirect dependent gets one if it waits for a failing update, or is held. */
function edgesTo(project: ProjectGraph, to: string, isFailing: boolean): Edge[] {
  const direct = project.graph.neededBy.get(to) ?? [];
  const isWaiting = (one: ServiceObject): boolean =>
    updatesAwaitedBy(project, one).some((edge) => edge.to === to && edge.isRequired);
  const concerned = isFailing
    ? [...project.services.values()].filter(isWaiting)
    : heldBy(project).get(to);
  const indirect = (concerned ?? []).filter((one) => direct.every((edge) => edge.from !== one.name));
  const edge = { to, reason: 'depends_on', condition: 'service_started', isRequired: true } as const;
  return [...direct, ...indirect.map((one) => ({ ...edge, from: one.name, isRestarted: false }))];
}

const heldBy = derived(({ services }: ProjectGraph) =>
  Map.groupBy(services.values(), (one) => one.failedDependency),
);

function isNew(service: ServiceObject, task: TaskObject): boolean {
  return awaitsStart(task) && restartOf(service, task) === null;
}

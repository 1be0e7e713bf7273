import type { Diagnostic } from '../../base/diagnostic.ts';
import { timeLimitProblems, triggerProblems } from '../../model/schedules/job-problems.ts';
import type { ServiceObject } from '../../model/objects.ts';
import type { PlannedJob } from '../../model/plan.ts';
import type { Service } from '../../model/project.ts';
import { hasTriggers, isJobRun } from '../../model/services/service-kinds.ts';
import type { TaskObject } from '../../model/task-object.ts';
import type { Change } from '../../model/transaction.ts';
import { scheduleText } from '../../model/schedules/cron.ts';
import { secretValuesOf } from '../decide/revisions/hidden-secrets.ts';
import { versionChanges } from '../decide/changed-fields.ts';
import { mayHaveRun } from '../decide/facts.ts';
import { problem } from '../decide/stack-objects.ts';
import { presentVersion } from '../decide/versions.ts';
import { servicesOfProject, type View } from '../state/view.ts';

/** The loader has made this check, but the API takes projects from any client. */
export function checkTriggers(chosen: readonly (readonly [string, Service])[]): Diagnostic[] {
  return chosen.flatMap(([name, spec]) =>
    (spec.triggers === undefined
      ? []
      : [...triggerProblems(spec.triggers), ...timeLimitProblems(spec)]
    ).map(({ path, message, hint }) =>
      problem({
        code: 'CLUSTER_KEY_REFUSED',
        message: `job ${name}: ${message}`,
        hint,
        path: ['services', name, ...path].join('.'),
      }),
    ),
  );
}

export function jobsOfProject(view: View, projectName: string): ServiceObject[] {
  return servicesOfProject(view, projectName).filter(
    (one) => hasTriggers(one.spec) && one.desired !== 'removed',
  );
}

/** What happens to the jobs of an application between two states. */
export function planJobs(before: View, after: View, projectName: string): PlannedJob[] {
  const [old, next] = [before, after].map(
    (view) => new Map(jobsOfProject(view, projectName).map((one) => [one.name, one])),
  );
  const names = [...new Set([...(old?.keys() ?? []), ...(next?.keys() ?? [])])].sort();
  const reader = { secrets: secretValuesOf(after, projectName) };
  return names.flatMap((name): PlannedJob | [] => {
    const [from, to] = [old?.get(name), next?.get(name)];
    if (to === undefined) return { name, action: 'remove', reasons: [] };
    const [schedule] = to.spec.triggers?.schedule ?? [];
    const when =
      schedule === undefined ? 'it only runs on demand' : `schedule: ${scheduleText(schedule)}`;
    if (from === undefined) return { name, action: 'create', reasons: [when] };
    const reasons = versionChanges(presentVersion(from), presentVersion(to), reader);
    if (from.desired !== to.desired)
      return { name, action: to.desired === 'running' ? 'start' : 'stop', reasons };
    return reasons.length === 0 ? [] : { name, action: 'adjust', reasons };
  });
}

/** Whether these changes give a run a second container, for example because its network is recreated. */
export function wouldRunAgain(
  service: ServiceObject,
  tasks: readonly TaskObject[],
  changes: readonly Change[],
): boolean {
  if (!isJobRun(service) || !tasks.some(mayHaveRun)) return false;
  return changes.some(
    (one) =>
      one.kind === 'put' &&
      one.object.kind === 'task' &&
      one.object.serviceId === service.id &&
      tasks.every((task) => task.id !== one.object.id),
  );
}

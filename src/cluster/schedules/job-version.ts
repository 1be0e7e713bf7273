import type { ServiceObject } from '../../model/objects.ts';
import { hasTriggers } from '../../model/services/service-kinds.ts';
import { isCurrent, projectGraph } from '../decide/facts.ts';
import { oneOffsOf } from '../decide/releases/one-offs.ts';
import { versionsOf } from '../decide/revisions.ts';
import { resultOf } from '../decide/revisions/deployment-result.ts';
import { get, revisionsOfProject, type View } from '../state/view.ts';

/**
 * A job as its next run has it. Until the migrations of a deployment have completed, that is the definition of the
 * last deployment that has succeeded, because new code may need the new schema.
 */
export function runnableVersion(view: View, job: ServiceObject): ServiceObject {
  const working = revisionsOfProject(view, job.projectName).find((one) => resultOf(one) === 'succeeded');
  const versions = working === undefined ? {} : versionsOf(view, working);
  const former = versions[job.name];
  if (former === undefined || former.specHash === job.specHash || !hasTriggers(former.spec)) return job;
  const project = projectGraph(view, job.projectName);
  const oneOffs = oneOffsOf(project, Object.fromEntries(project.services));
  const isPending = (service: ServiceObject): boolean =>
    oneOffs.includes(service.name) &&
    service.desired === 'running' &&
    service.specHash !== versions[service.name]?.specHash &&
    project.tasks.get(service.name)?.some((task) => !task.isDone || !isCurrent(task, service)) === true;
  const hasNetworks = Object.values(former.refs.networks).every(
    (id) => get(view, 'network', id)?.desired === 'present',
  );
  return hasNetworks && project.services.values().some(isPending) ? { ...job, ...former } : job;
}

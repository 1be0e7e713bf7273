import type { PreparedDeployment } from '../../../model/deployment.ts';
import type { ServiceObject } from '../../../model/objects.ts';
import { isJobRun } from '../../../model/services/service-kinds.ts';
import { servicesOfProject, tasksOfService, type View } from '../../state/view.ts';

/** The exited containers of `compose run`. The next run warns about them, and `--remove-orphans` removes them. */
export function endedRuns(
  view: View,
  { project, options, versions, source, commit, run }: PreparedDeployment,
): ServiceObject[] {
  // A rollback, the editor and a push remove the services that their files lack, but nobody has asked for more.
  const isAsked = versions === undefined && source === undefined && commit === undefined;
  if (!isAsked || (!options.removeOrphans && run === undefined)) return [];
  return servicesOfProject(view, project.name).filter((one) => {
    if (one.run?.of == null || isJobRun(one) || one.desired === 'removed') return false;
    const tasks = tasksOfService(view, one.id);
    return tasks.length > 0 && tasks.every((task) => task.status.state === 'exited');
  });
}

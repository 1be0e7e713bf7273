import type { ServiceObject } from '../../../model/objects.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import { taskOfContainer, type View } from '../../state/view.ts';
import { isCopy } from '../docker-clients/kept-copies.ts';
import { isCurrent, isLeaving, projectGraph } from '../facts.ts';
import { namespaceServices } from '../namespaces.ts';
import { asVersionOf } from '../versions.ts';

/** What happens to a container whose owner is gone: the container whose namespace or volumes it shares. */

/** A deployment has replaced its owner, so it is replaced, too. */
export function followsOwner(view: View, service: ServiceObject, task: TaskObject): boolean {
  // A replacement would run a completed job again.
  return !task.isDone && lostOwnersOf(view, task).length > 0 && hasNewOwners(view, service, task);
}

/**
 * A command on its owner alone has left no container, or a tool's copy. That does not affect this container, but it
 * can't start again, and the next `up` replaces it.
 */
export function isStranded(view: View, service: ServiceObject, task: TaskObject): boolean {
  if (lostOwnersOf(view, task).length === 0) return false;
  return !isLeaving(task) && isCurrent(task, service) && !hasNewOwners(view, service, task);
}

/** Their IDs. */
export function lostOwnersOf(view: View, { joins }: TaskObject): string[] {
  return joins.filter((id) => {
    const owner = taskOfContainer(view, id);
    return owner === null || isLeaving(owner);
  });
}

function hasNewOwners(view: View, service: ServiceObject, task: TaskObject): boolean {
  const project = projectGraph(view, service.projectName);
  return namespaceServices(asVersionOf(service, task).spec).every(({ serviceName }) => {
    const owner = project.services.get(serviceName);
    const tasks = project.tasks.get(serviceName) ?? [];
    return (
      owner !== undefined &&
      (owner.vacantSlots ?? []).length === 0 &&
      tasks.some((one) => !isLeaving(one)) &&
      !tasks.some((one) => isCopy(owner, one))
    );
  });
}

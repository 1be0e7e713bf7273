import type { ServiceObject } from '../../../model/objects.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import { taskOfContainer, type View } from '../../state/view.ts';
import { isCopy } from '../docker-clients/kept-copies.ts';
import { isLeaving, projectGraph } from '../facts.ts';
import { hasFormerOwner, namespaceKeys, namespaceServices } from '../namespaces.ts';
import { asVersionOf } from '../versions.ts';

/** The owners of a container are those whose namespaces or volumes it shares. This is what happens when one is gone. */

type GoneOwner = {
  readonly serviceName: string;
  readonly containerId: string;
  /** A deployment has replaced the owner. False if `rm` or a tool has removed the owner alone. */
  readonly isRedeployed: boolean;
  readonly hasSuccessor: boolean;
};

/** Whether the container is replaced along with its owner. A completed job is not, because it would run again. */
export function followsOwner(view: View, service: ServiceObject, task: TaskObject): boolean {
  const gone = task.isDone ? [] : goneOwnersOf(view, service, task);
  return gone.some((one) => one.isRedeployed) && gone.every((one) => one.hasSuccessor);
}

/**
 * The owners that were removed, or replaced by a tool. The container is stranded: it keeps running, but can't start
 * again until `up` replaces it.
 */
export function strandingOwners(view: View, service: ServiceObject, task: TaskObject): GoneOwner[] {
  const gone = isLeaving(task) ? [] : goneOwnersOf(view, service, task);
  const removed = gone.filter((one) => !one.isRedeployed);
  // While any owner has no successor, the container can't be replaced, so the redeployed owners strand it, too.
  return removed.every((one) => one.hasSuccessor) ? removed : gone;
}

/** Whether the container is stranded, or an owner that it names with `container:` is gone. */
export function hasLostOwner(view: View, service: ServiceObject, task: TaskObject): boolean {
  const { spec } = asVersionOf(service, task);
  return (
    strandingOwners(view, service, task).length > 0 ||
    (!isLeaving(task) && namespaceKeys.some((key) => hasFormerOwner(view, task, spec[key])))
  );
}

function goneOwnersOf(view: View, service: ServiceObject, task: TaskObject): GoneOwner[] {
  return task.joins.flatMap((containerId, index) => {
    const former = taskOfContainer(view, containerId);
    if (former !== null && !isLeaving(former)) return [];
    const { serviceName = '' } = namespaceServices(asVersionOf(service, task).spec)[index] ?? {};
    const project = projectGraph(view, service.projectName);
    const [owner, tasks = []] = [project.services.get(serviceName), project.tasks.get(serviceName)];
    const isRedeployed =
      owner !== undefined &&
      owner.desired !== 'removed' &&
      owner.replicas > 0 &&
      (owner.vacantSlots ?? []).length === 0 &&
      !tasks.some((one) => !isLeaving(one) && isCopy(owner, one));
    return [{ serviceName, containerId, isRedeployed, hasSuccessor: !tasks.every(isLeaving) }];
  });
}

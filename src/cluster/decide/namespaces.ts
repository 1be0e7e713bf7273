import { isContainerId, volumesSourcesOf } from '../../model/services/borrowed.ts';
import type { Service } from '../../model/project.ts';
import { networkKindOf } from '../../model/services/service-kinds.ts';
import type { TaskObject } from '../../model/task-object.ts';
import { tasksNamed } from '../../model/services/references.ts';
import { allOf, servicesOfProject, taskOfContainer, tasksOfService, type View } from '../state/view.ts';
import { isLeaving } from './facts.ts';

export const namespaceKeys = ['network_mode', 'ipc', 'pid'] as const;

/**
 * The services whose namespaces or volumes a service's containers use. `mustRun`: the other container must be running,
 * because a namespace without a process can't be joined.
 */
export function namespaceServices(
  spec: Service,
): { readonly serviceName: string; readonly mustRun: boolean }[] {
  const found: { serviceName: string; mustRun: boolean }[] = [];
  for (const key of namespaceKeys) {
    const mode = spec[key];
    if (mode?.startsWith('service:') === true)
      found.push({ serviceName: mode.slice('service:'.length), mustRun: key !== 'network_mode' });
  }
  for (const { kind, name } of volumesSourcesOf(spec))
    if (kind === 'service') found.push({ serviceName: name, mustRun: false });
  return found;
}

/** `choice`: `service:NAME`, or `container:` with a name or an ID. */
export function ownersOf(
  view: View,
  { projectName }: { readonly projectName: string },
  choice: string,
): TaskObject[] {
  const [kind, name = ''] = choice.split(':');
  const tasks =
    kind === 'container'
      ? tasksNamed(allOf(view, 'task'), name)
      : kind === 'service'
        ? servicesOfProject(view, projectName).flatMap((one) =>
            one.name === name ? tasksOfService(view, one.id) : [],
          )
        : [];
  return tasks.filter((one) => !isLeaving(one));
}

/** For `container:`: whether no container has that ID any more, or another one has taken that name since the start. */
export function hasFormerOwner(view: View, task: TaskObject, choice: string = ''): boolean {
  const [kind, reference = ''] = choice.split(':');
  if (kind !== 'container') return false;
  if (isContainerId(reference)) {
    const owner = taskOfContainer(view, reference);
    return owner === null || isLeaving(owner);
  }
  const joinedMs = Math.max(task.createdMs, task.status.startedMs ?? Infinity);
  return ownersOf(view, task, choice).some((one) => one.createdMs > joinedMs);
}

/** The keys of a service's networks in the order of their interfaces: by priority, then by name. */
export function networkKeysOf(spec: Service): string[] {
  if (networkKindOf(spec) !== 'own') return [];
  const networks = spec.networks ?? { default: null };
  return Object.keys(networks).sort(
    (a, b) => (networks[b]?.priority ?? 0) - (networks[a]?.priority ?? 0) || (a < b ? -1 : 1),
  );
}

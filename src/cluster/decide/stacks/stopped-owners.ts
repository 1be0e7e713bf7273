import { AppError } from '../../../base/app-error.ts';
import type { ServiceObject } from '../../../model/objects.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import type { Change } from '../../../model/transaction.ts';
import { hasEnded } from '../../state/node-use.ts';
import { allOf, get, servicesOfProject, tasksOfService, type View } from '../../state/view.ts';
import { isLeaving } from '../facts.ts';
import { namespaceKeys } from '../namespaces.ts';

/**
 * A command can't start a container in the namespace of a stopped one: behind a stopped VPN, it would reach the
 * internet directly. In: the changes of the command. Errors: ENGINE_NAMESPACE, in Docker's words.
 */
export function refuseStoppedOwners(view: View, changes: readonly Change[]): void {
  const started = startedBy(view, changes);
  for (const service of started.values())
    for (const key of namespaceKeys) {
      const owners = ownersOf(view, service, service.spec[key] ?? '');
      const [owner] = owners;
      if (owner === undefined || owners.some((one) => started.has(one.serviceId) || isToRun(one)))
        continue;
      const state = owner.status.startedMs === null ? 'created' : 'exited';
      throw new AppError({
        code: 'ENGINE_NAMESPACE',
        message:
          key === 'network_mode'
            ? `cannot join network namespace of a non running container: container ${owner.containerName} is ${state}`
            : `failed to join ${key.toUpperCase()} namespace: container ${owner.containerId} is not running`,
        hint: `flotilla start ${owner.containerName}`,
      });
    }
}

function isToRun(task: TaskObject): boolean {
  return task.desired !== 'stopped' && !hasEnded(task);
}

/** The services in which the changes start a process, by ID, as they are afterwards. */
function startedBy(view: View, changes: readonly Change[]): ReadonlyMap<string, ServiceObject> {
  const objects = changes.flatMap((one) => (one.kind === 'put' ? [one.object] : []));
  const changed = new Map(objects.flatMap((one) => (one.kind === 'service' ? [[one.id, one]] : [])));
  const ids = objects.flatMap((one) => {
    if (one.kind === 'service') return isAnotherRun(get(view, 'service', one.id), one) ? [one.id] : [];
    if (one.kind !== 'task' || one.desired === 'stopped' || isLeaving(one)) return [];
    const before = get(view, 'task', one.id);
    const isStarted = before?.desired !== one.desired || before.restartCount !== one.restartCount;
    return isStarted ? [one.serviceId] : [];
  });
  return new Map(
    ids.flatMap((id) => {
      const service = changed.get(id) ?? get(view, 'service', id);
      return service?.desired === 'running' ? [[id, service]] : [];
    }),
  );
}

function isAnotherRun(before: ServiceObject | undefined, after: ServiceObject): boolean {
  const keys = ['desired', 'specHash', 'forceCount', 'restartCount'] as const;
  return keys.some((key) => before?.[key] !== after[key]);
}

/** `choice`: `service:NAME`, or `container:` with a name or an ID. */
function ownersOf(view: View, { projectName }: ServiceObject, choice: string): TaskObject[] {
  const [kind, name = ''] = choice.split(':');
  const tasks =
    kind === 'container'
      ? containersNamed(allOf(view, 'task'), name)
      : kind === 'service'
        ? servicesOfProject(view, projectName).flatMap((one) =>
            one.name === name ? tasksOfService(view, one.id) : [],
          )
        : [];
  return tasks.filter((one) => !isLeaving(one));
}

function containersNamed(tasks: readonly TaskObject[], reference: string): TaskObject[] {
  const named = tasks.filter((one) => one.containerName === reference);
  return named.length > 0 ? named : tasks.filter((one) => one.containerId.startsWith(reference));
}

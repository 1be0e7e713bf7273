import { AppError } from '../../../base/app-error.ts';
import type { ServiceObject } from '../../../model/objects.ts';
import { isStandalone } from '../../../model/standalone.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import type { Change } from '../../../model/transaction.ts';
import { hasEnded } from '../../state/node-use.ts';
import { allOf, get, servicesOfProject, tasksOfService, type View } from '../../state/view.ts';
import { isLeaving } from '../facts.ts';
import { namespaceKeys, namespaceServices } from '../namespaces.ts';
import { asVersionOf } from '../versions.ts';
import { isStranded, lostOwnersOf } from './lost-owners.ts';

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
            : `${failedToJoin(key)}: container ${owner.containerId} is not running`,
        hint: `flotilla start ${owner.containerName}`,
      });
    }
}

/** The same for a command that starts existing containers: their owners have to exist. */
export function refuseLostOwners(view: View, changes: readonly Change[]): void {
  const tasks = [...startedBy(view, changes).values()].flatMap((service) =>
    tasksOfService(view, service.id).flatMap((task) => (isLeaving(task) ? [] : [{ service, task }])),
  );
  for (const { service, task } of tasks)
    for (const key of namespaceKeys) {
      const lost = lostOwnerOf(view, service, task, key);
      if (lost === undefined) continue;
      const doing =
        key === 'network_mode' ? 'joining network namespace of container' : failedToJoin(key);
      const why = `${task.containerName} shares the ${sharedThings[key]} of a container that was removed or replaced`;
      const fix = isStandalone(service.projectName)
        ? `remove ${task.containerName}, and create it again`
        : `flotilla compose up -d ${service.name} replaces it`;
      throw new AppError({
        code: 'ENGINE_NAMESPACE',
        message: `${doing}: No such container: ${lost}`,
        hint: `${why}: ${fix}`,
      });
    }
}

const sharedThings = { network_mode: 'network', pid: 'processes', ipc: 'IPC namespace' } as const;

function failedToJoin(key: string): string {
  return `failed to join ${key.toUpperCase()} namespace`;
}

function lostOwnerOf(
  view: View,
  service: ServiceObject,
  task: TaskObject,
  key: (typeof namespaceKeys)[number],
): string | undefined {
  const { spec } = asVersionOf(service, task);
  const [kind, name = ''] = (spec[key] ?? '').split(':');
  if (kind === 'container')
    return ownersOf(view, service, `${kind}:${name}`).length > 0 ? undefined : name;
  if (kind !== 'service' || !isStranded(view, service, task)) return undefined;
  const id = task.joins[namespaceServices(spec).findIndex((one) => one.serviceName === name)];
  return lostOwnersOf(view, task).find((one) => one === id);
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

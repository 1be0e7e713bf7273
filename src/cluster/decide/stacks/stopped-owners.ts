import { AppError } from '../../../base/app-error.ts';
import type { ServiceObject } from '../../../model/objects.ts';
import { guestOf } from '../../../model/services/compose-labels.ts';
import { isStandalone } from '../../../model/standalone.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import type { Change } from '../../../model/transaction.ts';
import { applyChanges } from '../../state/apply.ts';
import { hasEnded } from '../../state/node-use.ts';
import { get, tasksOfService, type View } from '../../state/view.ts';
import { isCurrent, isLeaving } from '../facts.ts';
import { hasFormerOwner, namespaceKeys, ownersOf } from '../namespaces.ts';
import { asVersionOf } from '../versions.ts';
import { strandingOwners } from './gone-owners.ts';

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

/** Refuses to start a container whose owner is gone. `mayCreate`: the command may create a `container:` owner. */
export function refuseGoneOwners(
  view: View,
  changes: readonly Change[],
  { mayCreate = false } = {},
): void {
  let after: View | undefined;
  for (const { service, task } of existingTasksStartedBy(view, changes))
    for (const key of namespaceKeys) {
      const choice = asVersionOf(service, task).spec[key] ?? '';
      const [kind, name = ''] = choice.split(':');
      if (hasFormerOwner(view, task, choice) && isCurrent(task, service))
        throw goneOwner(key, name, replacing(service, task));
      if (kind === 'container' && !mayCreate && ownersOf(view, service, choice).length === 0)
        throw goneOwner(key, name, `create ${name} first`);
      if (kind !== 'service' || !isCurrent(task, service)) continue;
      after ??= applyChanges(view, { ...view, changes }).view;
      const gone = strandingOwners(after, service, task).find((one) => one.serviceName === name);
      if (gone === undefined) continue;
      const up = `flotilla compose up -d ${task.isDone ? '--force-recreate ' : ''}${service.name}`;
      const why = `${task.containerName} shares a namespace with a container of ${name} that no longer exists`;
      throw goneOwner(key, gone.containerId, `${why}; to replace it: ${up}`);
    }
}

/** How to replace a container that refers to a former owner. */
export function replacing(service: ServiceObject, { containerName: name }: TaskObject): string {
  const serviceName = isStandalone(service.projectName) ? guestOf(service)?.serviceName : service.name;
  return serviceName === undefined
    ? `note the settings and volumes that \`flotilla inspect ${name}\` shows, then remove ${name} and create it again`
    : upAgain(serviceName);
}

export function upAgain(serviceName: string): string {
  return `run \`flotilla compose up -d ${serviceName}\` in the application's directory`;
}

function existingTasksStartedBy(
  view: View,
  changes: readonly Change[],
): { readonly service: ServiceObject; readonly task: TaskObject }[] {
  const objects = changes.flatMap((one) => (one.kind === 'put' ? [one.object] : []));
  const ids = new Set(
    objects.filter((one) => one.kind === 'task' && isStart(view, one)).map((one) => one.id),
  );
  return [...startedBy(view, changes).values()].flatMap((service) => {
    const isRestarted = service.restartCount > (get(view, 'service', service.id)?.restartCount ?? 0);
    return tasksOfService(view, service.id)
      .filter((task) => !isLeaving(task) && (isRestarted || ids.has(task.id)))
      .map((task) => ({ service, task }));
  });
}

function goneOwner(key: string, reference: string, hint: string): AppError {
  const doing = key === 'network_mode' ? 'joining network namespace of container' : failedToJoin(key);
  return new AppError({
    code: 'ENGINE_NAMESPACE',
    message: `${doing}: No such container: ${reference}`,
    hint,
  });
}

function failedToJoin(key: string): string {
  return `failed to join ${key.toUpperCase()} namespace`;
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
    return one.kind === 'task' && isStart(view, one) ? [one.serviceId] : [];
  });
  return new Map(
    ids.flatMap((id) => {
      const service = changed.get(id) ?? get(view, 'service', id);
      return service?.desired === 'running' ? [[id, service]] : [];
    }),
  );
}

function isStart(view: View, task: TaskObject): boolean {
  if (task.desired === 'stopped' || isLeaving(task)) return false;
  const before = get(view, 'task', task.id);
  return before?.desired !== task.desired || before.restartCount !== task.restartCount;
}

function isAnotherRun(before: ServiceObject | undefined, after: ServiceObject): boolean {
  const keys = ['desired', 'specHash', 'forceCount', 'restartCount'] as const;
  return keys.some((key) => before?.[key] !== after[key]);
}

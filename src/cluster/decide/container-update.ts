import { AppError } from '../../base/app-error.ts';
import { refusalOf } from '../../base/refusal.ts';
import type { ContainerUpdate } from '../../model/services/updated-spec.ts';
import type { Change } from '../../model/transaction.ts';
import { refuse } from '../lower/refuse.ts';
import { get, taskOfContainer, type View } from '../state/view.ts';
import { patch } from './draft.ts';
import type { TaskObject } from '../../model/task-object.ts';
import { updatedSpec } from '../../model/services/updated-spec.ts';
import { asVersionOf } from './versions.ts';

/**
 * `flotilla update`: new limits or another restart policy for a container. It is not replaced, and the others of
 * its service stay as they are.
 * Errors: those of `refusalOf` for invalid values.
 */
export function decideContainerUpdate(
  view: View,
  containerId: string,
  update: ContainerUpdate,
): Change[] {
  const task = taskOfContainer(view, containerId);
  const service = get(view, 'service', task?.serviceId ?? '');
  if (task === null || service === undefined) return [];
  if (service.run?.isAutoRemoved === true && (update.restart ?? 'no') !== 'no')
    throw new AppError({
      code: 'CLUSTER_KEY_REFUSED',
      message: 'Restart policy cannot be updated because AutoRemove is enabled for the container',
      hint: `${task.containerName} is removed when it exits: create it without --rm`,
    });
  const spec = updatedSpec(asVersionOf(service, task).spec, update);
  const project = { name: service.projectName, services: { [service.name]: spec } };
  const errors = refuse(project, [service.name]).filter((one) => one.severity === 'error');
  if (errors.length > 0) throw refusalOf(errors);
  return [patch<'task'>(task, { overrides: { ...task.overrides, ...update } })];
}

/** A deployment restores what the compose file says. */
export function withoutOverrides(task: TaskObject): TaskObject {
  const { overrides, ...rest } = task;
  return overrides === undefined ? task : rest;
}

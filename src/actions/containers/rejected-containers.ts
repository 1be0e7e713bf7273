import { inspectContainer } from '../../api/containers.ts';
import type { Operation } from '../../api/operation.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import { commandLineOf } from '../../model/command-line.ts';
import type { ContainerInfo } from '../../model/container.ts';
import type { TaskObject } from '../../model/task-object.ts';
import type { NodeParts } from '../context.ts';
import { findContainer, isHere, specOf, taskNamed } from './summaries.ts';
import type { InspectOptions } from './inspect-container.ts';

/** A container that could not be created: no engine knows it, but `ps -a` lists it. null for any other. */
export function rejectedTask({ engine, queries }: InspectOptions, reference: string): TaskObject | null {
  const task = isHere(engine, reference) ? null : taskNamed(queries, reference);
  return task?.status.state === 'rejected' ? task : null;
}

/** Errors: DAEMON_CONTAINER_NOT_FOUND unless this node has it; with the reason if it could not be created. */
export function requireContainer(
  parts: InspectOptions & Pick<NodeParts, 'manager'>,
  operation: Operation,
  reference: string,
): void {
  if (isHere(parts.engine, reference)) return;
  const task = rejectedTask(parts, reference);
  if (task !== null && operation === inspectContainer) return;
  if (task !== null) throw reasonOf(task);
  try {
    findContainer(parts.engine, reference);
  } catch (error) {
    if (parts.manager !== null || !isAppError(error)) throw error;
    const hint =
      'flotilla ps -a lists the containers of this worker; those of other nodes need FLOTILLA_ACCESS_TOKEN';
    throw new AppError({ ...error.toJSON(), hint });
  }
}

function reasonOf({ containerName, status: { error } }: TaskObject): AppError {
  const reason = (error?.message ?? '').replace(`container ${containerName}: `, '');
  return new AppError({
    code: 'DAEMON_CONTAINER_NOT_FOUND',
    message: `container ${containerName} could not be created: ${reason}`,
    hint: error?.hint ?? undefined,
  });
}

/** As Docker reports a container whose start has failed; `inspect` shows the reason in `State.Error`. */
export function rejectedInfo({ queries }: InspectOptions, task: TaskObject): ContainerInfo {
  const spec = specOf(queries, task);
  const command = spec ?? { entrypoint: null, command: null };
  return {
    id: task.containerId,
    name: task.containerName,
    image: spec?.image ?? '',
    imageId: task.status.image?.id ?? '',
    labels: spec?.labels ?? {},
    state: 'created',
    pid: null,
    createdMs: task.createdMs,
    startedMs: null,
    finishedMs: null,
    exitCode: task.status.error?.code === 'ENGINE_COMMAND_NOT_FOUND' ? 127 : 128,
    oomKilled: false,
    health: 'none',
    healthLog: [],
    command: commandLineOf(command, { entrypoint: [], cmd: [], ...task.status.image }),
    exposedPorts: task.status.image?.exposedPorts ?? [],
  };
}

import { AppError, isAppError } from '../base/app-error.ts';
import type { TaskObject } from '../model/task-object.ts';
import { endCommand } from '../model/standalone.ts';

/** The error that is reported to the manager when an operation fails. */
export function stepError(task: TaskObject, step: string, error: unknown): AppError {
  if (isAppError(error)) return error;
  const message = error instanceof Error ? error.message : String(error);
  const code = error instanceof Error && 'code' in error ? error.code : null;
  if (code === 'ENOSPC' || code === 'EDQUOT') {
    const isCreation = step === 'fetch' || step === 'prepare';
    const next = isCreation ? 'the container is created automatically' : 'try again';
    return new AppError({
      code: 'OS_DISK_FULL',
      message: `${task.containerName}: the disk is full (${step})`,
      hint: `free some disk space, and ${next}; or remove it: ${endCommand(task, 'down')}`,
      cause: error,
    });
  }
  return new AppError({
    code: 'AGENT_STEP_FAILED',
    message: `${task.containerName}: ${step} failed: ${message}`,
    cause: error,
  });
}

import { isAppError } from '../../base/app-error.ts';

/** Turns the refusal of a question into null, so that the command goes on. A missing daemon stays an error. */
export function orNull(error: unknown): null {
  if (
    isAppError(error) &&
    !['CLI_REMOTE', 'CLI_DAEMON_NOT_STARTED', 'OS_DAEMON_START'].includes(error.code)
  )
    return null;
  throw error;
}

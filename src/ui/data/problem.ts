import { AppError, isAppError } from '../../base/app-error.ts';
import type { ErrorFact } from '../../base/error-fact.ts';

/** An error as the page shows it. */
export type Problem = {
  readonly code?: string;
  readonly message: string;
  readonly hint?: string | null | undefined;
  readonly fact?: ErrorFact | undefined;
  readonly reasons?: readonly Problem[];
};

export function problemOf(error: unknown): Problem {
  if (isAppError(error)) return error.toJSON();
  return { message: error instanceof Error ? error.message : String(error) };
}

export function lostConnection(cause: unknown): AppError {
  return new AppError({
    code: 'WIRE_LOST',
    message: 'the connection to the daemon is lost',
    hint: 'a change that the daemon has accepted continues without this page',
    cause,
  });
}

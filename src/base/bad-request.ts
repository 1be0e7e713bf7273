import { AppError } from './app-error.ts';

/** The error for a call whose input has the right shape, but can't be carried out. */
export function badRequest(message: string, hint?: string): AppError {
  return new AppError({ code: 'DAEMON_BAD_REQUEST', message, hint });
}

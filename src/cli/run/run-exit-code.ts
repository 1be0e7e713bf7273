import type { AppError } from '../../base/app-error.ts';

/**
 * Docker's codes for a container that did not run: 127 no such command, 126 not executable, 125 everything
 * else.
 */
export function runExitCode({ code, fact }: AppError): number {
  if (code !== 'ENGINE_COMMAND_NOT_FOUND') return 125;
  return fact?.kind === 'not-executable' ? 126 : 127;
}

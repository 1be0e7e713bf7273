import { AppError } from '../base/app-error.ts';
import type { ErrorCode } from '../base/error-codes.ts';
import { type CliContext, ExitWith } from './context.ts';
import { printError } from './print/error.ts';

/**
 * Calls `action` for each name, and continues after errors. Exits with 1 if any call failed, except for errors with the
 * code `harmless`, which are only printed.
 */
export async function eachName(
  context: CliContext,
  names: readonly string[],
  action: (name: string) => Promise<void>,
  harmless?: ErrorCode,
): Promise<void> {
  context.outlastReader?.();
  let isFailed = false;
  for (const name of names) {
    try {
      await action(name);
    } catch (error) {
      if (!(error instanceof AppError)) throw error;
      const { withNameHint } = await import('./name-hint.ts');
      const { errorForShell } = await import('./application/hints.ts');
      printError(context.err, errorForShell(context, await withNameHint(error, context, [name])), {
        isColoured: context.err.isTty,
        isCalledDocker: context.isCalledDocker === true,
      });
      isFailed ||= error.code !== harmless;
    }
  }
  if (isFailed) throw new ExitWith(1);
}

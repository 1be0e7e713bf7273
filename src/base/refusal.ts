import { AppError, isAppError } from './app-error.ts';
import type { Diagnostic } from './diagnostic.ts';

/**
 * The error that rejects an application before anything has changed. A single error keeps its code; several
 * are listed in one CLUSTER_DEPLOYMENT_REFUSED, one per line. `reasons` has them with their paths, for
 * callers that know the files. In: at least one error.
 */
export function refusalOf(errors: readonly Diagnostic[]): AppError {
  const [first] = errors;
  if (errors.length === 1 && first !== undefined) {
    return new AppError({
      code: first.code,
      message: first.message,
      hint: first.hint,
      fact: first.fact,
      ...(first.path === undefined ? {} : { at: { kind: 'object', object: first.path } }),
      reasons: errors,
    });
  }
  const hints = [...new Set(errors.flatMap((one) => one.hint ?? []))];
  return new AppError({
    code: 'CLUSTER_DEPLOYMENT_REFUSED',
    message: `the request was rejected for ${errors.length} reasons:\n${errors.map(lineOf).join('\n')}`,
    hint: hints.join('; '),
    reasons: errors,
  });
}

/** An error as a reason for `refusalOf`. Throws it if it is not an AppError. */
export function problemAt(path: string, error: unknown): Diagnostic {
  if (!isAppError(error)) throw error;
  const { code, message, hint, fact } = error;
  return {
    severity: 'error',
    code,
    message,
    ...(hint === undefined ? {} : { hint }),
    ...(fact && { fact }),
    line: 0,
    column: 0,
    path,
  };
}

function lineOf({ code, message }: Diagnostic): string {
  return `  ${code} ${message}`;
}

import { AppError, type AppErrorFields } from './app-error.ts';
import { type ErrorCode, isErrorCode } from './error-codes.ts';

type Reported = Pick<AppErrorFields, 'message' | 'fact'> & {
  readonly code: string;
  readonly hint: string | null;
};

/** Makes an error of one that was stored or sent. It gets the code `otherwise` if this version lacks its own. */
export function reportedError(
  { code, message, hint, fact }: Reported,
  otherwise: ErrorCode = 'CLUSTER_TASK_FAILED',
): AppError {
  return new AppError({
    code: isErrorCode(code) ? code : otherwise,
    message,
    hint: hint || undefined,
    fact,
  });
}

import { AppError, isAppError } from '../../base/app-error.ts';
import { limits } from '../../base/limits.ts';
import { type JsonRecord, textIn } from '../../base/record.ts';
import { errorName } from '../../os/libc.ts';
import { reportedError } from '../../base/reported-error.ts';

/** An error of a worker process as a message to the daemon. */
export function workerFailure(error: unknown): object {
  if (isAppError(error)) return error.toJSON();
  // Walking such a tree needs a longer path, or a deeper stack, than there is.
  if (errorName(error) === 'ENAMETOOLONG' || error instanceof RangeError)
    return new AppError({
      code: 'ENGINE_LAYER_LIMIT',
      message: `directories are nested too deeply: a path can have at most ${limits.layerPathBytesMax} bytes`,
    }).toJSON();
  return {
    code: 'BASE_INTERNAL',
    message: error instanceof Error ? (error.stack ?? error.message) : String(error),
  };
}

/** The error in such a message. */
export function failureOf(message: JsonRecord): AppError {
  const [code, hint] = [textIn(message, 'code'), textIn(message, 'hint')];
  return reportedError({ code, message: textIn(message, 'message'), hint }, 'BASE_INTERNAL');
}

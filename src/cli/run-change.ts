import type { ChangeEvent } from '../model/progress.ts';
import { type CliContext, ExitWith } from './context.ts';
import type { ProgressPrinter } from './print/progress.ts';

/**
 * Runs an operation of the daemon and prints its progress. Errors are thrown after the last line is drawn.
 * Ctrl-C detaches with exit code 130; the operation continues in the background.
 */
export async function runChange(options: {
  /** Calls the operation, until the signal aborts. */
  readonly call: (signal: AbortSignal) => AsyncIterable<ChangeEvent>;
  readonly context: CliContext;
  readonly printer: ProgressPrinter;
  /** Given by callers that handle Ctrl-C themselves. Aborting it detaches. */
  readonly signal?: AbortSignal;
}): Promise<void> {
  const { context, printer } = options;
  context.outlastReader?.();
  const end = new AbortController();
  const signal = options.signal ?? end.signal;
  let hasBegun = false;
  let isOver = false;
  const interrupted = new Promise<never>((_, reject) =>
    signal.addEventListener('abort', () => reject(new ExitWith(130))),
  );
  const printEvents = async (): Promise<void> => {
    for await (const event of options.call(signal)) {
      if (isOver) return;
      // Pulls come before the change, and end with the command.
      if (event.kind === 'progress' && event.parentId === undefined && !event.id.startsWith('Image '))
        hasBegun = true;
      printer.event(event);
    }
  };
  const unsubscribe =
    options.signal === undefined ? context.onInterrupt(() => end.abort()) : () => undefined;
  try {
    await Promise.race([printEvents(), interrupted]);
  } finally {
    isOver = true;
    unsubscribe();
    if (end.signal.aborted && hasBegun)
      printer.event({
        kind: 'warning',
        code: 'CLI_INTERRUPTED',
        message:
          'interrupted; the operation continues in the background: flotilla compose ps shows its state',
      });
    printer.finish();
  }
}

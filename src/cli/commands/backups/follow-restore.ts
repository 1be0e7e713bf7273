import { AppError, isAppError } from '../../../base/app-error.ts';
import type { ChangeEvent } from '../../../model/progress.ts';
import { type ApiClient, type CliContext, ExitWith } from '../../context.ts';
import { printModes, progressPrinter } from '../../print/modes.ts';
import { runChange } from '../../run-change.ts';

type Call = (client: ApiClient, signal: AbortSignal) => AsyncIterable<ChangeEvent>;

type Restore = {
  readonly call: Call;
  /** Cancels the restore while `call` goes on and reports the outcome. Without it, Ctrl-C disconnects. */
  readonly cancel?: Call;
  /** The ID of the progress that lasts as long as the restore. */
  readonly id: string;
  readonly subject: string;
  /** What to say if the command ends before the outcome is known. */
  readonly unknown: string;
  /** The command upgrades a database, which it may also do without a restore. */
  readonly isUpgrade?: boolean;
  readonly flags?: Parameters<typeof printModes>[1];
};

/** Prints the progress of a restore. After Ctrl-C, it says which data is live, or how to find that out. */
export async function followRestore(
  context: CliContext,
  { call, cancel, id, subject, unknown, isUpgrade = false, flags = {} }: Restore,
): Promise<void> {
  const client = await context.daemon();
  const [purpose, result] = isUpgrade
    ? ['upgrade', 'the upgraded database']
    : ['restore', 'the restored data'];
  const printer = progressPrinter(context, printModes(context, flags), purpose);
  const say = (message: string): void =>
    printer.event({ kind: 'warning', code: 'CLI_INTERRUPTED', message });
  const detached = new AbortController();
  let outcome = isUpgrade
    ? unknown
    : `the restore was cancelled before it began: ${subject} is unchanged`;
  let isRestoring = false;
  let isCancelling = false;
  async function* events(signal: AbortSignal): AsyncIterable<ChangeEvent> {
    for await (const event of call(client, signal)) {
      if (event.kind === 'progress' && event.id === id) {
        isRestoring = event.status === 'working';
        outcome = isRestoring
          ? unknown
          : `${subject} has ${result}; its containers may still be starting`;
      }
      yield event;
    }
  }
  const detach = (): void => {
    if (!detached.signal.aborted) say(outcome);
    detached.abort();
  };
  const interrupt = async (): Promise<void> => {
    if (cancel === undefined || !isRestoring || isCancelling) return detach();
    isCancelling = true;
    say(`cancelling the ${purpose}, and waiting for the outcome; press Ctrl-C again to stop waiting`);
    for await (const _ of cancel(client, detached.signal));
  };
  const unsubscribe = context.onInterrupt(() => void interrupt().catch(detach));
  try {
    await runChange({ context, printer, signal: detached.signal, call: events });
  } catch (error) {
    if (isRestoring && isAppError(error, 'WIRE_LOST'))
      throw new AppError({ code: error.code, message: error.message, hint: unknown });
    throw isCancelling && isRestoring && error instanceof AppError ? new ExitWith(130, error) : error;
  } finally {
    unsubscribe();
  }
}

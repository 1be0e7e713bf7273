import { cancelGitRuns } from '../../../api/git.ts';
import type { UploadEvent } from '../../../api/uploads.ts';
import { AppError, isAppError } from '../../../base/app-error.ts';
import { randomHexId } from '../../../base/ids.ts';
import { sendUpload, type UploadOrder } from '../../../deploy/upload/send-upload.ts';
import { realClock } from '../../../os/real-clock.ts';
import { realRandom } from '../../../os/real-random.ts';
import { type CliContext, ExitWith } from '../../context.ts';
import { plainLine } from '../../print/plain-text.ts';
import { reportCancelled } from '../git/run-end.ts';
import { runLinePrinter } from './run-lines.ts';

/** `host`: the server, as this machine reaches it. */
export type RunEnd = Extract<UploadEvent, { kind: 'ended' }> & { readonly host: string };

/** The pauses before connecting again. Together, they outlast an election or a restart of the daemon. */
const retryDelaysMs = [200, 1000, 2000, 4000, 8000, 15_000];
/** The errors of a connection or of a leader. The run itself ends with an event. */
const interruptions = /^(?:WIRE_(?:LOST|NO_\w+)|MANAGER_\w+|CLI_REMOTE|DAEMON_GIT_FAILED)$/;

/** Starts the run of an upload, and prints its log until it ends. Ctrl-C cancels the run. */
export async function followRun(
  context: CliContext,
  given: Omit<UploadOrder, 'id'>,
  onQueued: () => Promise<void>,
): Promise<RunEnd> {
  context.outlastReader?.();
  const order = { ...given, id: randomHexId(realRandom).slice(0, 32) };
  const interrupted = new AbortController();
  const unsubscribe = context.onInterrupt(() => interrupted.abort());
  try {
    return await follow(context, order, { signal: interrupted.signal, onQueued });
  } catch (error) {
    if (!interrupted.signal.aborted) throw error;
  } finally {
    unsubscribe();
  }
  const { project, id } = order;
  await context.err.write('Cancelling the deployment\n');
  const ended = await (await context.daemon()).call(cancelGitRuns, { project, upload: id });
  await reportCancelled(context, project, ended);
  throw new ExitWith(130);
}

/** Connects again after a lost connection or an election. The new leader asks for the files if it needs them. */
async function follow(
  context: CliContext,
  order: UploadOrder,
  { signal, onQueued }: { readonly signal: AbortSignal; readonly onQueued: () => Promise<void> },
): Promise<RunEnd> {
  const print = runLinePrinter(context);
  let run: number | undefined;
  for (let failures = 0; ; failures += 1)
    try {
      const client = await context.daemon();
      for await (const event of sendUpload(order, { client, signal })) {
        if (event.kind === 'ended') return { ...event, host: client.remoteHost ?? 'localhost' };
        if (event.kind === 'line') await print(event.text);
        else if (run === undefined) {
          run = event.run;
          await onQueued();
          if (event.after !== undefined) await context.out.write(`Waiting for run ${event.after}\n`);
        }
      }
      throw new AppError({ code: 'WIRE_LOST', message: 'the daemon has ended its response early' });
    } catch (error) {
      // A leader of version 0.6 doesn't guard such mounts. The user has not asked for that, so it can go on without.
      const { ignoredMounts, ...settings } = order.settings;
      if (ignoredMounts !== undefined && isAppError(error, 'DAEMON_UNKNOWN_KEY'))
        return follow(context, { ...order, settings }, { signal, onQueued });
      if (run === undefined || signal.aborted || !isAppError(error) || !interruptions.test(error.code))
        throw error;
      const delayMs = retryDelaysMs[failures];
      if (delayMs === undefined)
        throw new AppError({
          ...error.toJSON(),
          hint: `the server either completes the deployment, or undoes it: flotilla git logs ${order.project} ${run}`,
        });
      await context.err.write(`warning: ${plainLine(error.message)}; connecting again\n`);
      await realClock.sleep(delayMs, signal);
    }
}
